// Package shortcut passes the large messages of a worker's stream in memory, if both ends of the stream are in this process.
//
// Even within a process, gRPC encodes a message, cuts it into frames and decodes it again, which copies its bytes seven times. Here
// the sender puts at most one copy of it into a queue, and sends an empty message in its place. So gRPC still decides the order of
// the messages, the permissions and the end of the stream. While the queue is full, messages take the usual way and wait for gRPC's
// flow control.
//
// Unlike gRPC, the shortcut may take the values of output for an edge out of the sent message, and leave an empty buffer in their place.
// A sender must therefore reuse only the buffer that the message has after the call, and must never change the sections of a flush.
package shortcut

import (
	"context"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/link"
)

const (
	// header has the number under which the server finds the queues of a stream.
	header = "holdfast-local-shortcut"
	// leastBytes is the size from which a message takes the shortcut.
	leastBytes = 4 << 10
	// A queue holds at most queueMessages messages, and takes no further message while it holds queueBytes.
	queueMessages, queueBytes = 64, link.WindowBytes
)

// Table pairs the two ends of each stream. The client needs Client as an interceptor, and the server needs Server as its last
// interceptor. That server must be reachable only from this process.
type Table struct {
	// Received and Sent are called with each message that takes the shortcut to and from the server, and with its encoded size.
	Received, Sent func(m proto.Message, size int)

	streams atomic.Uint64
	// `opening` holds the *queues of each stream that the server has not seen yet.
	opening sync.Map
}

// `queues` holds the two directions of a stream.
type queues struct{ up, down queue }

// `queue` holds the messages that one goroutine has sent and another has not received yet.
type queue struct {
	parcels chan parcel
	bytes   atomic.Int64
	// `spare` holds the *[]byte of values that the receiver has given back.
	spare sync.Pool
}

type parcel struct {
	message proto.Message
	size    int
}

// `put` queues m or a copy of m, and returns the size of m. It returns 0 if m must take the usual way, which also refuses a message that
// is too large.
func (q *queue) put(m proto.Message) int {
	if len(q.parcels) == cap(q.parcels) || q.bytes.Load() >= queueBytes {
		return 0
	}
	size := proto.Size(m)
	if size < leastBytes || size > link.MaxMessageBytes {
		return 0
	}
	q.bytes.Add(int64(size))
	q.parcels <- parcel{q.clone(m), size}
	return size
}

// `clone` returns a message that the sender will not change. It moves large values for an edge instead of copying them.
func (q *queue) clone(m proto.Message) proto.Message {
	if host, ok := m.(*holdfastv1.HostMessage); ok && host.GetInput() != nil { // neither end changes an Input
		return m
	}
	worker, _ := m.(*holdfastv1.OperatorMessage)
	if f := worker.GetFlush(); f != nil { // neither end changes its sections, but the sender may change its token
		flush := &holdfastv1.Flush{FencingToken: f.FencingToken, Seq: f.Seq, Sections: f.Sections}
		return &holdfastv1.OperatorMessage{Message: &holdfastv1.OperatorMessage_Flush{Flush: flush}}
	}
	output := worker.GetSinkOutput()
	values := output.GetBatch().GetValues()
	if output.GetEdgeId() == 0 || len(values) < leastBytes {
		return proto.Clone(m)
	}
	output.Batch.Values = nil
	clone := proto.CloneOf(worker)
	to := clone.GetSinkOutput().Batch
	if cap(values) > len(values)*3/2 { // the receiver would keep much more memory than it counts
		to.Values, output.Batch.Values = slices.Clone(values), values
	} else {
		to.Values, output.Batch.Values = values, q.replacement(values)
	}
	return clone
}

// `replacement` returns an empty buffer that has room for as many values.
func (q *queue) replacement(values []byte) []byte {
	if spare, _ := q.spare.Get().(*[]byte); spare != nil && cap(*spare) >= len(values) {
		return (*spare)[:0]
	}
	return make([]byte, 0, cap(values))
}

func (q *queue) giveBack(values []byte) {
	if len(values) >= leastBytes {
		q.spare.Put(&values)
	}
}

