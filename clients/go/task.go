package holdfast

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"sync"

	"github.com/holdfast-io/holdfast/internal/engine/slot"
	"github.com/holdfast-io/holdfast/internal/engine/workingcopy"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// task is the chain of operators of one attempt.
type task struct {
	rt   *slot.Runtime
	head func(*slot.Run) (int, error)
	// run has the records in hand, of which collected have begun; record is the one of them that
	// is processed.
	run       *slot.Run
	collected int
	record    int
	// operators are the uids of the chain, the source's first; at is the one whose code runs.
	operators []string
	at        int
	// looking: keys are made of all values of the run.
	looking bool
	stages  []stage
	// guard is nil where a record that fails ends the attempt.
	guard *guard
	// hosted is set for a program in the simple mode.
	hosted *hostedTask
	// whole: a stage takes all of a run at once; together: it has several records in hand.
	whole    bool
	together bool
	// firing is the timer that fires, nil where a record is in hand.
	firing *workingcopy.Timer
	// revising has the timers that have emitted a revision, by task.record. revision is the one that a window is emitting.
	revising map[int]bool
	revision *Revision
	counts   counts
	// outputAt is the time of what is put out, where that is another one.
	outputAt  outputTime
	outputs   []*slot.Output
	closers   []func() error
	snapshots []func(checkpoint uint64) ([]*holdfastv1.OperatorState, error)
}

// stage is where the first step of a record ends and the second one begins:
// an operator with effects that has none before it.
type stage interface {
	// lookUp comes behind the first step of all records of a run.
	lookUp() error
	// process is the second step of records from on, before to, which it may end early where
	// slot.Runtime.MayGoOn does not hold. It returns which record is next.
	process(from, to int) (int, error)
	reset()
	// fault finds the record of which lookUp cannot make a key, and why; nil: there is none.
	fault() (record int, operator string, why error)
	// drop forgets records before lookUp, skip what is left of one in the second step.
	drop(failed func(record int) bool)
	skip(record int)
	// rewind lets the second step of a record begin again.
	rewind(record int)
}

// Collect implements slot.Task.
func (t *task) Collect(run *slot.Run) (n int, err error) {
	t.run, t.looking = run, false
	t.collected, err = t.head(run)
	return t.collected, err
}

// partition is that of the record in hand.
func (t *task) partition() uint32 {
	if t.firing != nil {
		return t.firing.Group
	}
	return t.run.Partition(t.record)
}

// timestamp is that of what is put out for the record in hand, or for the timer that fires.
func (t *task) timestamp() int64 {
	if t.outputAt.set {
		return t.outputAt.ms
	}
	if t.firing != nil {
		return t.firing.Time()
	}
	return t.run.TimestampMillis(t.record)
}

// origin is where the record in hand comes from. What a function puts out that has a whole run in hand comes from no single one.
func (t *task) origin() slot.Origin {
	if revision := t.isRevision(); revision || t.together || t.firing != nil {
		return slot.Origin{Revision: revision}
	}
	return t.run.Origin(t.record)
}

// isRevision reports whether the value in hand follows from a revised result of a window.
func (t *task) isRevision() bool {
	if t.firing != nil {
		return len(t.revising) > 0 && t.revising[t.record]
	}
	return t.run.IsRevision(t.record)
}

// failed returns the failed records of the current run.
func (t *task) failed() map[int]*slot.RecordError {
	if t.guard == nil {
		return nil
	}
	return t.guard.failed
}

// LookUp implements slot.Task.
func (t *task) LookUp() error {
	t.looking = true
	if t.guard != nil {
		err := t.guard.lookUp()
		t.looking = err != nil
		return err
	}
	for _, s := range t.stages {
		if err := s.lookUp(); err != nil {
			return err
		}
	}
	t.looking = false
	return nil
}

// Failing implements slot.Task.
func (t *task) Failing() (record int, operator string) {
	if !t.looking {
		return t.record, t.operator()
	}
	for _, s := range t.stages {
		if record, operator, why := s.fault(); why != nil {
			return record, operator
		}
	}
	return -1, ""
}

