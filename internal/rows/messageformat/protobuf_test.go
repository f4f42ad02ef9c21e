package messageformat

import (
	"testing"

	"github.com/holdfast-io/holdfast/internal/rows/registry/registrytest"
)

const (
	emptyOrder = `{"id":0,"serial_number":0,"note":null,"status":"NEW","weights":[],"parts":{},"cash":null,"card":null,"at":null,"rate":null,
		"extra":null,"day":null,"clock":null,"amount":null,"parent":null}`
	fullOrder = `{"id":-9223372036854775808,"serial_number":18446744073709551615,"note":"","status":"PAID","weights":[1.5,"NaN"],"parts":{"-1":"aGk=","2":""},
		"cash":false,"card":null,"at":"1969-12-31T23:59:59.999999999Z","rate":0.0,"extra":{"a":[null,"é"]},"day":"2024-02-29","clock":"01:30:00.500",
		"amount":"-12.50","parent":` + emptyOrder + `}`
)

func TestProtobuf_FollowsReferences(t *testing.T) {
	r := registrytest.Start(t)
	r.Register("b", "PROTOBUF", `syntax = "proto2"; message B { required int32 n = 1; optional string s = 2 [default = "x"]; }`)
	r.Register("t-value", "PROTOBUF", `syntax = "proto3"; import "dir/b.proto"; message A { B b = 1; }`, registrytest.Reference{Name: "dir/b.proto", Subject: "b", Version: 1})
	const message = "0000000002" + "00" + "0a020807"
	expect(t, encode(encoder(t, r), `{"b":{"n":7}}`), message)
	expect(t, encode(encoder(t, r), `{"b":{}}`), "rejected", "B.n")
	expect(t, decode(t, decoder(t, r), message), `{"b":{"n":7,"s":"x"}}`)
	expect(t, decode(t, decoder(t, r), "00000000020202"), "rejected", "indexes")
}

func TestProtobuf_MapKeyOfTwoWireTypesFailsAlone(t *testing.T) {
	r := registrytest.Start(t)
	r.Register("t-value", "PROTOBUF", `syntax = "proto3"; message A { map<int32, string> m = 1; }`)
	expect(t, decode(t, decoder(t, r), "0000000001"+"00"+"0a04"+"0802"+"0a00"), "rejected", "not a valid A")
}

func FuzzProtobuf(f *testing.F) {
	r := registrytest.Start(f)
	r.Register("t-value", "PROTOBUF", load(f, "order.proto"))
	e := encoder(f, r, "registry.message=shop.Shop.Order", "text-as-bytes=base64")
	fuzz(f, decoder(f, r), "0000000001", e, []byte(fullOrder), unhex(f, encode(e, fullOrder))[5:])
}
