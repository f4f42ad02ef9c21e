package chain

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"runtime/debug"
	"time"

	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/internal/engine/slot"
)

// Guard lets records fail without ending the attempt, if the job's error actions allow that.
//
// Failures are handled per unit. A unit is a record, a timer, a window's result or a join's pair, together with all its effects in
// the chain. Units nest, and a failure undoes the innermost unit.
type Guard struct {
	task     *Task
	policies policies
	job      string
	log      *slog.Logger
	letters  deadLetters
	// fanOut is the uid of an operator upstream of the chain that may emit several values for one record. It is empty if there is
	// no such operator.
	fanOut string

	// `failed` holds the failed records of the run. Some of these records failed during collection, before their turn to be
	// processed.
	failed map[int]*slot.RecordError
	// marks[:depth] record where the open units began, and the remaining marks are kept for reuse. `undo` holds the functions that
	// revert changes to operator state.
	marks []*Mark
	depth int
	undo  []func()
	// Fatal is the failure that ends the attempt. Enclosing units pass this failure on unchanged.
	Fatal error

	Tally               Tally
	loggedAt, retriedAt time.Time
	silent              int
}

// Mark is the state of a task at the start of a unit.
type Mark struct {
	runtime slot.Mark
	outputs []int
	counts  []uint64
	undo    int
}

// Try runs a unit once. It returns the failure of user code, or an error that ends the attempt.
type Try func() (failed *slot.RecordError, err error)

// ErrEndedAttempts is the failure of a record that, according to the cluster, has ended several attempts in a row.
var ErrEndedAttempts = errors.New("this record has ended several attempts in a row: the process died, or the record took longer than the checkpoint timeout")

func newGuard(t *Task, p policies, job string, log *slog.Logger) *Guard {
	return &Guard{task: t, policies: p, job: job, log: log, failed: map[int]*slot.RecordError{}}
}

// `call` runs user code for the i-th record of the run, or for no record if i is negative. An error that is not the record's fault
// ends the attempt.
func (g *Guard) call(i int, code func() error) (failed *slot.RecordError, err error) {
	defer func() {
		if v := recover(); v != nil {
			if !g.task.Runtime.InUserCode() {
				panic(v)
			}
			failed, err = g.task.Runtime.RecordError(i, g.task.RunningOperator(), slot.Panic{Value: v}, string(debug.Stack())), g.Fatal
		}
	}()
	err = code()
	switch ends := cmp.Or(g.task.Runtime.Err(), g.Fatal); {
	case ends != nil:
		return nil, ends
	case err == nil, errors.Is(err, slot.ErrKeySpread):
		return nil, err
	}
	return g.task.Runtime.RecordError(i, g.task.RunningOperator(), err, ""), nil
}

// Collect collects the records of a run, and returns how many were collected. Failing calls may be slow, so Collect stops as soon
// as enough records in a row have failed to end the attempt.
func (g *Guard) Collect(run *slot.Run, take func(source.Record) error) (int, error) {
	g.BeginRun(run.Len())
	row := uint32(0)
	for i := range run.Len() {
		if i > 0 && (g.task.Runtime.Attention() || row > g.policies.settings.TolerableInARow) {
			return i, nil
		}
		g.task.Record, row = i, row+1
		if g.failed[i] != nil {
			continue
		}
		failed, err := g.Retrying(func() (*slot.RecordError, error) { return g.call(i, func() error { return take(run.Record(i)) }) }, func() {
			g.task.Counts.forget(i)
			for _, s := range g.task.stages {
				s.drop(func(record int) bool { return record == i })
			}
		})
		if err != nil {
			return i, err
		}
		if failed != nil {
			g.failed[i] = failed
			continue
		}
		row = 0
	}
	return run.Len(), nil
}

// BeginRun starts a new run. It marks as failed any record that has ended earlier attempts.
func (g *Guard) BeginRun(records int) {
	clear(g.failed)
	g.Tally.Look(time.Now())
	for i := range records {
		if g.task.Runtime.EndedAttempts(i) {
			g.failed[i] = g.task.Runtime.RecordError(i, g.task.operators[0], ErrEndedAttempts, "")
		}
	}
}

