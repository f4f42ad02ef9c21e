package holdfast_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/clients/go/holdfasttest"
)

// orders do what a value says: "set 5", "clock 5", "delete 5", "fail" and "set-named x", one after the other. What it emits tells of timers.
type orders struct {
	timers *holdfast.TimerService
	fired  *holdfast.ValueState[int]
}

func (o *orders) Open(ctx holdfast.RuntimeContext) (err error) {
	o.timers = ctx.TimerService()
	o.fired, err = holdfast.GetState(ctx, holdfast.ValueStateDescriptor[int]{Name: "fired"})
	return err
}

// do follows the orders behind the key: "a: set 5, delete 7".
func (o *orders) do(value string) error {
	_, all, _ := strings.Cut(value, ": ")
	for order := range strings.SplitSeq(all, ", ") {
		var at int64
		what, rest, _ := strings.Cut(order, " ")
		if _, err := fmt.Sscan(rest, &at); err != nil && rest != "" {
			return err
		}
		err := error(nil)
		switch what {
		case "set":
			err = o.timers.RegisterEventTimeTimer(at)
		case "named":
			err = o.timers.Named("n").RegisterEventTimeTimer(at)
		case "clock":
			err = o.timers.RegisterProcessingTimeTimer(at)
		case "delete":
			err = o.timers.DeleteEventTimeTimer(at)
		case "fail":
			err = errors.New("told to")
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (o *orders) ProcessElement(value, _ string, _ holdfast.Collector[string]) error {
	return o.do(value)
}

// OnTimer sets another timer 1 ms after that of 10, and fails for that of 66.
func (o *orders) OnTimer(t holdfast.Timer, key string, out holdfast.Collector[string]) error {
	n, err := o.fired.Value()
	if err != nil {
		return err
	}
	if err := o.fired.Update(n + 1); err != nil {
		return err
	}
	out.Collect(fmt.Sprintf("%s%d%s #%d", key, t.Timestamp, t.Name, n+1))
	switch {
	case t.TimeDomain == holdfast.ProcessingTime:
	case t.Timestamp == 10:
		return o.timers.RegisterEventTimeTimer(11)
	case t.Timestamp == 66:
		if err := o.timers.RegisterEventTimeTimer(67); err != nil {
			return err
		}
		return errors.New("the timer fails")
	}
	return nil
}

func keyOf(value string) string {
	key, _, _ := strings.Cut(value, ":")
	return key
}

func startOrders(t *testing.T, configure func(env *holdfast.StreamExecutionEnvironment)) (*holdfasttest.Test, *holdfasttest.Input[string], *holdfasttest.Output[string]) {
	test := holdfasttest.New(t)
	configure(test.Env)
	in := holdfasttest.NewInput[string](test)
	return test, in, holdfasttest.NewOutput(test, holdfast.Process(holdfast.KeyBy(in.Stream, keyOf), "orders", &orders{}))
}

func TestTimers_FireInOrder(t *testing.T) {
	test, in, out := startOrders(t, func(*holdfast.StreamExecutionEnvironment) {})
	in.SendAt(1, "b: set 12", "a: set 10, set 30, set 3, delete 3, named 10")
	out.Expect()
	test.Watermark(20)
	out.Expect("a10 #1", "a10n #2", "a11 #3", "b12 #1")
	in.SendAt(1, "b: set 5") // it is over, and fires at once
	out.Expect("b5 #2")
	test.Restart()
	test.Watermark(30)
	if rows := out.TakeRows(); len(rows) != 1 || rows[0] != (holdfasttest.Row[string]{Time: 30, Value: "a30 #4"}) {
		t.Errorf("came out: %v", rows)
	}
	in.SendAt(1, "c: set 9223372036854775807")
	test.End()
	out.Expect("c9223372036854775807 #1")
}

func TestTimers_OfProcessingTime(t *testing.T) {
	test, in, out := startOrders(t, func(*holdfast.StreamExecutionEnvironment) {})
	in.Send("a: clock 2000", "b: clock 1000")
	test.Advance(999 * time.Millisecond)
	out.Expect()
	test.Advance(time.Millisecond)
	out.Expect("b1000 #1")
	test.Advance(time.Hour)
	out.Expect("a2000 #1")
	in.Send("a: clock 5")
	out.Expect("a5 #2")
}

// A record that fails leaves no timers and deletes none. A timer that fails has fired, and nothing else of it stays.
func TestTimers_AreTakenBack(t *testing.T) {
	test, in, out := startOrders(t, func(env *holdfast.StreamExecutionEnvironment) { env.OnRecordError(holdfast.Skip()) })
	in.SendAt(1, "a: set 10", "a: set 5, delete 10, fail", "a: set 66")
	test.Watermark(100)
	out.Expect("a10 #1", "a11 #2", "a66 #3") // the test sees what was put out before the failure, but nobody else does
	in.SendAt(1, "a: set 50")
	out.Expect("a50 #3")
	if left := holdfasttest.Timers(test, "orders", "a"); len(left) > 0 {
		t.Errorf("there are timers left: %v", left)
	}
}

// later passes each value on a while after it came.
type later struct {
	timers *holdfast.TimerService
	last   *holdfast.ValueState[string]
}

func (l *later) Open(ctx holdfast.RuntimeContext) (err error) {
	l.timers = ctx.TimerService()
	l.last, err = holdfast.GetState(ctx, holdfast.ValueStateDescriptor[string]{Name: "last"})
	return err
}

func (l *later) ProcessElement(value, _ string, _ holdfast.Collector[string]) error {
	if l.timers.Timestamp() <= l.timers.CurrentWatermark() {
		return fmt.Errorf("%q comes with %d, and time is at %d", value, l.timers.Timestamp(), l.timers.CurrentWatermark())
	}
	if err := l.last.Update(value); err != nil {
		return err
	}
	return l.timers.RegisterEventTimeTimer(l.timers.Timestamp() + 10)
}

func (l *later) OnTimer(t holdfast.Timer, _ string, out holdfast.Collector[string]) error {
	v, err := l.last.Value()
	out.Collect(fmt.Sprintf("%s@%d", v, t.Timestamp))
	return err
}

// What timers put out is not late for the functions behind, which have their own timers.
func TestTimers_OfFunctionsInAChain(t *testing.T) {
	test := holdfasttest.New(t)
	in := holdfasttest.NewInput[string](test)
	first := holdfast.Process(holdfast.KeyBy(in.Stream, keyOf), "first", &later{})
	second := holdfast.Process(holdfast.KeyBy(first, keyOf), "second", &later{})
	out := holdfasttest.NewOutput(test, second)
	in.SendAt(1, "a:x")
	test.Watermark(15)
	out.Expect()
	test.Watermark(1000)
	out.Expect("a:x@11@21")
}

// sides has timers for the values of both streams.
type sides struct{ later }

func (s *sides) ProcessElement1(v, k string, out holdfast.Collector[string]) error {
	return s.ProcessElement(v, k, out)
}

func (s *sides) ProcessElement2(v, k string, out holdfast.Collector[string]) error {
	return s.ProcessElement(v, k, out)
}

func TestTimers_OfTwoStreams(t *testing.T) {
	test := holdfasttest.New(t)
	one, two := holdfasttest.NewInput[string](test), holdfasttest.NewInput[string](test)
	out := holdfasttest.NewOutput(test, holdfast.CoProcess(holdfast.KeyBy(one.Stream, keyOf), holdfast.KeyBy(two.Stream, keyOf), "both", &sides{}))
	one.SendAt(1, "a:1")
	two.SendAt(3, "b:2")
	test.Watermark(100)
	out.Expect("a:1@11", "b:2@13")
}

// rules lets the newest value of a broadcast stream stand behind what timers put out.
type rules struct {
	later
	rule *holdfast.BroadcastState[string, string]
}

func (r *rules) Open(ctx holdfast.RuntimeContext) (err error) {
	if err := r.later.Open(ctx); err != nil {
		return err
	}
	r.rule, err = holdfast.GetBroadcastState(ctx, holdfast.BroadcastStateDescriptor[string, string]{Name: "rule"})
	return err
}

func (r *rules) ProcessBroadcastElement(v string, _ holdfast.Collector[string]) error {
	if err := r.timers.RegisterEventTimeTimer(1); err == nil {
		return errors.New("a value without a key sets a timer")
	}
	return r.rule.Put("", v)
}

func (r *rules) OnTimer(t holdfast.Timer, key string, out holdfast.Collector[string]) error {
	rule, _, err := r.rule.Get("")
	out.Collect(fmt.Sprintf("%s@%d %s", key, t.Timestamp, rule))
	return err
}

func TestTimers_WithABroadcastStream(t *testing.T) {
	test := holdfasttest.New(t)
	values, news := holdfasttest.NewInput[string](test), holdfasttest.NewInput[string](test)
	out := holdfasttest.NewOutput(test, holdfast.BroadcastProcess(holdfast.KeyBy(values.Stream, keyOf), news.Stream, "both", &rules{}))
	values.SendAt(1, "a:1")
	news.SendAt(3, "rule")
	test.Watermark(100)
	out.Expect("a@11 rule")
}
