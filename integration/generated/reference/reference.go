// Package reference computes the results that a generated job must give. It shares no code with any client or node, and is
// written for clarity alone: it keeps every value, and looks at all of them for each decision.
package reference

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/holdfast-io/holdfast/integration/generated/job"
)

// The lowest and the highest watermark. They are far enough from the ends of int64 that durations can be added.
const (
	NoTime    = math.MinInt64 / 4
	EndOfTime = math.MaxInt64 / 4
)

// ErrUnsuitable is returned for a case whose results depend on pace, or are too many.
var ErrUnsuitable = errors.New("the case is unsuitable")

// mostItems bounds what one node may emit in a round, since joins of joins grow fast.
const mostItems = 400

// Outcome is what a job must have done when it has finished.
type Outcome struct {
	// Lines are the results, sorted: "NODE KEY TAG N".
	Lines []string
	// Emitted, Late and LateEmitted are totals by node.
	Emitted, Late, LateEmitted map[string]int64
	// Skipped and DeadLettered count the units that failed.
	Skipped, DeadLettered int64
	// Watermarks has the watermark of each node after each round.
	Watermarks []map[string]int64
}

type item struct {
	key, tag string
	n, time  int64
}

// run is the state of a whole job.
type run struct {
	Outcome
	job       job.Job
	operators map[string]*operator
	// newest has the highest timestamp of each partition of each source.
	newest map[string][]int64
	// possible are all watermarks that a source can have on the way.
	possible map[int64]bool
	// results has the items that were observed, by the name of their stream.
	results    map[string][]item
	unsuitable string
	oneClock   bool
}

// operator is the state of one node.
type operator struct {
	job.Node
	run       *run
	watermark int64
	// delayed is set if a node before this one has a delay.
	delayed bool
	// hasValues is set once a join with the results of a window has had a value.
	hasValues bool
	out       []item
	keys      map[string]*state
}

// state is what an operator keeps for a key.
type state struct {
	sum      int64
	timers   map[int64][]item
	decoys   map[int64]bool
	timeouts []item
	newest   int64
	windows  []*window
	// expiredEnd is the end of the newest session that has expired.
	expiredEnd    int64
	lefts, rights []*kept
}

// Run computes the outcome of a case on a cluster.
func Run(c job.Case) (Outcome, error) { return compute(c, false) }

// RunWithOneClock computes it for a test helper, in which all sources have the watermark of the slowest.
func RunWithOneClock(c job.Case) (Outcome, error) { return compute(c, true) }

func compute(c job.Case, oneClock bool) (Outcome, error) {
	r := &run{job: c.Job, oneClock: oneClock, operators: map[string]*operator{}, newest: map[string][]int64{}, possible: map[int64]bool{}}
	r.Emitted, r.Late, r.LateEmitted = map[string]int64{}, map[string]int64{}, map[string]int64{}
	r.results = map[string][]item{}
	for _, n := range c.Job.Nodes {
		r.operators[n.ID] = &operator{Node: n, run: r, watermark: NoTime, keys: map[string]*state{}}
		r.newest[n.ID] = slices.Repeat([]int64{NoTime}, n.Partitions)
	}
	for _, round := range c.Rounds {
		for _, record := range round.Records {
			r.possible[record.Time-r.operators[record.Source].Disorder-1] = true
		}
	}
	for _, round := range c.Rounds {
		if round.Event == job.Change {
			r.change(*round.Node)
		}
		for _, record := range round.Records {
			newest := &r.newest[record.Source][record.Partition]
			*newest = max(*newest, record.Time)
		}
		r.pass(round.Records, func(source *operator) int64 {
			watermark := r.timeOf(source)
			for _, other := range r.operators {
				if oneClock && other.Kind == job.Source {
					watermark = min(watermark, r.timeOf(other))
				}
			}
			return watermark
		})
	}
	r.pass(nil, func(*operator) int64 { return EndOfTime })
	for name, items := range r.results {
		for _, it := range r.rows(items) {
			r.Lines = append(r.Lines, fmt.Sprint(name, " ", it.key, " ", it.tag, " ", it.n))
		}
	}
	slices.Sort(r.Lines)
	if r.unsuitable != "" {
		return Outcome{}, fmt.Errorf("%w: %s", ErrUnsuitable, r.unsuitable)
	}
	return r.Outcome, nil
}

