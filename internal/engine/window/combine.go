package window

import (
	"fmt"
	"hash/crc32"

	"github.com/holdfast-io/holdfast/internal/engine/aggregate"
	"github.com/holdfast-io/holdfast/internal/engine/chain"
	"github.com/holdfast-io/holdfast/internal/engine/provisional"
	"github.com/holdfast-io/holdfast/internal/engine/statecodec"
)

// Combine lets the senders of a window operator pre-aggregate the operator's values, if doing so cannot change any result. That
// requires three things: the windows follow event time, fn does not depend on the order of values, and no individual value is ever
// emitted or triggers a result.
func Combine[T, ACC, OUT any](n *chain.Node, plan Plan, fn aggregate.Function[T, ACC, OUT]) {
	a := plan.Assigner
	codec, err := statecodec.New[ACC]()
	if err != nil || !aggregate.Commutes(fn) || a.kind != byTime && a.kind != bySession || a.processing {
		return
	}
	d := a.definition()
	form := fmt.Sprintln(aggregate.Kind(fn, ""), codec.Name, d.GetSizeMs(), d.GetSlideMs(), d.GetOffsetMs(), d.GetTimeZone())
	if a.months > 0 {
		form += fmt.Sprintln(a.months)
	}
	if a.kind == bySession {
		form += fmt.Sprintln("gap", d.GetGapMs())
	}
	n.BuiltIn.Combining.Spans = a.kind == bySession
	n.BuiltIn.Combining.Form = crc32.ChecksumIEEE([]byte(form))
	if plan.Lateness != 0 || plan.Late != nil {
		return
	}
	n.BuiltIn.Combining.New = func() any {
		c := &combiner[T, ACC, OUT]{gap: a.size.Milliseconds(), contents: Aggregated[T, ACC, OUT]{Fn: fn, codec: codec}}
		if a.kind != bySession {
			c.windows, _ = a.aligned() // Plan.check has reported any error
		}
		return c
	}
}

type combiner[T, ACC, OUT any] struct {
	// `windows` is nil for sessions, which have a gap.
	windows  *Aligned
	gap      int64
	contents Aggregated[T, ACC, OUT]
}

// Slice implements chain.Combiner. Whether a value between two windows is late depends on the value's own timestamp, so such a
// value is not combined.
func (c *combiner[T, ACC, OUT]) Slice(at int64) (int64, bool) {
	if c.windows == nil { // values that are less than a gap apart are in the same session
		return at - floorMod(at, c.gap), true
	}
	if c.windows.slide > c.windows.size {
		if _, inWindow := c.windows.LastOf(at); !inWindow {
			return 0, false
		}
	}
	return c.windows.Slice(at).Start, true
}

// Accumulate implements chain.Combiner.
func (c *combiner[T, ACC, OUT]) Accumulate(dst, old []byte, v T) ([]byte, error) {
	return c.contents.Accumulate(dst, old, v, 0)
}

// takeCombined handles a combined record, which represents several values. v is the first of those values.
func (w *operator[K, T, V, OUT]) takeCombined(v T, c *chain.Combined) error {
	inTime, err := false, error(nil)
	if c.Form == w.op.Node.BuiltIn.Combining.Form {
		w.windows.combined = c
		inTime, err = w.takeValue(v)
		w.windows.combined = nil
	} else { // the windows of the other values were dropped when this version took over
		_, err = w.takeValue(v)
	}
	for i := 0; !inTime && err == nil && i < c.Others; i++ {
		provisional.CountLate(w.op, "")
	}
	return err
}

// `accumulate` adds the current record to the old accumulator, and appends the result to dst.
func (k *keyWindows[T, V]) accumulate(dst, old []byte, v T, place int64) ([]byte, error) {
	switch {
	case k.combined == nil:
		return k.contents.Accumulate(dst, old, v, place)
	case old == nil:
		return append(dst, k.combined.Accumulator...), nil
	}
	k.pair[0].Acc, k.pair[1].Acc = old, k.combined.Accumulator
	return k.contents.Merge(dst, k.pair[:])
}
