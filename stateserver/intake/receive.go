package intake

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/mem"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/internal/grpccodec"
	"github.com/holdfast-io/holdfast/stateserver/failure"
	"github.com/holdfast-io/holdfast/stateserver/link"
)

// transportStream is the part of gRPC's transport stream that reads a message in two steps. gRPC's own RecvMsg buffers a whole
// message before an interceptor or a codec learns the message's size.
type transportStream interface {
	ReadMessageHeader(header []byte) error
	Read(n int) (mem.BufferSlice, error)
	RecvCompress() string
}

// `kind` is the type of a call. It determines how memory is reserved for the call's messages.
type kind int

const (
	// unary is a call with one request and one answer.
	unary kind = iota
	// `download` is a call with one request and a stream of responses.
	download
	// `upload` is a stream of requests with one response at the end.
	upload
	// duplex is a stream in both directions, such as a worker's. After the first message, the stream's own protocol limits the data
	// in flight, and the stream's heartbeats must not wait for other callers.
	duplex
)

func (k kind) streamsRequests() bool { return k == upload || k == duplex }

// maxPlainExpansion is how much a message on a duplex stream may grow during decoding before it needs a memory reservation. This
// allowance does not apply to the stream's first message. Batches of records stay within the allowance.
const maxPlainExpansion = 16 << 20

// receiver reads the messages of one call. Only one goroutine at a time may call `receive`.
type receiver struct {
	claim
	port *Port
	ctx  context.Context
	from transportStream
	kind kind
	open bool
	// `limit` is the maximum size of the next message. After the first message, laterLimit replaces `limit` if laterLimit is
	// higher.
	limit, laterLimit int
	header            [5]byte
	// The field `begun` is set after the first message. The field `failed` is the error that has ended the reading.
	begun  bool
	failed error
	// `buffer` has the bytes of the last message, if that message `shares` them. Such a message is valid until the next one is read.
	buffer mem.Buffer
	shares bool
}

// newReceiver returns the receiver for a call, or nil if this version of gRPC does not provide a transportStream. A test detects
// that case.
func (p *Port) newReceiver(ctx context.Context, k kind) *receiver {
	stream := grpc.ServerTransportStreamFromContext(ctx)
	from, ok := stream.(transportStream)
	if !ok {
		return nil
	}
	r := &receiver{claim: claim{gate: p.Gate}, port: p, ctx: ctx, from: from, kind: k, limit: link.MaxMessageBytes, laterLimit: p.LaterLimits[stream.Method()]}
	r.open = p.isOpen(stream.Method())
	if r.open {
		r.limit = smallBytes
	}
	return r
}

// receive reads the next message into v. The error is io.EOF or a status.
func (r *receiver) receive(v any) error {
	m, ok := v.(proto.Message)
	if !ok {
		return status.Errorf(codes.Internal, "expected a protocol buffer as the request, got %T", v)
	}
	r.release()
	r.freeBuffer()
	if r.failed == nil {
		r.failed = r.next(m)
	}
	if r.failed != nil || r.kind == duplex && r.begun {
		r.release()
	}
	if r.failed == nil && r.open && !r.kind.streamsRequests() { // nothing more can come
		arrivalOf(r.ctx).decided()
	}
	if !r.begun {
		r.begun, r.limit = true, max(r.limit, r.laterLimit)
	}
	return r.failed
}

func (r *receiver) next(m proto.Message) error {
	if err := r.from.ReadMessageHeader(r.header[:]); errors.Is(err, io.EOF) && (r.kind.streamsRequests() || r.begun) {
		return io.EOF
	} else if err != nil {
		return broken(err)
	}
	compressed, size := r.header[0] != 0, int(binary.BigEndian.Uint32(r.header[1:]))
	if size > r.limit {
		return tooLarge(m, fmt.Sprint(size), r.limit)
	}
	data, err := r.body(size, compressed)
	if err != nil {
		return err
	}
	r.buffer, r.shares = grpccodec.Join(data), false
	data.Free()
	defer func() {
		if !r.shares {
			r.freeBuffer()
		}
	}()
	b := r.buffer.ReadOnlyData()
	if compressed {
		if b, err = r.decompress(m, b); err != nil {
			return err
		}
	}
	return r.decode(b, m)
}

func (r *receiver) freeBuffer() {
	if r.buffer != nil {
		r.buffer.Free()
		r.buffer = nil
	}
}

