package rounds

import (
	"cmp"
	"errors"

	"github.com/holdfast-io/holdfast/internal/engine/chain"
	"github.com/holdfast-io/holdfast/internal/engine/slot"
	"github.com/holdfast-io/holdfast/internal/engine/workingcopy"
)

// task is the task of a program in the simple mode, whose functions are a round trip away. Each of them, and each keyed operator,
// has a queue before it. Some records, or some timers, are a round: they go into the first queues, and then one queue after the other is
// worked off. Between two rounds all are empty, so a cut there is a cut between two records.
type task struct {
	*chain.Task
	// number is Place.Chain.
	number uint64
	// take gives the i-th record of the run to the first operator.
	take   func(i int) error
	queues []*queue
	// sinks are those of the program, which with checkpoints get their rows at the end of each round.
	sinks []*slot.Output
	// timers are those of the round, nil where it is one of records.
	timers []workingcopy.Timer
	// failed is what has ended the round where that is a record or a timer, and broken where it is none.
	failed *rowFailure
	broken error
	// span is how many the next round may have, where the job lets records fail. alone: always one, for there is state that cannot be taken back.
	span  int
	alone bool
	// hasUnits: the chain has a window or a join. isolated: the round has one record or timer, and each of its results and pairs is followed
	// to the end of the chain before the next one begins, so that it can fail alone.
	hasUnits, isolated bool
	// windows has the time of each window of the chain.
	windows map[*chain.Node]*chain.Timing
	// batched has the contents of each window whose accumulators the program makes.
	batched map[*chain.Operator]batchedContents
	// rounds counts the rounds, including those that were taken back.
	rounds uint64
	// bytes are about what the round has put out.
	bytes int
}

// rowFailure is the failure of an operator with one of the records or timers of a round.
type rowFailure struct {
	index    int
	operator string
	err      error
}

// Collect implements slot.Task.
func (t *task) Collect(run *slot.Run) (int, error) {
	t.Run, t.Collected = run, run.Len()
	if t.Guard != nil {
		t.Guard.BeginRun(t.Collected)
	}
	return t.Collected, nil
}

// LookUp implements slot.Task. Queues look up their keys themselves.
func (t *task) LookUp() error { return nil }

// Failing implements slot.Task. The errors of Process name their records.
func (t *task) Failing() (int, string) { return -1, "" }

// Process implements slot.Task.
func (t *task) Process(n int) (next int, err error) {
	t.Counts.Ended, err = t.round(n, t.Collected, t.Task.FailedRecords(), t.takeRecords, func(f *rowFailure) *slot.RecordError { return f.of(t.Runtime, f.index) })
	if err == nil {
		err = t.TakeWithdrawals(n, t.Counts.Ended)
	}
	return t.Counts.Ended, err
}

// takeRecords begins records, at least one, and returns which is next.
func (t *task) takeRecords(n, to int) (int, error) {
	withdrawals := t.Run.HasWithdrawals()
	for more := true; more; more = n < to && t.Runtime.MayGoOn() {
		t.Record, t.OutputAt = n, chain.OutputTime{}
		if !withdrawals || !t.Run.IsWithdrawal(n) {
			if err := t.take(n); err != nil {
				return n, t.blame(err)
			}
		}
		n++
	}
	return n, nil
}

// fire runs timers of an operator that are due, each of another key. begin runs some of them.
func (t *task) fire(op *chain.Operator, timers []workingcopy.Timer, domain slot.Domain, begin func(from, to int) (int, error)) error {
	name := func(i int, e *slot.RecordError) *slot.RecordError {
		return chain.FiringOf(timers[i], domain).Name(op, e)
	}
	return t.fireAs(timers, name, begin)
}

// fireAs is like fire for timers that may stand for something else. nameUnit says what the i-th one is, if it fails.
func (t *task) fireAs(timers []workingcopy.Timer, nameUnit func(i int, e *slot.RecordError) *slot.RecordError, begin func(from, to int) (int, error)) (err error) {
	t.timers = timers
	defer func() { t.timers, t.Firing = nil, nil }()
	known := map[int]*slot.RecordError{}
	name := func(f *rowFailure) *slot.RecordError { return nameUnit(f.index, f.of(t.Runtime, -1)) }
	for n := 0; n < len(timers) && err == nil; {
		n, err = t.round(n, len(timers), known, begin, name)
	}
	return err
}

// round ends some records or timers from n on, at least one, and returns which is next. Where the job lets them fail, a round in which
// one does is taken back, and done again up to that one. known has the failures whose turn has not come.
func (t *task) round(n, end int, known map[int]*slot.RecordError, begin func(from, to int) (int, error), name func(*rowFailure) *slot.RecordError) (int, error) {
	g := t.Guard
	if g == nil {
		next, err := t.work(n, end, begin)
		failed, err := t.outcome(err, name)
		if failed != nil {
			return n, failed
		}
		if err != nil {
			return n, err
		}
		return next, t.commit()
	}
	for known[n] == nil && !t.alone {
		g.Begin()
		m := g.Mark()
		next, err := t.work(n, t.guardedEnd(n, end, known), begin)
		failed, err := t.outcome(err, name)
		if err != nil {
			return n, err
		}
		if failed == nil {
			for range next - n {
				g.Tally.Passed()
			}
			t.span = min(2*t.span, queueRows)
			return next, t.commit()
		}
		g.UndoTo(m)
		known[t.failed.index], t.span = failed, max(t.failed.index-n, 1)
	}
	if err := t.isolate(n, known[n], begin, name); err != nil {
		return n, err
	}
	return n + 1, t.commit()
}

