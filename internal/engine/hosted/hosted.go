// Package hosted is the contract between package runner, which speaks the simple mode with a program, and package holdfast, which runs
// the job of that program inside a node. See runner/DESIGN.md.
package hosted

import (
	"log/slog"
	"time"

	"github.com/holdfast-io/holdfast/internal/budget"
	"github.com/holdfast-io/holdfast/internal/config"
	"github.com/holdfast-io/holdfast/internal/engine/slot"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Bounds of what one stream makes a node do.
const (
	// MaxSlots is how many subtasks it runs.
	MaxSlots = 256
	// MaxWorkingCopy is the size of the working copy of each, in bytes.
	MaxWorkingCopy = 1 << 30
	// MaxCallBytes is what the rows and states of a batch may have. A message has 64 MiB.
	MaxCallBytes = 60 << 20
)

// Address is that of the node itself, for Options.Dial.
const Address = "this node"

// Options take the place of all that a program has from its process.
type Options struct {
	// JobName and Release count unless variables say otherwise.
	JobName, Release string
	// Getenv has the variables of the program, and Configuration what it says of jobs.
	Getenv        func(name string) string
	Configuration *config.Result
	// OwnParallelism: the program itself has set parallelism.default, which counts before HOLDFAST_PARALLELISM then.
	OwnParallelism bool
	// ProcessID counts unless a variable names one.
	ProcessID, ClientName, ClientVersion string
	// Admitted: the process has had the job before. StandsBy: that, or it has found the job with another release.
	Admitted, StandsBy bool
	Dial               slot.Dialer
	Logger             *slog.Logger
	// Memory is the budget of the node.
	Memory *budget.Budget
}

// Step is what the plan says of any operator.
type Step struct {
	UID, Name                   string
	Parallelism, MaxParallelism int
	NewChain                    bool
}

// Function is an operator that the program does.
type Function struct {
	States         []*holdfastv1.StateDescriptor
	OperatorStates []*holdfastv1.OperatorStateDescriptor
	// These are as in simple.proto.
	Snapshots, Time, Timers, AssignsTimestamps, Sink bool
	// Open makes the instance of an attempt.
	Open func(Place) (Instance, error)
}

// Place is where an instance runs.
type Place struct {
	JobID, JobName       string
	Subtask, Parallelism int
	Attempt              uint64
	Restored             bool
	OperatorStates       [][]byte
	// CustomParallelism is by output.
	CustomParallelism map[uint32]uint32
}

// Instance is a function in one attempt. A *Failure is one of the program's code. Any other error of its own ends the attempt.
type Instance interface {
	// Process calls the function, and tells to what came of it. Errors of to are returned as they are.
	Process(b *Batch, to Effects) error
	// Snapshot has the content of each operator state.
	Snapshot(checkpoint uint64) ([][]byte, error)
	Close() error
}

// BatchKind is what the rows of a batch are.
type BatchKind uint8

// The rows of timers have their names as values.
const (
	Records BatchKind = iota
	EventTimers
	ProcessingTimers
)

// Batch is what a function is called with. It is used again once Process has returned.
type Batch struct {
	Kind     BatchKind
	Argument int
	Rows     []Row
	// Times has the time of each row.
	Times []int64
	// Keyed: Keys has each key once, KeyIndexes the key of each row, and States the value of each key by state.
	Keyed      bool
	Keys       Column
	KeyIndexes []uint32
	States     []Column
	// Watermark and ProcessingTime are set for a function with time.
	Watermark, ProcessingTime int64
}

// Effects takes what a function did with a batch. Indexes are within their bounds, and lists and maps are well formed.
type Effects interface {
	// Set replaces the state of a key; nil clears it.
	Set(state, key int, value []byte) error
	// Add adds an element to a list.
	Add(state, key int, element []byte) error
	// Put sets an entry of a map; a nil value removes it.
	Put(state, key int, mapKey, value []byte) error
	SetTimer(key int, processing bool, time int64, name []byte, set bool) error
	// Emit puts out a row with a time, for the row of the batch that caused it.
	Emit(output uint32, cause int, r Row, time int64) error
}

// Failure is an exception of the program's code.
type Failure struct {
	// Row is an index into the batch.
	Row                       int
	Exception, Message, Stack string
	// NoRetry is set if the policy of the step is to retry, but not after this exception.
	NoRetry bool
}

// Error implements error.
func (f *Failure) Error() string {
	switch {
	case f.Exception == "":
		return f.Message
	case f.Message == "":
		return f.Exception
	}
	return f.Exception + ": " + f.Message
}

// Aggregate is what a window makes of its values.
type Aggregate uint8

// The aggregates, in the order of simple.proto.
const (
	List Aggregate = iota
	Count
	Sum
	Min
	Max
	Average
)

// Window is what windows keep of their values, and when they give results.
type Window struct {
	Aggregate Aggregate
	// Kind says what the program computes from the values or accumulators, where Aggregate is List.
	Kind string
	// Type is that of the values.
	Type string
	// Fold is nil, or makes accumulators of a type. A row has a list of values, and as Right the accumulator so far, or nil. It emits one
	// row for each.
	Fold            *Function
	AccumulatorType string
	Lateness, Early time.Duration
	// Late: there is an output of the rows that come too late.
	Late bool
}

// JoinKind says which rows belong together.
type JoinKind uint8

// The kinds, in the order of simple.proto.
const (
	WindowJoin JoinKind = iota + 1
	IntervalJoin
	TableJoin
	TableJoinAsOf
)

// Join is one of two streams of rows.
type Join struct {
	Kind                JoinKind
	LeftOuter           bool
	LeftType, RightType string
}