// change gives a node its new version.
func (r *run) change(n job.Node) {
	r.operators[n.ID].Node = n
	if n.Kind == job.Window || !r.job.Provisional(n.In[0]) {
		return
	}
	for _, s := range r.operators[n.In[0]].keys {
		for _, w := range s.windows {
			w.stale = true
		}
	}
}

// rows returns the items of a stream that the sink keeps.
func (r *run) rows(items []item) []item {
	if !r.job.Table {
		return items
	}
	rows := map[[2]string]item{}
	for _, it := range items {
		key := [2]string{it.key, it.tag}
		if r.job.Latest {
			key[1] = ""
		}
		other, taken := rows[key]
		if taken && (!r.job.Latest || other.time >= it.time) {
			r.unsuitable = fmt.Sprint("two results have the key ", key)
		}
		rows[key] = it
	}
	return slices.Collect(maps.Values(rows))
}

func (r *run) timeOf(source *operator) int64 {
	return max(slices.Min(r.newest[source.ID])-source.Disorder-1, NoTime)
}

// pass takes one round through the job. Each node gets all its items under its old watermark, and then the new watermark.
// That is one of the orders that a cluster may have, and the rules for cases make sure that all of them give the same.
func (r *run) pass(records []job.Record, timeOf func(source *operator) int64) {
	watermarks := map[string]int64{}
	for _, n := range r.job.Nodes {
		o := r.operators[n.ID]
		o.out = nil
		watermark := int64(EndOfTime)
		if o.Kind == job.Source {
			o.read(records)
			watermark = timeOf(o)
		}
		watermarks[n.ID] = watermark                  // as on a cluster, without delays
		for side, id := range slices.Backward(o.In) { // tables come first
			from := r.operators[id]
			for _, it := range from.out {
				o.take(it, side)
			}
			if o.Kind != job.TableJoin || side == 0 {
				watermark = min(watermark, from.watermark-from.lag())
				watermarks[n.ID] = min(watermarks[n.ID], watermarks[id])
				o.delayed = o.delayed || from.delayed || from.lag() > 0
			}
		}
		if watermark > o.watermark {
			o.advance(watermark)
		}
		if len(o.out) > mostItems {
			r.unsuitable, o.out = n.ID+" emits too much", nil
		}
		r.Emitted[n.ID] += int64(len(o.out))
		if o.Observed {
			r.results[n.ID] = append(r.results[n.ID], o.out...)
		}
	}
	r.Watermarks = append(r.Watermarks, watermarks)
}

// fails reports whether the node's function fails for a number and is passed over, and counts that.
func (o *operator) fails(n int64) bool {
	if o.Fails == 0 || o.Once || n%o.Fails != 0 {
		return false
	}
	if o.run.job.PolicyOf(o.Node) == job.Skip {
		o.run.Skipped++
	} else {
		o.run.DeadLettered++
	}
	return true
}

func (o *operator) emit(it item) { o.out = append(o.out, it) }

// late drops an item, or gives it to the late output.
func (o *operator) late(it item) {
	if !o.LateOutput {
		o.run.Late[o.ID]++
		return
	}
	o.run.LateEmitted[o.ID]++
	o.run.results[o.ID+".late"] = append(o.run.results[o.ID+".late"], it)
}

func (o *operator) read(records []job.Record) {
	for _, record := range records {
		if record.Source != o.ID {
			continue
		}
		if record.Key != "" && !o.fails(record.N) {
			o.emit(item{record.Key, fmt.Sprint(record.N), record.N, record.Time})
		}
	}
}

