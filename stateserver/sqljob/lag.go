package sqljob

import (
	"cmp"
	"slices"
	"time"

	"github.com/holdfast-io/holdfast/internal/sql/catalog"
	"github.com/holdfast-io/holdfast/internal/sql/tuple"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// mostSamples limits the history of a lagMeter. A view that is further behind keeps the time that it has.
const mostSamples = 1024

// A lagMeter turns positions into times. It notes the end of the log only when the source has read rows, so the position of an idle job
// may stand still without any lag.
type lagMeter struct {
	samples []sample
	rows    uint64
	// The source has read all changes from before readUntil.
	readUntil time.Time
}

type sample struct {
	at       time.Time
	position uint64
}

// note takes a description, and an end of the log that was read after it.
func (m *lagMeter) note(d *holdfastv1.JobDescription, s *stored, flushed string, now time.Time) {
	m.readUntil = cmp.Or(m.readUntil, now)
	followed := s.operators(func(o *planv1.Operator) bool {
		return readsDatabase(o) && o.GetSource().Recomputation == nil && connectorOf(o).Topics[0] != catalog.NoTables
	})
	if len(followed) == 0 {
		m.samples = nil
		if d.GetSummary().GetStatus() == holdfastv1.JobStatus_JOB_STATUS_RUNNING {
			m.readUntil = now
		}
		return
	}
	uid := followed[0].Uid
	for _, subtask := range d.GetSubtasks() {
		if f := subtask.GetFlow(); subtask.GetOperatorUid() == uid && f != nil && f.LagMs != nil {
			m.readUntil = now.Add(-time.Duration(f.GetLagMs()) * time.Millisecond)
		}
	}
	for _, t := range d.GetTotals() {
		if t.GetOperatorUid() == uid && t.GetRecordsIn() != m.rows {
			m.rows = t.GetRecordsIn()
			m.add(sample{now, tuple.ParsePosition(flushed)})
		}
	}
}

// add forgets the samples of a log that a failover has cut short.
func (m *lagMeter) add(next sample) {
	m.samples = slices.DeleteFunc(m.samples, func(s sample) bool { return s.position > next.position })
	m.samples = append(m.samples[max(len(m.samples)-mostSamples, 0):], next)
}

// behind returns when the source read the first rows that a position may lack, or the zero time.
func (m *lagMeter) behind(position string) time.Time {
	reached := tuple.ParsePosition(position)
	i, _ := slices.BinarySearchFunc(m.samples, reached+1, func(s sample, at uint64) int { return cmp.Compare(s.position, at) })
	if position == "" || i == len(m.samples) {
		return time.Time{}
	}
	return m.samples[i].at
}

// since returns the lag of a result that lacks changes from the given time on. That time may be zero.
func (m *lagMeter) since(behind, now time.Time) time.Duration {
	return max(now.Sub(cmp.Or(behind, now)), now.Sub(cmp.Or(m.readUntil, now)))
}

// isBusy reports whether the source keeps reading rows, and so asks for checkpoints by itself.
func (m *lagMeter) isBusy() bool {
	const samples, period = 3, 4 * time.Second
	return len(m.samples) >= samples && time.Since(m.samples[len(m.samples)-samples].at) < period
}
