package window

import (
	"encoding/binary"
	"errors"

	"github.com/holdfast-io/holdfast/internal/engine/chain"
	"github.com/holdfast-io/holdfast/internal/engine/provisional"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// `sided` holds a value from either of two streams.
type sided[L, R any] struct {
	left    L
	right   R
	isRight bool
}

// bothSides holds the values of two streams.
type bothSides[L, R any] struct {
	left  []L
	right []R
}

// bothListed stores the values of two streams in a window individually.
type bothListed[L, R any] struct {
	left  *timeline[L]
	right *timeline[R]
}

// LeftState and RightState are the names of the states in which joins keep their values.
const (
	LeftState  = "left-values"
	RightState = "right-values"
)

func (b *bothListed[L, R]) Open(op *chain.Operator) (typ string, err error) {
	if b.left, err = timelineOf[L](op, LeftState); err == nil {
		b.right, err = timelineOf[R](op, RightState)
	}
	return "int64", err
}

func (b *bothListed[L, R]) Accumulate(dst, old []byte, v sided[L, R], place int64) ([]byte, error) {
	n := counted(old)
	dst = binary.LittleEndian.AppendUint64(dst, n+1)
	if v.isRight {
		return dst, b.right.add(place, n, v.right)
	}
	return dst, b.left.add(place, n, v.left)
}

func (b *bothListed[L, R]) Merge(dst []byte, parts []Part) ([]byte, error) {
	return mergeCounted(dst, parts), nil
}

// SetAside returns the side of a value, followed by the value.
func (b *bothListed[L, R]) SetAside(v sided[L, R]) ([]byte, error) {
	if v.isRight {
		return b.right.values.Encode([]byte{rightSide}, v.right)
	}
	return b.left.values.Encode([]byte{leftSide}, v.left)
}

func (b *bothListed[L, R]) Include(dst, old []byte, in provisional.Input) (_ []byte, err error) {
	v := sided[L, R]{isRight: in.Data[0] == rightSide}
	if v.isRight {
		v.right, err = b.right.values.Decode(in.Data[1:])
	} else {
		v.left, err = b.left.values.Decode(in.Data[1:])
	}
	if err != nil {
		return dst, err
	}
	return b.Accumulate(dst, old, v, in.Time)
}

func (b *bothListed[L, R]) Result(_ []Part, inputs []provisional.Input, from, to int64) (v bothSides[L, R], err error) {
	var sides [2][]provisional.Input
	for _, in := range inputs {
		side := in.Data[0]
		in.Data = in.Data[1:]
		sides[side] = append(sides[side], in)
	}
	if v.left, err = b.left.list(from, to-1, sides[leftSide]); err == nil {
		v.right, err = b.right.list(from, to-1, sides[rightSide])
	}
	return v, err
}

func (b *bothListed[L, R]) Drop(from, to int64) error {
	return errors.Join(b.left.drop(from, to-1), b.right.drop(from, to-1))
}

// windowJoin is the window operator for two streams.
type windowJoin[K, L, R, OUT any] struct {
	windows *operator[K, sided[L, R], bothSides[L, R], OUT]
	join    Pairing[L, R, OUT]
}

func (w *windowJoin[K, L, R, OUT]) Definition() *holdfastv1.OperatorDefinition {
	d := w.join.definition(holdfastv1.OperatorKind_OPERATOR_KIND_WINDOW_JOIN)
	d.Windows, d.AllowedLatenessMs = w.windows.plan.Assigner.definition(), milliseconds(w.windows.plan.Lateness)
	return d
}

// joinAll emits the pairs of a window.
func (w *windowJoin[K, L, R, OUT]) joinAll(_ K, pane Pane, v bothSides[L, R], _ *chain.Collector[OUT]) error {
	op, out := w.windows.op, w.windows.out
	if len(v.left) == 0 || len(v.right) == 0 || op.HasNullKey() {
		return w.emitUnmatched(&pane.Window, v)
	}
	for _, left := range v.left {
		for i := range v.right {
			if err := w.join.emit(op, left, &v.right[i], &pane.Window, out); err != nil {
				return err
			}
		}
	}
	return nil
}

// emitUnmatched emits the values of the outer sides of a window without pairs.
func (w *windowJoin[K, L, R, OUT]) emitUnmatched(window *Window, v bothSides[L, R]) (err error) {
	op, out := w.windows.op, w.windows.out
	for i := 0; err == nil && w.join.LeftOuter && i < len(v.left); i++ {
		err = w.join.emit(op, v.left[i], nil, window, out)
	}
	for i := 0; err == nil && w.join.RightOuter() && i < len(v.right); i++ {
		err = w.join.emitRight(op, v.right[i], window, out)
	}
	return err
}

// Open declares the states.
func (w *windowJoin[K, L, R, OUT]) Open(op *chain.Operator) error {
	w.windows = chain.Copy(w.windows)
	w.windows.begin = func() (Contents[sided[L, R], bothSides[L, R]], Finisher[K, bothSides[L, R], OUT], any) {
		return &bothListed[L, R]{}, w.joinAll, nil
	}
	return w.windows.Open(op)
}

func (w *windowJoin[K, L, R, OUT]) TakeLeft(v L, out *chain.Collector[OUT]) error {
	if !w.join.LeftOuter && w.windows.op.HasNullKey() {
		return nil
	}
	w.windows.out = out
	return w.windows.take(sided[L, R]{left: v})
}

func (w *windowJoin[K, L, R, OUT]) TakeRight(v R, out *chain.Collector[OUT]) error {
	if !w.join.RightOuter() && w.windows.op.HasNullKey() {
		return nil
	}
	w.windows.out = out
	return w.windows.take(sided[L, R]{right: v, isRight: true})
}

// OnTimer handles a timer of the current key.
func (w *windowJoin[K, L, R, OUT]) OnTimer(timer provisional.Timer, key K, out *chain.Collector[OUT]) error {
	w.windows.out = out
	return w.windows.OnTimer(timer, key, out)
}
