package job

import (
	"fmt"
	"time"
)

// rateWindow is the period over which a rate is measured. For most jobs it spans several checkpoints.
const rateWindow = 10 * time.Second

// rateMeter estimates how many records a job reads per second, from the positions in the job's checkpoints.
type rateMeter struct {
	samples []rateSample
	now     func() time.Time
}

type rateSample struct {
	at         time.Time
	checkpoint uint64
	offsets    int64
}

// `look` records the given description as a sample. It returns the rate, or "" if the rate is unknown.
func (m *rateMeter) look(v descriptionView) string {
	now := time.Now
	if m.now != nil {
		now = m.now
	}
	s := rateSample{at: now(), checkpoint: v.LatestCompletedCheckpoint}
	lag, lagKnown := int64(0), false
	for _, t := range v.SubtaskList {
		for _, p := range t.Positions {
			s.offsets += p.NextOffset
			if p.Lag != nil {
				lag, lagKnown = lag+*p.Lag, true
			}
		}
	}
	if n := len(m.samples); n > 0 && s.offsets < m.samples[n-1].offsets {
		m.samples = nil // the job restarted from an earlier checkpoint
	}
	if n := len(m.samples); n == 0 || m.samples[n-1].checkpoint != s.checkpoint {
		m.samples = append(m.samples, s)
	}
	for len(m.samples) > 2 && s.at.Sub(m.samples[1].at) > rateWindow {
		m.samples = m.samples[1:]
	}
	if v.Status != "RUNNING" || len(m.samples) < 2 {
		return ""
	}
	first, last := m.samples[0], m.samples[len(m.samples)-1]
	text := fmt.Sprintf("%.0f a second", float64(last.offsets-first.offsets)/last.at.Sub(first.at).Seconds())
	if lagKnown {
		text += fmt.Sprintf(", %d not read yet", lag)
	}
	return text
}
