package rounds

import (
	"cmp"
	"errors"

	"github.com/holdfast-io/holdfast/internal/engine/chain"
	"github.com/holdfast-io/holdfast/internal/engine/slot"
	"github.com/holdfast-io/holdfast/internal/engine/workingcopy"
)

// A `task` runs one chain of a program in the simple mode, whose functions are a network round trip away. Each function and each
// keyed operator has an input queue. A round puts a group of records or timers into the first queues, and then drains the queues in
// order. All queues are empty between two rounds, so a cut there is a cut between two records.
type task struct {
	*chain.Task
	// number is Place.Chain.
	number uint64
	// `take` passes the i-th record of the run to the first operator.
	take func(i int) error
	// takeFollowing, if set, is called after `take` to take further records at once. It returns the index of the next record.
	takeFollowing func(from, to int) int
	queues        []*queue
	// `sinks` lists the sinks that run in the program. In a job with checkpoints, these sinks receive rows at the end of each
	// round.
	sinks []*slot.Output
	// `timers` holds the timers of the round. It is nil in a round of records.
	timers []workingcopy.Timer
	// `failed` is the failure of a record or timer that has ended the round. `broken` is an error that has ended the round and is
	// not the fault of any record or timer.
	failed *rowFailure
	broken error
	// `span` is the maximum number of records or timers in the next round, if the job tolerates failed records. `alone` is set if
	// every round must hold just one record or timer, because some state cannot be undone.
	span  int
	alone bool
	// hasUnits is set if the chain has a window or a join. `isolated` is set if the round has a single record or timer. In such a
	// round, each window result and each joined pair runs to the end of the chain before the next one begins, so that each can fail
	// separately.
	hasUnits, isolated bool
	// `windows` holds the Timing of each window operator in the chain.
	windows map[*chain.Node]*chain.Timing
	// `batched` holds the contents of each window whose accumulators the program computes.
	batched map[*chain.Operator]batchedContents
	pairs   pairRoom
	// `rounds` counts the rounds, including those that were undone.
	rounds uint64
	// `bytes` is the approximate size of the round's output.
	bytes int
}

