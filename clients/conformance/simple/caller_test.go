//go:build full

package simple

import (
	"fmt"

	"google.golang.org/protobuf/proto"

	simplev1 "github.com/holdfast-io/holdfast/proto/holdfast/simple/v1"
)

// mostUp is the size of a message up, by rule S1. mostUpWithState is that of an answer that changes state.
const mostUp, mostUpWithState = 4 << 20, 20 << 20

// caller is what the node knows of calls and instances.
type caller struct {
	ids, attempts uint64
	// answers are those of the calls of this stream, as far as they have come.
	answers map[uint64]*answer
	// instances are those of the attempt, by step.
	instances map[int]uint32
	numbered  uint32
	// round is the round number that the next calls carry.
	round uint64
	// localTo is the uid of a step. In the next attempt, the outputs that feed this step are local.
	localTo string
}

// answer is the messages of one, in their order.
type answer struct {
	parts []*simplev1.Answer
	whole bool
}

// failure is that of any of its parts.
func (a *answer) failure() *simplev1.Failure {
	for _, p := range a.parts {
		if p.GetFailure() != nil {
			return p.GetFailure()
		}
	}
	return nil
}

// receive takes a message up.
func (r *rig) receive(m *simplev1.RunRequest) {
	r.t.Helper()
	size := proto.Size(m)
	r.note("up", m, size)
	part := m.GetAnswer()
	a := r.answers[part.GetId()]
	switch {
	case size > mostUpWithState, size > mostUp && len(part.GetChanges()) == 0:
		r.fail("S1", "a message has %d bytes, and at most %d are allowed", size, mostUp)
	case m.GetReport() != nil && r.wantsReports:
		r.reported = append(r.reported, m.GetReport().GetFunctions()...)
		return
	case part == nil:
		r.fail("S1", "after the plan a stream has Answer, Heartbeat and Stop, and this is %.300v", m)
	case a == nil:
		r.fail("S6", "an answer has the id %d, which no call of this stream has", part.GetId())
	case a.whole:
		r.fail("S6", "call %d is answered twice", part.GetId())
	case part.GetRead() != nil:
		r.reply(part.GetRead())
		return
	}
	r.samples = append(r.samples, part.GetSamples()...)
	a.parts, a.whole = append(a.parts, part), !part.GetMore()
}

func (r *rig) note(way string, m proto.Message, size int) {
	if size > 1<<16 {
		r.talk = append(r.talk, fmt.Sprintf("%s: %d bytes", way, size))
		return
	}
	r.talk = append(r.talk, fmt.Sprintf("%s: %.500s", way, fmt.Sprint(m)))
}

// ask sends a call to the attempt's instance of a step.
func (r *rig) ask(step int, c *simplev1.Call) *answer {
	r.ids += 3 // no numbers that a client could guess
	c.Id, c.Step, c.Instance = r.ids, uint32(step), r.instances[step]
	c.Round, c.Peeks = r.round, r.peeks
	a := &answer{}
	r.answers[c.Id] = a
	r.note("down", c, proto.Size(c))
	r.stream.send(&simplev1.RunResponse{Message: &simplev1.RunResponse_Call{Call: c}})
	return a
}

// answered waits for all of an answer.
func (r *rig) answered(a *answer) *answer {
	r.t.Helper()
	r.await("the answer to a call (rule S6)", func() bool { return a.whole })
	return a
}

// call is one that must not fail.
func (r *rig) call(step int, c *simplev1.Call) *answer {
	r.t.Helper()
	a := r.answered(r.ask(step, c))
	if f := a.failure(); f != nil {
		r.fail(r.rule, "%s of step %d failed: %.500v", c.GetKind(), step, f)
	}
	return a
}

// open begins an attempt, with new instances of all functions. restored is what each operator state begins with.
func (r *rig) open(restored ...byte) {
	r.t.Helper()
	r.attempts += 5
	r.instances = map[int]uint32{}
	for i, s := range r.plan.GetSteps() {
		if s.GetFunction() == nil && s.GetWindow().GetAccumulatorType() == "" {
			continue
		}
		r.numbered += 7
		r.instances[i] = r.numbered
		open := &simplev1.Open{JobName: r.plan.GetJobName(), Parallelism: 1, Attempt: r.attempts, Restored: len(restored) > 0, Chain: r.attempts}
		if r.localTo != "" {
			if in := r.plan.GetSteps()[r.step(r.localTo)].GetInputs()[0]; int(in.GetStep()) == i {
				open.LocalOutputs = []uint32{in.GetOutput()}
			}
		}
		for range s.GetFunction().GetOperatorStates() {
			open.OperatorStates = append(open.OperatorStates, restored)
		}
		r.call(i, &simplev1.Call{Kind: simplev1.CallKind_CALL_KIND_OPEN, Open: open})
	}
}

// close ends the attempt.
func (r *rig) close() {
	r.t.Helper()
	for step := range r.instances {
		r.call(step, &simplev1.Call{Kind: simplev1.CallKind_CALL_KIND_CLOSE})
	}
}

// snapshot returns the operator state of the counter.
func (r *rig) snapshot() []byte {
	r.t.Helper()
	var states [][]byte
	for _, p := range r.call(r.step("counter"), &simplev1.Call{Kind: simplev1.CallKind_CALL_KIND_SNAPSHOT, CheckpointId: r.ids}).parts {
		states = append(states, p.GetOperatorStates()...)
	}
	if len(states) != 1 {
		r.fail("S12", "the answer to SNAPSHOT has %d operator states, and the function has one", len(states))
	}
	return states[0]
}