// lookUp finds the state entries of all keys. A record whose key cannot be computed is marked as failed.
func (g *Guard) lookUp() error {
	for {
		record := -1
		failed, err := g.Retrying(func() (failed *slot.RecordError, err error) {
			record, failed, err = g.lookUpOnce()
			return failed, err
		}, func() {})
		if failed == nil || err != nil {
			return err
		}
		g.failed[record] = failed
	}
}

// lookUpOnce tries the lookup once, and returns the first record whose key cannot be computed, if any.
func (g *Guard) lookUpOnce() (record int, _ *slot.RecordError, _ error) {
	for _, s := range g.task.stages {
		if len(g.failed) > 0 {
			s.drop(func(record int) bool { return g.failed[record] != nil })
		}
		failed, err := g.call(-1, s.lookUp)
		if err != nil {
			return 0, nil, err
		}
		if failed == nil {
			continue
		}
		record, operator, why := s.fault()
		if why == nil {
			return 0, nil, failed.Err // the failure did not repeat, so its record is unknown
		}
		return record, g.task.Runtime.RecordError(record, operator, why, failed.Stack), nil
	}
	return 0, nil, nil
}

// `process` processes the collected records from index n onwards.
func (g *Guard) process(n int) (int, error) {
	for more := true; more; more = n < g.task.Collected && g.task.Runtime.MayGoOn() {
		g.task.Record = n
		if err := g.one(n); err != nil {
			return n, err
		}
		n++
	}
	return n, nil
}

func (g *Guard) one(n int) (err error) {
	g.Begin()
	failed := g.failed[n]
	if failed != nil {
		err = g.SetAside(failed)
	} else {
		failed, err = g.Unit(func() (*slot.RecordError, error) { return g.call(n, g.step) }, func() {
			for _, s := range g.task.stages {
				s.rewind(n)
			}
		})
	}
	if err != nil {
		return err
	}
	for i := 0; failed != nil && i < len(g.task.stages); i++ {
		g.task.stages[i].skip(n)
	}
	if failed != nil {
		g.failed[n] = failed
	}
	return g.task.Runtime.Commit()
}

// `step` processes the current record, which has already been collected.
func (g *Guard) step() error {
	n := g.task.Record
	for _, s := range g.task.stages {
		if _, err := s.process(n, n+1); err != nil {
			return err
		}
	}
	return nil
}

// Begin starts an outermost unit, which slot.Runtime.Commit ends.
func (g *Guard) Begin() {
	g.depth, g.undo = 0, g.undo[:0]
	g.task.Runtime.Begin()
}

// Unit runs a unit until the unit succeeds or is undone and set aside. In the second case, Unit returns the failure. If `again` is
// not nil, it is called before each retry.
func (g *Guard) Unit(once Try, again func()) (*slot.RecordError, error) {
	m := g.Mark()
	failed, err := g.Retrying(once, func() {
		g.UndoTo(m)
		if again != nil {
			again()
		}
	})
	g.depth--
	switch {
	case err != nil:
		return nil, err
	case failed == nil:
		g.Tally.Passed()
		return nil, nil
	}
	g.UndoTo(m)
	return failed, g.SetAside(failed)
}

// Mark records the current state of the task for UndoTo.
func (g *Guard) Mark() *Mark {
	if g.depth == len(g.marks) {
		g.marks = append(g.marks, &Mark{})
	}
	m := g.marks[g.depth]
	g.depth++
	g.task.Runtime.Mark(&m.runtime)
	m.outputs, m.counts, m.undo = m.outputs[:0], append(m.counts[:0], g.task.Counts.values...), len(g.undo)
	for _, o := range g.task.Sinks {
		m.outputs = append(m.outputs, len(o.Buf))
	}
	return m
}

