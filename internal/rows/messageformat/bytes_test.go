package messageformat

import (
	"testing"

	"github.com/holdfast-io/holdfast/internal/rows/registry/registrytest"
)

func TestEncoder_TellsBytesFromText(t *testing.T) {
	for schemaType, schema := range map[string]string{
		"AVRO":     `{"type":"record","name":"R","fields":[{"name":"name","type":"string"},{"name":"raw","type":"bytes"}]}`,
		"PROTOBUF": `syntax = "proto3"; message R { string name = 1; bytes raw = 2; }`,
	} {
		r := registrytest.Start(t)
		r.Register("t-value", schemaType, schema)
		d, e := decoder(t, r), encoder(t, r)
		expect(t, decode(t, d, encode(e, `{"name":"\u0061Gk=","raw":"\u0061Gk="}`)), `{"name":"hi","raw":"aGk="}`)
		expect(t, encode(e, `{"name":"\u002fw==","raw":""}`), "rejected: column name", "not UTF-8")
		expect(t, encode(e, `{"name":"a","raw":"user"}`), "raw", "text-as-bytes")
		expect(t, decode(t, d, encode(encoder(t, r, "text-as-bytes=utf8"), `{"name":"aGk=","raw":"hi"}`)), `{"name":"aGk=","raw":"aGk="}`)
	}
}

func TestEncoder_JSONHasNoMarks(t *testing.T) {
	r := registrytest.Start(t)
	r.Register("t-value", "JSON", `{"type":"object"}`)
	expect(t, string(unhex(t, encode(encoder(t, r), `{"raw":"\u0061Gk="}`))), `{"raw":"aGk="}`)
}
