package bench

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"time"

	"google.golang.org/grpc"

	"github.com/holdfast-io/holdfast/cmd/internal/bug"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// The operators of a measurement's job and its state.
const (
	sourceUID = "bench-source"
	countUID  = "bench-counter"
	stateName = "count"
	topic     = "bench"
	// maxStateBytes is far above what any measurement writes.
	maxStateBytes = 256 << 20
	// beatEvery is well within the session timeout.
	beatEvery = time.Second
)

// slot is a client that receives in the background and knows what its state must hold.
type slot struct {
	client
	jobs     holdfastv1.JobServiceClient // on the same node
	want     map[int]int64               // the expected state, by key
	position int64                       // the next offset of the source, reported at checkpoints

	acks    chan uint64
	values  chan *holdfastv1.Values
	control chan *holdfastv1.HostMessage
	ended   chan struct{}
	err     error // why the stream ended; set before ended is closed
}

// jobName makes a name that no other job has.
func jobName() string { return "bench-" + rand.Text()[:8] }

// spec returns the job of a slot. Checkpoints are enabled with any interval above 0.
func spec(name string, interval time.Duration) *holdfastv1.JobSpec {
	s := &holdfastv1.JobSpec{
		Name: name, StateBackend: &holdfastv1.StateBackend{MemoryMaxSize: maxStateBytes},
		Operators: []*holdfastv1.Operator{
			{Uid: sourceUID, Name: "source", Parallelism: 1, Source: &holdfastv1.SourceSpec{Connector: "bench", Topics: []string{topic}}},
			{Uid: countUID, Name: "counter", Parallelism: 1,
				Inputs: []*holdfastv1.OperatorInput{{OperatorUid: sourceUID, Partitioning: holdfastv1.Partitioning_PARTITIONING_HASH}},
				States: []*holdfastv1.StateDescriptor{{Name: stateName, Kind: holdfastv1.StateKind_STATE_KIND_VALUE, Type: "int64"}}},
		},
	}
	if interval > 0 {
		s.Checkpoint = &holdfastv1.CheckpointConfig{IntervalMs: uint64(interval.Milliseconds())}
	}
	return s
}

// openSlot submits a job and takes its subtask on a node.
func (c *cluster) openSlot(ctx context.Context, address string, interval time.Duration) (*slot, error) {
	conn, err := c.conn(address)
	if err != nil {
		return nil, err
	}
	s := &slot{
		client: client{c: c, job: jobName()}, jobs: holdfastv1.NewJobServiceClient(conn), want: map[int]int64{}, acks: make(chan uint64, 4096),
		values: make(chan *holdfastv1.Values, 64), control: make(chan *holdfastv1.HostMessage, 256), ended: make(chan struct{}),
	}
	if err := s.start(ctx, conn, spec(s.job, interval)); err != nil {
		return nil, err
	}
	bug.Go(s.receive)
	return s, nil
}

// send sends a message. If the node has ended the stream, the error says why.
func (s *slot) send(m *holdfastv1.OperatorMessage) error {
	err := s.client.send(m)
	if errors.Is(err, io.EOF) {
		<-s.ended
		return fmt.Errorf("the stream of the measurement broke: %w", s.err)
	}
	return err
}

// receive sorts what comes down until the stream ends.
func (s *slot) receive() {
	defer close(s.ended)
	for {
		m, err := s.stream.Recv()
		if err != nil {
			s.err = err
			return
		}
		switch x := m.GetMessage().(type) {
		case *holdfastv1.HostMessage_FlushAck:
			s.acks <- x.FlushAck.ThroughSeq
		case *holdfastv1.HostMessage_Values:
			s.values <- x.Values
		case *holdfastv1.HostMessage_HeartbeatEcho:
		case *holdfastv1.HostMessage_Refused:
			s.err = fmt.Errorf("a flush was refused: %s", x.Refused.GetError().GetMessage())
			return
		default:
			select {
			case s.control <- m:
			default: // completions that nobody waits for
			}
		}
	}
}

