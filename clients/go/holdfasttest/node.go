package holdfasttest

import (
	"math"
	"slices"
	"time"

	"github.com/holdfast-io/holdfast/clients/go/sink"
	"github.com/holdfast-io/holdfast/internal/engine/faketest"
	"github.com/holdfast-io/holdfast/internal/require"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// endOfTime is the last watermark.
const endOfTime = math.MaxInt64

// node plays the part of a cluster node for the program. It acts only while the test is blocked in a call to this package.
type node struct {
	test   *Test
	stream *faketest.Stream
	spec   *holdfastv1.JobSpec
	state  *state

	token       uint64
	inputs      uint64
	checkpoints uint64
	// `through` is the sequence number of the last input that the program has processed. `ready` is the id of the newest checkpoint
	// that the program has reported as ready.
	through, ready uint64
	// `reached` is the watermark. `data` is the data time: the event time that records alone have reached. `passing` is set while
	// the node waits for the program to forward both times.
	reached, data int64
	passing       bool
	// `loading` is set until the join tables count as fully read. While `loading` is set, the node sends no watermark when an
	// attempt starts.
	loading        bool
	operatorStates []*holdfastv1.OperatorState
}

func newNode(test *Test, stream *faketest.Stream, spec *holdfastv1.JobSpec) *node {
	n := &node{test: test, stream: stream, spec: spec, state: newState(spec), reached: math.MinInt64, data: math.MinInt64}
	n.loading = slices.ContainsFunc(spec.GetOperators(), func(o *holdfastv1.Operator) bool {
		return o.GetDefinition().GetKind() == holdfastv1.OperatorKind_OPERATOR_KIND_TABLE_JOIN
	})
	n.assign()
	return n
}

// timed reports whether the program uses event time.
func (n *node) timed() bool {
	for _, o := range n.spec.GetOperators() {
		if o.GetWatermarks() != nil {
			return true
		}
	}
	return false
}

// assign begins an attempt with the current state.
func (n *node) assign() {
	n.token++
	n.inputs, n.through = 0, 0
	a := &holdfastv1.Assign{
		FencingToken: n.token, Attempt: n.token, OperatorUid: inputsUID, Parallelism: 1, MaxParallelism: 128, KeyGroupEnd: 128,
		CheckpointsEnabled: true, RestoredCheckpointId: n.ready, LatestCompletedId: n.ready, EventTime: n.timed(), StateIds: n.state.ids,
		DataTime: true, Withdrawals: true, StrictTime: n.spec.GetStrictTime(),
		Inputs: []*holdfastv1.EdgeId{{Id: 1, OperatorUid: inputsUID, FromUid: sourceUID, Parallelism: 1}},
	}
	if len(n.operatorStates) > 0 {
		a.OperatorStateMessages = 1
	}
	n.stream.Assign(a)
	if len(n.operatorStates) > 0 {
		n.stream.Restored(n.token, n.operatorStates...)
	}
	if n.timed() && !n.loading {
		n.watermark(n.reached, n.data)
	}
}

// `input` sends a value, and waits for all its effects.
func (n *node) input(at int64, v sent) {
	n.test.t.Helper()
	value, err := n.test.values.Serialize(nil, v)
	require.NoError(n.test.t, err)
	n.inputs++
	batch := faketest.Columns(sink.Record{Value: value, Timestamp: time.UnixMilli(at)})
	n.stream.Input(&holdfastv1.Input{FencingToken: n.token, InputSeq: n.inputs, EdgeId: 1, Batch: batch})
	n.until(func() bool { return n.through == n.inputs })
	n.settle()
}

// readTables marks the join tables as fully loaded, so that the waiting values are joined.
func (n *node) readTables() {
	n.test.t.Helper()
	if n.loading {
		n.watermark(n.reached, n.data)
	}
}

// watermark advances the watermark and data time, and waits for all effects.
func (n *node) watermark(at, data int64) {
	n.test.t.Helper()
	if !n.timed() {
		n.test.t.Fatal("the program does not use event time: it has no timers, no windows and no watermark strategy")
	}
	n.reached, n.data, n.passing, n.loading = max(n.reached, at), max(n.data, data), true, false
	n.stream.Send(&holdfastv1.HostMessage{Message: &holdfastv1.HostMessage_Watermark{
		Watermark: &holdfastv1.Watermark{FencingToken: n.token, TimeMs: n.reached, DataTimeMs: new(n.data)},
	}})
	n.until(func() bool { return !n.passing })
	n.settle()
}

// settle waits until every due timer has fired. It takes a checkpoint to learn of the timers that the program has just set.
func (n *node) settle() {
	n.test.t.Helper()
	if len(n.state.timers) == 0 {
		return
	}
	event := n.reached
	if n.spec.GetStrictTime() {
		event = math.MinInt64 // timers set for a time that has passed do not fire until the next watermark
	}
	for n.checkpoint(); n.state.due(event, max(n.data, math.MinInt64+1), n.test.clock.Now()); n.checkpoint() {
	}
}

// checkpoint makes the program flush all its changes.
func (n *node) checkpoint() {
	n.test.t.Helper()
	n.checkpoints++
	n.stream.Barrier(n.token, n.checkpoints)
	n.until(func() bool { return n.ready == n.checkpoints })
	n.stream.Complete(n.token, n.ready)
}

// `restart` revokes the current attempt and begins a new one.
func (n *node) restart() {
	n.stream.Revoke(n.token)
	n.assign()
}

// answersWithin is the maximum time that a function may take to process a value.
const answersWithin = time.Minute

// `until` answers the program's messages until `done` returns true.
func (n *node) until(done func() bool) {
	n.test.t.Helper()
	for deadline := time.Now().Add(answersWithin); !done(); {
		m, left := n.stream.Poll(time.Until(deadline))
		switch {
		case left:
			n.test.t.Fatalf("the program ended: %v", n.test.ended())
		case m == nil:
			n.test.t.Fatalf("the program took longer than %v", answersWithin)
		}
		n.take(m)
	}
}

// `ended` returns the result of Execute.
func (test *Test) ended() error {
	err := <-test.done
	test.done <- err
	return err
}

// `take` handles a message as a node would. It drops messages from a revoked attempt.
func (n *node) take(m *holdfastv1.OperatorMessage) {
	n.test.t.Helper()
	switch m := m.GetMessage().(type) {
	case *holdfastv1.OperatorMessage_Get:
		if m.Get.GetFencingToken() == n.token {
			n.stream.Values(n.state.answer(m.Get, n.test.clock.Now()))
		}
	case *holdfastv1.OperatorMessage_Flush:
		if m.Flush.GetFencingToken() == n.token {
			require.NoError(n.test.t, n.state.apply(m.Flush, n.test.clock.Now()))
			n.stream.Ack(n.token, m.Flush.GetSeq())
		}
	case *holdfastv1.OperatorMessage_CheckpointReady:
		if r := m.CheckpointReady; r.GetFencingToken() == n.token {
			if r.GetDeclined() != nil {
				n.test.t.Fatalf("the program cannot take part in a checkpoint: %s", r.GetDeclined().GetMessage())
			}
			n.ready, n.operatorStates = r.GetCheckpointId(), r.GetOperatorStates()
			n.stream.Ack(n.token, r.GetSeq())
		}
	case *holdfastv1.OperatorMessage_InputProcessed:
		if m.InputProcessed.GetFencingToken() == n.token {
			n.through = m.InputProcessed.GetThroughInputSeq()
		}
	case *holdfastv1.OperatorMessage_WatermarkPassed:
		if m.WatermarkPassed.GetFencingToken() == n.token {
			n.passing = false
		}
	case *holdfastv1.OperatorMessage_Failed:
		if m.Failed.GetFencingToken() == n.token {
			n.test.t.Fatal(m.Failed.GetError().GetMessage())
		}
	}
}
