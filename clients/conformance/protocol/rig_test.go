//go:build full

package protocol

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/clients/conformance"
	"github.com/holdfast-io/holdfast/internal/engine/faketest"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// tick is how long the rig waits for one message before it looks at something else.
const tick = 5 * time.Millisecond

var patience = conformance.Patience()

// rig is a test operator, its Kafka, and the host that it talks to. The host keeps the
// rules by itself, as far as the scenario does not say otherwise, and fails the scenario
// where the operator does not. All of it happens in the goroutine of the scenario, while
// that waits for something: until then nothing is answered.
type rig struct {
	t    testing.TB
	rule string // that the scenario is about
	lang conformance.Language

	host   *faketest.Host
	broker *broker
	op     *conformance.Process
	spec   *holdfastv1.JobSpec
	stream *faketest.Stream
	left   bool // by the operator
	limits *holdfastv1.Limits
	// printed counts the lines that the scenario has seen.
	printed int
	up      []*holdfastv1.OperatorMessage

	attempt
	script
	crossed crossed
	found   []*holdfastv1.SplitsFound
	pings   uint64
	index   uint64 // of the log: tokens come from here
}

// script is what the host does otherwise than by itself.
type script struct {
	// holdAcks, holdGets and holdOutput leave messages without their answer.
	holdAcks, holdGets, holdOutput bool
	// divides: every list and map is read by parts.
	divides bool
	// loseFrames: what has a seq is lost on its way, as before a stream breaks.
	loseFrames bool
	// failing: a Failed is expected.
	failing bool
	// refuse refuses the next flush.
	refuse bool
	// clock is how far the host's is ahead.
	clock time.Duration
}

// defaultLimits are those of section 10.
func defaultLimits() *holdfastv1.Limits {
	return &holdfastv1.Limits{
		MessageBytes: 4 << 20, KeyBytes: 4 << 10, ValueBytes: 128 << 10, FlushBytes: 192 << 10, FlushesInFlight: 64,
		FlushBytesInFlight: 8 << 20, GetKeys: 65536, OperatorStateBytes: 128 << 10, OutputsInFlight: 32,
	}
}

func newRig(t testing.TB, l conformance.Language, rule string) *rig {
	t.Helper()
	return &rig{t: t, rule: rule, lang: l, host: faketest.NewHost(t), limits: defaultLimits(), index: 4}
}

// fail ends the scenario with the number of the rule that is broken.
func (r *rig) fail(rule, format string, args ...any) {
	r.t.Helper()
	for _, m := range r.up[max(0, len(r.up)-20):] {
		r.t.Logf("up: %.400s", m)
	}
	if r.op != nil {
		r.t.Logf("printed: %q\nthe end of the operator's log:\n%s", r.op.Lines(), r.op.Log())
	}
	r.t.Fatalf("rule %s: %s", rule, fmt.Sprintf(format, args...))
}

// partitions makes a Kafka whose input has so many; start makes one with 1.
func (r *rig) partitions(n int32) { r.broker = newBroker(r.t, n) }

// launch starts the operator. Flags that come later count.
func (r *rig) launch(args ...string) {
	r.t.Helper()
	r.launchAt([]string{"HOLDFAST_ADDRESS=" + r.host.Address}, args...)
}

func (r *rig) launchAt(env []string, args ...string) {
	r.t.Helper()
	if r.broker == nil {
		r.partitions(1)
	}
	all := []string{"--job", "conformance", "--bootstrap-servers", r.broker.bootstrap(), "--topic", inputTopic, "--group", group, "--output-topic", outputTopic}
	r.op = r.lang.Start(r.t, env, append(all, args...)...)
}

// submitted waits for the job's specification.
func (r *rig) submitted() *holdfastv1.SubmitRequest {
	r.t.Helper()
	var request *holdfastv1.SubmitRequest
	r.await("Submit", func() bool {
		select {
		case request = <-r.host.Submitted:
			return true
		default:
			return false
		}
	})
	r.spec = request.GetSpec()
	return request
}

// start starts the operator and welcomes its stream.
func (r *rig) start(args ...string) {
	r.t.Helper()
	r.launch(args...)
	r.submitted()
	r.connect(r.host)
}

// run is start, with the subtask assigned; checkpointed has checkpoints, too.
func (r *rig) run(args ...string) {
	r.t.Helper()
	r.start(args...)
	r.assign()
}

func (r *rig) checkpointed(args ...string) {
	r.t.Helper()
	r.run(append([]string{"--checkpoint-interval", "1000"}, args...)...)
}

