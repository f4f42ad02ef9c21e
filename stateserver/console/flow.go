package console

import (
	"math"

	"github.com/holdfast-io/holdfast/coordinator"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Shares of a subtask's time, in percent. Those of back-pressure are the ones of Flink's web interface.
const (
	lowPressure, highPressure = 10, 50
	busy                      = 50
)

// flow is what goes through some subtasks together. What none of them reports is nil.
type flow struct {
	in, out, bytesIn *float64
	// load is that of the subtask busiest; backpressured and queue are the highest of all, in percent.
	load          *load
	busiest       uint32
	backpressured int
	queue         *uint32
	// watermark is the lowest.
	watermark  *int64
	heldBackBy string
	late       uint64
	lag        *int64
}

func plus[T int64 | float64](sum, n *T) *T {
	switch {
	case n == nil:
		return sum
	case sum == nil:
		return new(*n)
	}
	return new(*sum + *n)
}

func lagOf(p *holdfastv1.Position) *int64 {
	if p.HighWatermark == nil {
		return nil
	}
	return new(max(p.GetHighWatermark()-p.GetNextOffset(), 0))
}

func (f *flow) add(s *holdfastv1.SubtaskDescription) {
	for _, p := range s.GetPositions() {
		f.lag = plus(f.lag, lagOf(p))
	}
	x := s.GetFlow()
	if x == nil {
		return
	}
	f.in, f.out, f.bytesIn = plus(f.in, &x.RecordsInPerSecond), plus(f.out, x.RecordsOutPerSecond), plus(f.bytesIn, x.BytesInPerSecond)
	f.late += x.GetLateRecords()
	if x.QueuePercent != nil && (f.queue == nil || *x.QueuePercent > *f.queue) {
		f.queue = x.QueuePercent
	}
	f.holdBack(x.WatermarkMs, x.GetHeldBackBy())
	if x.BusyMsPerSecond == nil {
		return
	}
	share := func(ms uint32) int { return int(min(ms, 1000)+5) / 10 }
	l := &load{Busy: share(x.GetBusyMsPerSecond()), Backpressured: share(x.GetBackpressuredMsPerSecond()), Idle: share(x.GetIdleMsPerSecond())}
	f.backpressured = max(f.backpressured, l.Backpressured)
	if f.load == nil || l.Busy > f.load.Busy {
		f.load, f.busiest = l, s.GetIndex()
	}
}

func (f *flow) holdBack(watermark *int64, by string) {
	if watermark != nil && (f.watermark == nil || *watermark < *f.watermark) {
		f.watermark, f.heldBackBy = watermark, by
	}
}

// pressure is Flink's word for the back-pressure, and its tone.
func (f *flow) pressure() (string, tone) {
	switch {
	case f.backpressured > highPressure:
		return "HIGH", bad
	case f.backpressured >= lowPressure:
		return "LOW", warn
	}
	return "OK", good
}

func (f *flow) pressureCell() cell {
	if f.load == nil {
		return text("")
	}
	level, t := f.pressure()
	if t != good {
		level += " " + percent(f.backpressured)
	}
	return cell{Text: level, Tone: t}
}

func (f *flow) loadCell() cell {
	if f.load == nil {
		return text("")
	}
	return cell{Text: percent(f.load.Busy) + " busy", Load: f.load}
}

func (f *flow) watermarkCell() cell {
	if f.watermark == nil {
		return text("")
	}
	return text(behind(*f.watermark)).noted(eventTime(*f.watermark))
}

// behind compares a watermark with the clock.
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

// chain is operators that run in the same subtasks: a vertex of Flink's job graph.
type chain struct {
	operators []*holdfastv1.Operator
	subtasks  []*holdfastv1.SubtaskDescription
	inputs    []*edge
	outputs   int
	flow
}

type edge struct {
	from, to     *chain
	partitioning holdfastv1.Partitioning
}

// chainsOf lists the chains of a job, each after its inputs.
func chainsOf(d *holdfastv1.JobDescription) (chains []*chain) {
	heads, of := coordinator.ChainHeads(d.GetSpec().GetOperators()), map[string]*chain{}
	for _, o := range d.GetSpec().GetOperators() {
		c := of[heads[o.GetUid()]]
		if c == nil {
			c = &chain{}
			chains = append(chains, c)
		}
		of[o.GetUid()], c.operators = c, append(c.operators, o)
		for _, in := range o.GetInputs() {
			if from := of[in.GetOperatorUid()]; from != nil && from != c {
				from.outputs++
				c.inputs = append(c.inputs, &edge{from, c, in.GetPartitioning()})
			}
		}
	}
	for _, s := range d.GetSubtasks() {
		if c := of[s.GetOperatorUid()]; c != nil {
			c.subtasks = append(c.subtasks, s)
			c.add(s)
		}
	}
	return chains
}

func (c *chain) uid() string { return c.operators[0].GetUid() }

func (c *chain) running() (n int) {
	for _, s := range c.subtasks {
		if s.GetStatus() == holdfastv1.SubtaskStatus_SUBTASK_STATUS_RUNNING {
			n++
		}
	}
	return n
}

// status is that of the subtask that needs attention most.
func (c *chain) status() cell {
	for _, worst := range []string{"FAILED", "WAITING", "RUNNING", "CANCELED", "FINISHED"} {
		for _, s := range c.subtasks {
			if word(s.GetStatus(), "SUBTASK_STATUS_") == worst {
				return badge(worst)
			}
		}
	}
	return text("")
}

// rate is the records a second on an edge. Subtasks count what comes and goes, but not by edge: where both ends have others,
// it is only an upper bound.
func (e *edge) rate() string {
	switch {
	case len(e.to.inputs) == 1 && e.to.in != nil:
		return short(*e.to.in) + "/s"
	case e.from.outputs == 1 && e.from.out != nil:
		return short(*e.from.out) + "/s"
	case e.to.in != nil && e.from.out != nil:
		return "≤ " + short(min(*e.to.in, *e.from.out)) + "/s"
	}
	return ""
}

// total is what the sources of a job read and have not read, and the lowest watermark at its ends.
func (j *job) total() (f flow) {
	for _, c := range j.chains {
		if len(c.inputs) == 0 {
			f.in = plus(f.in, c.in)
		}
		f.lag = plus(f.lag, c.lag)
		if c.outputs == 0 { // an idle source may be further behind, and holds nothing back
			f.holdBack(c.watermark, c.heldBackBy)
		}
	}
	return f
}