// rowFailure is the failure of an operator on one record or timer of a round.
type rowFailure struct {
	index    int
	operator string
	err      error
	// `key` and `time` are the key and the timestamp of the row on which a function has failed. `key` is nil if that row has no key.
	key  []byte
	time int64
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

// Failing implements slot.Task. Each error from Process already names the failed record.
func (t *task) Failing() (int, string) { return -1, "" }

// Process implements slot.Task.
func (t *task) Process(n int) (next int, err error) {
	t.Counts.Ended, err = t.round(n, t.Collected, t.Task.FailedRecords(), t.takeRecords, func(f *rowFailure) *slot.RecordError { return f.of(t.Runtime, f.index) })
	if err == nil {
		err = t.TakeWithdrawals(n, t.Counts.Ended)
	}
	return t.Counts.Ended, err
}

// takeRecords feeds records, starting at n, into the first queues. It takes at least one, and returns the index of the next record.
func (t *task) takeRecords(n, to int) (int, error) {
	withdrawals := t.Run.HasWithdrawals()
	for more := true; more; more = n < to && t.Runtime.MayGoOn() {
		t.Resume(n, chain.Envelope{})
		if !withdrawals || !t.Run.IsWithdrawal(n) {
			if err := t.take(n); err != nil {
				return n, t.blame(err)
			}
		}
		n++
		if t.takeFollowing != nil {
			n = t.takeFollowing(n, to)
		}
	}
	return n, nil
}

// `fire` runs due timers of an operator. Each timer belongs to a different key. `begin` starts a range of these timers.
func (t *task) fire(op *chain.Operator, timers []workingcopy.Timer, domain slot.Domain, begin func(from, to int) (int, error)) error {
	name := func(i int, e *slot.RecordError) *slot.RecordError {
		if i == heldCause {
			return t.failed.nameHeld(op, e)
		}
		return chain.FiringOf(timers[i], domain).Name(op, e)
	}
	return t.fireAs(timers, name, begin)
}

// fireAs is like `fire`, but the entries in `timers` may stand for other work, such as records that have stopped waiting. If the
// i-th entry fails, nameUnit describes that entry.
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

// `round` processes one or more records or timers, starting at index n, and returns the index of the next unprocessed item. If an
// item fails and the job tolerates failures, the round is undone and repeated up to the failed item. `known` holds the failures
// that were found but have not been reached yet.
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

// `isolate` runs one record or timer as a unit. `suspected` is the failure of that record or timer in a longer round, if any. That
// failure is accepted only if the program named exactly this row. Other failures may be misattributed: if a key's state exceeds a
// limit, the key's last row is blamed, and if a result or pair fails, the record or timer that triggered it is blamed.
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

// `outcome` classifies err as either the failure of a row or an error that ends the attempt.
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

// tryUnit runs one result or pair of an operator through the rest of the chain. `record` has the same meaning as the index in
// Guard.call.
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

// drainAfter drains the queues downstream of the operator with the given order. It preserves the current value.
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

// drainAside drains a queue while another value is being processed.
func (t *task) drainAside(q *queue) error {
	record, envelope, firing, operator := t.Record, t.Envelope(), t.Firing, t.At
	if err := q.drain(); err != nil {
		return err
	}
	t.Resume(record, envelope)
	t.Firing, t.At = firing, operator
	return nil
}

// guardedEnd returns the end index for a round that starts at n and may have to be undone. The round covers at most t.span items,
// and stops before the first failure in `known`.
func (t *task) guardedEnd(n, end int, known map[int]*slot.RecordError) int {
	end = min(end, n+t.span)
	for i := n; i < end && len(known) > 0; i++ {
		if known[i] != nil {
			return i
		}
	}
	return end
}

// `work` starts a range of records or timers, and drains all queues.
func (t *task) work(from, to int, begin func(from, to int) (int, error)) (int, error) {
	t.failed, t.broken, t.bytes, t.rounds = nil, nil, 0, t.rounds+1
	next, err := begin(from, to)
	for _, q := range t.queues {
		if err == nil {
			err = q.drain()
		}
		q.drop()
	}
	t.Resume(t.Record, chain.Envelope{})
	if ended := t.EndRound(err != nil); ended != nil {
		err = t.breaks(ended)
	}
	t.pairs.reset()
	return next, cmp.Or(t.broken, err)
}

// `commit` ends a successful round.
func (t *task) commit() error {
	if t.Guard != nil {
		if err := t.Runtime.Commit(); err != nil {
			return err
		}
	}
	for _, o := range t.sinks { // writing here makes the sinks' time count towards the length of a round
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

// `enter` makes a value current. `index` identifies the record or timer of the round that caused the value.
func (t *task) enter(index int, time int64, label *slot.Label) {
	t.Resume(index, chain.EnvelopeOf(time, label))
	if t.timers != nil {
		t.Firing = &t.timers[min(index, len(t.timers)-1)] // for heldCause, it only matters that some timer fires
	}
}

// `blame` records that the operator whose code ran last has failed on the current value. It records nothing if err is merely the
// propagated error that has already ended the round.
func (t *task) blame(err error) error {
	if err != nil && t.failed == nil && t.broken == nil {
		t.failed = &rowFailure{index: t.Record, operator: t.RunningOperator(), err: err}
	}
	return err
}

// `breaks` records an error that is not the fault of any record.
func (t *task) breaks(err error) error {
	if t.failed == nil && t.broken == nil {
		t.broken = err
	}
	return err
}

// `of` returns the failure as a RecordError of the i-th record of the current run.
func (f *rowFailure) of(rt *slot.Runtime, i int) *slot.RecordError {
	stack := ""
	if thrown, ok := errors.AsType[*chain.Failure](f.err); ok {
		stack = thrown.Stack
	}
	return rt.RecordError(i, f.operator, f.err, stack)
}

// `fetch` waits for the entries that are being loaded. If `all` is set, `fetch` also fetches the entries that could be changed
// without reading their values.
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
