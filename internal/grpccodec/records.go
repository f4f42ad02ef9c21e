package grpccodec

import (
	"bytes"
	"slices"

	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Nearly all bytes of a message with records for or from another subtask are the records' values. The functions in this file pass
// those values on without copying them.

// The paths of fields that lead to the values.
var (
	outputValues = pathOf(&holdfastv1.OperatorMessage{}, "sink_output", "batch", "values")
	inputValues  = pathOf(&holdfastv1.HostMessage{}, "input", "batch", "values")
)

func pathOf(m proto.Message, names ...protoreflect.Name) (path []protoreflect.FieldDescriptor) {
	in := m.ProtoReflect().Descriptor()
	for _, name := range names {
		field := in.Fields().ByName(name)
		path, in = append(path, field), field.Message()
	}
	return path
}

// sharedFrom is the size of a message from which sharing its values is cheaper than copying them.
const sharedFrom = 16 << 10

// UnmarshalOutput is like proto.Unmarshal, but the values of a SinkOutput for an edge may point into b. The result `shares` says so.
func UnmarshalOutput(b []byte, m proto.Message) (shares bool, _ error) {
	message, ok := m.(*holdfastv1.OperatorMessage)
	if !ok || len(b) < sharedFrom {
		return false, proto.Unmarshal(b, m)
	}
	message.Reset()
	if err := mergeSharing(b, message.ProtoReflect(), outputValues); err != nil {
		return false, err
	}
	output := message.GetSinkOutput()
	if batch := output.GetBatch(); batch != nil && output.GetEdgeId() == 0 {
		batch.Values = bytes.Clone(batch.Values) // a sink's output is kept until it is published
	}
	return output.GetEdgeId() != 0, nil
}

// Borrowed receives a HostMessage. With Codec, the values of an Input may point into a buffer of the pool.
type Borrowed struct {
	*holdfastv1.HostMessage
	// MoreValues continues the values of an Input, in the buffers in which they have arrived.
	MoreValues mem.BufferSlice
	buffer     mem.Buffer
}

// Return gives the buffers back, after which the values must not be used. Without a call, the buffers are garbage collected.
func (m *Borrowed) Return() {
	if m.buffer != nil {
		m.buffer.Free()
		m.MoreValues.Free()
		m.buffer, m.MoreValues = nil, nil
	}
}

func (m *Borrowed) unmarshal(data mem.BufferSlice) error {
	if data.Len() < sharedFrom {
		b := Join(data)
		defer b.Free()
		return proto.Unmarshal(b.ReadOnlyData(), m.HostMessage)
	}
	whole := buffers.Get(data.Len())
	m.buffer = mem.NewBuffer(whole, buffers)
	j := joiner{whole: *whole, rest: data}
	if !j.endsWith(inputValues) {
		j.join(len(j.whole))
	}
	m.Reset()
	if err := mergeSharing(j.whole, m.ProtoReflect(), inputValues); err != nil || m.GetInput() == nil {
		m.Return()
		return err
	}
	if missing := j.rest.Len(); missing > 0 {
		batch := m.GetInput().GetBatch()
		batch.Values = slices.Clip(batch.Values[:len(batch.Values)-missing])
		m.MoreValues = slices.Clone(j.rest)
		m.MoreValues.Ref()
	}
	return nil
}

// mergeSharing merges the encoded message b into m. The field of bytes at the end of the path points into b.
func mergeSharing(b []byte, m protoreflect.Message, path []protoreflect.FieldDescriptor) error {
	before, content, after, found := cutField(b, path[0].Number())
	if err := merge(before, m.Interface()); err != nil || !found {
		return err
	}
	if len(path) == 1 {
		m.Set(path[0], protoreflect.ValueOfBytes(slices.Clip(content)))
	} else if err := mergeSharing(content, m.Mutable(path[0]).Message(), path[1:]); err != nil {
		return err
	}
	return merge(after, m.Interface())
}

func merge(b []byte, to proto.Message) error {
	if batch, ok := to.(*holdfastv1.OutputBatch); ok {
		return mergeColumns(b, batch)
	}
	return proto.UnmarshalOptions{Merge: true}.Unmarshal(b, to)
}

// cutField cuts an encoded message around the first occurrence of a field with a length. Without one, `before` is the whole message.
func cutField(b []byte, field protowire.Number) (before, content, after []byte, found bool) {
	for at := 0; at < len(b); {
		number, kind, n := protowire.ConsumeField(b[at:])
		if n < 0 {
			break
		}
		if number == field && kind == protowire.BytesType {
			_, _, tag := protowire.ConsumeTag(b[at:])
			content, _ = protowire.ConsumeBytes(b[at+tag:])
			return b[:at], content, b[at+n:], true
		}
		at += n
	}
	return b, nil, nil, false
}

// marshalInput encodes an Input so that its values come last, in a buffer of their own that is not a copy. gRPC reads that buffer after
// Send has returned, so the values must never change.
func marshalInput(input *holdfastv1.Input) (mem.BufferSlice, error) {
	head, err := marshalHead(inputValues, input, input.Batch, 0)
	if err != nil {
		return nil, err
	}
	return mem.BufferSlice{mem.NewBuffer(head, buffers), mem.SliceBuffer(input.Batch.Values)}, nil
}

// marshalOutput encodes a SinkOutput. It copies the values, because their sender reuses them.
func marshalOutput(output *holdfastv1.SinkOutput) (mem.BufferSlice, error) {
	whole, err := marshalHead(outputValues, output, output.Batch, len(output.Batch.Values))
	if err != nil {
		return nil, err
	}
	*whole = append(*whole, output.Batch.Values...)
	return mem.BufferSlice{mem.NewBuffer(whole, buffers)}, nil
}

// marshalHead encodes a message that has only `carrier`, up to the content of the batch's values. The buffer has room for `more` bytes.
func marshalHead(path []protoreflect.FieldDescriptor, carrier proto.Message, batch *holdfastv1.OutputBatch, more int) (*[]byte, error) {
	rest := without(carrier, path[1])
	others := without(batch, path[2], keyLengths, valueLengths, timestamps, recordOrigins, recordOffsets)
	room := buffers.Get(mostColumnBytes(batch))
	defer buffers.Put(room)
	packed := appendColumns((*room)[:0], batch)
	fieldBytes := func(field protoreflect.FieldDescriptor, content int) int {
		return protowire.SizeTag(field.Number()) + protowire.SizeBytes(content)
	}
	batchBytes := proto.Size(others) + len(packed) + fieldBytes(path[2], len(batch.Values))
	carrierBytes := proto.Size(rest) + fieldBytes(path[1], batchBytes)
	head := buffers.Get(fieldBytes(path[0], carrierBytes) - len(batch.Values) + more)
	how := proto.MarshalOptions{UseCachedSize: true}
	b, err := how.MarshalAppend(beginField((*head)[:0], path[0], carrierBytes), rest)
	if err == nil {
		b, err = how.MarshalAppend(beginField(b, path[1], batchBytes), others)
	}
	if err != nil {
		buffers.Put(head)
		return nil, err
	}
	*head = beginField(append(b, packed...), path[2], len(batch.Values))
	return head, nil
}

func beginField(b []byte, field protoreflect.FieldDescriptor, length int) []byte {
	return protowire.AppendVarint(protowire.AppendTag(b, field.Number(), protowire.BytesType), uint64(length))
}

// `without` returns a shallow copy of m that lacks some fields.
func without(m proto.Message, omitted ...protoreflect.FieldDescriptor) proto.Message {
	from := m.ProtoReflect()
	to := from.New()
	for field, value := range from.Range {
		if !slices.Contains(omitted, field) {
			to.Set(field, value)
		}
	}
	to.SetUnknown(from.GetUnknown())
	return to.Interface()
}
