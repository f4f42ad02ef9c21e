package chain

import (
	"errors"

	"github.com/holdfast-io/holdfast/internal/engine/probe"
	"github.com/holdfast-io/holdfast/internal/engine/slot"
	"github.com/holdfast-io/holdfast/internal/engine/workingcopy"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Task is the chain of operators of one attempt.
type Task struct {
	Runtime *slot.Runtime
	head    func(*slot.Run) (int, error)
	// Run holds the current records. Collected is the number of records at the start of Run that have been collected. Record is the
	// index of the record being processed.
	Run       *slot.Run
	Collected int
	Record    int
	// `operators` lists the uids of the chain's operators, starting with the head. At is the index of the operator whose code is
	// running.
	operators []string
	At        int
	// `looking` is set while the keys of the run's values are computed.
	looking bool
	stages  []stage
	// Guard handles failed records. It is nil if every failure ends the attempt.
	Guard *Guard
	// Scheduler decides when the operators run in the simple mode. It is nil for a Go program.
	Scheduler Scheduler
	// `whole` is set if a stage processes a whole run at once. `together` is set while that stage is processing several records.
	whole    bool
	together bool
	// Firing is the timer that is firing, or nil while a record is processed.
	Firing *workingcopy.Timer
	Counts Counts
	// `combined` holds the combined part of each record in the run. The slice may be shorter than the run.
	combined []Combined
	// `withdrawals` routes withdrawals through the chain.
	withdrawals withdrawalRoutes
	// envelope belongs to the value that is on its way through the chain.
	envelope  Envelope
	Sinks     []*slot.Output
	Closers   []func() error
	Snapshots []func(checkpoint uint64) ([]*holdfastv1.OperatorState, error)
}

// A `stage` is the first operator with side effects on a path through the chain. Each record is handled in two steps. The first
// step (collecting) ends at a stage, and the second step (processing) begins there.
type stage interface {
	// lookUp finds the state entries, once all records of a run have been collected.
	lookUp() error
	// `process` processes the collected records in [from, to), and returns the index of the next record. It may stop early if
	// slot.Runtime.MayGoOn returns false.
	process(from, to int) (int, error)
	reset()
	// `fault` finds the record whose key lookUp cannot compute. The result `why` is the cause, or nil if there is no such record.
	fault() (record int, operator string, why error)
	// `drop` discards failed records before lookUp. `skip` discards the remaining values of one record during processing.
	drop(failed func(record int) bool)
	skip(record int)
	// `rewind` prepares the stage to process the given record again.
	rewind(record int)
}

// Collect implements slot.Task.
func (t *Task) Collect(run *slot.Run) (n int, err error) {
	t.Run, t.looking = run, false
	t.Collected, err = t.head(run)
	return t.Collected, err
}

// Partition returns the partition of the current record or timer.
func (t *Task) Partition() uint32 {
	if t.Firing != nil {
		return t.Firing.Group
	}
	return t.Run.Partition(t.Record)
}

// Origin returns where the current record comes from. The output of a function that processes a whole run at once has no single
// origin.
func (t *Task) Origin() slot.Origin {
	if label := t.Label(); label != nil || t.together || t.Firing != nil {
		return slot.Origin{Label: label}
	}
	return t.Run.Origin(t.Record)
}

// FailedRecords returns the failed records of the current run.
func (t *Task) FailedRecords() map[int]*slot.RecordError {
	if t.Guard == nil {
		return nil
	}
	return t.Guard.failed
}

// LookUp implements slot.Task.
func (t *Task) LookUp() error {
	t.looking = true
	if t.Guard != nil {
		err := t.Guard.lookUp()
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
func (t *Task) Failing() (record int, operator string) {
	if !t.looking {
		return t.Record, t.RunningOperator()
	}
	for _, s := range t.stages {
		if record, operator, why := s.fault(); why != nil {
			return record, operator
		}
	}
	return -1, ""
}

// RunningOperator returns the uid of the operator whose code is running or ran last.
func (t *Task) RunningOperator() string { return t.operators[t.At] }

// Tap returns the sampler of an operator's output.
func (t *Task) Tap(uid string) *probe.Tap { return t.Runtime.Probe().Samples.Tap(uid) }

// Place identifies an operator in its task, so that a failure can name the operator.
type Place struct {
	Task *Task
	at   int
}

// Enter records that the operator's code runs next. Call Enter before each call to that code, and whenever a downstream call
// returns to that code.
func (p Place) Enter() { p.Task.At = p.at }

// Process implements slot.Task.
func (t *Task) Process(n int) (next int, err error) {
	t.Counts.Ended, err = t.process(n)
	if err == nil {
		err = t.TakeWithdrawals(n, t.Counts.Ended)
	}
	return t.Counts.Ended, err
}

func (t *Task) process(n int) (int, error) {
	if t.Guard != nil {
		return t.Guard.process(n)
	}
	if len(t.stages) == 1 {
		return t.stages[0].process(n, t.Collected)
	}
	for more := true; more; more = n < t.Collected && (t.whole || t.Runtime.MayGoOn()) {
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
func (t *Task) Reset() {
	t.Counts.endRun(t.FailedRecords())
	t.Run, t.Collected, t.combined = nil, 0, t.combined[:0]
	for _, s := range t.stages {
		s.reset()
	}
}

// Outputs implements slot.Task.
func (t *Task) Outputs() []*slot.Output { return t.Sinks }

// Snapshot implements slot.Task.
func (t *Task) Snapshot(checkpoint uint64) ([]*holdfastv1.OperatorState, error) {
	var out []*holdfastv1.OperatorState
	for _, s := range t.Snapshots {
		states, err := s(checkpoint)
		if err != nil {
			return nil, err
		}
		out = append(out, states...)
	}
	return out, nil
}

// Close implements slot.Task.
func (t *Task) Close() error {
	var errs []error
	for _, c := range t.Closers {
		errs = append(errs, c())
	}
	return errors.Join(errs...)
}
