//go:build full

// Package apicurio tests the formats of a Schema Registry against a real one: Apicurio Registry, through its copy of Confluent's API.
package apicurio

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/internal/await"
	"github.com/holdfast-io/holdfast/internal/child"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/rows"
	"github.com/holdfast-io/holdfast/internal/rows/messageformat"
	"github.com/holdfast-io/holdfast/internal/rows/rowstest"
	"github.com/holdfast-io/holdfast/internal/testport"
	"github.com/holdfast-io/holdfast/stateserver/connector"
)

// registry is the URL of a running registry.
type registry string

func start(t *testing.T) registry {
	address := testport.Free(t, 1)[0]
	_, port, err := net.SplitHostPort(address)
	require.NoError(t, err)
	log, err := os.Create(filepath.Join(t.TempDir(), "log"))
	require.NoError(t, err)
	defer log.Close()
	p, err := child.Start(child.Command{Path: "./apicurio.sh", Args: []string{port}, Stdout: log, Stderr: log})
	require.NoError(t, err)
	t.Cleanup(p.Kill)
	url := "http://" + address + "/apis/ccompat/v7"
	await.Until(t, 2*time.Minute, "the registry to answer", func() bool {
		answer, err := http.Get(url + "/subjects")
		return err == nil && answer.Body.Close() == nil && answer.StatusCode == http.StatusOK
	}, func() string {
		text, _ := os.ReadFile(log.Name()) // it only explains a failure
		return string(text)
	})
	return registry(url)
}

type reference struct {
	Name    string `json:"name"`
	Subject string `json:"subject"`
	Version int    `json:"version"`
}

func (r registry) register(t *testing.T, subject, schemaType, schema string, references ...reference) {
	body, err := json.Marshal(map[string]any{"schemaType": schemaType, "schema": schema, "references": references})
	require.NoError(t, err)
	answer, err := http.Post(string(r)+"/subjects/"+subject+"/versions", "application/vnd.schemaregistry.v1+json", bytes.NewReader(body))
	require.NoError(t, err)
	defer answer.Body.Close()
	if text, _ := io.ReadAll(answer.Body); answer.StatusCode != http.StatusOK {
		t.Fatalf("the registry refused the schema of %s: %s", subject, text)
	}
}

func (r registry) properties(pairs ...string) map[string]string {
	properties := map[string]string{"format": "registry", "registry.url": string(r)}
	for i := 0; i < len(pairs); i += 2 {
		properties[pairs[i]] = pairs[i+1]
	}
	return properties
}

func (r registry) fetch(t *testing.T, topic string, pairs ...string) (*messageformat.Schemas, error) {
	sink, err := messageformat.ForSink(r.properties(pairs...), []string{topic})
	require.NoError(t, err)
	return sink.Fetch(t.Context(), new(connector.Env).Registry())
}

func (r registry) decode(t *testing.T, topic string, value []byte) (string, error) {
	source, err := messageformat.ForSource(r.properties())
	require.NoError(t, err)
	m := messageformat.Message{Topic: topic, Value: value}
	_, err = source.NewDecoder(new(connector.Env).Registry()).Decode(t.Context(), &m)
	return string(m.Value), err
}

// expectRoundTrip encodes rows as a sink of the topic does, and decodes them as a source does.
func (r registry) expectRoundTrip(t *testing.T, topic string, want []string, pairs ...string) {
	t.Helper()
	schemas, err := r.fetch(t, topic, pairs...)
	require.NoError(t, err)
	var got []string
	for _, row := range want {
		_, value, err := schemas.NewEncoder().Encode(0, nil, []byte(row))
		require.NoError(t, err)
		decoded, err := r.decode(t, topic, value)
		require.NoError(t, err)
		got = append(got, decoded)
	}
	rowstest.Equal(t, topic, got, want)
}

func TestApicurio(t *testing.T) {
	r := start(t)
	for name, run := range map[string]func(*testing.T){
		"AvroWithAReference": r.avro, "ProtobufWithAnImport": r.protobuf, "JSONSchema": r.jsonSchema, "GivenSchemas": r.given, "WhatIsMissing": r.missing,
	} {
		t.Run(name, run)
	}
}

func (r registry) avro(t *testing.T) {
	schema, err := os.ReadFile("../../internal/rows/messageformat/testdata/golden.avsc")
	require.NoError(t, err)
	r.register(t, "nested", "AVRO", `{"type":"record","name":"Nested","namespace":"places","fields":[{"name":"city","type":["null","string"]},
		{"name":"grid","type":["null",{"type":"array","items":["null",{"type":"array","items":["null","int"]}]}]}]}`)
	r.register(t, "avro-value", "AVRO", string(schema), reference{"places.Nested", "nested", 1})
	_, golden := rowstest.Golden(t)
	r.expectRoundTrip(t, "avro", golden)
}

func (r registry) protobuf(t *testing.T) {
	r.register(t, "line", "PROTOBUF", `syntax = "proto3"; package shop; message Line { int32 count = 1; }`)
	r.register(t, "proto-value", "PROTOBUF", `syntax = "proto3"; package shop; import "line.proto"; import "google/protobuf/timestamp.proto";
		message Order { Line line = 1; google.protobuf.Timestamp at = 2; map<string, bytes> parts = 3; }`, reference{"line.proto", "line", 1})
	r.expectRoundTrip(t, "proto", []string{`{"line":{"count":2},"at":"2026-03-29T01:30:00Z","parts":{"a":"aGk="}}`}, "text-as-bytes", "base64")
}

func (r registry) jsonSchema(t *testing.T) {
	r.register(t, "json-value", "JSON", `{"$schema":"http://json-schema.org/draft-07/schema#","type":"object","properties":{"n":{"type":"integer"}}}`)
	r.expectRoundTrip(t, "json", []string{`{"n":1}`})
}

// given registers a schema, finds it again, and writes with the newest of two versions.
func (r registry) given(t *testing.T) {
	const first = `{"type":"record","name":"R","fields":[{"name":"n","type":"long"}]}`
	r.expectRoundTrip(t, "own", []string{`{"n":1}`}, "registry.schema", first, "registry.auto-register", "true")
	r.register(t, "own-value", "AVRO", `{"type":"record","name":"R","fields":[{"name":"n","type":"long"},{"name":"s","type":"string","default":""}]}`)
	r.expectRoundTrip(t, "own", []string{`{"n":1}`}, "registry.schema", first)
	r.expectRoundTrip(t, "own", []string{`{"n":1,"s":"a"}`})
}

// missing checks that the registry's answers for what it lacks are not taken for an outage.
func (r registry) missing(t *testing.T) {
	for _, pairs := range [][]string{nil, {"registry.schema", `"string"`}, {"registry.schema-ids", "999"}} {
		if _, err := r.fetch(t, "unknown", pairs...); !errors.As(err, new(*rows.Mismatch)) {
			t.Errorf("a sink with %q got %v, want a mismatch", pairs, err)
		}
	}
	for _, message := range [][]byte{{0, 0, 0, 3, 231, 2}, append([]byte{1}, make([]byte, 17)...)} {
		if _, err := r.decode(t, "unknown", message); !errors.As(err, new(*rows.Rejection)) {
			t.Errorf("the message %x gave %v, want a rejection", message, err)
		}
	}
}
