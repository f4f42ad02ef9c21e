// Package holdfasttest tests functions without a cluster: a test sends values with their times, watermarks and the passing of time,
// and looks at what comes out, at state and at timers.
//
//	test := holdfasttest.New(t)
//	words := holdfasttest.NewInput[string](test)
//	counts := holdfasttest.NewOutput(test, holdfast.FlatMap(holdfast.KeyBy(words.Stream, word), "count", &counter{}))
//
//	words.Send("a", "b", "a")
//	counts.Expect("a 1", "b 1", "a 2")
//
// Rows that are sent before the first watermark, and before the test first takes or expects any output, are what the table of a join has when the job
// starts: values wait for them.
//
// The lines between are those of the program. It runs as in a job, with the client's own state, limits and timers; the node that it
// talks to is in the process of the test. A call returns when everything that follows from it has happened.
package holdfasttest

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/internal/engine/clock"
	"github.com/holdfast-io/holdfast/internal/engine/faketest"
	"github.com/holdfast-io/holdfast/internal/jobname"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Test is a part of a program under test. It is for one goroutine.
type Test struct {
	// Env is where the program is built. It may be configured before the first value is sent.
	Env *holdfast.StreamExecutionEnvironment

	t      testing.TB
	host   *faketest.Host
	done   chan error
	node   *node
	clock  clock.Clock
	values *values
	// all has the values of all inputs, in the order in which they were sent.
	all    *holdfast.DataStream[any]
	inputs int
	taps   int
}

// New begins a test. Its clock shows 1970 until Advance.
func New(t testing.TB) *Test {
	t.Helper()
	test := &Test{t: t, host: faketest.NewHost(t), values: &values{}}
	test.host.Answer = submit
	test.Env = holdfast.GetExecutionEnvironment(
		holdfast.WithAddresses(test.host.Address), holdfast.WithTransportCredentials(insecure.NewCredentials()),
		holdfast.WithTaskSlots(1), holdfast.WithLogger(slog.New(slog.NewTextHandler(&logged{t: t}, &slog.HandlerOptions{Level: slog.LevelWarn}))),
	)
	test.Env.SetParallelism(1)
	test.Env.EnableCheckpointing(time.Minute)
	from := holdfast.FromSource(test.Env, sourceUID, nowhere{}, func(holdfast.Record) (any, error) { return nil, nil }).Returns(test.values)
	test.all = holdfast.Map(from, inputsUID, holdfast.MapFunc[any, any](func(v any) (any, error) { return v, nil })).Returns(test.values)
	return test
}

// submit refuses names that a cluster would refuse.
func submit(r *holdfastv1.SubmitRequest) (*holdfastv1.SubmitResponse, error) {
	for _, o := range r.GetSpec().GetOperators() {
		if !jobname.Valid(o.GetUid()) {
			return nil, status.Errorf(codes.InvalidArgument, "the operator uid %q is not %s", o.GetUid(), jobname.Rule)
		}
	}
	return &holdfastv1.SubmitResponse{JobId: "test", Spec: r.GetSpec(), Streams: 1}, nil
}

// sourceUID and inputsUID are of the operators before those of the program.
const sourceUID, inputsUID = "holdfasttest-source", "holdfasttest-inputs"

// start executes the program before the first thing that happens.
func (test *Test) start() *node {
	test.t.Helper()
	if test.node != nil {
		return test.node
	}
	ctx, cancel := context.WithCancel(clock.With(context.Background(), &test.clock))
	test.done = make(chan error, 1)
	go func() { test.done <- test.Env.Execute(ctx, "test") }()
	test.t.Cleanup(func() {
		cancel()
		_ = test.ended()
	})
	var stream *faketest.Stream
	for deadline := time.Now().Add(startsWithin); stream == nil; stream = test.host.Waiting(time.Millisecond) {
		if len(test.done) > 0 {
			test.t.Fatalf("the program does not run: %v", test.ended())
		}
		if time.Now().After(deadline) {
			test.t.Fatalf("the program did not start within %v", startsWithin)
		}
	}
	stream.Welcome(&holdfastv1.Welcome{HeartbeatIntervalMs: 1000, SessionTimeoutMs: uint32(time.Hour.Milliseconds())})
	test.node = newNode(test, stream, (<-test.host.Submitted).GetSpec())
	return test.node
}

// startsWithin is how long the functions may take to open.
const startsWithin = 30 * time.Second

// Watermark says that no older values are to come, in ms since 1970: timers that are due fire, and windows close.
func (test *Test) Watermark(time int64) {
	test.t.Helper()
	test.start().watermark(time, time)
}

// Quiet moves the watermark as the clock of a cluster does while no records come. Windows close as with [Test.Watermark], but values that
// follow for them lead to revisions until a call of Watermark has passed them.
func (test *Test) Quiet(time int64) {
	test.t.Helper()
	n := test.start()
	if n.spec.GetStrictTime() {
		test.t.Fatal("the clock does not move strict time: call Watermark")
	}
	n.watermark(time, n.data)
}

// End says that no more values come, and event time goes to its end.
func (test *Test) End() {
	test.t.Helper()
	test.start().watermark(endOfTime, endOfTime)
}

// Advance lets time pass: timers of processing time that are due fire.
func (test *Test) Advance(by time.Duration) {
	test.t.Helper()
	n := test.start()
	test.clock.Advance(by.Milliseconds())
	n.settle()
}

// Restart goes on as another process does, from a checkpoint: with all state and timers, and nothing that a function has in its fields.
func (test *Test) Restart() {
	test.t.Helper()
	n := test.start()
	n.checkpoint()
	n.restart()
}

// Input is a stream into which a test sends values.
type Input[T any] struct {
	// Stream is what the program begins with in place of a source.
	Stream *holdfast.DataStream[T]

	test  *Test
	index int
}

// sent is a value on the way to its input.
type sent struct {
	input int
	value any
}

// NewInput adds a stream. All are to be there before the first value is sent.
func NewInput[T any](test *Test) *Input[T] {
	test.t.Helper()
	test.building("NewInput")
	in := &Input[T]{test: test, index: test.inputs}
	test.inputs++
	uid := fmt.Sprintf("holdfasttest-input-%d", in.index)
	in.Stream = holdfast.FlatMap(test.all, uid, holdfast.FlatMapFunc[any, T](func(v any, out holdfast.Collector[T]) error {
		if s := v.(sent); s.input == in.index {
			value, _ := s.value.(T) // a nil of an interface has no type
			out.Collect(value)
		}
		return nil
	}))
	return in
}

func (test *Test) building(what string) {
	test.t.Helper()
	if test.node != nil {
		test.t.Fatalf("%s comes before the first value, watermark or look at state", what)
	}
}

// Send sends values, whose time is that of the clock.
func (in *Input[T]) Send(values ...T) {
	in.test.t.Helper()
	in.SendAt(in.test.clock.Now(), values...)
}

// SendAt sends values of a time, in ms since 1970.
func (in *Input[T]) SendAt(time int64, values ...T) {
	in.test.t.Helper()
	n := in.test.start()
	for _, v := range values {
		n.input(time, sent{in.index, v})
	}
}

// logged passes what the client has to say on to the test.
type logged struct{ t testing.TB }

// Write implements io.Writer.
func (l *logged) Write(b []byte) (int, error) {
	if !bytes.Contains(b, []byte(" msg=revoked ")) { // that is Restart
		l.t.Logf("%s", b)
	}
	return len(b), nil
}
