package messageformat

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"runtime/debug"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/internal/budget"
	"github.com/holdfast-io/holdfast/internal/rows/registry/registrytest"
)

// Confluent's serializer for Java counts the messages of the text.
func TestProtobuf_IndexesPassOverMaps(t *testing.T) {
	r := registrytest.Start(t)
	r.Register("t-value", "PROTOBUF", `syntax = "proto3";
		message Event { map<string, string> tags = 1; message Payment { int64 paid = 1; } message Refund { int64 refunded = 1; } }`)
	const refund = "0000000001" + "040002" + "0863"
	expect(t, decode(t, decoder(t, r), refund), `{"refunded":99}`)
	expect(t, encode(encoder(t, r, "registry.message=Event.Refund"), `{"refunded":99}`), refund)
}

func TestAvro_SchemaOfAWriterIsParsedLeniently(t *testing.T) {
	r := registrytest.Start(t)
	r.Register("t-value", "AVRO", `{"type":"record","name":"R","fields":[{"name":"a","type":"string","default":null},
		{"name":"b","type":["null",{"type":"bytes","logicalType":"decimal","precision":2,"scale":5}]},
		{"name":"c","type":{"type":"bytes","logicalType":"decimal","precision":2,"scale":1}},
		{"name":"d","type":{"type":"fixed","name":"D","size":1,"logicalType":"decimal","precision":3}},
		{"name":"e","type":{"type":"fixed","name":"E","size":1,"logicalType":"decimal","precision":2}}]}`)
	expect(t, decode(t, decoder(t, r), "0000000001"+"0261"+"020261"+"020f"+"61"+"61"), `{"a":"a","b":"YQ==","c":"1.5","d":"YQ==","e":"97"}`)
}

// olderRegistry has no GUIDs. Its schema 1 has the field "other" in the default context, and "shop" for the subjects of the context shop.
func olderRegistry(t *testing.T) string {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		subject, field := r.URL.Query().Get("subject"), "other"
		if strings.HasPrefix(subject, ":.shop:") || subject == "orders-value" {
			field = "shop"
		}
		schema := fmt.Sprintf(`{"type":"record","name":"R","fields":[{"name":%q,"type":"int"}]}`, field)
		answer := map[string]any{"id": 1, "schema": schema}
		if r.URL.Path != "/schemas/ids/1" && !strings.HasPrefix(r.URL.Path, "/subjects/") {
			w.WriteHeader(http.StatusNotFound)
			answer = map[string]any{"error_code": 404}
			if strings.HasPrefix(r.URL.Path, "/schemas/ids/") {
				answer["error_code"] = 40403
			}
		}
		_ = json.NewEncoder(w).Encode(answer) // the client notices a broken answer
	}))
	t.Cleanup(server.Close)
	return server.URL
}

func TestRegistry_IDsBelongToAContext(t *testing.T) {
	url := "registry.url=" + olderRegistry(t)
	const message = "0000000001" + "02"
	expect(t, encode(encoder(t, nil, url, "registry.subject=:.shop:t-value"), `{"shop":1}`), message)
	d := decoder(t, nil, url)
	for topic, want := range map[string]string{"orders": `{"shop":1}`, "t": `{"other":1}`} {
		expect(t, decodeMessage(t, d, Message{Topic: topic, Value: unhex(t, message)}), want)
	}
}

func TestRegistry_WithoutGUIDsFailsTheRecord(t *testing.T) {
	url, stray := "registry.url="+olderRegistry(t), Message{Value: []byte("\x01 is not a message of Avro")}
	expect(t, decodeMessage(t, decoder(t, nil, url), stray), "rejected: the registry has no schema")
	expect(t, decodeMessage(t, decoder(t, nil, url+"/wrong"), stray), "error: ", "check registry.url")
}

func TestProtobuf_MessageBeyondMemoryFailsAlone(t *testing.T) {
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(256 << 20))
	r := registrytest.Start(t)
	r.Register("t-value", "PROTOBUF", `syntax = "proto3"; message Order { repeated Item items = 1; repeated int32 ids = 2; } message Item { int32 n = 1; }`)
	d := decoder(t, r)
	decodeOrder := func(fields string) string {
		return decodeMessage(t, d, Message{Value: []byte("\x00\x00\x00\x00\x01\x00" + fields)})
	}
	const item = "\x0a\x02\x08\x01"
	expect(t, decodeOrder(strings.Repeat(item, 1<<20)), "rejected", "more memory")
	expect(t, decodeOrder("\x12\x80\x80\x80\x02"+strings.Repeat("\x01", 4<<20)), "rejected", "more memory")
	if n := strings.Count(decodeOrder(strings.Repeat(item, 20_000)), `{"n":1}`); n != 20_000 {
		t.Errorf("a large message that fits gave %d items", n)
	}
}

func TestProtobuf_AwaitsTheMemoryOfALargeMessage(t *testing.T) {
	r := registrytest.Start(t)
	r.Register("t-value", "PROTOBUF", `syntax = "proto3"; message Order { repeated Item items = 1; } message Item { int32 n = 1; }`)
	for limit, fits := range map[int64]bool{64 << 20: true, 4 << 20: false} {
		ctx, memory := budget.New("n", limit).Hold(t.Context(), "job", budget.Readers)
		_, err := decoder(t, r).Decode(ctx, &Message{Value: []byte("\x00\x00\x00\x00\x01\x00" + strings.Repeat("\x0a\x02\x08\x01", 20_000))})
		if (err == nil) != fits || !errors.Is(err, memory.Err()) || RegistryIsAway(err) || memory.HoldsRecord() {
			t.Errorf("with a budget of %d bytes: got %v", limit, err)
		}
	}
}
