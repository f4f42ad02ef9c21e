package relational

import (
	"encoding/binary"
	"fmt"
	"math"
	"slices"

	"github.com/holdfast-io/holdfast/internal/sql/expr"
	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

const (
	// beforeAll is earlier than the time of any state.
	beforeAll int64 = math.MinInt64
	// never is the time of state that only the end of the input ends.
	never int64 = math.MaxInt64 - 1
	// clockSlack is how far a record may be ahead of the last checkpoint's clock, and still belong to the present.
	clockSlack = 10 * value.Second
)

// timeOf returns the time of the state for a date or timestamp.
func timeOf(v value.Value) int64 {
	if v.IsNull() {
		return never
	}
	return min(max(v.Int(), beforeAll+2), never)
}

// reachedAt returns the latest time of the state that is dead at an event time.
func reachedAt(floor expr.Floor, eventTime int64) int64 {
	return min(max(floor(eventTime), beforeAll+1), never) - 1
}

// timeBytes is the length of a time at the start of a field, where it sorts in the order of time.
const timeBytes = 8

func appendTime(dst []byte, at int64) []byte {
	return binary.BigEndian.AppendUint64(dst, uint64(at)^1<<63)
}

func fieldTime(field []byte) int64 { return int64(binary.BigEndian.Uint64(field) ^ 1<<63) }

// timedEntry returns the entry of an encoded row whose field begins with a time.
func (c *Chain) timedEntry(at int64, row []byte, count int64) entry {
	c.encoded = rowField(appendTime(c.encoded[:0], at), row)
	return entry{field: c.bytes.clone(c.encoded), row: row, count: count}
}

// horizon divides the state of an operator, or of one side of a join, into dead and live. A nil horizon ends nothing.
type horizon struct {
	node   *node
	spec   *planv1.Horizon
	floor  expr.Floor
	timers Timers
	// `final` is set if rows are emitted when their state ends.
	final bool
	// State is dead up to the time `reached`. `dropped` is the latest time of any state that is gone, apart from `closures`.
	// `highest` is the latest time of any state that was stored.
	reached, dropped, highest int64
	// At the end of the input, `present` is the time that the horizon would have reached by the clock. Before, it is `never`.
	present  int64
	closures closures
}

func newHorizon(n *node, spec *planv1.Horizon, timers string) (h *horizon, err error) {
	h = &horizon{node: n, spec: spec, reached: beforeAll, dropped: beforeAll, highest: beforeAll, present: never}
	h.final = n.spec.GetExpiry().GetFinal() && (n.spec.GetJoin() == nil || joinSide(n.spec, int(spec.GetSide())).GetOuter())
	if h.floor, err = expr.CompileFloor(n.chain.session, spec.GetFloor()); err != nil {
		return nil, err
	}
	h.timers, err = n.chain.host.Timers(n.index, timers)
	return h, err
}

// move reports whether an event time ends more state. The end of the input ends only the state that still has rows to emit.
func (h *horizon) move(eventTime int64) bool {
	before := h.reached
	switch {
	case eventTime != value.Infinity:
		h.reached = max(before, reachedAt(h.floor, eventTime))
		h.closures = h.closures[h.closures.search(h.dropped+1):]
	case h.final && before != never:
		h.reached = never
		h.present = reachedAt(h.floor, h.node.chain.host.Now()+clockSlack)
	}
	return h.reached > before
}

// timeIn returns the time of a row, for an operator other than a join.
func (h *horizon) timeIn(row value.Row) int64 {
	if h == nil {
		return never
	}
	return timeOf(row[h.spec.GetTime().GetColumn()])
}

func (h *horizon) isFinal() bool { return h != nil && h.final }

func (h *horizon) isDead(at int64) bool { return h != nil && at <= h.reached }

// isGone reports whether state of this time may have been dropped.
func (h *horizon) isGone(at int64) bool { return h.isPast(at) || h.isClosed(nil, at, at) }

// isPast reports whether a time is no later than some dropped state, apart from the closures.
func (h *horizon) isPast(at int64) bool { return h != nil && at <= h.dropped }

// isClosed reports whether a closure of a key overlaps a range of times.
func (h *horizon) isClosed(key []byte, from, to int64) bool {
	return h != nil && len(h.closures) > 0 && h.closures.overlap(key, from, to)
}

// isFuture reports whether the input has ended before the clock has passed a time.
func (h *horizon) isFuture(at int64) bool { return h != nil && at > h.present && at != never }

// mayBeStored reports whether the state may have anything of this time or later.
func (h *horizon) mayBeStored(at int64) bool { return h == nil || at <= h.highest }

func (h *horizon) noteDropped(at int64) { h.noteDroppedRange("", at, at) }

// noteDroppedRange notes that a key's state of the time `to` is gone, and that rows before `from` could not have changed that state.
func (h *horizon) noteDroppedRange(key string, from, to int64) {
	switch {
	case h.isFuture(to):
		h.closures = h.closures.with(closure{key, from, to}).trim(h.scale())
	case to != never:
		h.dropped = max(h.dropped, to)
	}
}

func (h *horizon) scale() futureScale {
	if h.spec.GetTime().GetType().GetKind() == planv1.Kind_KIND_DATE {
		return futureScale{h.present, 1}
	}
	return futureScale{h.present, value.Hour}
}

func (h *horizon) noteStored(at int64) {
	if h != nil {
		h.highest = max(h.highest, at)
	}
}

// remind sets a timer for the stored state of a key.
func (h *horizon) remind(key []byte, at int64) {
	h.noteStored(at)
	if h != nil && (at != never || h.final) {
		h.timers.Set(Timer{at, key})
	}
}

// fire passes on the timers that are due, in batches, together with their keys.
func (h *horizon) fire(handle func([]Timer, []Ref) error) error {
	for h != nil && h.reached != beforeAll {
		due, err := h.timers.Take(h.reached, batchRows)
		if len(due) == 0 || err != nil {
			return err
		}
		keys := make([]Ref, len(due))
		for i, t := range due {
			keys[i].Key = t.Key
		}
		if err := handle(due, keys); err != nil {
			return err
		}
		if err := h.node.chain.pace(rowWork * len(due)); err != nil {
			return err
		}
	}
	return nil
}

// countLate counts rows that are left out because their state is gone (rule Q23).
func (h *horizon) countLate(at, weight int64) { h.reportLate(at, weight, "It is left out") }

// countPartlyUsed counts rows of a join for which some state may be gone (rule Q92).
func (h *horizon) countPartlyUsed(at, weight int64) {
	h.reportLate(at, weight, "It is joined with the rows that are still kept, but may have missed others")
}

func (h *horizon) reportLate(at, weight int64, effect string) {
	n := h.node
	n.late += uint64(max(weight, -weight))
	if at <= beforeAll+2 {
		at = value.MinusInfinity
	}
	n.chain.host.Late(n.index, func() string {
		shown := value.AppendText(nil, n.chain.session, h.spec.GetTime().GetType(), value.Int(at))
		return fmt.Sprintf("a row whose window or matching row has the time %s reached %s after that time was closed. %s", shown, n.label(), effect)
	})
}

// takeIf removes and returns the elements for which f is true.
func takeIf[T any](all *[]T, f func(T) bool) (taken []T) {
	*all = slices.DeleteFunc(*all, func(element T) bool {
		if !f(element) {
			return false
		}
		taken = append(taken, element)
		return true
	})
	return taken
}
