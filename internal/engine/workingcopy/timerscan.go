package workingcopy

import (
	"math"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// TimerScan reads the timers that the host stores in a state, page by page. It fires none, and ignores changes that the host lacks.
type TimerScan struct {
	of    *Timers
	visit func(Timer)
	after string
	done  bool
}

// Scan begins a scan that calls the function `visit` with each timer from the given time on.
func (t *Timers) Scan(from int64, visit func(Timer)) *TimerScan {
	s := &TimerScan{of: t, visit: visit}
	if from > math.MinInt64 {
		s.after = t.store.NewTimer(0, from, nil, "").raw // a timer with a key or a name comes after it
	}
	return s
}

// Done reports whether the last page has been read.
func (s *TimerScan) Done() bool { return s.done }

// Reached returns the time up to which the scan asks for timers.
func (s *TimerScan) Reached() int64 { return math.MaxInt64 }

// Question returns the request for the next page.
func (s *TimerScan) Question() *holdfastv1.KeySection {
	return &holdfastv1.KeySection{StateId: s.of.id, Due: &holdfastv1.DueTimers{UntilMs: new(s.Reached()), After: []byte(s.after)}}
}

// Answer handles one page of timers.
func (s *TimerScan) Answer(a *holdfastv1.Timers, _ int64) error {
	page, err := readTimers(a, s.of.store.coPartitioned)
	if err != nil {
		return err
	}
	for _, c := range page {
		s.visit(c.timer())
		s.after = c.raw
	}
	s.done = a.NextMs == nil || len(page) == 0
	return nil
}
