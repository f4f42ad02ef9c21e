//go:build full

package messageformat

import (
	"encoding/base64"
	"testing"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"

	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/rows"
	"github.com/holdfast-io/holdfast/internal/rows/protobuf"
	"github.com/holdfast-io/holdfast/internal/rows/registry/registrytest"
	"github.com/holdfast-io/holdfast/internal/rows/rowstest"
)

func TestAvro_GoldenInBothDirections(t *testing.T) {
	r, golden := goldenAvro(t)
	throughConfluent(t, r, encoder(t, r), "AVRO", golden, golden)
}

func TestAvro_UnionsDefaultsAndRecursion(t *testing.T) {
	r := registrytest.Start(t)
	r.Register("t-value", "AVRO", `{"type":"record","name":"a.Tree","fields":[{"name":"left","type":["null","Tree"]},
		{"name":"v","type":["long","null",{"type":"enum","name":"E","symbols":["A","B"]}],"default":7}]}`)
	e := encoder(t, r)
	full := `{"left":{"left":null,"v":{"long":7}},"v":{"a.E":"B"}}`
	throughConfluent(t, r, e, "AVRO", []string{full}, []string{`{"left":{"left":null,"v":7},"v":"B"}`})
	expect(t, decode(t, decoder(t, r), encode(e, `{"v":{"a.E":"B"},"left":{}}`)), full)
	expect(t, decode(t, decoder(t, r), encode(e, `{"v":"A","left":{"v":1}}`)), `{"left":{"left":null,"v":{"long":1}},"v":{"a.E":"A"}}`)
	expect(t, encode(e, `{"v":1.5}`), "rejected: column v", "long, null, a.E")
	expect(t, encode(e, `{"v":{"a.E":"hunter2"}}`), "rejected", "symbol")
	expect(t, encode(e, `{"left":{"x":1}}`), `mismatch: field "left.x"`)
}

func TestAvro_ResolvesAsFastavro(t *testing.T) {
	const writer = `{"type":"record","name":"R","fields":[{"name":"gone","type":{"type":"map","values":"string"}},{"name":"old","type":"int"},
		{"name":"e","type":{"type":"enum","name":"E","symbols":["A","B"]}},{"name":"u","type":["null","bytes"]}]}`
	const reader = `{"type":"record","name":"R","fields":[{"name":"u","type":"string"},{"name":"new","aliases":["old"],"type":["null","double"]},
		{"name":"e","type":{"type":"enum","name":"E","symbols":["X","A"],"default":"X"}},{"name":"added","default":[{"m":{"k":1.5},"e":"A"}],
		"type":{"type":"array","items":{"type":"record","name":"I","fields":[{"name":"m","type":{"type":"map","values":"float"}},{"name":"e","type":"E"}]}}}]}`
	r := registrytest.Start(t)
	r.Register("t-value", "AVRO", writer)
	e, d := encoder(t, r, "text-as-bytes=base64"), decoder(t, r, "registry.schema="+reader)
	message := encode(e, `{"gone":{"a":"b"},"old":3,"e":"B","u":"aGk="}`)
	rowstest.Equal(t, "resolved", []string{decode(t, d, message)}, rowstest.Python(t, `import io, json, sys, fastavro, rowstest
rowstest.show([fastavro.schemaless_reader(io.BytesIO(bytes.fromhex(sys.argv[1])[5:]), *map(json.loads, sys.argv[2:]))])`, message, writer, reader))
	expect(t, decode(t, d, encode(e, `{"gone":{},"old":3,"e":"A"}`)), `mismatch: field "u"`)
}

func TestJSONSchema_InBothDirections(t *testing.T) {
	r := registrytest.Start(t)
	r.Register("id", "JSON", `{"type":"integer","minimum":1}`)
	r.Register("t-value", "JSON", `{"title":"Golden","type":"object","required":["id"],"properties":{"id":{"$ref":"id.json"},
		"code":{"pattern":"^x"},"closed":{"additionalProperties":false}}}`, registrytest.Reference{Name: "id.json", Subject: "id", Version: 1})
	_, golden := rowstest.Golden(t)
	e := encoder(t, r)
	throughConfluent(t, r, e, "JSON", golden, golden)
	expect(t, encode(e, `{"id":"hunter2"}`), "rejected: column id: expected integer")
	expect(t, encode(e, `{"id":1,"code":"hunter2"}`), "rejected: column code", "pattern")
	expect(t, encode(e, `{}`), "rejected: column id")
	expect(t, encode(e, `{"id":1,"closed":{"x":1}}`), `mismatch: field "closed.x"`)
}

func TestProtobuf_InBothDirections(t *testing.T) {
	// Confluent's Python client asks for descriptors, which the fake does not compile.
	schema, err := protobuf.Parse(rows.SchemaText{Text: load(t, "order.proto")})
	require.NoError(t, err)
	descriptor, err := proto.Marshal(protodesc.ToFileDescriptorProto(schema.File))
	require.NoError(t, err)
	r := registrytest.Start(t)
	r.Register("t-value", "PROTOBUF", base64.StdEncoding.EncodeToString(descriptor))
	e := encoder(t, r, "registry.message=Shop.Order", "text-as-bytes=base64")
	throughConfluent(t, r, e, "PROTOBUF", []string{emptyOrder, fullOrder}, []string{`{}`,
		`{"id":"-9223372036854775808","serialNumber":"18446744073709551615","note":"","status":"PAID","weights":[1.5,"NaN"],"parts":{"-1":"aGk=","2":""},
		"cash":false,"at":"1969-12-31T23:59:59.999999999Z","rate":0.0,"extra":{"a":[null,"é"]},"day":{"year":2024,"month":2,"day":29},
		"clock":{"hours":1,"minutes":30,"nanos":500000000},"amount":{"value":"+x4=","precision":4,"scale":2},"parent":{}}`})
	expect(t, encode(e, `{"cash":true,"card":1}`), "rejected", "oneof payment")
	expect(t, encode(e, `{"parent":{"card":-1}}`), "rejected: column parent.card")
	expect(t, encode(e, `{"serial_numbr":1}`), "mismatch", "did you mean serial_number")
}
