package conformance

import (
	_ "embed" // for frames.json
	"encoding/hex"
	"encoding/json"
	"fmt"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

//go:embed frames.json
var frames []byte

// Frame is a golden message of a stream.
type Frame struct {
	Name string
	// Sent is set for those that the test operator sends over one record a, at the offset 0.
	Sent bool
	// Free are fields of the message whose content is the client's choice.
	Free []string
	// Message is an OperatorMessage or a HostMessage, and Bytes how it is on the wire: each
	// field once, in the order of the numbers, and lengths packed.
	Message proto.Message
	Bytes   []byte
}

// Frames returns the golden messages of frames.json, up and down.
func Frames() (up, down []Frame, err error) {
	type entry struct {
		Name    string
		Sent    bool
		Free    []string
		Message json.RawMessage
		Bytes   string
	}
	var file struct{ Up, Down []entry }
	if err := json.Unmarshal(frames, &file); err != nil {
		return nil, nil, fmt.Errorf("frames.json: %w", err)
	}
	read := func(entries []entry, empty func() proto.Message) (out []Frame, _ error) {
		for _, e := range entries {
			f := Frame{Name: e.Name, Sent: e.Sent, Free: e.Free, Message: empty()}
			if err := protojson.Unmarshal(e.Message, f.Message); err != nil {
				return nil, fmt.Errorf("frames.json: %s: %w", e.Name, err)
			}
			if f.Bytes, err = hex.DecodeString(e.Bytes); err != nil {
				return nil, fmt.Errorf("frames.json: %s: %w", e.Name, err)
			}
			out = append(out, f)
		}
		return out, nil
	}
	if up, err = read(file.Up, func() proto.Message { return &holdfastv1.OperatorMessage{} }); err != nil {
		return nil, nil, err
	}
	down, err = read(file.Down, func() proto.Message { return &holdfastv1.HostMessage{} })
	return up, down, err
}
