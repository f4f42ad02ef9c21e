package holdfast

import (
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/holdfast-io/holdfast/internal/engine/slot"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// TimeDomain is the clock that a timer follows.
type TimeDomain uint8

const (
	// EventTime goes on with the watermark.
	EventTime TimeDomain = iota
	// ProcessingTime is the clock of the node.
	ProcessingTime
	// dataTime follows the records alone. Only windows and joins have such timers.
	dataTime
)

// String implements fmt.Stringer.
func (d TimeDomain) String() string {
	if d == ProcessingTime {
		return "processing time"
	}
	return "event time"
}

// Timer is one that fires.
type Timer struct {
	// Timestamp is what it was set for, in ms since 1970.
	Timestamp  int64
	TimeDomain TimeDomain
	// Name is that of [TimerService.Named], mostly empty.
	Name string
}

// TimerFunction is what the functions of [Process], [CoProcess] and [BroadcastProcess] may also be: OnTimer is called for each timer that
// they have set, with the state of its key. What it puts out has the timer's timestamp.
type TimerFunction[K Key, OUT any] interface {
	OnTimer(timer Timer, key K, out Collector[OUT]) error
}

// outputTime is a time in ms, if it is set.
type outputTime struct {
	ms  int64
	set bool
}

// TimerService tells a function the time, and sets timers. Times are in ms since 1970. RuntimeContext has it.
//
// A timer is one for its key, time, name and clock, however often it is set. It is state: checkpoints have it, and it fires
// once. One for a time that is over fires right after the record in hand; in strict time, with the next watermark.
type TimerService struct {
	op   *operatorContext
	name string
}

// Errors of the use of timers.
var (
	errNoTimerKey = errors.New("timers need a keyed stream: use KeyBy before this operator")
	errNoOnTimer  = errors.New("timers need a function of Process, CoProcess or BroadcastProcess that has OnTimer (TimerFunction)")
)

// Named is for timers of another name, without a character 0: OnTimer tells them apart by it.
func (s *TimerService) Named(name string) *TimerService { return &TimerService{s.op, name} }

// CurrentWatermark is how far event time has come: math.MinInt64 at the beginning, math.MaxInt64 at its end. In OnTimer it is
// the watermark that fires the timer.
func (s *TimerService) CurrentWatermark() int64 {
	if s.op.time == nil {
		return math.MinInt64
	}
	return s.op.time.Watermark
}

// dataTime returns how far the records alone have moved time.
func (s *TimerService) dataTime() int64 { return s.op.time.DataTime }

// CurrentProcessingTime is the clock of the node.
func (s *TimerService) CurrentProcessingTime() int64 {
	if s.op.time == nil {
		return time.Now().UnixMilli()
	}
	return s.op.rt.ProcessingTime()
}

// Timestamp is that of the record in hand, or of the timer that fires; 0 for a record without one.
func (s *TimerService) Timestamp() int64 {
	if s.op.time == nil {
		return 0
	}
	return s.op.task.timestamp()
}

// RegisterEventTimeTimer sets a timer for the key in hand, which fires when the watermark reaches the time.
func (s *TimerService) RegisterEventTimeTimer(time int64) error { return s.set(EventTime, time, true) }

// RegisterProcessingTimeTimer sets a timer for the key in hand, which fires when the clock reaches the time.
func (s *TimerService) RegisterProcessingTimeTimer(time int64) error {
	return s.set(ProcessingTime, time, true)
}

// DeleteEventTimeTimer deletes a timer of the key in hand. One that is not there is no error.
func (s *TimerService) DeleteEventTimeTimer(time int64) error { return s.set(EventTime, time, false) }

// DeleteProcessingTimeTimer deletes a timer of the key in hand. One that is not there is no error.
func (s *TimerService) DeleteProcessingTimeTimer(time int64) error {
	return s.set(ProcessingTime, time, false)
}

func (s *TimerService) set(domain TimeDomain, time int64, set bool) error {
	switch {
	case s.op.time == nil && s.op.opened:
		return errNoTimerService
	case s.op.time == nil:
		return errNoRecord
	case !s.op.keyed:
		return errNoTimerKey
	case !s.op.fires:
		return errNoOnTimer
	}
	return s.op.time.setTimer(domain, time, s.name, set)
}

// TimerService implements RuntimeContext.
func (op *operatorContext) TimerService() *TimerService {
	op.timed = true
	return &TimerService{op: op}
}

// timerStates are those of the operator, none where it has no timers.
func (op *operatorContext) timerStates() []*holdfastv1.StateDescriptor {
	if !op.timed || !op.keyed || !op.fires {
		return nil
	}
	if op.builtIn {
		return append(timerStates(), timerState(slot.DataTime))
	}
	return timerStates()
}

// timerStates are those of a user's function.
func timerStates() []*holdfastv1.StateDescriptor {
	return []*holdfastv1.StateDescriptor{timerState(slot.EventTime), timerState(slot.ProcessingTime)}
}

func timerState(domain slot.Domain) *holdfastv1.StateDescriptor {
	return &holdfastv1.StateDescriptor{Name: slot.TimerStates[domain], Kind: holdfastv1.StateKind_STATE_KIND_TIMERS, Type: "bytes"}
}

// firing is a timer that fires, with its encoded key.
type firing struct {
	timer Timer
	key   string
}

// onTimer makes what calls a function for its timers; nil: it has no OnTimer.
func onTimer[K Key, OUT any](fn any, c *collector[OUT]) func(firing) error {
	f, ok := fn.(TimerFunction[K, OUT])
	if !ok {
		return nil
	}
	decode := keyDecoder[K]()
	return func(t firing) error {
		key, err := decode([]byte(t.key))
		if err != nil {
			return fmt.Errorf("decode the key of a timer: %w", err)
		}
		c.begin()
		return c.end(f.OnTimer(t.timer, key, c))
	}
}
