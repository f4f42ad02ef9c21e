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

// Final delays each value until the value can no longer change, and then emits it once. Put Final before anything that acts on the
// result of a window or a join, such as an alert.
//
// A result is provisional as long as later records may still change it. This happens, for example, when the clock closes a window
// during a pause in the input. Final holds such a value for as long as necessary, and drops any value that is withdrawn. At the end
// of the input, Final emits all remaining values. Final stores the delayed values as state: [ValueStateDescriptor] lists the types
// that T may be.
//
// Time waits too: the event-time timers of the functions after Final fire only when newer records have arrived, so a pause of the input
// raises no false alarm. For that purpose Final may also follow a source.
func Final[T any](s *DataStream[T], uid string) *DataStream[T] { return FinalWithin(s, uid, 0) }

// FinalWithin is like [Final], but holds a value for at most longestWait. If the result changes after that, its new version is
// emitted too, and the job reports the late change. A longestWait of 0 means no limit.
func FinalWithin[T any](s *DataStream[T], uid string, longestWait time.Duration) *DataStream[T] {
	codec := func(op *chain.Operator) (statecodec.Codec[T], error) {
		return state.CodecOf[T](op, "of its held values", 0, nil)
	}
	return &DataStream[T]{provisional.Final(s.stream, uid, longestWait, codec)}
}

// WithRevisions lets the keyed functions, asynchronous calls and count windows that read a stream get each version of a result at once.
// By default they get each result of a window or a join once: when it can no longer change, or after the max idle lag.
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
		return in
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