// UndoTo reverts all effects since m was recorded.
func (g *Guard) UndoTo(m *Mark) {
	for i := len(g.undo) - 1; i >= m.undo; i-- {
		g.undo[i]()
	}
	g.undo = g.undo[:m.undo]
	for i, o := range g.task.Sinks {
		o.Buf = o.Buf[:m.outputs[i]]
	}
	copy(g.task.Counts.values, m.counts)
	g.task.Runtime.UndoTo(&m.runtime)
}

// retryLogEvery is the minimum time between two log lines about retries.
const retryLogEvery = 10 * time.Second

// Retrying calls `once` until the call succeeds or fails in a way that is not retried. Retrying calls `undo` before each pause.
func (g *Guard) Retrying(once Try, undo func()) (*slot.RecordError, error) {
	var pause time.Duration
	var began time.Time
	for {
		failed, err := once()
		if failed == nil || err != nil {
			return nil, err
		}
		action, _ := g.policies.of(failed.Operator, failed.Err)
		r, defaults := action.retry, &g.policies.settings
		if r == nil {
			return failed, nil
		}
		if pause == 0 {
			began = time.Now()
		}
		pause = min(max(2*pause, cmp.Or(r.initial, defaults.RetryInitialBackoff)), cmp.Or(r.most, defaults.RetryMaxBackoff))
		timeout := cmp.Or(r.timeout, defaults.RetryTimeout)
		left := timeout - time.Since(began)
		if left <= 0 {
			failed.Err = fmt.Errorf("the record still fails after being retried for %s: %w", timeout, failed.Err)
			return nil, g.end(failed)
		}
		if time.Since(g.retriedAt) >= retryLogEvery {
			g.retriedAt = time.Now()
			g.log.Warn("a record failed and is retried", "error", failed, "for", time.Since(began).Round(time.Second))
		}
		undo()
		if err := g.task.Runtime.Pause(min(pause, left)); err != nil {
			return nil, err
		}
	}
}

// `end` records err as the failure that ends the attempt, and returns err.
func (g *Guard) end(err error) error {
	g.Fatal = err
	return err
}

// SetAside counts a failed unit and writes its dead letter. SetAside returns an error if the unit's action is to fail, or if too
// many units have failed.
func (g *Guard) SetAside(failed *slot.RecordError) error {
	action, owner := g.policies.of(failed.Operator, failed.Err)
	if errors.Is(failed.Err, ErrEndedAttempts) { // the cluster decides this from the job's action
		action, owner = g.policies.job, ""
	}
	if action.fails() || action.retry != nil || action.writesLetters() && !g.letters.has(owner) {
		return g.end(failed)
	}
	if what, key := g.Tally.Failed(time.Now(), g.policies.settings); what != "" {
		return g.end(slot.TooManyFailed(failed, fmt.Sprintf("%s, which is more than execution.record-errors.%s allows; the last one: %s. "+
			"If a service that they need is down, restore it. To skip them, raise that limit. Then start the program again or run `holdfast resume %s`",
			what, key, failed, g.job)))
	}
	what, count := "skipped a record that failed", countSkipped
	if action.writesLetters() {
		what, count = "sent a record that failed to the dead-letter topic", countDeadLettered
		if err := g.letters.put(g.task.Runtime, failed, owner, g.job, g.fanOut); err != nil {
			return g.end(fmt.Errorf("write the dead letter of %s: %w", failed.Origin, err))
		}
	}
	at := g.task.Counts.blamed(failed.Operator)
	g.task.Counts.values[at.index+int(count)]++
	g.task.Runtime.CountFailed()
	g.task.Runtime.SampleFailed(at.node.UID, failed)
	if !g.task.Runtime.Noticed(at.node.UID, "failed") {
		g.task.Runtime.Note(at.node.UID, "failed", failed.Error())
	}
	g.tell(what, failed)
	return nil
}

// `tell` logs a failure, at most once per second.
func (g *Guard) tell(what string, failed *slot.RecordError) {
	if time.Since(g.loggedAt) < time.Second {
		g.silent++
		return
	}
	g.log.Warn(what, "error", failed, "more_since_last", g.silent)
	g.loggedAt, g.silent = time.Now(), 0
}
