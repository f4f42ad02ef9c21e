package messageformat

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/internal/require"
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

func FuzzDebezium(f *testing.F) {
	f.Add([]byte(`{"op":"d","before":{"a":"__debezium_unavailable_value"},"source":{"ts_ms":1}}`))
	f.Add([]byte(`{"schema":{"fields":[{"field":"after","type":"map","values":{"name":"org.apache.kafka.connect.data.Decimal","parameters":{"scale":"2"}}},` +
		`{"field":"b","type":"array","items":{"name":"io.debezium.time.Time"}}]},"payload":{"op":"c","after":{"a":"+x4="},"b":[1]}}`))
	fuzz(f, decoder(f, nil, "format=debezium-json"), "", nil)
}
