package holdfasttest_test

import (
	"errors"
	"fmt"
	"testing"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/clients/go/holdfasttest"
)

// beat has a field that state would lose.
type beat struct {
	Device string
	note   string
}

// silence moves the timer of a device to 15 ms after each beat.
type silence struct {
	timers *holdfast.TimerService
	due    *holdfast.ValueState[int64]
}

func (s *silence) Open(ctx holdfast.RuntimeContext) (err error) {
	s.timers = ctx.TimerService()
	s.due, err = holdfast.GetState(ctx, holdfast.ValueStateDescriptor[int64]{Name: "due"})
	return err
}

func (s *silence) ProcessElement(b beat, _ string, out holdfast.Collector[string]) error {
	at := s.timers.Timestamp()
	if at <= s.timers.CurrentWatermark() {
		return errors.New("a record that came in time looks late")
	}
	out.Collect(fmt.Sprint("beat ", at, b.note))
	old, err := s.due.Value()
	return errors.Join(err, s.timers.DeleteEventTimeTimer(old), s.timers.RegisterEventTimeTimer(at+15), s.due.Update(at+15))
}

func (s *silence) OnTimer(timer holdfast.Timer, _ string, out holdfast.Collector[string]) error {
	out.Collect(fmt.Sprint("silent ", timer.Timestamp))
	return nil
}

func silences(test *holdfasttest.Test) (*holdfasttest.Input[beat], *holdfasttest.Output[string]) {
	in := holdfasttest.NewInput[beat](test)
	byDevice := holdfast.KeyBy(in.Stream, func(b beat) string { return b.Device })
	return in, holdfasttest.NewOutput(test, holdfast.Process(byDevice, "silence", &silence{}))
}

func TestTest_RecordsWaitForEarlierTimers(t *testing.T) {
	test := holdfasttest.New(t)
	in, out := silences(test)
	for _, at := range []int64{0, 15, 41, 40, 100} {
		in.SendAt(at, beat{Device: "a"})
	}
	out.Expect("beat 0", "beat 15")
	test.Restart()
	test.Watermark(150)
	out.Expect("silent 30", "beat 40", "beat 41", "silent 56", "beat 100", "silent 115")
}

func TestTest_MovingATimerReleasesTheRecordsBehindIt(t *testing.T) {
	test := holdfasttest.New(t)
	in, out := silences(test)
	for _, at := range []int64{0, 20, 10} {
		in.SendAt(at, beat{Device: "a"})
	}
	out.Expect("beat 0", "beat 10", "beat 20")
}

func TestTest_ARecordThatStateWouldChangeFailsIfItMustWait(t *testing.T) {
	test := holdfasttest.New(t)
	test.Env.OnRecordError(holdfast.Skip())
	in, out := silences(test)
	in.SendAt(0, beat{Device: "a"})
	in.SendAt(20, beat{Device: "a", note: " intact"})
	test.End()
	out.Expect("beat 0", "silent 15")
}
