//go:build full

package simple

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfast-io/holdfast/clients/conformance"
	simplev1 "github.com/holdfast-io/holdfast/proto/holdfast/simple/v1"
)

const (
	// tick is how often the rig looks whether what it waits for has happened.
	tick = 5 * time.Millisecond
	// quietTime is long enough for a wrong client to show itself, mostly.
	quietTime = 300 * time.Millisecond
	// longTimeout, in ms, is one that no scenario reaches.
	longTimeout = 3_600_000
	// brokers are only a text of the plan: nobody reads Kafka here.
	brokers = "kafka.invalid:9092"
)

var patience = conformance.Patience()

// rig is a test operator and the node that it talks to. The node runs whatever plan comes, and fails the scenario where an
// answer breaks a rule. All of it happens in the goroutine of the scenario.
type rig struct {
	t    testing.TB
	rule string // that the scenario is about
	lang conformance.Language

	// peeks go into each call, and samples come back. reported has the answers to ReportWanted.
	peeks        map[string]uint32
	samples      []*simplev1.Sample
	wantsReports bool
	reported     []*simplev1.FunctionReport

	node   *node
	op     *conformance.Process
	stream *stream
	plan   *simplev1.Plan
	// printed counts the lines that the scenario has seen.
	printed int
	// talk has the last calls and answers, for people.
	talk []string

	caller
	job
}

func newRig(t testing.TB, l conformance.Language, rule string) *rig {
	t.Helper()
	return &rig{t: t, rule: rule, lang: l, node: newNode(t, "127.0.0.1:0"), job: newJob()}
}

// fail ends the scenario with the number of the rule that is broken.
func (r *rig) fail(rule, format string, args ...any) {
	r.t.Helper()
	r.t.Logf("the plan: %.3000v\n%s", r.plan, strings.Join(r.talk[max(0, len(r.talk)-12):], "\n"))
	if r.op != nil {
		lines := r.op.Lines()
		r.t.Logf("printed last: %.100q\nthe end of the operator's log:\n%s", lines[max(0, len(lines)-20):], r.op.Log())
	}
	r.t.Fatalf("rule %s: %s", rule, fmt.Sprintf(format, args...))
}

// want compares what is there with what must be, by their texts.
func (r *rig) want(what string, got, want any) {
	r.t.Helper()
	if fmt.Sprint(got) != fmt.Sprint(want) {
		r.fail(r.rule, "%s is %.300v, want %.300v", what, fmt.Sprint(got), fmt.Sprint(want))
	}
}

// launch starts the operator, with more variables. Variables and flags that come later count.
func (r *rig) launch(env []string, args ...string) {
	r.t.Helper()
	all := []string{"--job", "conformance", "--bootstrap-servers", brokers, "--topic", "input", "--output-topic", "output", "--checkpoint-interval", "1000"}
	r.op = r.lang.Start(r.t, append([]string{"HOLDFAST_ADDRESS=" + r.node.address}, env...), append(all, args...)...)
}

// start starts the operator and welcomes its stream.
func (r *rig) start(args ...string) {
	r.t.Helper()
	r.launch(nil, args...)
	r.connect(r.node)
}

// run is start, with an attempt whose instances are open.
func (r *rig) run(args ...string) {
	r.t.Helper()
	r.start(args...)
	r.open()
}

// accept waits for a stream and its plan.
func (r *rig) accept(n *node) {
	r.t.Helper()
	r.await("a stream", func() bool { return len(n.streams) > 0 })
	r.stream = <-n.streams
	r.answers = map[uint64]*answer{}
	r.plan = r.stream.first.GetPlan()
	if r.plan == nil {
		r.fail("S1", "the first message is no Plan: %.300v", r.stream.first)
	}
	for i, s := range r.plan.GetSteps() {
		for _, in := range s.GetInputs() {
			if int(in.GetStep()) >= i {
				r.fail("S1", "step %d takes the output of step %d, which does not come before it", i, in.GetStep())
			}
		}
	}
}

