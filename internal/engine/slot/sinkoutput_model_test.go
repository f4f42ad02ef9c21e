package slot

import (
	"encoding/binary"
	"fmt"
	"slices"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"
	"pgregory.net/rapid"

	"github.com/holdfast-io/holdfast/clients/go/sink"
	"github.com/holdfast-io/holdfast/internal/engine/faketest"
	_ "github.com/holdfast-io/holdfast/internal/testseed/rapidseed"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// outputModel is a host that knows which numbered records were put out before each cut,
// and what it must therefore have been sent by then.
type outputModel struct {
	grpc.BidiStreamingClient[holdfastv1.OperatorMessage, holdfastv1.HostMessage]
	r     *rapid.T
	a     *attempt
	limit holdfastv1.Limits
	// put and got are the numbers by sink, since the newest cut.
	put, got map[uint32][]uint64
	number   uint64
	// last is how much the newest record put out.
	last int
	cuts uint64
}

// Send implements the client's side of a stream.
func (m *outputModel) Send(msg *holdfastv1.OperatorMessage) error {
	m.r.Helper()
	if p := msg.GetBarrierPassed(); p != nil {
		if fmt.Sprint(m.put) != fmt.Sprint(m.got) {
			m.r.Fatalf("at the cut of checkpoint %d the host has %v, and %v was put out before it (rule 12.2)", p.GetCheckpointId(), m.got, m.put)
		}
		m.put, m.got = map[uint32][]uint64{}, map[uint32][]uint64{}
		return nil
	}
	o := msg.GetSinkOutput()
	if o == nil {
		return nil
	}
	p := m.a.published
	if n := proto.Size(msg); n > int(m.limit.MessageBytes) {
		m.r.Fatalf("a message has %d bytes, at most %d may be (rule 12.1)", n, m.limit.MessageBytes)
	}
	if o.GetOutputSeq() != p.sent || o.GetFencingToken() != m.a.link.token {
		m.r.Fatalf("output %d under token %d, want %d under %d", o.GetOutputSeq(), o.GetFencingToken(), p.sent, m.a.link.token)
	}
	if inFlight := int(p.sent - p.kept); inFlight > int(m.limit.OutputsInFlight)+m.last {
		m.r.Fatalf("%d batches are in flight, the window is %d, and the newest record put out %d (rule 12.3)", inFlight, m.limit.OutputsInFlight, m.last)
	}
	records := faketest.OutputRecords(o.GetBatch(), testTopics)
	if len(records) == 0 {
		m.r.Fatalf("a batch without records, or whose columns do not fit: %v", o.GetBatch())
	}
	for _, r := range records {
		m.got[o.GetSinkId()] = append(m.got[o.GetSinkId()], binary.LittleEndian.Uint64(r.Value))
	}
	return nil
}

// stubTask is a task without state.
type stubTask struct{ Task }

func (stubTask) Outputs() []*Output                                   { return nil }
func (stubTask) Snapshot(uint64) ([]*holdfastv1.OperatorState, error) { return nil, nil }

// TestSinkOutput_Model puts records out, and cuts and answers as it comes.
func TestSinkOutput_Model(t *testing.T) {
	rapid.Check(t, func(r *rapid.T) {
		m := newOutputModel(r)
		outputs := m.a.published.outputs
		r.Repeat(map[string]func(*rapid.T){
			"record": func(r *rapid.T) {
				if m.a.published.full() {
					m.a.published.send()
					if m.a.published.sent == m.a.published.kept {
						r.Fatal("the slot waits for an answer, and none is to come")
					}
					r.Skip("full")
				}
				m.last = rapid.IntRange(0, 4).Draw(r, "outputs")
				for range m.last {
					m.putOne(outputs[rapid.IntRange(0, len(outputs)-1).Draw(r, "sink")])
				}
			},
			"idle": func(*rapid.T) { m.a.published.send() },
			"ack": func(r *rapid.T) {
				p := m.a.published
				if err := m.a.published.acknowledge(rapid.Uint64Range(0, p.sent).Draw(r, "through")); err != nil {
					r.Fatal(err)
				}
			},
			"barrier": func(r *rapid.T) {
				m.cuts++
				if err := m.a.barrier(&barrier{Barrier: &holdfastv1.Barrier{CheckpointId: m.cuts}}); err != nil {
					r.Fatal(err)
				}
				if len(m.put) != 0 {
					r.Fatalf("BarrierPassed{%d} was not sent", m.cuts)
				}
			},
		})
	})
}

func newOutputModel(r *rapid.T) *outputModel {
	m := &outputModel{r: r, put: map[uint32][]uint64{}, got: map[uint32][]uint64{}}
	m.limit.OutputsInFlight = rapid.Uint32Range(1, 6).Draw(r, "window")
	m.limit.MessageBytes = rapid.Uint32Range(1000, 3000).Draw(r, "message")
	s := New(Config{Addresses: NewAddresses([]string{"-"})})
	s.limits = limitsFrom(&holdfastv1.Welcome{Limits: &m.limit})
	s.session.attach(m)
	assign := testAssign()
	var uids []string
	for i := range rapid.IntRange(1, 3).Draw(r, "sinks") {
		uids = append(uids, fmt.Sprint("sink-", i))
		assign.Sinks = append(assign.Sinks, &holdfastv1.SinkId{OperatorUid: uids[i], Id: uint32(i + 1)})
	}
	m.a = newAttempt(s, &assignment{gen: 1, assign: assign})
	m.a.task, m.a.direct.task = stubTask{}, stubTask{}
	slices.Reverse(uids) // the program's order need not be the job's
	for _, uid := range uids {
		if _, err := (&Runtime{m.a}).SinkOutput(uid, testTopics); err != nil {
			r.Fatal(err)
		}
	}
	return m
}

// putOne puts the next number out.
func (m *outputModel) putOne(o *SinkOutput) {
	m.number++
	size := rapid.IntRange(8, int(m.limit.MessageBytes)-300).Draw(m.r, "size")
	r := sink.Record{Value: binary.LittleEndian.AppendUint64(make([]byte, 0, size), m.number)}
	r.Value = r.Value[:size]
	if rapid.Bool().Draw(m.r, "with more") {
		r.Topic, r.Partition, r.Headers = "other", new(int32(1)), []sink.Header{{Key: "h", Value: []byte("v")}}
	}
	// Before Put: that may send it at once.
	id := o.output.GetSinkId()
	m.put[id] = append(m.put[id], m.number)
	if err := o.Put(&r); err != nil {
		m.r.Fatal(err)
	}
}
