package slot

import (
	"math"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// releaseMargin is how much longer than held values the watermark waits, in ms, so that those values arrive first.
const releaseMargin = 1000

// dataWait makes the watermark of an operator follow data time (rule 16.12).
type dataWait struct {
	// lag is how far the operator's watermark trails the subtask's data time. longest is the longest wait in ms, or math.MaxInt64.
	lag, longest int64
	// waiting has the watermarks that data time has not reached, the oldest first.
	waiting []waitingWatermark
	// reached is the watermark of the operator.
	reached int64
}

// waitingWatermark is a watermark with the time of the clock at which its wait ends.
type waitingWatermark struct{ time, until int64 }

// WaitForData makes the operator's watermark follow data time minus `lag`. It waits for at most `longest` ms by the clock.
// A restored watermark stays until data time has passed it, so that no closed window opens again.
func (o *Timed) WaitForData(lag, longest int64) {
	o.dataWait = &dataWait{lag: lag, longest: longest, reached: o.Watermark}
}

// watermarkOf returns the operator's watermark once the subtask has got w.
func (d *dataWait) watermarkOf(w *holdfastv1.Watermark, now int64) int64 {
	if w.GetTimeMs() == math.MaxInt64 {
		return math.MaxInt64
	}
	d.reached = max(d.reached, laggedDataTime(w, d.lag))
	if d.longest != math.MaxInt64 {
		d.add(w.GetTimeMs(), now)
	}
	for len(d.waiting) > 0 && (d.waiting[0].until <= now || d.waiting[0].time <= d.reached) {
		d.reached = max(d.reached, d.waiting[0].time)
		d.waiting = d.waiting[1:]
	}
	return d.reached
}

// add lets a watermark wait. The end of its wait is rounded up, so that few watermarks are kept.
func (d *dataWait) add(time, now int64) {
	step := (d.longest + releaseMargin) / 100
	until := now - now%step + step + d.longest + releaseMargin
	if last := len(d.waiting) - 1; last >= 0 && d.waiting[last].until == until {
		d.waiting = d.waiting[:last]
	}
	d.waiting = append(d.waiting, waitingWatermark{time, until})
}
