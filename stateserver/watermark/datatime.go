package watermark

import "time"

// dataTime tracks the minimum, over several inputs, of the time that each input's records have reached (rule T2 of
// integration/models/README.md). The clock does not advance data time.
type dataTime struct {
	at         int64
	maxIdleLag time.Duration
	// `busy` is a clock that runs only while some input delivers records, so that no input counts as silent while all inputs are
	// paused. `heard` holds that clock's reading at each input's last delivery.
	busy  time.Duration
	heard []time.Duration
	last  time.Time
	// See Least.HoldAtEnds.
	holdsAtEnds bool
	// `slowest` is the input that kept data time behind the watermark when time last advanced, or -1.
	slowest int
}

// pauseParts limits how much one gap between deliveries adds to dataTime.busy: at most 1/pauseParts of maxIdleLag.
const pauseParts = 5

func (d *dataTime) delivered(input int, now time.Time) {
	if !d.last.IsZero() {
		d.busy += min(max(now.Sub(d.last), 0), d.maxIdleLag/pauseParts)
	}
	d.last, d.heard[input] = now, d.busy
}

// move advances data time as far as the inputs and the watermark allow.
func (d *dataTime) move(l *Least) {
	d.slowest = -1
	if l.now.Time == End {
		least, _ := l.endedAt()
		d.at = max(d.at, min(least, l.drainedAt(Mark.DataTime)))
		return
	}
	newest := None
	for i, m := range l.inputs {
		if l.counts(i) && !m.Vacant {
			newest = max(newest, m.DataTime())
		}
	}
	least, held := l.now.Time, false
	for i, m := range l.inputs {
		shown := m.DataTime()
		switch {
		case !l.counts(i), m.Vacant:
			continue
		case m.Idle && d.busy-d.heard[i] >= d.maxIdleLag && newest != None:
			shown = max(shown, minus(newest, d.maxIdleLag.Milliseconds()))
		}
		if shown < least {
			least, d.slowest = shown, i
		}
		held = true
	}
	if d.holdsAtEnds {
		least = min(least, l.joinsEndedAt())
	}
	if held {
		d.at = max(d.at, min(least, l.drainedAt(Mark.JoinDataTime)))
	}
}

// DataTimeHeldBackBy returns the input that keeps data time behind the watermark, or -1.
func (l *Least) DataTimeHeldBackBy() int {
	if l.data == nil || l.data.at >= l.now.Time {
		return -1
	}
	return l.data.slowest
}
