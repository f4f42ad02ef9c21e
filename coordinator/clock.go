package coordinator

import (
	"github.com/holdfast-io/holdfast/coordinator/feature"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
)

// ClockMs returns the newest reading of the cluster's clock in the log, or 0 if there is none. Only differences between readings have a
// meaning (DESIGN.md, "Timers").
func (view *View) ClockMs() int64 { return view.clockMs }

// advanceClock moves the cluster's clock to the time in a command. It never moves back, although a new leader may be a little behind.
func (m *Machine) advanceClock(c *internalv1.Command) {
	if m.Has(feature.ClusterClock) {
		m.clockMs = max(m.clockMs, c.GetClockMs())
	}
}

// `clock` returns the time of the current command for a rule that measures a duration. Until the cluster has a clock, that is the time
// of the proposer.
func (m *Machine) clock(proposerMs int64) int64 {
	if m.clockMs == 0 {
		return proposerMs
	}
	return m.clockMs
}
