package chain

import (
	"context"
	"io"
	"log/slog"
	"reflect"

	"github.com/holdfast-io/holdfast/internal/engine/probe"
	"github.com/holdfast-io/holdfast/internal/engine/slot"
	"github.com/holdfast-io/holdfast/internal/engine/workingcopy"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Operator is an operator in one attempt. While the job is planned, the Runtime field is nil.
type Operator struct {
	graph   *Graph
	jobName string
	UID     string
	Keyed   bool
	Runtime *slot.Runtime
	Log     *slog.Logger
	Opened  bool
	States  []*holdfastv1.StateDescriptor
	// AccumulatorSchema describes the fields of a window's accumulators, or is empty.
	AccumulatorSchema string
	// operatorStates are the declared operator states.
	operatorStates []*holdfastv1.OperatorStateDescriptor
	contents       []func() []byte
	// Restored returns the initial content of an operator state. The field is nil while the job is planned.
	Restored func(uid, state string) []byte
	Tables   []*workingcopy.Table
	// Current holds the current key's entry in each state. Current is nil between records.
	Current []workingcopy.Entry
	// Key is the encoded current key, if Timed is set.
	Key []byte
	// Ahead lists the map entries that records will need, so that those entries can be prefetched.
	Ahead []Ahead
	// onlyMap is set by UsesOnly, to the state's index plus one.
	onlyMap int
	// `sides` lists the side outputs that the function has opened. sideError holds the failure of an operator downstream of a side
	// output.
	sides     []sideOutput
	sideError error
	// Timed is set if the function has asked for its TimerService, and Fires is set if the function has OnTimer.
	Timed, Fires bool
	// Time holds the operator's watermark and timers. It is nil before the first record.
	Time *Timing
	// Waiting stores the records that wait for the function's timers. It is nil if records never wait.
	Waiting Waiting
	// Held is nil unless the operator holds values that become due as timers do.
	Held slot.Due
	// Lag is the value for slot.Timed.Lag.
	Lag int64
	// BuiltIn is set for a window or a join, and WaitsForTable for a plain table join.
	BuiltIn, WaitsForTable bool
	// Task is nil while the job is planned. `counts` is the index of the operator's first count among the task's counts.
	Task   *Task
	Node   *Node
	counts int
	// Values describes the types of the values that a window or a join of the simple mode stores as bytes. It is nil for other
	// operators.
	Values OpaqueValues
	// `guard` is nil if failed records are never undone.
	guard *Guard
}

// Count increments one of the operator's counts.
func (op *Operator) Count(of Count) { op.Task.Counts.values[op.counts+int(of)]++ }

// Undo registers `change`, which is called to revert a change to operator state if the current unit fails.
func (op *Operator) Undo(change func()) {
	if op.guard != nil {
		op.guard.undo = append(op.guard.undo, change)
	}
}

// JobName returns the name of the job.
func (op *Operator) JobName() string { return op.jobName }

// OperatorUID returns the uid of the operator.
func (op *Operator) OperatorUID() string { return op.UID }

// Logger returns a logger that names the operator.
func (op *Operator) Logger() *slog.Logger { return probe.ForProgram(op.Log) }

// SubtaskIndex returns the index of the subtask, or 0 while the job is planned.
func (op *Operator) SubtaskIndex() int {
	if op.Runtime == nil {
		return 0
	}
	return op.Runtime.SubtaskIndex()
}

// Parallelism returns the number of subtasks, or 1 while the job is planned.
func (op *Operator) Parallelism() int {
	if op.Runtime == nil {
		return 1
	}
	return op.Runtime.Parallelism()
}

// Context returns a context that is cancelled when the attempt ends.
func (op *Operator) Context() context.Context {
	if op.Runtime == nil {
		return context.Background()
	}
	return op.Runtime.Context()
}

// Attempt returns the number of the attempt, or 0 while the job is planned.
func (op *Operator) Attempt() uint64 {
	if op.Runtime == nil {
		return 0
	}
	return op.Runtime.Attempt()
}

// Open opens fn. Afterwards, fn cannot declare any more states.
func (op *Operator) Open(fn any) error {
	defer func() { op.Opened = true }()
	return op.OpenFunction(fn)
}

// CloseFunction calls the Close method of a function, if it has one.
func CloseFunction(fn any) error {
	if c, ok := fn.(io.Closer); ok {
		return c.Close()
	}
	return nil
}

// Copy returns a shallow copy of fn if fn points to a struct, and otherwise fn itself. Attempts run concurrently, and each needs
// its own fields.
func Copy[F any](fn F) F {
	copied, _ := shallowCopy(fn).(F) // a nil interface stays nil
	return copied
}

func shallowCopy(fn any) any {
	v := reflect.ValueOf(fn)
	if v.Kind() != reflect.Pointer || v.Elem().Kind() != reflect.Struct {
		return fn
	}
	c := reflect.New(v.Elem().Type())
	c.Elem().Set(v.Elem())
	return c.Interface()
}

// OpenFunction calls the Open method of fn, if there is one. fn may belong to the engine or to the program.
func (op *Operator) OpenFunction(fn any) error {
	if own, ok := fn.(interface{ Open(*Operator) error }); ok {
		return own.Open(op)
	}
	if open := op.graph.OpenUserFunction; open != nil {
		return open(op, fn)
	}
	return nil
}

// OpaqueValues provides the declared types of the values that an operator stores as bytes.
type OpaqueValues interface {
	// Codec returns the statecodec.Codec for the values in a state.
	Codec(state string) any
	// Copier returns a func(*V) that gives an input value its own copy of its bytes. Nothing changes those bytes later.
	Copier() any
	// InLetter converts a state value to the form shown in a dead letter.
	InLetter(state string, v any) any
}