// next waits for what one of the channels of a slot brings.
func next[T any](s *slot, ch <-chan T) (v T, err error) {
	t := time.NewTimer(s.c.patience())
	defer t.Stop()
	select {
	case v = <-ch:
		return v, nil
	case <-s.ended:
		return v, fmt.Errorf("the stream of the measurement ended: %w", s.err)
	case <-t.C:
		return v, errors.New("the node did not answer the measurement in time")
	}
}

func keyColumn(keys []int) (lengths []uint32, packed []byte) {
	for _, k := range keys {
		lengths = append(lengths, 16)
		packed = fmt.Appendf(packed, "key-%012d", k)
	}
	return lengths, packed
}

// flush sends one operation for each key and returns its seq. With PUT values
// are what the keys become, with ADD what is added.
func (s *slot) flush(op holdfastv1.FlushOp, keys []int, values func(i int) int64) (uint64, error) {
	sec := &holdfastv1.FlushSection{StateId: s.assign.StateIds[0].Id}
	sec.KeyLengths, sec.Keys = keyColumn(keys)
	for i, k := range keys {
		v := values(i)
		sec.Ops = append(sec.Ops, byte(op))
		sec.ValueLengths = append(sec.ValueLengths, 8)
		sec.Values = binary.LittleEndian.AppendUint64(sec.Values, uint64(v))
		if op == holdfastv1.FlushOp_FLUSH_OP_ADD {
			v += s.want[k]
		}
		s.want[k] = v
	}
	s.seq++
	return s.seq, s.send(&holdfastv1.OperatorMessage{Message: &holdfastv1.OperatorMessage_Flush{Flush: &holdfastv1.Flush{
		FencingToken: s.assign.FencingToken, Seq: s.seq, Sections: []*holdfastv1.FlushSection{sec}}}})
}

// addOne returns a flush that adds one to each key.
func (s *slot) addOne(keys []int) (uint64, error) {
	return s.flush(holdfastv1.FlushOp_FLUSH_OP_ADD, keys, func(int) int64 { return 1 })
}

// acked waits until everything through seq is durable.
func (s *slot) acked(seq uint64) error {
	for {
		through, err := next(s, s.acks)
		if err != nil || through >= seq {
			return err
		}
	}
}

// check compares the state with what it must hold: every acknowledged change is
// there once.
func (s *slot) check(ctx context.Context) error {
	got, err := s.c.scan(ctx, &holdfastv1.StateSelector{Job: s.job, OperatorUid: countUID, StateName: stateName})
	if err != nil {
		return fmt.Errorf("read the counts of the measurement: %w", err)
	}
	if len(got) != len(s.want) {
		return fmt.Errorf("the counts are wrong: %d keys, and there must be %d", len(got), len(s.want))
	}
	for k, want := range s.want {
		if n := got[fmt.Sprintf("key-%012d", k)]; n != want {
			return fmt.Errorf("the counts are wrong: key %d has %d, and it must have %d", k, n, want)
		}
	}
	return nil
}

// scan reads a whole state of int64 values.
func (c *cluster) scan(ctx context.Context, state *holdfastv1.StateSelector) (map[string]int64, error) {
	const pageSize = 10_000
	out := map[string]int64{}
	var token []byte
	for {
		var page *holdfastv1.ScanResponse
		err := c.calls.Do(ctx, func(ctx context.Context, conn grpc.ClientConnInterface) (err error) {
			page, err = holdfastv1.NewStateServiceClient(conn).Scan(ctx, &holdfastv1.ScanRequest{State: state, PageSize: pageSize, PageToken: token})
			return err
		})
		if err != nil {
			return nil, err
		}
		for _, e := range page.Entries {
			if len(e.Value) != 8 {
				return nil, fmt.Errorf("the value of %q has %d bytes, not 8", e.Key, len(e.Value))
			}
			out[string(e.Key)] = int64(binary.LittleEndian.Uint64(e.Value))
		}
		if token = page.NextPageToken; len(token) == 0 {
			return out, nil
		}
	}
}

// run returns n consecutive keys.
func run(first, n int) []int {
	keys := make([]int, n)
	for i := range keys {
		keys[i] = first + i
	}
	return keys
}
