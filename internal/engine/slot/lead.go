package slot

import "time"

// A source with a backlog processes at most mostLead records between a report of its timestamps and the watermark that answers it. It
// waits for that watermark until leadPatience after the report.
const mostLead, leadPatience = 4096, 30 * time.Millisecond

// `lead` keeps a source's records from running far ahead of its watermark. On a busy machine the watermark would be tens of milliseconds
// behind, and windows and joins would hold all records of that time. While the source waits, the node gets the processor and can answer.
type lead struct {
	// `slowest` is the time of the slowest split in the last report.
	slowest int64
	// toldAt is when the oldest unanswered report was sent, and zero if there is none. `records` were processed by then.
	toldAt  time.Time
	records uint64
}

// `told` records a timestamp report. A watermark is expected only if the slowest split has advanced. If a wait times out, the source does not wait
// again until a watermark has arrived.
func (l *lead) told(slowest int64, records uint64) {
	if slowest > l.slowest && l.toldAt.IsZero() {
		l.toldAt = time.Now()
		l.records = records
	}
	l.slowest = slowest
}

func (l *lead) answered() { l.toldAt = time.Time{} }

// `waits` reports whether the next batch has to wait, and until when.
func (l *lead) waits(records uint64) (until time.Time, waits bool) {
	if l.toldAt.IsZero() || records-l.records < mostLead {
		return until, false
	}
	until = l.toldAt.Add(leadPatience)
	return until, time.Now().Before(until)
}