// operator is the uid of the one whose code runs, or ran last.
func (t *task) operator() string { return t.operators[t.at] }

// place is an operator in its task, to be named if its code fails.
type place struct {
	task *task
	at   int
}

// enter comes before each call of its code, and after what that calls of others.
func (p place) enter() { p.task.at = p.at }

// Process implements slot.Task.
func (t *task) Process(n int) (next int, err error) {
	t.counts.ended, err = t.process(n)
	return t.counts.ended, err
}

func (t *task) process(n int) (int, error) {
	if t.guard != nil {
		return t.guard.process(n)
	}
	if len(t.stages) == 1 {
		return t.stages[0].process(n, t.collected)
	}
	for more := true; more; more = n < t.collected && (t.whole || t.rt.MayGoOn()) {
		for _, s := range t.stages {
			if _, err := s.process(n, n+1); err != nil {
				return n, err
			}
		}
		n++
	}
	return n, nil
}

// Reset implements slot.Task.
func (t *task) Reset() {
	t.counts.endRun(t.failed())
	t.run, t.collected = nil, 0
	for _, s := range t.stages {
		s.reset()
	}
}

// Outputs implements slot.Task.
func (t *task) Outputs() []*slot.Output { return t.outputs }

// Snapshot implements slot.Task.
func (t *task) Snapshot(checkpoint uint64) ([]*holdfastv1.OperatorState, error) {
	var out []*holdfastv1.OperatorState
	for _, s := range t.snapshots {
		states, err := s(checkpoint)
		if err != nil {
			return nil, err
		}
		out = append(out, states...)
	}
	return out, nil
}

// Close implements slot.Task.
func (t *task) Close() error {
	var errs []error
	for _, c := range t.closers {
		errs = append(errs, c())
	}
	return errors.Join(errs...)
}

// builder connects the operators of one attempt.
type builder struct {
	jobName string
	log     *slog.Logger
	rt      *slot.Runtime
	task    *task
	// shared has the operators with several inputs.
	shared map[any]any
	// hosted is set for a program in the simple mode, with its nodes by uid.
	hosted *hostedTask
	nodes  map[string]*node
}

// place adds an operator to those that can be named.
func (b *builder) place(uid string) place {
	b.task.operators = append(b.task.operators, uid)
	return place{b.task, len(b.task.operators) - 1}
}

// context makes the RuntimeContext of an operator.
func (b *builder) context(n *node, keyed bool) *operatorContext {
	return &operatorContext{
		guard: b.task.guard, jobName: b.jobName, uid: n.uid, keyed: keyed, rt: b.rt, log: b.log.With("operator", n.uid), restored: b.rt.OperatorState,
		task: b.task, node: n, counts: b.task.counts.operator(n),
	}
}

// open opens a function for this attempt and closes it at its end.
func (b *builder) open(op *operatorContext, fn any) error {
	b.task.closers = append(b.task.closers, func() error { return closeFunction(fn) })
	if err := op.open(fn); err != nil {
		return fmt.Errorf("open %s: %w", op.uid, err)
	}
	if op.stateful(fn) {
		b.task.snapshots = append(b.task.snapshots, func(n uint64) ([]*holdfastv1.OperatorState, error) { return op.snapshot(n, fn) })
	}
	return nil
}

// program makes tasks for slots.
type program struct {
	jobName  string
	nodes    map[string]*node
	policies policies
	hosted   bool
}