// `body` reserves memory for a message and reads the message. A new call does not wait for memory, because gRPC keeps buffering the
// call's bytes during a wait. An upload may wait, since the number of uploads is bounded. The stream of a worker that has been
// accepted may wait too.
func (r *receiver) body(size int, compressed bool) (mem.BufferSlice, error) {
	room := size
	if compressed {
		room = min(r.limit, size*maxCompression)
	}
	free := r.port.Paid || r.kind == duplex && r.begun && room <= link.MaxMessageBytes || room <= smallBytes
	if !free {
		if err := r.takeBody(r.ctx, int64(room), r.kind == upload || r.begun); err != nil {
			return nil, err
		}
	}
	if !r.begun && !r.open {
		arrivalOf(r.ctx).decided()
	}
	if free {
		return r.read(size)
	}
	type result struct {
		data mem.BufferSlice
		err  error
	}
	done := make(chan result, 1)
	go func() { // the goroutine ends with the call at the latest
		data, err := r.read(size)
		done <- result{data, err}
	}()
	select {
	case got := <-done:
		return got.data, got.err
	case <-time.After(r.gate.readLimit):
		return nil, r.gate.tooSlow()
	}
}

// maxCompression is the highest ratio that gzip reaches.
const maxCompression = 1032

func (g *Gate) tooSlow() error {
	return status.Errorf(codes.DeadlineExceeded, "the request did not arrive within %s; send smaller messages, or use a faster connection", g.readLimit)
}

// read reads the bytes of a message, and the end of the stream if the call has only one message.
func (r *receiver) read(size int) (mem.BufferSlice, error) {
	data, err := r.from.Read(size)
	if err != nil {
		return nil, broken(err)
	}
	if r.kind.streamsRequests() {
		return data, nil
	}
	if err = r.from.ReadMessageHeader(r.header[:]); errors.Is(err, io.EOF) {
		return data, nil
	}
	data.Free()
	if err != nil {
		return nil, broken(err)
	}
	return nil, status.Error(codes.Internal, "this call takes one request, and the client has sent more")
}

func (r *receiver) decompress(m proto.Message, b []byte) ([]byte, error) {
	compressor := encoding.GetCompressor(r.from.RecvCompress())
	if compressor == nil {
		return nil, r.garbage(m, len(b))
	}
	compressed := mem.BufferSlice{mem.SliceBuffer(b)}.Reader()
	defer compressed.Close()
	plain, err := compressor.Decompress(compressed)
	if err != nil {
		return nil, r.garbage(m, len(b))
	}
	out, err := io.ReadAll(io.LimitReader(plain, int64(r.limit)+1))
	switch {
	case err != nil:
		return nil, r.garbage(m, len(b))
	case len(out) > r.limit:
		return nil, tooLarge(m, fmt.Sprint("more than ", r.limit), r.limit)
	}
	return out, nil
}

func (r *receiver) decode(b []byte, m proto.Message) error {
	size := int64(len(b))
	decoded, ok := shapeOf(m.ProtoReflect().Descriptor()).decodedBytes(b, 0)
	if !ok {
		return r.garbage(m, len(b))
	}
	if err := r.gate.checkDecoded(size, decoded); err != nil {
		return err
	}
	if plain := r.kind == duplex && r.begun && decoded-size <= maxPlainExpansion; !plain && !r.port.Paid {
		if err := r.takeExpansion(r.ctx, size, decoded); err != nil {
			return err
		}
	}
	var err error
	if r.shares, err = grpccodec.UnmarshalOutput(b, m); err != nil {
		return r.garbage(m, len(b))
	}
	if r.port.Received != nil {
		r.port.Received(m, len(b))
	}
	return nil
}

// CheckSize returns the error with which a port would refuse a message as too large. An in-process caller can use CheckSize to
// avoid the copies that sending the message would make.
func CheckSize(m proto.Message) error {
	if size := proto.Size(m); size > link.MaxMessageBytes {
		return tooLarge(m, fmt.Sprint(size), link.MaxMessageBytes)
	}
	return nil
}

func tooLarge(m proto.Message, size string, limit int) error {
	name := m.ProtoReflect().Descriptor().Name()
	return failure.Status(failure.TooLarge(fmt.Sprintf("a message %s has %s bytes, at most %d are allowed; send several", name, size, limit)))
}

// `garbage` returns the error for bytes that are not a valid message. The error carries a reason, because clients would mistake a
// plain gRPC error for a broken stream, and retry.
func (r *receiver) garbage(m proto.Message, size int) error {
	e := failure.Violation("3.7", fmt.Sprintf("the %d bytes are not a valid %s; the client was generated from another proto file, or a proxy has changed the request",
		size, m.ProtoReflect().Descriptor().Name()))
	if r.kind == unary {
		e = failure.Invalid("request", e.Message)
	}
	return failure.Status(e)
}

// `broken` converts a transport error into a status, as gRPC does.
func broken(err error) error {
	if _, ok := status.FromError(err); ok {
		return err
	}
	switch {
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
		return status.Error(codes.Internal, "the stream ended before its request was complete")
	case errors.Is(err, context.Canceled), errors.Is(err, context.DeadlineExceeded):
		return status.FromContextError(err).Err()
	}
	return status.Error(codes.Unavailable, err.Error())
}
