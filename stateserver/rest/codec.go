package rest

import (
	"fmt"
	"io"

	"github.com/grpc-ecosystem/grpc-gateway/v2/runtime"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/stateserver/intake"
)

const (
	jsonType = "application/json"
	// streamType is the media type of streams, with one JSON object per line.
	streamType = "application/x-ndjson"
)

// maxJSONBytes limits the size of one message in a request. It is large enough for the largest message that a node accepts, in
// base64.
const maxJSONBytes = 8 << 20

// codec is the API's JSON encoding. It uses the field names of the protos and writes zero values. An unknown field is an error.
type codec struct{ *runtime.JSONPb }

func newCodec() codec {
	return codec{&runtime.JSONPb{MarshalOptions: protojson.MarshalOptions{UseProtoNames: true, EmitDefaultValues: true}}}
}

// StreamContentType implements [runtime.StreamContentType].
func (codec) StreamContentType(any) string { return streamType }

// NewDecoder implements [runtime.Marshaler]. The gateway passes in the request body, which the REST port has wrapped in an
// [intake.Body]. The limit applies to each message, so a stream may be of any length.
func (c codec) NewDecoder(r io.Reader) runtime.Decoder {
	return runtime.DecoderFunc(func(v any) error {
		body, isBody := r.(*intake.Body)
		m, isMessage := v.(proto.Message)
		if !isBody || !isMessage {
			return fmt.Errorf("cannot decode a %T from a %T", v, r)
		}
		message, err := body.Next(maxJSONBytes, intake.ElementBytes(m))
		if err != nil {
			return err
		}
		return c.UnmarshalOptions.Unmarshal(message, m)
	})
}