// NewTask implements slot.Program.
func (p *program) NewTask(rt *slot.Runtime) (slot.Task, error) {
	n := p.nodes[rt.OperatorUID()]
	if n == nil || n.source == nil && len(rt.Inputs()) == 0 {
		return nil, fmt.Errorf("this program has no source %q", rt.OperatorUID())
	}
	t := &task{rt: rt, revising: map[int]bool{}, counts: counts{senders: map[string]string{}}}
	t.counts.operator(n)
	rt.CountWith(func() []*holdfastv1.OperatorTotals { return t.counts.totals(t.failed()) })
	b := &builder{jobName: p.jobName, log: rt.Logger(), rt: rt, task: t, shared: map[any]any{}}
	if p.policies.tolerate(n) {
		t.guard = newGuard(t, p.policies, p.jobName, b.log)
	}
	var made slot.Task = b.task
	var err error
	switch {
	case p.hosted:
		b.hosted, b.nodes = &hostedTask{task: b.task, span: queueRows, windows: map[*node]*timing{}}, p.nodes
		t.hosted = b.hosted
		made, err = b.hosted, b.buildHosted(n)
	case len(rt.Inputs()) > 0:
		b.task.head, err = n.receive(b)
	default:
		b.task.head, err = n.build(b)
	}
	if err == nil && t.guard != nil {
		b.task.guard.letters, err = b.openDeadLetters(n.deadLetters)
	}
	if err != nil {
		return nil, errors.Join(err, b.task.Close())
	}
	return made, nil
}

// unkeyedStage notes values while a batch is collected and processes them record by
// record, so that a cut between two records is one of theirs too. It is for what has
// effects and needs no key: functions with operator state, and sinks.
type unkeyedStage[T any] struct {
	task    *task
	call    func(v T) error
	values  []T
	records []int
	next    int
}

func (u *unkeyedStage[T]) collect(v T) error {
	u.values = append(u.values, v)
	u.records = append(u.records, u.task.record)
	return nil
}

func (u *unkeyedStage[T]) lookUp() error { return nil }

func (u *unkeyedStage[T]) fault() (int, string, error) { return 0, "", nil }

func (u *unkeyedStage[T]) drop(failed func(record int) bool) {
	u.values, u.records = without(u.values, u.records, failed)
}

func (u *unkeyedStage[T]) skip(record int) {
	for u.next < len(u.records) && u.records[u.next] <= record {
		u.next++
	}
}

func (u *unkeyedStage[T]) rewind(record int) { u.next, _ = slices.BinarySearch(u.records, record) }

// without is the values of records that have not failed.
func without[T any](values []T, records []int, failed func(record int) bool) ([]T, []int) {
	n := 0
	for i, record := range records {
		if !failed(record) {
			values[n], records[n] = values[i], record
			n++
		}
	}
	clear(values[n:])
	return values[:n], records[:n]
}

func (u *unkeyedStage[T]) process(n, to int) (int, error) {
	for more := true; more; more = n < to && u.task.rt.MayGoOn() {
		u.task.record = n
		for u.next < len(u.values) && u.records[u.next] == n {
			v := u.values[u.next]
			u.next++
			if err := u.call(v); err != nil {
				return n, err
			}
		}
		n++
	}
	return n, nil
}

func (u *unkeyedStage[T]) reset() {
	clear(u.values)
	u.values, u.records, u.next = u.values[:0], u.records[:0], 0
}

// unkeyed makes what takes the values of call: call itself behind a stage, else a stage
// of its own.
func unkeyed[T any](b *builder, direct bool, call func(v T) error) func(T) error {
	if b.hosted != nil {
		return bounded(b.hosted, call)
	}
	if direct {
		return call
	}
	u := &unkeyedStage[T]{task: b.task, call: call}
	b.task.stages = append(b.task.stages, u)
	return u.collect
}

// printer writes one line a value.
type printer[T any] struct{ out *slot.Output }

func (p *printer[T]) print(v T) error {
	if s, ok := any(v).(string); ok {
		p.out.Buf = append(p.out.Buf, s...)
	} else {
		p.out.Buf = fmt.Append(p.out.Buf, v)
	}
	p.out.Buf = append(p.out.Buf, '\n')
	return nil
}

// lineWriter lets the sinks of all slots share a writer: one call writes whole
// lines.
type lineWriter struct {
	mu sync.Mutex
	w  io.Writer
}

// Write implements io.Writer.
func (l *lineWriter) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.w.Write(b)
}
