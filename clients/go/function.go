package holdfast

import (
	"context"
	"log/slog"

	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/internal/engine/chain"
)

// Record is one record of a source, as a deserializer sees it.
type Record = source.Record

// Deserializer makes a value of a record. An error fails the attempt.
type Deserializer[T any] func(Record) (T, error)

// SimpleStringSchema takes the value of a record as text; a null becomes an empty string.
func SimpleStringSchema(r Record) (string, error) { return string(r.Value), nil }

// SimpleBytesSchema takes the value of a record where it lies, without a copy: functions may
// read it until they return, and copy what they keep. A null is nil.
func SimpleBytesSchema(r Record) ([]byte, error) { return r.Value, nil }

// Collector takes the results of a function.
type Collector[T any] interface {
	Collect(value T)
}

// MapFunction makes one value of one.
type MapFunction[IN, OUT any] interface {
	Map(value IN) (OUT, error)
}

// FlatMapFunction makes any number of values of one.
type FlatMapFunction[IN, OUT any] interface {
	FlatMap(value IN, out Collector[OUT]) error
}

// FilterFunction keeps the values for which it returns true.
type FilterFunction[T any] interface {
	Filter(value T) (bool, error)
}

// KeyedProcessFunction is a FlatMapFunction that is told the key.
type KeyedProcessFunction[K Key, IN, OUT any] interface {
	ProcessElement(value IN, key K, out Collector[OUT]) error
}

// RichFunction is what any function may also be: Open is called before the
// first record of each attempt, and is where state is declared.
//
// Open is also called once by Execute, with nothing to process afterwards,
// because the job's specification names the states.
type RichFunction interface {
	Open(ctx RuntimeContext) error
}

// Closer is what any function may also be: Close is called at the end of each
// attempt, and after the Open of Execute.
type Closer interface {
	Close() error
}

// RuntimeContext tells a function where it runs.
type RuntimeContext interface {
	JobName() string
	OperatorUID() string
	// SubtaskIndex is from 0 to Parallelism-1.
	SubtaskIndex() int
	Parallelism() int
	// Attempt rises with each new attempt. It is 0 in the Open of Execute.
	Attempt() uint64
	Logger() *slog.Logger
	// Context returns the context to pass to calls of other services. It is cancelled when the attempt ends, for example
	// because the job was cancelled or the process is stopping. The current record is then not counted as failed: the next
	// attempt processes it again.
	Context() context.Context
	// TimerService is for functions that need the time, or timers. Where one asks for it event time goes through the job.
	TimerService() *TimerService

	operator() *chain.Operator
}

// runtimeContext is the RuntimeContext of an operator of the engine.
type runtimeContext struct{ *chain.Operator }

func (c runtimeContext) TimerService() *TimerService {
	return &TimerService{c.Operator.Timers()}
}
func (c runtimeContext) operator() *chain.Operator { return c.Operator }

// openRichFunction opens fn if it is a RichFunction.
func openRichFunction(op *chain.Operator, fn any) error {
	if rich, ok := fn.(RichFunction); ok {
		return rich.Open(runtimeContext{op})
	}
	return nil
}
