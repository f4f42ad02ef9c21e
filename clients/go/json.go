package holdfast

import (
	"errors"

	"github.com/holdfast-io/holdfast/clients/go/sink"
	"github.com/holdfast-io/holdfast/internal/engine/jsoncodec"
)

// JSON is a [Deserializer] for records whose value is JSON:
//
//	orders := holdfast.FromSource(env, "orders", source, holdfast.JSON[Order])
//
// JSON returns the same values and errors as json.Unmarshal, several times faster. Struct tags and UnmarshalJSON methods apply as
// usual. A record without a value, such as a tombstone, is an error; to accept such records, check the value in your own
// deserializer before you call JSON.
func JSON[T any](r Record) (v T, err error) {
	if len(r.Value) == 0 {
		return v, errors.New("expected JSON, but the record has no value; if the topic has tombstones, handle them in your own deserializer")
	}
	return jsoncodec.Decode[T](r.Value)
}

// JSONSerializer is a [Serializer] that writes a value as JSON, with the same bytes as json.Marshal(&value):
//
//	holdfast.SinkTo(totals, "totals", sink, holdfast.JSONSerializer[Total])
func JSONSerializer[T any](value T, r *sink.Record) (err error) {
	r.Value, err = jsoncodec.Append(r.Value, value)
	return err
}
