package chain

// Scheduler decides when the operators of a task run, and replaces the stages of this package. Package rounds implements it for
// programs in the simple mode. In the Scheduler's methods, the `call` parameter and the result are both a func(T) error that
// receives the values of a stream.
type Scheduler interface {
	// UnkeyedInput wraps the input of a sink or of an edge to other subtasks.
	UnkeyedInput(call any) any
	// KeyedInput wraps the input of a window or a join. The scheduler makes the value's key current before each call.
	KeyedInput(b *Builder, op *Operator, call any) any
	// AddTimers registers a window or a join whose timers the scheduler has to fire.
	AddTimers(t *Timing)
	// IsolatesUnits reports whether a result of a window or a pair of a join can now fail on its own.
	IsolatesUnits() bool
	// PrepareUnit returns a function that runs the given code, and everything that the code causes downstream of op, as one unit.
	PrepareUnit(op *Operator, record int, code func() error) (Try, error)
}
