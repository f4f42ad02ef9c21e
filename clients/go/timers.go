package holdfast

import (
	"github.com/holdfast-io/holdfast/internal/engine/chain"
	"github.com/holdfast-io/holdfast/internal/engine/slot"
)

// TimeDomain is the clock that a timer follows.
type TimeDomain uint8

const (
	// EventTime advances with the watermark.
	EventTime TimeDomain = iota
	// ProcessingTime is the clock of the node.
	ProcessingTime
)

// String implements fmt.Stringer.
func (d TimeDomain) String() string { return chain.DomainName(slot.Domain(d)) }

// Timer describes a timer that is firing.
type Timer struct {
	// Timestamp is the time for which the timer was set, in milliseconds since 1970.
	Timestamp  int64
	TimeDomain TimeDomain
	// Name is the name given to [TimerService.Named], or empty.
	Name string
}

// TimerFunction is an optional interface for the functions of [Process], [CoProcess] and [BroadcastProcess]. OnTimer is called
// when a timer that the function has set fires. The timer's key is then the current key, and emitted values get the timer's
// timestamp.
type TimerFunction[K Key, OUT any] interface {
	OnTimer(timer Timer, key K, out Collector[OUT]) error
}

// TimerService gives a function the current time and lets the function set timers. Get the TimerService from the [RuntimeContext]
// in Open. Times are in milliseconds since 1970.
//
// A timer is identified by its key, time, name and clock; setting the same timer again has no effect. Timers are part of
// checkpoints, and each fires once. A timer whose time has already passed fires right after the current record. In strict time,
// such a timer fires with the next watermark.
type TimerService struct{ timers *chain.TimerService }

// Named returns a TimerService whose timers have the given name, so that OnTimer can tell them apart. The name must not contain a
// NUL character.
func (s *TimerService) Named(name string) *TimerService { return &TimerService{s.timers.Named(name)} }

// CurrentWatermark returns the current watermark: math.MinInt64 at the start, and math.MaxInt64 when the input has ended. In
// OnTimer it returns the watermark that fired the timer.
func (s *TimerService) CurrentWatermark() int64 { return s.timers.CurrentWatermark() }

// CurrentProcessingTime returns the time of the node's clock.
func (s *TimerService) CurrentProcessingTime() int64 { return s.timers.CurrentProcessingTime() }

// Timestamp returns the timestamp of the current record or timer, or 0 if the record has none.
func (s *TimerService) Timestamp() int64 { return s.timers.Timestamp() }

// RegisterEventTimeTimer sets a timer for the current key that fires when the watermark reaches the given time.
func (s *TimerService) RegisterEventTimeTimer(time int64) error {
	return s.timers.RegisterEventTimeTimer(time)
}

// RegisterProcessingTimeTimer sets a timer for the current key that fires when the node's clock reaches the given time.
func (s *TimerService) RegisterProcessingTimeTimer(time int64) error {
	return s.timers.RegisterProcessingTimeTimer(time)
}

// DeleteEventTimeTimer deletes an event-time timer of the current key, if it exists.
func (s *TimerService) DeleteEventTimeTimer(time int64) error {
	return s.timers.Set(slot.EventTime, time, false)
}

// DeleteProcessingTimeTimer deletes a processing-time timer of the current key, if it exists.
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