// connect waits for a stream to a host and welcomes it.
func (r *rig) connect(h *faketest.Host) *holdfastv1.Hello {
	r.t.Helper()
	hello := r.accept(h)
	r.stream.Welcome(r.welcome())
	return hello
}

func (r *rig) welcome() *holdfastv1.Welcome {
	return &holdfastv1.Welcome{
		HeartbeatIntervalMs: 100, SessionTimeoutMs: 10_000, ClusterId: "cluster", ServerVersion: "1",
		Limits: proto.CloneOf(r.limits), Addresses: []string{r.host.Address},
		Divides: true, TakesReports: true,
	}
}

// accept waits for a stream. What the one before it still had is lost.
func (r *rig) accept(h *faketest.Host) *holdfastv1.Hello {
	r.t.Helper()
	var s *faketest.Stream
	r.await("a stream", func() bool { s = h.Waiting(0); return s != nil })
	if s.Hello == nil {
		r.fail("3.1", "the first message is no Hello")
	}
	r.stream, r.left = s, false
	r.tokens = map[uint64]bool{}
	return s.Hello
}

// await serves the operator until ok holds.
func (r *rig) await(what string, ok func() bool) {
	r.t.Helper()
	for deadline := time.Now().Add(patience); !ok(); {
		switch {
		case time.Now().After(deadline):
			r.fail(r.rule, "waited %s in vain for %s", patience, what)
		case r.op != nil && r.op.Ended() && !ok():
			r.fail(r.rule, "the operator ended with status %d before %s", r.op.ExitCode(), what)
		}
		r.serve()
	}
}

// serve handles the next message up, if one comes soon.
func (r *rig) serve() {
	r.t.Helper()
	if r.stream == nil || r.left {
		<-time.After(tick)
		return
	}
	m, left := r.stream.Poll(tick)
	r.left = left
	if m != nil {
		r.remember(m)
		r.receive(m)
	}
}

// quiet serves the operator for a while in which nothing must happen that bad reports.
func (r *rig) quiet(bad func() string) {
	r.t.Helper()
	for end := time.Now().Add(quietTime); time.Now().Before(end); r.serve() {
		if what := bad(); what != "" {
			r.fail(r.rule, "%s", what)
		}
	}
}

// quietTime is long enough for a wrong client to show itself, mostly.
const quietTime = 150 * time.Millisecond

// sync waits until the operator has read everything that was sent down before.
func (r *rig) sync() {
	r.t.Helper()
	r.pings++
	id := 1000 + r.pings
	r.send(&holdfastv1.HostMessage_DiscoverSplits{DiscoverSplits: &holdfastv1.DiscoverSplits{OperatorUid: "source", RequestId: id}})
	r.await(fmt.Sprintf("SplitsFound with the request_id %d (rule 4.1), which comes whatever user code does", id), func() bool {
		return slices.ContainsFunc(r.found, func(f *holdfastv1.SplitsFound) bool { return f.GetRequestId() == id })
	})
}

// produce adds records to partition 0.
func (r *rig) produce(values ...string) { r.t.Helper(); r.broker.produce(0, values...) }

// prints waits for the next lines of the operator.
func (r *rig) prints(want ...string) {
	r.t.Helper()
	r.await(fmt.Sprintf("the lines %q", want), func() bool { return len(r.op.Lines()) >= r.printed+len(want) })
	for i, line := range r.op.Lines()[r.printed:][:len(want)] {
		if line != want[i] {
			r.fail(r.rule, "the operator printed %q as line %d, want %q", line, r.printed+i+1, want[i])
		}
	}
	r.printed += len(want)
}

// printsNothing checks that there are no more lines for a while.
func (r *rig) printsNothing(why string) {
	r.t.Helper()
	r.quiet(func() string {
		if more := r.op.Lines()[r.printed:]; len(more) > 0 {
			return fmt.Sprintf("the operator printed %q %s", more, why)
		}
		return ""
	})
}

// holds waits until the record hold:NAME is in hand.
func (r *rig) holds(name string) {
	r.t.Helper()
	r.await("the record hold:"+name, func() bool { return r.op.Held(name) })
}

// exits waits for the end of the process, which must have one of these statuses.
func (r *rig) exits(statuses ...int) {
	r.t.Helper()
	for deadline := time.Now().Add(patience); !r.op.Ended(); r.serve() {
		if time.Now().After(deadline) {
			r.fail(r.rule, "waited %s in vain for the operator to end", patience)
		}
	}
	if got := r.op.ExitCode(); !slices.Contains(statuses, got) {
		r.fail(r.rule, "the operator ended with status %d, want one of %d", got, statuses)
	}
}