func (o *operator) take(it item, side int) {
	s := o.keys[it.key]
	if s == nil {
		s = &state{timers: map[int64][]item{}, decoys: map[int64]bool{}, newest: NoTime, expiredEnd: NoTime}
		o.keys[it.key] = s
	}
	switch o.Kind {
	case job.Map, job.Async:
		if !o.fails(it.n) {
			it.n += o.By
			o.emit(it)
		}
	case job.Filter:
		if it.n%o.By != 0 {
			o.emit(it)
		}
	case job.Split:
		o.emit(it)
		it.n++
		it.tag += "'"
		o.emit(it)
	case job.Rekey:
		it.tag = it.key + ":" + it.tag
		it.key = fmt.Sprint("r", it.n%o.By)
		o.emit(it)
	case job.Rebalance, job.Union, job.Final:
		o.emit(it)
	case job.Running:
		if !o.fails(it.n) {
			s.sum = (s.sum + it.n) % 1000
			it.n = s.sum
			o.emit(it)
		}
	case job.Lag:
		if !o.fails(it.n) {
			o.emit(item{it.key, it.tag, (31*s.sum + it.n) % 1000, it.time})
			s.sum = it.n
		}
	case job.Tally:
		if !o.fails(it.n) {
			s.sum++
			o.emit(item{it.key, fmt.Sprint("#", s.sum), s.sum, it.time})
		}
	case job.Distinct:
		s.lefts = append(s.lefts, &kept{item: it})
	case job.Timers:
		due := (floorDiv(it.time, o.Size) + 1) * o.Size
		s.timers[due], s.decoys[due+1] = append(s.timers[due], it), true
		if !o.run.job.Strict {
			o.fireTimers(it.key, s) // one for a time that is over fires at once
		}
	case job.Timeout:
		o.putOffTimeout(s, it)
	case job.Window, job.WindowJoin:
		o.takeIntoWindows(s, it, side)
	case job.IntervalJoin:
		o.takeIntoInterval(s, it, side)
	case job.TableJoin, job.AsOfJoin:
		o.takeIntoTable(s, it, side)
	}
}

// advance sets a higher watermark, and does what is due by it.
func (o *operator) advance(watermark int64) {
	before := o.watermark
	o.watermark = watermark
	for _, key := range slices.Sorted(maps.Keys(o.keys)) {
		s := o.keys[key]
		switch o.Kind {
		case job.Timers:
			o.fireTimers(key, s)
		case job.Timeout:
			for len(s.timeouts) > 0 && s.timeouts[0].time <= watermark {
				o.emit(s.timeouts[0])
				s.timeouts = s.timeouts[1:]
			}
		case job.Window, job.WindowJoin:
			o.closeWindows(key, s, before)
		case job.IntervalJoin:
			o.closeIntervals(s)
		case job.AsOfJoin:
			o.joinAsOf(s)
		case job.Distinct:
			o.emitDistinct(s, before)
		}
	}
}

// putOffTimeout moves the last timeout of a key if the item comes before it, and otherwise begins another.
func (o *operator) putOffTimeout(s *state, it item) {
	if it.time < s.newest {
		o.run.unsuitable = o.ID + " gets the items of a key out of the order of time"
	}
	s.newest = it.time
	if o.fails(it.n) {
		return
	}
	sum := it.n
	if last := len(s.timeouts) - 1; last >= 0 && it.time <= s.timeouts[last].time {
		sum += s.timeouts[last].n
		s.timeouts = s.timeouts[:last]
	}
	due := it.time + o.Size
	s.timeouts = append(s.timeouts, item{it.key, fmt.Sprint("@", due), sum % 1000, due})
}

// fireTimers emits the items that waited for each timer. A timer deletes the decoy that follows it, unless it fails.
func (o *operator) fireTimers(key string, s *state) {
	for _, due := range slices.Sorted(maps.Keys(s.timers)) {
		if due > o.watermark {
			break
		}
		waiting := s.timers[due]
		delete(s.timers, due)
		if slices.ContainsFunc(waiting, func(it item) bool { return o.fails(it.n) }) {
			continue
		}
		delete(s.decoys, due+1)
		for _, it := range waiting {
			o.emit(item{key, fmt.Sprint("@", due), it.n, due})
		}
	}
	for _, due := range slices.Sorted(maps.Keys(s.decoys)) {
		if due <= o.watermark {
			delete(s.decoys, due)
			o.emit(item{key, "decoy", 1, due})
		}
	}
}

func floorDiv(a, b int64) int64 { return int64(math.Floor(float64(a) / float64(b))) }
