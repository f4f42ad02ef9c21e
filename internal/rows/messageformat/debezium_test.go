package messageformat

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/rows"
	"github.com/holdfast-io/holdfast/internal/rows/registry/registrytest"
	"github.com/holdfast-io/holdfast/internal/rows/rowstest"
)

// testdata/debezium.jsonl was recorded from Debezium 3.7.1 and PostgreSQL 15: a row of the snapshot, an update that
// leaves TOAST values unchanged, a deletion, its tombstone, and a truncation.
func TestDebezium_RecordedEnvelopes(t *testing.T) {
	d := decoder(t, nil, "format=debezium-json")
	var got, bare []string
	for line := range strings.Lines(load(t, "debezium.jsonl")) {
		var whole struct{ Key, Value json.RawMessage }
		var inner struct {
			Key, Value struct{ Payload json.RawMessage }
		}
		require.NoError(t, json.Unmarshal([]byte(line), &whole))
		require.NoError(t, json.Unmarshal([]byte(line), &inner))
		got = append(got, decodeMessage(t, d, Message{Key: whole.Key, Value: whole.Value}))
		bare = append(bare, decodeMessage(t, d, Message{Key: inner.Key.Payload, Value: inner.Value.Payload}))
	}
	rowstest.Equal(t, "with schemas", got[:2], []string{
		`{"op":"r","key":{"id":1},"before":null,"time":"2026-12-27T09:33:32.013Z","after":{"id":1,"name":"Zoe","amount":"-12.50","ratio":"0.125",
		"born":"1969-12-31","wake":"01:30:00.500","seen":"2026-03-29T02:30:00.000001","at":"2026-03-29T01:30:00.000000Z","doc":"{\"a\": 1}",
		"days":["2024-02-29"],"bio":"b","photo":"aGk=","tags":["x"],"scores":[1],"friends":null,"extra":null,"ws":null}}`,
		`{"op":"u","key":{"id":2},"before":null,"time":"2026-12-27T09:33:32.819Z","after":{"id":2,"name":"b","amount":null,"ratio":null,
		"born":null,"wake":null,"seen":null,"at":null,"doc":null,"ws":null}}`,
	})
	expect(t, got[2], `{"op":"d","key":{"id":2},"before":{"id":2,`, `"after":null`)
	expect(t, got[3], "left out")
	expect(t, got[4], "rejected", "truncated")
	expect(t, bare[0], `"amount":"+x4="`, `"born":-1`)
	rowstest.Equal(t, "without schemas", bare[1:], got[1:])
	expect(t, decodeMessage(t, d, Message{Value: []byte(`{"id":1}`)}), "rejected", "envelope")
	expect(t, decode(t, d, "000000000102"), "rejected", "Schema Registry")
}

func TestDebezium_ThroughTheRegistry(t *testing.T) {
	r := registrytest.Start(t)
	r.Register("t-key", "AVRO", `{"type":"record","name":"Key","fields":[{"name":"id","type":"int"}]}`)
	r.Register("t-value", "AVRO", `{"type":"record","name":"Envelope","namespace":"my-shop.users","fields":[
		{"name":"before","type":["null",{"type":"record","name":"Value","fields":[{"name":"born","type":{"type":"int","connect.name":"io.debezium.time.Date"}},
		{"name":"ratio","type":{"type":"record","name":"VariableScaleDecimal","namespace":"io.debezium.data","fields":[{"name":"scale","type":"int"},{"name":"value","type":"bytes"}]}}]}]},
		{"name":"after","type":["null","Value"]},{"name":"op","type":"string"},{"name":"ts_ms","type":"long"}]}`)
	m := Message{Key: unhex(t, "000000000102"), Value: unhex(t, "0000000002"+"00"+"020106027d"+"0263"+"0a")}
	_, err := decoder(t, r, "format=debezium-registry", "event-time=time").Decode(t.Context(), &m)
	expect(t, outcome(string(m.Value), err), `{"op":"c","key":{"id":1},"before":null,"after":{"born":"1969-12-31","ratio":"0.125"},"time":"1970-01-01T00:00:00.005Z"}`)
	if m.TimestampMillis != 5 || string(m.Key) != `{"id":1}` {
		t.Errorf("got the timestamp %d and the key %s", m.TimestampMillis, m.Key)
	}
}

