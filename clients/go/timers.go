package holdfast

import (
	"github.com/holdfast-io/holdfast/internal/engine/chain"
	"github.com/holdfast-io/holdfast/internal/engine/slot"
)

// TimeDomain is the clock that a timer follows.
type TimeDomain uint8

const (
	// EventTime goes on with the watermark.
	EventTime TimeDomain = iota
	// ProcessingTime is the clock of the node.
	ProcessingTime
)

// String implements fmt.Stringer.
func (d TimeDomain) String() string { return chain.DomainName(slot.Domain(d)) }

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

// TimerService tells a function the time, and sets timers. Times are in ms since 1970. RuntimeContext has it.
//
// A timer is one for its key, time, name and clock, however often it is set. It is state: checkpoints have it, and it fires
// once. One for a time that is over fires right after the record in hand; in strict time, with the next watermark.
type TimerService struct{ timers *chain.TimerService }

// Named is for timers of another name, without a character 0: OnTimer tells them apart by it.
func (s *TimerService) Named(name string) *TimerService { return &TimerService{s.timers.Named(name)} }

// CurrentWatermark is how far event time has come: math.MinInt64 at the beginning, math.MaxInt64 at its end. In OnTimer it is
// the watermark that fires the timer.
func (s *TimerService) CurrentWatermark() int64 { return s.timers.CurrentWatermark() }

// CurrentProcessingTime is the clock of the node.
func (s *TimerService) CurrentProcessingTime() int64 { return s.timers.CurrentProcessingTime() }

// Timestamp is that of the record in hand, or of the timer that fires; 0 for a record without one.
func (s *TimerService) Timestamp() int64 { return s.timers.Timestamp() }

// RegisterEventTimeTimer sets a timer for the key in hand, which fires when the watermark reaches the time.
func (s *TimerService) RegisterEventTimeTimer(time int64) error {
	return s.timers.RegisterEventTimeTimer(time)
}

// RegisterProcessingTimeTimer sets a timer for the key in hand, which fires when the clock reaches the time.
func (s *TimerService) RegisterProcessingTimeTimer(time int64) error {
	return s.timers.RegisterProcessingTimeTimer(time)
}

// DeleteEventTimeTimer deletes a timer of the key in hand. One that is not there is no error.
func (s *TimerService) DeleteEventTimeTimer(time int64) error {
	return s.timers.Set(slot.EventTime, time, false)
}

// DeleteProcessingTimeTimer deletes a timer of the key in hand. One that is not there is no error.
func (s *TimerService) DeleteProcessingTimeTimer(time int64) error {
	return s.timers.Set(slot.ProcessingTime, time, false)
}

// timerHandler returns the handler that calls the OnTimer method of fn, or nil if fn has none.
func timerHandler[K Key, OUT any](fn any, c *chain.Collector[OUT]) func(chain.Firing) error {
	f, ok := fn.(TimerFunction[K, OUT])
	if !ok {
		return nil
	}
	return chain.OnTimer(func(t chain.Timer, key K, out *chain.Collector[OUT]) error {
		return f.OnTimer(Timer{t.Timestamp, TimeDomain(t.TimeDomain), t.Name}, key, out)
	}, c)
}
