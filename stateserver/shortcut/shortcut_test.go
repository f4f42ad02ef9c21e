package shortcut

import (
	"bytes"
	"context"
	"net"
	"sync/atomic"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"
	"google.golang.org/grpc/test/bufconn"
	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/internal/instructions"
	"github.com/holdfast-io/holdfast/internal/require"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/link"
)

// echo returns each batch of output as input, once `start` is closed.
type echo struct {
	holdfastv1.UnimplementedOperatorServiceServer
	start                chan struct{}
	received, sent, lent atomic.Int64
}

func (e *echo) Run(stream holdfastv1.OperatorService_RunServer) error {
	<-e.start
	for {
		m, err := stream.Recv()
		if err != nil {
			return err
		}
		input := &holdfastv1.Input{Batch: m.GetSinkOutput().GetBatch()}
		if giveBack := Lender(stream.Context()); giveBack != nil {
			input.Batch = proto.CloneOf(input.Batch)
			giveBack(m.GetSinkOutput().GetBatch().GetValues())
			e.lent.Add(1)
		}
		if err := stream.Send(&holdfastv1.HostMessage{Message: &holdfastv1.HostMessage_Input{Input: input}}); err != nil {
			return err
		}
	}
}

func open(t *testing.T) (*echo, holdfastv1.OperatorService_RunClient) {
	e := &echo{start: make(chan struct{})}
	table := &Table{
		Received: func(proto.Message, int) { e.received.Add(1) },
		Sent:     func(proto.Message, int) { e.sent.Add(1) },
	}
	listener := bufconn.Listen(1 << 20)
	server := grpc.NewServer(grpc.StreamInterceptor(table.Server), grpc.MaxRecvMsgSize(link.MaxMessageBytes), grpc.StaticStreamWindowSize(link.WindowBytes))
	holdfastv1.RegisterOperatorServiceServer(server, e)
	go func() { _ = server.Serve(listener) }()
	t.Cleanup(server.Stop)
	conn, err := grpc.NewClient("passthrough:///local", grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithStreamInterceptor(table.Client),
		grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) { return listener.DialContext(ctx) }))
	require.NoError(t, err)
	t.Cleanup(func() { _ = conn.Close() })
	stream, err := holdfastv1.NewOperatorServiceClient(conn).Run(t.Context())
	require.NoError(t, err)
	return e, stream
}

func output(values []byte) *holdfastv1.OperatorMessage {
	batch := &holdfastv1.OutputBatch{Values: values}
	return &holdfastv1.OperatorMessage{Message: &holdfastv1.OperatorMessage_SinkOutput{SinkOutput: &holdfastv1.SinkOutput{EdgeId: 1, Batch: batch}}}
}

// The sender reuses its buffer, mixes small and large messages, and sends more large ones than the queue holds.
func TestShortcut_KeepsOrderAndContent(t *testing.T) {
	e, stream := open(t)
	const messages = 3 * queueMessages
	buffer := make([]byte, leastBytes)
	valuesOf := func(i int) []byte { return bytes.Repeat([]byte{byte(i)}, max(i%3, 1)*leastBytes/2) }
	for i := range messages + queueMessages {
		m := output(append(buffer[:0], valuesOf(i)...))
		require.NoError(t, stream.Send(m))
		buffer = m.GetSinkOutput().GetBatch().GetValues()
	}
	close(e.start)
	for i := range messages + queueMessages {
		m, err := stream.Recv()
		require.NoError(t, err)
		if got := m.GetInput().GetBatch().GetValues(); !bytes.Equal(got, valuesOf(i)) {
			t.Fatalf("expected message %d, got %d bytes that begin with %.4x", i, len(got), got)
		}
	}
	if e.received.Load() != queueMessages || e.sent.Load() < queueMessages {
		t.Errorf("expected a full queue to take the shortcut each way, got %d messages up and %d down", e.received.Load(), e.sent.Load())
	}
	if e.lent.Load() != e.received.Load() {
		t.Errorf("expected exactly the %d messages that took the shortcut to be lent, got %d", e.received.Load(), e.lent.Load())
	}
}

func TestInstructions_Shortcut(t *testing.T) {
	const records, recordBytes = 256, 200
	m, q := output(make([]byte, records*recordBytes)), queue{parcels: make(chan parcel, 1)}
	for i, batch := 0, m.GetSinkOutput().GetBatch(); i < records; i++ {
		batch.ValueLengths = append(batch.ValueLengths, recordBytes+1)
		batch.TimestampsMs = append(batch.TimestampsMs, 1_700_000_000_000+int64(i))
	}
	instructions.Check(t, records, func(meter *instructions.Meter) {
		for meter.More() {
			received := &holdfastv1.OperatorMessage{}
			batch := m.GetSinkOutput().GetBatch()
			batch.Values = batch.Values[:records*recordBytes]
			meter.Begin()
			sent, got := q.put(m), q.fill(received)
			q.giveBack(received.GetSinkOutput().GetBatch().GetValues())
			meter.End()
			if sent == 0 || got != sent {
				t.Fatalf("expected the message to take the shortcut, but %d bytes went in and %d came out", sent, got)
			}
		}
	})
}

func TestShortcut_LeavesFirstAndOversizedMessagesToGRPC(t *testing.T) {
	e, stream := open(t)
	close(e.start)
	require.NoError(t, stream.Send(output(make([]byte, leastBytes))))
	_, err := stream.Recv()
	require.NoError(t, err)
	_ = stream.Send(output(make([]byte, link.MaxMessageBytes))) // Recv has the error
	if _, err := stream.Recv(); status.Code(err) != codes.ResourceExhausted || e.received.Load() != 0 {
		t.Errorf("expected a refusal and no message by the shortcut, got %v and %d messages", err, e.received.Load())
	}
}

func TestShortcut_MovesOnlyValuesThatFillTheirBuffer(t *testing.T) {
	for room, moves := range map[int]bool{leastBytes: true, 2 * leastBytes: false} {
		values, q := make([]byte, leastBytes, room), new(queue)
		sent := output(values)
		got := q.clone(sent).(*holdfastv1.OperatorMessage).GetSinkOutput().GetBatch().GetValues()
		left := sent.GetSinkOutput().GetBatch().GetValues()[:1]
		if len(got) != leastBytes || (&got[0] == &values[0]) != moves || &left[0] == &got[0] {
			t.Errorf("a buffer of %d bytes: expected moved to be %t, and each end to have a buffer of its own", room, moves)
		}
	}
}
