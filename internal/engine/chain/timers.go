package chain

import (
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/holdfast-io/holdfast/internal/engine/slot"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Timer describes a timer that is firing.
type Timer struct {
	Timestamp  int64
	TimeDomain slot.Domain
	Name       string
}

// BeginOfTime precedes every timestamp, and is the first watermark. EndOfTime is the last watermark.
const (
	BeginOfTime = math.MinInt64
	EndOfTime   = math.MaxInt64
)

// DomainName returns the name of a time domain, for use in messages.
func DomainName(d slot.Domain) string {
	if d == slot.ProcessingTime {
		return "processing time"
	}
	return "event time"
}

// TimerService gives a function the current time and sets the function's timers. holdfast.TimerService documents the rules.
type TimerService struct {
	op   *Operator
	name string
}

// Errors that the TimerService can return.
var (
	ErrNoTimerKey = errors.New("timers need a keyed stream: use KeyBy before this operator")
	errNoOnTimer  = errors.New("timers need a function with an OnTimer method (TimerFunction), passed to Process, CoProcess or BroadcastProcess")
)

// Named returns a TimerService whose timers have the given name.
func (s *TimerService) Named(name string) *TimerService { return &TimerService{s.op, name} }

// CurrentWatermark returns the operator's watermark.
func (s *TimerService) CurrentWatermark() int64 {
	if s.op.Time == nil {
		return math.MinInt64
	}
	return s.op.Time.KeyWatermark()
}

// CurrentProcessingTime returns the current time on the node's clock.
func (s *TimerService) CurrentProcessingTime() int64 {
	if s.op.Time == nil {
		return time.Now().UnixMilli()
	}
	return s.op.Runtime.ProcessingTime()
}

// DataTime returns the watermark as derived from the records alone, without any advance by the clock.
func (s *TimerService) DataTime() int64 { return s.op.Time.DataTime }

// Timestamp returns the timestamp of the current record or timer.
func (s *TimerService) Timestamp() int64 {
	if s.op.Time == nil {
		return 0
	}
	return s.op.Task.Timestamp()
}

// RegisterEventTimeTimer sets a timer for the current key. The timer fires when the watermark reaches `time`.
func (s *TimerService) RegisterEventTimeTimer(time int64) error {
	return s.Set(slot.EventTime, time, true)
}

// RegisterProcessingTimeTimer sets a timer for the current key. The timer fires when the clock reaches `time`.
func (s *TimerService) RegisterProcessingTimeTimer(time int64) error {
	return s.Set(slot.ProcessingTime, time, true)
}

// Set sets or deletes a timer of the current key.
func (s *TimerService) Set(domain slot.Domain, time int64, set bool) error {
	switch {
	case s.op.Time == nil && s.op.Opened:
		return errNoTimerService
	case s.op.Time == nil:
		return errNoRecord
	case !s.op.Keyed:
		return ErrNoTimerKey
	case !s.op.Fires:
		return errNoOnTimer
	}
	return s.op.Time.Set(domain, time, s.name, set)
}

// Timers returns the operator's TimerService, and notes that the job needs event time.
func (op *Operator) Timers() *TimerService {
	op.Timed = true
	return &TimerService{op: op}
}

// timerStates returns the states that hold the operator's timers, if it has any.
func (op *Operator) timerStates() []*holdfastv1.StateDescriptor {
	if !op.Timed || !op.Keyed || !op.Fires {
		return nil
	}
	if op.BuiltIn {
		return append(UserTimerStates(), timerState(slot.DataTime))
	}
	return UserTimerStates()
}

// UserTimerStates returns the states that hold the timers of a user's function.
func UserTimerStates() []*holdfastv1.StateDescriptor {
	return []*holdfastv1.StateDescriptor{timerState(slot.EventTime), timerState(slot.ProcessingTime)}
}

func timerState(domain slot.Domain) *holdfastv1.StateDescriptor {
	return &holdfastv1.StateDescriptor{Name: slot.TimerStates[domain], Kind: holdfastv1.StateKind_STATE_KIND_TIMERS, Type: "bytes"}
}

// Firing describes a timer that is firing, together with its encoded key.
type Firing struct {
	Timer Timer
	Key   string
}

// OnTimer returns a handler that invokes `call` for each timer, with the timer's decoded key.
func OnTimer[K, OUT any](call func(Timer, K, *Collector[OUT]) error, c *Collector[OUT]) func(Firing) error {
	decode := KeyDecoder[K]()
	return func(t Firing) error {
		key, err := decode([]byte(t.Key))
		if err != nil && t.Key != NullKey {
			return fmt.Errorf("decode the key of a timer: %w", err)
		}
		c.Begin()
		return c.End(call(t.Timer, key, c))
	}
}