// The payloads were recorded from Debezium 3.7.1, except for those of the mode isostring.
func TestDebezium_LogicalTypes(t *testing.T) {
	for _, c := range []struct{ name, more, payload, want string }{
		{"data.Json", "", `"null"`, `"null"`},
		{"time.MicroDuration", "", `90000000`, `"PT1M30S"`},
		{"time.MicroDuration", "", `-5000001`, `"-PT5.000001S"`},
		{"time.MicroDuration", "", `0`, `"PT0S"`},
		{"time.MicroDuration", "", `-9223372036854775808`, `"-PT2562047788H54.775808S"`},
		{"time.NanoDuration", "", `3600000000001`, `"PT1H0.000000001S"`},
		{"data.Bits", `,"parameters":{"length":"10"}`, `"BQ=="`, `"0000000101"`},
		{"data.Bits", `,"parameters":{"length":"10"}`, `"AAI="`, `"1000000000"`},
		{"data.Bits", `,"parameters":{"length":"2147483647"}`, `"BQ=="`, `"101"`},
		{"time.Date", "", `2146033979`, `"infinity"`},
		{"time.Date", "", `-2147472691`, `"-infinity"`},
		{"time.Time", "", `86400000`, `"24:00:00"`},
		{"time.Timestamp", "", `-9223372036832400000`, `"-infinity"`},
		{"time.MicroTimestamp", "", `9223372036854775807`, `"infinity"`},
		{"time.IsoDate", "", `"2024-02-29Z"`, `"2024-02-29"`},
		{"time.IsoTimestamp", "", `"2026-03-29T02:30:00Z"`, `"2026-03-29T02:30:00"`},
		{"time.StructuredDate", "", `{"year":-43,"month":3,"day":15,"specialValue":null}`, `"-0043-03-15"`},
		{"time.StructuredDate", "", `{"year":null,"specialValue":"NEGATIVE_INFINITY"}`, `"-infinity"`},
		{"time.StructuredZonedTime", "", `{"hour":1,"minute":30,"second":0,"nanos":1000,"offsetSeconds":7200}`, `"01:30:00.000001+02:00"`},
		{"time.StructuredDuration", "", `{"years":1,"hours":-3,"seconds":0,"nanos":-1000}`, `"P1Y0M0DT-3H0M-0.000001S"`},
		{"", `,"type":"bytes","parameters":{"__debezium.source.column.type":"PG_LSN"}`, `"MTYvQjM3NEQ4NDg="`, `"16/B374D848"`},
	} {
		if c.name != "" {
			c.name = "io.debezium." + c.name
		}
		message := fmt.Sprintf(`{"schema":{"fields":[{"field":"after","fields":[{"field":"v","name":%q%s}]}]},"payload":{"op":"c","after":{"v":%s}}}`, c.name, c.more, c.payload)
		expect(t, decodeMessage(t, decoder(t, nil, "format=debezium-json", "debezium.text-forms=true"), Message{Value: []byte(message)}), `"after":{"v":`+c.want+"}")
		if _, isTime := rows.Temporals[c.name]; !isTime { // programs of 0.2.0 read the encoding
			expect(t, decodeMessage(t, decoder(t, nil, "format=debezium-json"), Message{Value: []byte(message)}), `"after":{"v":`+c.payload+"}")
		}
	}
}

func TestDebezium_LogicalTypesInAvro(t *testing.T) {
	r := registrytest.Start(t)
	r.Register("t-value", "AVRO", `{"type":"record","name":"Envelope","fields":[{"name":"after","type":{"type":"record","name":"Value","fields":[
		{"name":"took","type":["null",{"type":"long","connect.name":"io.debezium.time.MicroDuration"}]},
		{"name":"bits","type":{"type":"bytes","connect.name":"io.debezium.data.Bits","connect.parameters":{"length":"4"}}},
		{"name":"until","type":{"type":"long","connect.name":"io.debezium.time.MicroTimestamp"}},
		{"name":"day","type":{"type":"record","name":"io.debezium.time.StructuredDate","fields":[
			{"name":"year","type":"int"},{"name":"month","type":"int"},{"name":"day","type":"int"}]}}]}},{"name":"op","type":"string"}]}`)
	got := decode(t, decoder(t, r, "format=debezium-registry", "debezium.text-forms=true"), "0000000001"+"0201"+"0205"+"feffffffffffffffff01"+"020406"+"0263")
	expect(t, got, `{"took":"-PT0.000001S","bits":"0101","until":"infinity","day":"0001-02-03"}`)
}

