//go:build full

package protocol

import (
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/internal/engine/faketest"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// firstStateID is the number of the first state, firstSinkID that of the first sink: none
// that a client could guess.
const (
	firstStateID = 7
	firstSinkID  = 4
)

// attempt is what the host knows of the subtask.
type attempt struct {
	token, number uint64
	// tokens were given out on this stream.
	tokens   map[uint64]bool
	assigned *holdfastv1.Assign
	begin    point
	splits   []*holdfastv1.Split
	// seq was applied last, acked acknowledged last.
	seq, acked uint64
	// frames are those that came, lost or not, by seq and without their token.
	frames map[uint64]proto.Message
	state  map[string]string
	// gets wait for their answer; asked are the request ids.
	gets  []*holdfastv1.Get
	asked map[uint64]bool

	barriers, passed, completed map[uint64]bool
	ready                       map[uint64]*holdfastv1.CheckpointReady
	ends                        []*holdfastv1.EndOfInput
	finished                    *holdfastv1.Finished
	failure                     *holdfastv1.Failed
	output
	in   input
	time passing
}

// point is where an attempt begins: the next offsets by partition, and the records that
// its state has counted.
type point struct {
	offsets []int64
	counted []string
}

// restored are the records that the state of the next attempts has counted; they are not
// in the topic.
func (r *rig) restored(records ...string) { r.begin.counted = records }

// restoreAt lets the next attempts begin behind the first n records of partition 0.
func (r *rig) restoreAt(n int) {
	r.begin = point{offsets: []int64{int64(n)}, counted: slices.Clone(r.broker.records[0][:n])}
}

// assignment returns what assign sends: a new attempt of the whole job.
func (r *rig) assignment() *holdfastv1.Assign {
	r.index += 3
	a := &holdfastv1.Assign{
		FencingToken: r.index, Attempt: r.index, OperatorUid: "source", Parallelism: 1, MaxParallelism: 128, KeyGroupEnd: 128,
		CheckpointsEnabled: r.spec.GetCheckpoint().GetIntervalMs() > 0, CoPartitioned: r.coPartitioned(),
		EventTime: r.hasTime(),
	}
	for p := range r.broker.records {
		s := &holdfastv1.Split{Topic: inputTopic, Partition: uint32(p), StartOffset: new(int64(0))}
		if p < len(r.begin.offsets) {
			*s.StartOffset = r.begin.offsets[p]
		}
		a.Splits = append(a.Splits, s)
	}
	for _, op := range r.spec.GetOperators() {
		for _, d := range op.GetStates() {
			if d.GetName() == waitingForTimers {
				continue
			}
			a.StateIds = append(a.StateIds, &holdfastv1.StateId{OperatorUid: op.GetUid(), StateName: d.GetName(), Id: uint32(firstStateID + len(a.StateIds))})
		}
		if op.GetSink().GetDeliveryGuarantee() == holdfastv1.DeliveryGuarantee_DELIVERY_GUARANTEE_EXACTLY_ONCE {
			a.Sinks = append(a.Sinks, &holdfastv1.SinkId{OperatorUid: op.GetUid(), Id: uint32(firstSinkID + len(a.Sinks))})
		}
	}
	return a
}

// coPartitioned reports whether the job keys by the partition of its records.
func (r *rig) coPartitioned() bool {
	for _, op := range r.spec.GetOperators() {
		for _, in := range op.GetInputs() {
			if in.GetPartitioning() == holdfastv1.Partitioning_PARTITIONING_CO_PARTITIONED {
				return true
			}
		}
	}
	return false
}

// assign gives a new attempt to the stream, changed as the scenario wants it.
func (r *rig) assign(change ...func(*holdfastv1.Assign)) {
	r.t.Helper()
	a := r.assignment()
	for _, c := range change {
		c(a)
	}
	r.note(a)
	r.send(&holdfastv1.HostMessage_Assign{Assign: a})
	if a.GetOperatorStateMessages() > 0 {
		r.sendOperatorState(a)
	}
}

// note is what the host keeps of an assignment.
func (r *rig) note(a *holdfastv1.Assign) {
	begin, tokens := r.begin, r.tokens
	r.attempt = attempt{
		token: a.GetFencingToken(), number: a.GetAttempt(), tokens: tokens, assigned: a, begin: begin, splits: slices.Clone(a.GetSplits()),
		frames: map[uint64]proto.Message{}, asked: map[uint64]bool{}, barriers: map[uint64]bool{}, passed: map[uint64]bool{}, completed: map[uint64]bool{},
		ready: map[uint64]*holdfastv1.CheckpointReady{}, state: map[string]string{},
	}
	tokens[r.token] = true
	if d := r.descriptor(); d != nil {
		for cell, n := range count(begin.counted, nil) {
			r.state[cell] = stored(d, n)
		}
	}
}

// waitingForTimers is a state that this host leaves out, as clusters before version 11 do. The generated jobs check its rule, 15.12.
const waitingForTimers = "waiting-for-timers"

// descriptor is that of the keyed state of a function, nil if there is none. The states of windows and joins do not count.
func (r *rig) descriptor() *holdfastv1.StateDescriptor {
	for _, op := range r.spec.GetOperators() {
		for _, d := range op.GetStates() {
			if d.GetKind() != holdfastv1.StateKind_STATE_KIND_TIMERS && d.GetName() != waitingForTimers && op.GetDefinition() == nil {
				return d
			}
		}
	}
	return nil
}

// over: nobody holds the attempt any more.
func (r *rig) over() { r.token, r.number = 0, 0 }

// send sends a message down.
func (r *rig) send(m any) { r.t.Helper(); r.stream.Send(down(m)) }

// revoke takes the attempt away.
func (r *rig) revoke() {
	r.stream.Revoke(r.token)
	r.over()
}

// breakStream ends the stream as a node does that dies. What was sent down before has
// been read: a library may drop it when the stream ends with an error.
func (r *rig) breakStream() {
	r.t.Helper()
	r.sync()
	r.stream.Break()
	r.stream = nil
}

// reconnect waits for the stream that follows a broken one.
func (r *rig) reconnect() *holdfastv1.Hello { r.t.Helper(); return r.connect(r.host) }

// resume answers Hello.resume: the attempt goes on behind what was applied.
func (r *rig) resume() {
	r.t.Helper()
	r.index += 2
	r.token, r.acked, r.loseFrames = r.index, r.seq, false
	r.tokens[r.token] = true
	latest := uint64(0)
	for n := range r.completed {
		latest = max(latest, n)
	}
	r.stream.Resume(&holdfastv1.Resume{FencingToken: r.token, Attempt: r.number, LastSeq: r.seq, LatestCompletedId: latest})
}

// resumes waits for the stream that follows a broken one, which must ask for the attempt,
// and resumes it.
func (r *rig) resumes() {
	r.t.Helper()
	r.asksToResume(r.reconnect())
	r.resume()
}

func (r *rig) asksToResume(h *holdfastv1.Hello) {
	r.t.Helper()
	if h.GetResume().GetAttempt() != r.number {
		r.fail("7.1", "Hello.resume is %v, and the slot ran attempt %d", h.GetResume(), r.number)
	}
}

// ack acknowledges what was applied, and ends holdAcks.
func (r *rig) ack() {
	r.holdAcks = false
	r.acked = r.seq
	r.stream.Ack(r.token, r.seq)
}

// answer answers every Get that waits, and ends holdGets.
func (r *rig) answer() {
	r.holdGets = false
	for _, g := range r.gets {
		r.stream.Values(r.values(g))
	}
	r.gets = nil
}

// values returns the answer to a Get.
func (r *rig) values(g *holdfastv1.Get) *holdfastv1.Values {
	if r.divides {
		return r.parts(g)
	}
	v := faketest.AnswerGet(g, func(sec *holdfastv1.KeySection, key string) (string, bool) {
		s, found := r.state[cell(sec.KeyGroup, key)]
		if !found {
			return "", false
		}
		live, found := faketest.Rules(r.descriptor()).Live(nil, []byte(s), r.nowMs())
		return string(live), found
	})
	v.FencingToken, v.TimeMs = r.token, r.nowMs()
	r.answerDue(g, v)
	return v
}
