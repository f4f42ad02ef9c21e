package rounds

import (
	"time"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// MaxCallBytes is the most that the rows and states of one call may have. A message has at most 64 MiB.
const MaxCallBytes = 60 << 20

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

// Instance is a function in one attempt. A *chain.Failure is one of the program's code. Any other error of its own ends the attempt.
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
	// Lower and Upper are the bounds of an interval join.
	Lower, Upper time.Duration
}