func TestDebezium_NewRowWithoutItsValueIsNoticed(t *testing.T) {
	d := decoder(t, nil, "format=debezium-json")
	var notices []string
	d.NoticeWith(func(_, text string) { notices = append(notices, text) })
	for _, c := range [][2]string{{"u", "kept"}, {"c", "body"}, {"c", "body"}} {
		decodeMessage(t, d, Message{Value: fmt.Appendf(nil, `{"op":%q,"after":{"id":1,%q:"__debezium_unavailable_value"}}`, c[0], c[1])})
	}
	if len(notices) != 1 || !strings.Contains(notices[0], `"body"`) {
		t.Errorf("got the notices %q, want one about the column body", notices)
	}
}

func TestDebezium_TypesThatLoseSomethingAreNoticed(t *testing.T) {
	const fields = `{"field":"a","name":"io.debezium.time.MicroDuration"},{"field":"b","name":"io.debezium.time.ZonedTime"},
		{"field":"c","name":"io.debezium.data.Bits","parameters":{"length":"2147483647"}},{"field":"d","name":"io.debezium.data.VariableScaleDecimal"},
		{"field":"e","type":"array","items":{"name":"io.debezium.time.MicroDuration"}}`
	for _, c := range [][3]string{
		{"postgresql", fields, "lossy-interval lossy-timetz lossy-varbit lossy-numeric "},
		{"postgresql", `{"field":"a","name":"io.debezium.time.StructuredDuration"},{"field":"c","name":"io.debezium.data.Bits","parameters":{"length":"9"}}`, ""},
		{"mysql", fields, ""},
	} {
		d, got := decoder(t, nil, "format=debezium-json"), ""
		d.NoticeWith(func(kind, _ string) { got += kind + " " })
		message := fmt.Appendf(nil, `{"schema":{"fields":[{"field":"after","fields":[%s]}]},"payload":{"op":"c","after":{},"source":{"connector":%q}}}`, c[1], c[0])
		for range 2 {
			expect(t, decodeMessage(t, d, Message{Value: message}), `"op":"c"`)
		}
		if got != c[2] {
			t.Errorf("%s with %s: got the notices %q, want %q", c[0], c[1], got, c[2])
		}
	}
}

func TestDebezium_LossesAreNoticedInAvro(t *testing.T) {
	r := registrytest.Start(t)
	r.Register("t-value", "AVRO", `{"type":"record","name":"Envelope","fields":[{"name":"after","type":{"type":"record","name":"Value","fields":[
		{"name":"ratio","type":{"type":"record","name":"io.debezium.data.VariableScaleDecimal","fields":[{"name":"scale","type":"int"},{"name":"value","type":"bytes"}]}}]}},
		{"name":"op","type":"string"},{"name":"source","type":{"type":"record","name":"Source","fields":[{"name":"connector","type":"string"}]}}]}`)
	d, got := decoder(t, r, "format=debezium-registry"), ""
	d.NoticeWith(func(_, text string) { got += text })
	expect(t, decode(t, d, encode(encoder(t, r), `{"after":{"ratio":"1.5"},"op":"c","source":{"connector":"postgresql"}}`)), `"ratio":"1.5"`)
	expect(t, got, "trailing zeros")
}

func TestDebezium_MongoDBIsRefusedByName(t *testing.T) {
	for _, event := range []string{`"op":"c","after":"{\"_id\": 1}"`, `"op":"u","after":null`, `"op":"d"`} {
		message := Message{Value: []byte(`{` + event + `,"source":{"connector":"mongodb"}}`)}
		expect(t, decodeMessage(t, decoder(t, nil, "format=debezium-json"), message), "mismatch", "MongoDB")
	}
}

func FuzzDebezium(f *testing.F) {
	var seeds [][]byte
	seeds = append(seeds, []byte(`{"op":"d","before":{"a":"__debezium_unavailable_value"},"source":{"ts_ms":1}}`))
	seeds = append(seeds, []byte(`{"schema":{"fields":[{"field":"after","type":"map","values":{"name":"org.apache.kafka.connect.data.Decimal","parameters":{"scale":"2"}}},`+
		`{"field":"b","type":"array","items":{"name":"io.debezium.time.Time"}}]},"payload":{"op":"c","after":{"a":"+x4="},"b":[1]}}`))
	seeds = append(seeds, []byte(`{"schema":{"fields":[{"field":"after","fields":[{"field":"a","name":"io.debezium.data.Bits","parameters":{"length":"9"}},`+
		`{"field":"b","name":"io.debezium.time.StructuredDuration"},{"field":"c","name":"io.debezium.time.IsoDate"}]}]},`+
		`"payload":{"op":"c","after":{"a":"BQ==","b":{"nanos":-1},"c":"1Z"}}}`))
	fuzz(f, decoder(f, nil, "format=debezium-json", "debezium.text-forms=true"), "", nil, seeds...)
}
