package provisional

import (
	"fmt"
	"time"

	"github.com/holdfast-io/holdfast/clients/go/sink"
	"github.com/holdfast-io/holdfast/internal/engine/chain"
	"github.com/holdfast-io/holdfast/internal/engine/statecodec"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// This file puts a Hold before the consumers that need one.

// consumer says for whom a Hold keeps values.
type consumer uint8

const (
	// anyConsumer follows final(). The holds of the others are implicit.
	anyConsumer consumer = iota
	appendingSink
	function
	countWindow
)

func (c consumer) isOperator() bool { return c == function || c == countWindow }

// addHold adds the operator h. Without keys, values go to its subtasks by their lanes, or before a sink that appends by their origins.
func addHold[T any](s *chain.Stream[T], by *chain.Keying[T], uid string, longestWait time.Duration, h *Hold[T]) *chain.Stream[T] {
	h.inOrder = by != nil
	if by == nil {
		by = &chain.Keying[T]{Partitioning: holdfastv1.Partitioning_PARTITIONING_HASH, KeyType: "bytes", ByOrigin: true, InLanes: h.consumer != appendingSink}
	}
	out := chain.Operate(&chain.KeyedStream[[]byte, T]{Base: s, By: by}, uid, "Final", h, func(h *Hold[T], emit chain.Emitter[T], here chain.Place) chain.Handler[T] {
		h.emit, h.here = emit, here
		return chain.Handler[T]{Value: h.take, Timer: h.onTimer}
	})
	out.Node.BuiltIn = &chain.BuiltIn{Hold: &holdfastv1.Hold{LongestWaitMs: uint64(longestWait.Milliseconds()), Implicit: h.consumer != anyConsumer}}
	out.Node.Ends = true
	out.Out().Serializer = s.Out().Serializer
	return out
}

// Final adds an operator that emits each value once, when the value can no longer be withdrawn, or after longestWait unless that is 0.
// `codec` returns the codec with which the operator stores provisional values.
func Final[T any](s *chain.Stream[T], uid string, longestWait time.Duration, codec func(*chain.Operator) (statecodec.Codec[T], error)) *chain.Stream[T] {
	if longestWait < 0 || longestWait%time.Millisecond != 0 {
		s.Graph.Problem(fmt.Errorf("the longest wait of operator %q must be whole milliseconds and not negative, got %s", uid, longestWait))
	}
	return addHold(s, nil, uid, longestWait, &Hold[T]{newCodec: codec})
}

// SinkNeedsHold reports whether a sink could receive provisional values that it cannot withdraw.
func SinkNeedsHold[T any](s *chain.Stream[T], to sink.Sink) bool {
	return chain.Appends(to) && s.MayBeProvisional()
}

// BeforeSink adds the hold of a sink.
func BeforeSink[T any](s *chain.Stream[T], sinkUID string) *chain.Stream[T] {
	return addHold(s, nil, sinkUID+"-final", 0, &Hold[T]{consumer: appendingSink, newCodec: CodecOf(s)})
}

// SinkTo adds a sink of a Go program. If provisional values have to wait until they are final, the values are stored as serialized
// records. Such records can always be stored, and mean the same to the next version of the program.
func SinkTo[T any](s *chain.Stream[T], uid string, to sink.Sink, serialize func(T, *sink.Record) error) {
	if serialize == nil || !SinkNeedsHold(s, to) {
		chain.SinkTo(s, uid, to, serialize)
		return
	}
	records := BeforeSink(chain.Serialized(s, uid, serialize), uid)
	chain.SinkTo(records, uid, to, func(record []byte, r *sink.Record) error {
		_, err := sink.Batch(record).Next(r)
		return err
	})
}

// BeforeFunction returns the input for a function that cannot take a value back, with a hold for each part that needs one. `unmark` removes
// the revision mark that a value itself has, and may be nil.
func BeforeFunction[T any](in chain.Input[T], uid string, unmark func(*T)) chain.Input[T] {
	if in.DataStream().Graph.HasEarlyResults() { // they pass without a trace, so the function may have seen an earlier version
		unmark = nil
	}
	return holdParts(in, uid, Hold[T]{consumer: function, unmark: unmark})
}

// BeforeCountWindow is like [BeforeFunction] for a count window.
func BeforeCountWindow[T any](in chain.Input[T], uid string) chain.Input[T] {
	return holdParts(in, uid, Hold[T]{consumer: countWindow})
}

func holdParts[T any](in chain.Input[T], uid string, template Hold[T]) chain.Input[T] {
	held := in.DataStream().ReplaceParts(func(part *chain.Stream[T]) *chain.Stream[T] {
		if !part.MayBeProvisional() || part.HasRevisions() {
			return part
		}
		h := template
		h.newCodec = CodecOf(part)
		return addHold(part, in.Keying(), part.Graph.FreeUID(uid+"-hold"), 0, &h)
	})
	return &chain.KeyedStream[[]byte, T]{Base: held, By: in.Keying()}
}