// connect is accept, with the first heartbeat.
func (r *rig) connect(n *node) {
	r.t.Helper()
	r.accept(n)
	r.heartbeat(&simplev1.Heartbeat{})
}

// heartbeat sends one, and waits for the echo: then the operator has read what was sent before.
func (r *rig) heartbeat(h *simplev1.Heartbeat) {
	r.t.Helper()
	h.TimeoutMs = longTimeout
	before := r.stream.heartbeats.Load()
	r.stream.send(&simplev1.RunResponse{Message: &simplev1.RunResponse_Heartbeat{Heartbeat: h}})
	r.await("the answer to a Heartbeat (rule S3)", func() bool { return r.stream.heartbeats.Load() > before })
}

// breakStream ends the stream as a node does that dies.
func (r *rig) breakStream() {
	r.stream.end(status.Error(codes.Unavailable, "the test broke the stream"))
}

// end sends End, and ends the stream.
func (r *rig) end(e *simplev1.End) {
	r.stream.send(&simplev1.RunResponse{Message: &simplev1.RunResponse_End{End: e}})
	r.stream.end(nil)
}

// await takes answers until ok holds.
func (r *rig) await(what string, ok func() bool) {
	r.t.Helper()
	for deadline := time.Now().Add(patience); !ok(); r.serve() {
		switch {
		case time.Now().After(deadline):
			r.fail(r.rule, "waited %s in vain for %s", patience, what)
		case r.op.Ended() && !ok():
			r.fail(r.rule, "the operator ended with status %d before %s", r.op.ExitCode(), what)
		}
	}
}

// serve takes the next message up, if one comes soon.
func (r *rig) serve() {
	r.t.Helper()
	var up chan *simplev1.RunRequest
	if r.stream != nil {
		up = r.stream.up
	}
	select {
	case m := <-up:
		r.receive(m)
	case <-time.After(tick):
	}
}

// quiet takes answers for a while, in which the operator must not end.
func (r *rig) quiet() {
	r.t.Helper()
	end := time.Now().Add(quietTime)
	r.await("the scenario was over", func() bool { return time.Now().After(end) })
}

// prints compares the lines that are new. It does not wait: the sink has answered.
func (r *rig) prints(want ...string) {
	r.t.Helper()
	got := r.op.Lines()[r.printed:]
	if len(got) < len(want) && slices.Equal(got, want[:len(got)]) {
		r.fail("S14", "every call is answered, and the operator has printed %d lines of %d; the next is %.100q", len(got), len(want), want[len(got)])
	}
	r.want("what the operator printed", fmt.Sprintf("%q", got), fmt.Sprintf("%q", want))
	r.printed += len(want)
}

// logs waits until the operator's log has a text.
func (r *rig) logs(text string) {
	r.t.Helper()
	r.await(fmt.Sprintf("%q in the log", text), func() bool { return strings.Contains(r.op.Log(), text) })
}

// exits waits for the end of the process, which must have one of these statuses.
func (r *rig) exits(statuses ...int) {
	r.t.Helper()
	r.await("the operator to end", r.op.Ended)
	if got := r.op.ExitCode(); !slices.Contains(statuses, got) {
		r.fail(r.rule, "the operator ended with status %d, want one of %d", got, statuses)
	}
}

// step returns the index of the step with this uid.
func (r *rig) step(uid string) int {
	r.t.Helper()
	i := slices.IndexFunc(r.plan.GetSteps(), func(s *simplev1.Step) bool { return s.GetUid() == uid })
	if i < 0 {
		r.fail(r.rule, "the plan has no step with the uid %q", uid)
	}
	return i
}

func (r *rig) counter() *simplev1.Step { r.t.Helper(); return r.plan.GetSteps()[r.step("counter")] }

func (r *rig) source() *simplev1.KafkaSource {
	r.t.Helper()
	return r.plan.GetSteps()[r.step("source")].GetKafkaSource()
}