// `fill` moves the oldest queued message into m if m is empty, and returns the size of that message. Otherwise it returns 0.
func (q *queue) fill(m proto.Message) int {
	to := m.ProtoReflect()
	if len(q.parcels) == 0 || to.WhichOneof(to.Descriptor().Oneofs().Get(0)) != nil {
		return 0
	}
	p := <-q.parcels
	q.bytes.Add(-int64(p.size))
	p.message.ProtoReflect().Range(func(field protoreflect.FieldDescriptor, value protoreflect.Value) bool {
		to.Set(field, value)
		return true
	})
	return p.size
}

// Client is a grpc.StreamClientInterceptor.
func (t *Table) Client(ctx context.Context, d *grpc.StreamDesc, conn *grpc.ClientConn, method string, open grpc.Streamer, opts ...grpc.CallOption) (grpc.ClientStream, error) {
	if method != holdfastv1.OperatorService_Run_FullMethodName {
		return open(ctx, d, conn, method, opts...)
	}
	q := &queues{up: queue{parcels: make(chan parcel, queueMessages)}, down: queue{parcels: make(chan parcel, queueMessages)}}
	number := strconv.FormatUint(t.streams.Add(1), 10)
	t.opening.Store(number, q)
	stream, err := open(metadata.AppendToOutgoingContext(ctx, header, number), d, conn, method, opts...)
	if err != nil {
		t.opening.Delete(number)
		return nil, err
	}
	context.AfterFunc(stream.Context(), func() { t.opening.Delete(number) })
	return &clientStream{ClientStream: stream, queues: q}, nil
}

type clientStream struct {
	grpc.ClientStream
	*queues
	// `begun` is set after the first message. That message takes the usual way, because the server authorizes the stream by it.
	begun bool
}

// SendMsg implements grpc.ClientStream.
func (s *clientStream) SendMsg(m any) error {
	if s.begun && s.up.put(m.(proto.Message)) > 0 {
		m = &holdfastv1.OperatorMessage{}
	}
	s.begun = true
	return s.ClientStream.SendMsg(m)
}

// RecvMsg implements grpc.ClientStream.
func (s *clientStream) RecvMsg(m any) error {
	if err := s.ClientStream.RecvMsg(m); err != nil {
		return err
	}
	s.down.fill(m.(proto.Message))
	return nil
}

// Server is a grpc.StreamServerInterceptor.
func (t *Table) Server(service any, stream grpc.ServerStream, _ *grpc.StreamServerInfo, handler grpc.StreamHandler) error {
	for _, number := range metadata.ValueFromIncomingContext(stream.Context(), header) {
		if q, found := t.opening.LoadAndDelete(number); found {
			s := &serverStream{ServerStream: stream, queues: q.(*queues), table: t}
			s.ctx = context.WithValue(stream.Context(), streamKey{}, s)
			return handler(service, s)
		}
	}
	return handler(service, stream)
}

type serverStream struct {
	grpc.ServerStream
	*queues
	table *Table
	ctx   context.Context
	// `took` is set if the last received message has taken the shortcut.
	took bool
}

type streamKey struct{}

// Lender returns nil unless the last message that a server's stream has received took the shortcut. Such a message stays valid after the
// next one is received, and the returned function takes the values of its output back for reuse. ctx is the stream's context, and the
// caller must be the goroutine that receives.
func Lender(ctx context.Context) (giveBack func(values []byte)) {
	if s, _ := ctx.Value(streamKey{}).(*serverStream); s != nil && s.took {
		return s.up.giveBack
	}
	return nil
}

// Context implements grpc.ServerStream.
func (s *serverStream) Context() context.Context { return s.ctx }

// SendMsg implements grpc.ServerStream.
func (s *serverStream) SendMsg(m any) error {
	if size := s.down.put(m.(proto.Message)); size > 0 {
		s.table.Sent(m.(proto.Message), size)
		m = &holdfastv1.HostMessage{}
	}
	return s.ServerStream.SendMsg(m)
}

// RecvMsg implements grpc.ServerStream.
func (s *serverStream) RecvMsg(m any) error {
	if err := s.ServerStream.RecvMsg(m); err != nil {
		return err
	}
	size := s.up.fill(m.(proto.Message))
	s.took = size > 0
	if s.took {
		s.table.Received(m.(proto.Message), size)
	}
	return nil
}
