package rounds

import (
	"time"

	"github.com/holdfast-io/holdfast/internal/engine/probe"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// MaxCallBytes is the maximum total size of the rows and states in one call. It keeps a call below the message size limit of 64
// MiB.
const MaxCallBytes = 60 << 20

// Step holds the settings that every operator of a plan has.
type Step struct {
	UID, Name                   string
	Parallelism, MaxParallelism int
	NewChain                    bool
}

// Function describes an operator whose code runs in the program.
type Function struct {
	States         []*holdfastv1.StateDescriptor
	OperatorStates []*holdfastv1.OperatorStateDescriptor
	// simple.proto documents these flags.
	Snapshots, Time, Timers, AssignsTimestamps, Sink, ReadsOnDemand, FansOut bool
	// Capacity is how many records the function processes concurrently, or 0.
	Capacity int
	// Next, if not nil, is the only function that reads this function's output, and has no other input. If both are in one chain,
	// Next is called right after each call of this function, with all the output of that call.
	Next *Function
	// Open creates the instance for an attempt.
	Open func(Place) (Instance, error)
}

// Place describes the subtask and the attempt in which an instance runs.
type Place struct {
	JobID, JobName       string
	Subtask, Parallelism int
	Attempt              uint64
	Restored             bool
	// Chain is a number that is unique to this attempt of this subtask within the graph.
	Chain          uint64
	OperatorStates [][]byte
	// CustomParallelism maps each output with a custom partitioner to the parallelism of its consumer.
	CustomParallelism map[uint32]uint32
	// FromSource is set if the chain begins at a source.
	FromSource bool
	// Receivers are the uids of the operators that the chain sends records to, in other subtasks.
	Receivers []string
	// Probe receives the program's reports about the operator. It is nil for a source.
	Probe       *probe.Attempt
	OperatorUID string
}

// Instance is a function in one attempt. Its methods return a *chain.Failure if the program's code has failed. Any other error
// ends the attempt.
type Instance interface {
	// Process calls the function with a batch, and reports the function's effects to the given Effects. Errors from the methods of
	// Effects are returned unchanged.
	Process(b *Batch, to Effects) error
	// Snapshot returns the content of each operator state.
	Snapshot(checkpoint uint64) ([][]byte, error)
	// Undo reverts the changes to operator state of the latest batch that is not undone yet.
	Undo()
	Close() error
}

// BatchKind says whether the rows of a batch are records or timers.
type BatchKind uint8

// The kinds of batches. In a batch of timers, the value of each row is the timer's name.
const (
	Records BatchKind = iota
	EventTimers
	ProcessingTimers
)

// Batch is the input of one call of a function. It is reused after Process has returned.
type Batch struct {
	Kind     BatchKind
	Argument int
	Rows     []Row
	// Times holds the timestamp of each row.
	Times []int64
	// If Keyed is set, Keys lists each key once, KeyIndexes holds the key index of each row, and States holds a column of values
	// for each state.
	Keyed      bool
	Keys       Column
	KeyIndexes []uint32
	States     []Column
	// LeftOut names the lists and maps that are omitted from States, because they are large. The function reads those lists and
	// maps on demand.
	LeftOut []StateOfKey
	// KeySpans is set in calls for Accumulators. It says how many consecutive keys each row belongs to, starting at the row's key
	// index.
	KeySpans []uint32
	// Round numbers the rounds of the attempt from 1. It is 0 for a sink.
	Round uint64
	// Watermark and ProcessingTime are set for a function that uses time.
	Watermark, ProcessingTime int64
	// MayPostpone allows the function to skip records that must wait for a timer that was set in this call.
	MayPostpone bool
	// SourceValue returns the value of the source's record that caused a row. It is nil unless records of a source caused the rows.
	SourceValue func(row int) []byte
	// Next is the instance of Function.Next, or nil if this chain has none.
	Next Instance
}

// Effects receives the changes and the output of a call. The caller has checked that indexes are in range, and that lists and maps
// are well formed.
type Effects interface {
	// Read returns an entry of a map that was omitted from the batch, or nil. Read may return the whole list or map instead, and
	// always does so if mapKey is nil. The result `whole` is then true. Read is called before all other methods.
	Read(of StateOfKey, mapKey []byte) (value []byte, whole bool, err error)
	// Set replaces the state of a key; nil clears the state.
	Set(state, key int, value []byte) error
	// Add adds an element to a list.
	Add(state, key int, element []byte) error
	// Put sets an entry of a map; a nil value removes the entry.
	Put(state, key int, mapKey, value []byte) error
	SetTimer(key int, processing bool, time int64, name []byte, set bool) error
	// Postpone hands back a row that the function has skipped, so that the row can wait. It is called after the call's timers have
	// been set.
	Postpone(row int) error
	// Emit emits a row with the given timestamp. `cause` is the index of the input row that led to the emitted row.
	Emit(output uint32, cause int, r Row, time int64) error
}

// Aggregate selects what a window computes from its values.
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

// Window says what a window operator stores and when it emits results.
type Window struct {
	Aggregate Aggregate
	// Kind names the program's computation over the values or accumulators, if Aggregate is List.
	Kind string
	// Type is the declared type of the values.
	Type string
	// Fold, if not nil, computes accumulators of AccumulatorType. Each input row of Fold holds a list of values and, in Right, the
	// accumulator so far or nil. Fold emits one row for each input row.
	Fold            *Function
	AccumulatorType string
	// Accumulators, if not nil, lets a window without an aggregate or a fold keep accumulators instead of its values.
	Accumulators    *Accumulators
	Lateness, Early time.Duration
	// Late is set if the operator has an output for late rows.
	Late bool
}

// Accumulators describes windows that keep one accumulator each, which is never merged with another.
type Accumulators struct {
	// Add adds values to accumulators, as described in rule S21 of docs/internals/simple-mode.md.
	Add *Function
	// Kind says what the accumulators compute, and Type how they are encoded.
	Kind, Type string
	// These fields describe time windows. Slide is at most Size.
	Size, Slide, Offset time.Duration
	Zone                *time.Location
	// These fields describe count windows. They are 0 for other windows.
	Count, CountSlide int64
}

// JoinKind selects how a join matches rows.
type JoinKind uint8

// The kinds, in the order of simple.proto.
const (
	WindowJoin JoinKind = iota + 1
	IntervalJoin
	TableJoin
	TableJoinAsOf
)

// Join describes a join of two streams of rows.
type Join struct {
	Kind                  JoinKind
	LeftOuter, RightOuter bool
	LeftType, RightType   string
	// Waits is set if a table join waits for its table. MayWait leaves that to the cluster.
	Waits, MayWait bool
	// Lower and Upper are the bounds of an interval join.
	Lower, Upper time.Duration
	// Lateness is the allowed lateness of a window join.
	Lateness time.Duration
	// Merge, if not nil, combines an update of a table with the former row that has the same key.
	Merge func(former, update Row) (Row, error)
}
