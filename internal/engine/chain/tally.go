package chain

import (
	"fmt"
	"time"

	"github.com/holdfast-io/holdfast/internal/config"
)

// A Tally counts all records and failed records, in order to distinguish bad records from an outage.
type Tally struct {
	records, failures uint64
	row               uint32
	samples           []sample // at most one per second, covering the window
}

// sample is the state of a tally at one time.
type sample struct {
	at                time.Time
	records, failures uint64
}

const (
	failureWindow = time.Minute
	// judgedFrom is the number of failures that a window must contain before the failure ratio is checked.
	judgedFrom = 100
)

// Look samples the counts. It must be called regularly, even while nothing fails, because the window also counts the records that
// succeeded before a failure.
func (t *Tally) Look(now time.Time) {
	for len(t.samples) > 0 && now.Sub(t.samples[0].at) > failureWindow {
		t.samples = t.samples[1:]
	}
	if n := len(t.samples); n == 0 || now.Sub(t.samples[n-1].at) >= time.Second {
		t.samples = append(t.samples, sample{now, t.records, t.failures})
	}
}

// Passed counts a record that has not failed.
func (t *Tally) Passed() { t.records, t.row = t.records+1, 0 }

// Failed counts a failure. If there are now too many failures, it describes the limit that was exceeded.
func (t *Tally) Failed(now time.Time, bounds config.RecordErrors) (what, key string) {
	t.Look(now)
	t.records, t.failures, t.row = t.records+1, t.failures+1, t.row+1
	records, failures := t.records-t.samples[0].records, t.failures-t.samples[0].failures
	switch {
	case t.row > bounds.TolerableInARow:
		return fmt.Sprintf("%d records in a row failed", t.row), "tolerable-in-a-row"
	case failures >= judgedFrom && float64(failures) > float64(records)*bounds.TolerableShare:
		return fmt.Sprintf("%d of the last %d records failed", failures, records), "tolerable-share"
	}
	return "", ""
}
