package relational

import (
	"cmp"
	"encoding/binary"

	"github.com/holdfast-io/holdfast/internal/sql/expr"
	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// clock keeps the rows for which a condition on now() is true (rule Q25). It stores a row under its time in each comparison whose
// result can still change. Later operators have the rows that met the condition at the last step.
type clock struct {
	*node
	condition   expr.Func
	comparisons []clockComparison
	stored      *bag
	last        number
	// `current` is nil until the time of the last step is read.
	current *reading
	joined  value.Row
}

type clockComparison struct {
	time, threshold expr.Func
	floor           expr.Floor
	// A time is stored under the key of time >> shift.
	shift int
}

// reading is a value of now(), with the threshold of each comparison, and the least value that this threshold will have from then on.
type reading struct {
	now        int64
	thresholds value.Row
	floors     []int64
}

func newClock(n *node) (c *clock, err error) {
	c = &clock{node: n}
	for _, spec := range n.spec.GetClock().GetComparisons() {
		sides, err := n.chain.compileAll([]*planv1.Expr{spec.GetTime(), spec.GetThreshold()})
		if err != nil {
			return nil, err
		}
		one := clockComparison{time: sides[0], threshold: sides[1]}
		if spec.GetTime().GetType().GetKind() != planv1.Kind_KIND_DATE {
			one.shift = bucketBits
		}
		if one.floor, err = expr.CompileFloor(n.chain.session, spec.GetThreshold()); err != nil {
			return nil, err
		}
		c.comparisons = append(c.comparisons, one)
	}
	if c.condition, err = expr.CompileFilter(n.chain.session, n.spec.GetClock().GetCondition()); err != nil {
		return nil, err
	}
	if c.stored, err = n.bag(rowsState); err != nil {
		return nil, err
	}
	c.last, err = n.number("now")
	return c, err
}

func (c *clock) read(now int64) (*reading, error) {
	r := &reading{now: now}
	for _, one := range c.comparisons {
		threshold, err := one.threshold(value.Row{value.Int(now)})
		floor := one.floor(now)
		if err != nil || !value.Finite(floor) {
			return nil, &RowError{c.index, cmp.Or(err, value.ErrTimestampRange)}
		}
		r.thresholds = append(r.thresholds, threshold)
		r.floors = append(r.floors, floor)
	}
	return r, nil
}

func (c *clock) start() error {
	if c.current != nil {
		return nil
	}
	last, err := c.last.getOr(c.chain.host.Now())
	if err == nil {
		c.current, err = c.read(last)
	}
	return err
}

func (c *clock) bucketKey(comparison int, bucket int64) []byte {
	return appendTime(binary.AppendUvarint(c.chain.bytes.take(timeBytes + 2)[:0], uint64(comparison)), bucket)
}

// timeIn returns a row's time in comparison i, and whether that comparison can still change.
func (c *clock) timeIn(i int, row value.Row) (int64, bool) {
	v, err := c.comparisons[i].time(row)
	return v.Int(), err == nil && !v.IsNull() && value.Finite(v.Int()) && v.Int() >= c.current.floors[i]
}

func (c *clock) process(_ int, deltas []delta) error {
	if err := c.start(); err != nil {
		return err
	}
	var entries []entry
	var expected []Ref
	for _, d := range deltas {
		if err := c.emitOutcome(c.outcome(c.current, d.row), d.weight); err != nil {
			return err
		}
		for i, one := range c.comparisons {
			if at, open := c.timeIn(i, d.row); open {
				e := c.chain.timedEntry(at, c.chain.encode(d.row), d.weight)
				entries = append(entries, e)
				expected = append(expected, Ref{c.bucketKey(i, at>>one.shift), e.field})
			}
		}
	}
	c.stored.Expect(expected)
	for i, e := range entries {
		if _, err := c.stored.add(expected[i].Key, e); err != nil {
			return err
		}
	}
	return nil
}

func (c *clock) outcome(r *reading, row value.Row) outcome {
	c.joined = append(append(c.joined[:0], r.thresholds...), row...)
	v, err := c.condition(c.joined)
	return outcome{exists: err != nil || v.Bool(), row: row, err: err}
}

func (c *clock) step(checkpoint uint64) error {
	if err := c.start(); err != nil {
		return err
	}
	next, err := c.read(max(c.current.now, c.chain.host.Now()))
	for i := 0; i < len(c.comparisons) && err == nil; i++ {
		err = c.move(i, next)
	}
	if err != nil {
		return err
	}
	c.current = next
	c.reportNow(checkpoint, next.now)
	return c.last.set(next.now)
}

// reportNow tells the gates the value of now() at a checkpoint.
func (n *node) reportNow(checkpoint uint64, now int64) {
	text := value.AppendText(nil, n.chain.session, value.TypeOf(planv1.Kind_KIND_TIMESTAMPTZ), value.Int(now))
	n.addReport(report{checkpoint: checkpoint, source: n.index, position: string(text)})
}

// move emits the rows that the threshold of comparison i passes, in either direction, and drops those that it has left for good.
func (c *clock) move(i int, next *reading) error {
	if from, to := c.current.thresholds[i].Int(), next.thresholds[i].Int(); from != to {
		if err := c.scan(i, min(from, to), max(from, to), func(_ []byte, e entry) error { return c.revise(i, e, next) }); err != nil {
			return err
		}
	}
	return c.scan(i, c.current.floors[i], next.floors[i]-1, func(key []byte, e entry) error {
		c.stored.remove(key, e)
		return nil
	})
}

// scan visits the rows whose time in comparison i is between two times.
func (c *clock) scan(i int, from, through int64, visit func(key []byte, e entry) error) (err error) {
	var keys []Ref
	shift := c.comparisons[i].shift
	for bucket := from >> shift; bucket <= through>>shift && from <= through; bucket++ {
		keys = append(keys, Ref{Key: c.bucketKey(i, bucket)})
	}
	c.stored.Expect(keys)
	for n := 0; n < len(keys) && err == nil; n++ {
		err = c.stored.scan(keys[n].Key, func(e entry) (bool, error) {
			at := fieldTime(e.field)
			if err := c.chain.pace(len(e.row)); at < from || at > through || err != nil {
				return at <= through, err
			}
			return true, visit(keys[n].Key, e)
		})
	}
	return err
}

// revise emits the change of a row, unless an earlier comparison has passed the row too.
func (c *clock) revise(i int, e entry, next *reading) error {
	row, err := c.chain.decode(e.row)
	if err != nil {
		return err
	}
	for earlier := range i {
		at, open := c.timeIn(earlier, row)
		if open && cmp.Compare(at, c.current.thresholds[earlier].Int()) != cmp.Compare(at, next.thresholds[earlier].Int()) {
			return nil
		}
	}
	before, after := c.outcome(c.current, row), c.outcome(next, row)
	if before.exists == after.exists && before.err == nil && after.err == nil {
		return nil
	}
	if err := c.emitOutcome(after, e.count); err != nil {
		return err
	}
	return c.emitOutcome(before, -e.count)
}
