package messageformat

import (
	"fmt"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/internal/rows/registry/registrytest"
	"github.com/holdfast-io/holdfast/internal/rows/rowstest"
)

func goldenAvro(t testing.TB) (*registrytest.Registry, []string) {
	r := registrytest.Start(t)
	r.Register("nested", "AVRO", `{"type":"record","name":"Nested","namespace":"places","fields":[{"name":"city","type":["null","string"]},
		{"name":"grid","type":["null",{"type":"array","items":["null",{"type":"array","items":["null","int"]}]}]}]}`)
	r.Register("t-value", "AVRO", load(t, "golden.avsc"), registrytest.Reference{Name: "places.Nested", Subject: "nested", Version: 1})
	_, golden := rowstest.Golden(t)
	return r, golden
}

func TestAvro_AValueThatFitsTwoBranchesNeedsATag(t *testing.T) {
	r := registrytest.Start(t)
	r.Register("t-value", "AVRO", `{"type":"record","name":"R","fields":[{"name":"v","type":["int","long","string","bytes"]}]}`)
	for _, row := range []string{`{"v":1}`, `{"v":"aGk="}`} {
		expect(t, encode(encoder(t, r), row), "rejected: column v", "names a branch")
	}
}

func TestAvro_SkipsFieldsThatTheReaderLacks(t *testing.T) {
	const record = `{"type":"record","name":"R","fields":[%s{"name":"kept","type":"int"}]}`
	r := registrytest.Start(t)
	d := decoder(t, r, "registry.schema="+fmt.Sprintf(record, ""))
	for typ, payload := range map[string]string{`"long"`: "8001", `"float"`: "0000803f", `"double"`: "000000000000f03f", `["null","string"]`: "02046869", `"boolean"`: "01"} {
		id := r.Register("s", "AVRO", fmt.Sprintf(record, `{"name":"gone","type":`+typ+`},`))
		expect(t, decode(t, d, fmt.Sprintf("%010x%s0e", id, payload)), `{"kept":7}`)
		expect(t, decode(t, d, fmt.Sprintf("%010x%s", id, payload[:2])), "ends before")
	}
}

func TestAvro_Payloads(t *testing.T) {
	r := registrytest.Start(t)
	for _, c := range [][3]string{
		{`{"type":"array","items":"int"}`, "03040204020600", "[1,2,3]"},
		{`{"type":"array","items":"null"}`, "feffffffffffffff7f", "larger than 16 MiB"},
		{`{"type":"record","name":"R","fields":[{"name":"r","type":["null","R"]}]}`, strings.Repeat("02", 200), "nesting"},
		{`"string"`, "feffffff0f", "ends before"}, {`"string"`, "02ff", "UTF-8"}, {`"int"`, "0202", "continues after"}, {`"bytes"`, "6869", `"aGk="`},
	} {
		expect(t, decode(t, decoder(t, r), fmt.Sprintf("%010x%s", r.Register("s", "AVRO", c[0]), c[1])), c[2])
	}
}

func FuzzAvro(f *testing.F) {
	r, golden := goldenAvro(f)
	e := encoder(f, r)
	var seeds [][]byte
	for _, row := range golden {
		seeds = append(seeds, []byte(row), unhex(f, encode(e, row))[5:])
	}
	fuzz(f, decoder(f, r), "0000000002", e, seeds...)
}

const plainOrder = `{"id":123456,"customer":"customer-4711","product":"p17","country":"DE","quantity":3,"amount":"1234.50",` +
	`"weight":12.25,"paid":true,"at":"2026-03-29T01:30:00.123Z","note":"leave at the door"}`

var orderSchemas = map[string]string{
	"AVRO": `{"type":"record","name":"Order","fields":[{"name":"id","type":"long"},{"name":"customer","type":"string"},{"name":"product","type":"string"},
			{"name":"country","type":"string"},{"name":"quantity","type":"int"},{"name":"amount","type":{"type":"bytes","logicalType":"decimal","precision":12,"scale":2}},
			{"name":"weight","type":"double"},{"name":"paid","type":"boolean"},{"name":"at","type":{"type":"long","logicalType":"timestamp-millis"}},{"name":"note","type":["null","string"]}]}`,
	"PROTOBUF": `syntax = "proto3"; import "google/protobuf/timestamp.proto"; message Order { int64 id = 1; string customer = 2; string product = 3; string country = 4;
			int32 quantity = 5; string amount = 6; double weight = 7; bool paid = 8; google.protobuf.Timestamp at = 9; optional string note = 10; }`,
}

func BenchmarkMessages(b *testing.B) {
	row := []byte(plainOrder)
	for schemaType, schema := range orderSchemas {
		r := registrytest.Start(b)
		r.Register("t-value", schemaType, schema)
		d, e := decoder(b, r), encoder(b, r)
		message := unhex(b, encode(e, string(row)))
		b.Run(schemaType+"/read", func(b *testing.B) {
			for ctx := b.Context(); b.Loop(); {
				if _, err := d.Decode(ctx, &Message{Value: message}); err != nil {
					b.Fatal(err)
				}
			}
		})
		b.Run(schemaType+"/write", func(b *testing.B) {
			for b.Loop() {
				if _, _, err := e.Encode(0, nil, row); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
