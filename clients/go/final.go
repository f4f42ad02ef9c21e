package holdfast

import (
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
func Final[T any](s *DataStream[T], uid string) *DataStream[T] { return FinalWithin(s, uid, 0) }

// FinalWithin is like [Final], but holds a value for at most longestWait. If the result changes after that, its new version is
// emitted too, and the job reports the late change. A longestWait of 0 means no limit.
func FinalWithin[T any](s *DataStream[T], uid string, longestWait time.Duration) *DataStream[T] {
	s.stream.Graph.NeedsWithdrawals = true
	codec := func(op *chain.Operator) (statecodec.Codec[T], error) {
		return state.CodecOf[T](op, "of its held values", 0, nil)
	}
	return &DataStream[T]{provisional.Final(s.stream, uid, provisional.Wait{Longest: longestWait}, codec)}
}
