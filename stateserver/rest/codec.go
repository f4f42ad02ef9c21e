package rest

import (
	"fmt"
	"io"

	"github.com/grpc-ecosystem/grpc-gateway/v2/runtime"
	"google.golang.org/protobuf/encoding/protojson"
)

const (
	jsonType = "application/json"
	// streamType is one JSON object on each line.
	streamType = "application/x-ndjson"
)

// maxJSONBytes bounds one message of a request. It has room for the largest that a node takes, in base64.
const maxJSONBytes = 8 << 20

var errTooLarge = fmt.Errorf("a message has more than %d MiB of JSON; send several", maxJSONBytes>>20)

// codec is the JSON of the API: the names of the protos, and zero values written out. An unknown field is an error.
type codec struct{ *runtime.JSONPb }

func newCodec() codec {
	return codec{&runtime.JSONPb{MarshalOptions: protojson.MarshalOptions{UseProtoNames: true, EmitDefaultValues: true}}}
}

// StreamContentType implements [runtime.StreamContentType].
func (codec) StreamContentType(any) string { return streamType }

// NewDecoder implements [runtime.Marshaler]. The bound is for each message, so a stream may be of any length.
func (c codec) NewDecoder(r io.Reader) runtime.Decoder {
	bounded := &io.LimitedReader{R: r}
	d := c.JSONPb.NewDecoder(bounded)
	return runtime.DecoderFunc(func(v any) error {
		bounded.N = maxJSONBytes
		err := d.Decode(v)
		if err != nil && bounded.N == 0 {
			return errTooLarge
		}
		return err
	})
}