// isolate runs one record or timer as a unit. suspected is how it has failed in a longer round, if it has. That stands only if the program
// has named this very row: a limit is blamed on the last row of its key, and a result or pair on the record or timer that caused it.
func (t *task) isolate(n int, suspected *slot.RecordError, begin func(from, to int) (int, error), name func(*rowFailure) *slot.RecordError) error {
	g := t.Guard
	g.Begin()
	if suspected != nil && errors.Is(suspected.Err, chain.ErrEndedAttempts) {
		return g.SetAside(suspected)
	}
	if suspected != nil {
		if _, thrown := errors.AsType[*chain.Failure](suspected.Err); !thrown || t.hasUnits {
			suspected = nil
		}
	}
	t.isolated = true
	defer func() { t.isolated = false }()
	_, err := g.Unit(func() (failed *slot.RecordError, err error) {
		failed, suspected = suspected, nil
		if failed != nil {
			return failed, nil
		}
		_, err = t.work(n, n+1, begin)
		return t.outcome(err, name)
	}, nil)
	return err
}

// outcome tells the failure of a row from an error that ends the attempt.
func (t *task) outcome(err error, name func(*rowFailure) *slot.RecordError) (*slot.RecordError, error) {
	switch {
	case err == nil:
		return nil, nil
	case t.Runtime.Err() != nil:
		return nil, t.Runtime.Err()
	case t.Guard != nil && t.Guard.Fatal != nil:
		return nil, t.Guard.Fatal
	case t.failed == nil:
		return nil, err
	}
	return name(t.failed), nil
}

// tryUnit runs one result or pair of an operator through the rest of the chain. record is as in guard.call.
func (t *task) tryUnit(order, record int, code func() error) (*slot.RecordError, error) {
	err := t.blame(code())
	if err == nil {
		err = t.drainAfter(order)
	}
	for _, q := range t.queues {
		if q.order > order {
			q.drop()
		}
	}
	failed, err := t.outcome(cmp.Or(t.broken, err), func(f *rowFailure) *slot.RecordError { return f.of(t.Runtime, record) })
	t.failed = nil
	return failed, err
}

// drainAfter works off the queues of the operators that come after one, and keeps the current value.
func (t *task) drainAfter(order int) error {
	for _, q := range t.queues {
		if q.order > order {
			if err := t.drainAside(q); err != nil {
				return err
			}
		}
	}
	return nil
}

// drainAside works off a queue in the middle of a value.
func (t *task) drainAside(q *queue) error {
	record, at, firing, operator := t.Record, t.OutputAt, t.Firing, t.At
	if err := q.drain(); err != nil {
		return err
	}
	t.Record, t.OutputAt, t.Firing, t.At = record, at, firing, operator
	return nil
}

// guardedEnd returns where a round ends that may be taken back.
func (t *task) guardedEnd(n, end int, known map[int]*slot.RecordError) int {
	end = min(end, n+t.span)
	for i := n; i < end && len(known) > 0; i++ {
		if known[i] != nil {
			return i
		}
	}
	return end
}

// work begins some records or timers, and works off all queues.
func (t *task) work(from, to int, begin func(from, to int) (int, error)) (int, error) {
	t.failed, t.broken, t.bytes, t.rounds = nil, nil, 0, t.rounds+1
	next, err := begin(from, to)
	for _, q := range t.queues {
		if err == nil {
			err = q.drain()
		}
		q.drop()
	}
	t.OutputAt = chain.OutputTime{}
	if ended := t.EndRound(err != nil); ended != nil {
		err = t.breaks(ended)
	}
	return next, cmp.Or(t.broken, err)
}

// commit ends a round that went well.
func (t *task) commit() error {
	if t.Guard != nil {
		if err := t.Runtime.Commit(); err != nil {
			return err
		}
	}
	for _, o := range t.sinks { // here their time counts for the length of rounds
		if len(o.Buf) == 0 {
			continue
		}
		if _, err := o.W.Write(o.Buf); err != nil {
			return err
		}
		o.Empty()
	}
	return nil
}

// enter makes what a record or timer of the round has caused the current value.
func (t *task) enter(index int, time int64) {
	t.Record, t.OutputAt = index, chain.OutputTime{Ms: time, Set: true}
	if t.timers != nil {
		t.Firing = &t.timers[index]
	}
}

// blame notes that the operator whose code ran last has failed with the current value, unless it only passes on what has ended the round.
func (t *task) blame(err error) error {
	if err != nil && t.failed == nil && t.broken == nil {
		t.failed = &rowFailure{t.Record, t.RunningOperator(), err}
	}
	return err
}

// breaks notes an error that is the fault of no record.
func (t *task) breaks(err error) error {
	if t.failed == nil && t.broken == nil {
		t.broken = err
	}
	return err
}

// of names the failure, as one of the i-th current record.
func (f *rowFailure) of(rt *slot.Runtime, i int) *slot.RecordError {
	stack := ""
	if thrown, ok := errors.AsType[*chain.Failure](f.err); ok {
		stack = thrown.Stack
	}
	return rt.RecordError(i, f.operator, f.err, stack)
}

// fetch waits for the entries that are being loaded, and with all for those too that could be changed without being known.
func (t *task) fetch(entries []workingcopy.Entry, all bool) error {
	missing := false
	for _, e := range entries {
		if all && !e.Known() {
			e.Want()
		}
		missing = missing || e.Loading()
	}
	if !missing {
		return nil
	}
	if err := t.Runtime.Fetch(); err != nil {
		return t.breaks(err)
	}
	return nil
}
