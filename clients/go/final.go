package holdfast

import (
	"reflect"
	"slices"
	"time"

	"github.com/holdfast-io/holdfast/internal/engine/chain"
	"github.com/holdfast-io/holdfast/internal/engine/provisional"
	"github.com/holdfast-io/holdfast/internal/engine/state"
	"github.com/holdfast-io/holdfast/internal/engine/statecodec"
)

// Final delays each value until the value can no longer change, and then emits it once.
//
// Results for a consumer that cannot take them back wait for the data by default. Use Final to wait for the end of a window's allowed
// lateness or early results too, or on one branch of a window whose other branch, such as an upsert table, should follow the clock.
// Final holds a provisional value for as long as necessary, and drops any value that is withdrawn. At the end of the input, it emits
// all remaining values. It stores the delayed values as state: [ValueStateDescriptor] lists the types that T may be.
func Final[T any](s *DataStream[T], uid string) *DataStream[T] { return FinalWithin(s, uid, 0) }

// FinalWithin is like [Final], but holds a value for at most longestWait after the clock has closed its window. So the last window of a
// silent input has a result. If the result changes after that, its new version is emitted too, and the job reports the late change.
//
// The event-time timers of the functions after FinalWithin wait for the data for longestWait too. For that purpose it may also follow a
// source. A longestWait of 0 means no limit.
func FinalWithin[T any](s *DataStream[T], uid string, longestWait time.Duration) *DataStream[T] {
	codec := func(op *chain.Operator) (statecodec.Codec[T], error) {
		return state.CodecOf[T](op, "of its held values", 0, nil)
	}
	return &DataStream[T]{provisional.Final(s.stream, uid, longestWait, codec)}
}

// WithRevisions asks for the results of a window or a join as soon as the clock closes it, and again whenever they change. By default, Kafka,
// keyed functions and other consumers that cannot take a result back get it once, when records show that it is complete. Files and tables
// without a key always wait. If the window also feeds another sink that appends, put [Final] before that one.
//
// A function whose input is a struct of your own with a [Revision] field gets revisions without asking.
func WithRevisions[T any](s *DataStream[T]) *DataStream[T] {
	return &DataStream[T]{s.stream.WithRevisions()}
}

// functionInput returns the input of a function, which waits for final results if it has keys.
func functionInput[T any](in chain.Input[T], uid string) chain.Input[T] {
	if in.Keying() == nil {
		return in
	}
	return heldInput(in, uid)
}

// heldInput returns the input of a function that cannot take a value back.
func heldInput[T any](in chain.Input[T], uid string) chain.Input[T] {
	if _, isResult := any(new(T)).(markedResult); isResult {
		return provisional.BeforeFunction(in, uid, func(v *T) { any(v).(markedResult).unmark() })
	}
	if hasRevisionField(reflect.TypeFor[T]()) {
		return &chain.KeyedStream[[]byte, T]{Base: in.DataStream().WithRevisions(), By: in.Keying()}
	}
	return provisional.BeforeFunction(in, uid, nil)
}

// markedResult is a result that has a revision mark whether or not the program wants one.
type markedResult interface{ unmark() }

func (r *WindowResult[K, OUT]) unmark() {
	if r != nil { // it may be embedded by pointer
		r.Revision = nil
	}
}

func (r *Ranked[T]) unmark() {
	if r != nil {
		r.Revision = false
	}
}

func hasRevisionField(t reflect.Type) bool {
	return t.Kind() == reflect.Struct && slices.ContainsFunc(reflect.VisibleFields(t), func(f reflect.StructField) bool {
		return f.Type == reflect.TypeFor[*Revision]() || f.Type == reflect.TypeFor[Revision]()
	})
}
