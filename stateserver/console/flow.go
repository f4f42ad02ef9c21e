package console

import (
	"math"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/jobview"
)

// highPressure is the share of a subtask's time, in percent, above which Flink rates back-pressure as high.
const highPressure = 50

// loadOf returns how the busiest subtask spends its time, or nil if no subtask measures that.
func loadOf(f jobview.Flow) *load {
	x := f.Busiest.GetFlow()
	if x == nil {
		return nil
	}
	return &load{jobview.Percent(x.GetBusyMsPerSecond()), jobview.Percent(x.GetBackpressuredMsPerSecond()), jobview.Percent(x.GetIdleMsPerSecond())}
}

func waitShare(f jobview.Flow) int { return jobview.Percent(f.MostBackpressuredMs) }

// `pressure` returns Flink's term for the level of back-pressure, and the tone in which to show that term.
func pressure(f jobview.Flow) (string, tone) {
	switch {
	case waitShare(f) > highPressure:
		return "HIGH", bad
	case f.MostBackpressuredMs >= jobview.BackpressuredMs:
		return "LOW", warn
	}
	return "OK", good
}

func pressureCell(f jobview.Flow) cell {
	if f.Busiest == nil {
		return text("")
	}
	level, t := pressure(f)
	if t != good {
		level += " " + percent(waitShare(f))
	}
	return cell{Text: level, Tone: t}
}

func loadCell(f jobview.Flow) cell {
	if f.Busiest == nil {
		return text("")
	}
	return cell{Text: percent(loadOf(f).Busy) + " busy", Load: loadOf(f)}
}

func watermarkCell(f jobview.Flow) cell {
	if f.Watermark == nil {
		return text("")
	}
	return text(behind(*f.Watermark)).noted(eventTime(*f.Watermark))
}

// `behind` describes how far a watermark lags behind the clock.
func behind(watermark int64) string {
	switch now := nowMs(); {
	case watermark == math.MaxInt64:
		return "at its end"
	case watermark < math.MinInt64/2:
		return "at its beginning"
	case watermark > now:
		return span(watermark-now) + " ahead"
	default:
		return span(now-watermark) + " behind"
	}
}

func runningIn(c *jobview.Chain) (n int) {
	for _, s := range c.Subtasks {
		if s.GetStatus() == holdfastv1.SubtaskStatus_SUBTASK_STATUS_RUNNING {
			n++
		}
	}
	return n
}

// chainStatus returns the status of the subtask that needs attention most.
func chainStatus(c *jobview.Chain) cell {
	for _, worst := range []string{"FAILED", "WAITING", "RUNNING", "CANCELED", "FINISHED"} {
		for _, s := range c.Subtasks {
			if word(s.GetStatus(), "SUBTASK_STATUS_") == worst {
				return badge(worst)
			}
		}
	}
	return text("")
}

// edgeRate returns the records per second on an edge. Subtasks count their incoming and outgoing records, but not by edge. If both
// ends have other edges too, the result is only an upper bound.
func edgeRate(e *jobview.Edge) string {
	switch {
	case len(e.To.Inputs) == 1 && e.To.In != nil:
		return short(*e.To.In) + "/s"
	case e.From.Outputs == 1 && e.From.Out != nil:
		return short(*e.From.Out) + "/s"
	case e.To.In != nil && e.From.Out != nil:
		return "≤ " + short(min(*e.To.In, *e.From.Out)) + "/s"
	}
	return ""
}
