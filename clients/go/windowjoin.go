package holdfast

import (
	"encoding/binary"
	"errors"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// sided is a value of one of two streams.
type sided[L, R any] struct {
	left    L
	right   R
	isRight bool
}

// bothSides are the values of two streams.
type bothSides[L, R any] struct {
	left  []L
	right []R
}

// bothListed keeps the values of two streams in a window one by one.
type bothListed[L, R any] struct {
	left  *timeline[L]
	right *timeline[R]
}

// Names of the states that have the values of joins.
const leftState, rightState = "left-values", "right-values"

func (b *bothListed[L, R]) open(ctx RuntimeContext) (typ string, err error) {
	if b.left, err = timelineOf[L](ctx, leftState); err == nil {
		b.right, err = timelineOf[R](ctx, rightState)
	}
	return "int64", err
}

func (b *bothListed[L, R]) add(dst, old []byte, v sided[L, R], place int64) ([]byte, error) {
	n := counted(old)
	dst = binary.LittleEndian.AppendUint64(dst, n+1)
	if v.isRight {
		return dst, b.right.add(place, n, v.right)
	}
	return dst, b.left.add(place, n, v.left)
}

func (b *bothListed[L, R]) merge(dst []byte, parts []windowPart) ([]byte, error) {
	return mergeCounted(dst, parts), nil
}

func (b *bothListed[L, R]) result(_ []windowPart, from, to int64) (v bothSides[L, R], err error) {
	if v.left, err = b.left.list(from, to-1); err == nil {
		v.right, err = b.right.list(from, to-1)
	}
	return v, err
}

func (b *bothListed[L, R]) drop(from, to int64) error {
	return errors.Join(b.left.drop(from, to-1), b.right.drop(from, to-1))
}

// windowJoin is the windows of two streams.
type windowJoin[K Key, L, R, OUT any] struct {
	windows *windowing[K, sided[L, R], bothSides[L, R], OUT]
	join    JoinFunction[L, R, OUT]
}

func (w *windowJoin[K, L, R, OUT]) definition() *holdfastv1.OperatorDefinition {
	return &holdfastv1.OperatorDefinition{Kind: holdfastv1.OperatorKind_OPERATOR_KIND_WINDOW_JOIN, Windows: w.windows.plan.windows.definition(), LeftOuter: w.join.left}
}

// joinAll emits the pairs of a window.
func (w *windowJoin[K, L, R, OUT]) joinAll(_ K, window TimeWindow, v bothSides[L, R], _ Collector[OUT]) error {
	op, out := w.windows.op, w.windows.out
	at := op.task.timestamp()
	for _, left := range v.left {
		for i := range v.right {
			if err := w.join.emit(op, left, &v.right[i], at, &window, out); err != nil {
				return err
			}
		}
		if len(v.right) == 0 && w.join.left {
			if err := w.join.emit(op, left, nil, at, &window, out); err != nil {
				return err
			}
		}
	}
	return nil
}

// Open implements RichFunction.
func (w *windowJoin[K, L, R, OUT]) Open(ctx RuntimeContext) error {
	w.windows = instance(w.windows)
	w.windows.begin = func() (contents[sided[L, R], bothSides[L, R]], finisher[K, bothSides[L, R], OUT], any) {
		return &bothListed[L, R]{}, w.joinAll, nil
	}
	return w.windows.Open(ctx)
}

func (w *windowJoin[K, L, R, OUT]) takeLeft(v L, out *collector[OUT]) error {
	w.windows.out = out
	return w.windows.take(sided[L, R]{left: v})
}

func (w *windowJoin[K, L, R, OUT]) takeRight(v R, out *collector[OUT]) error {
	w.windows.out = out
	return w.windows.take(sided[L, R]{right: v, isRight: true})
}

// OnTimer implements TimerFunction.
func (w *windowJoin[K, L, R, OUT]) OnTimer(timer Timer, key K, out Collector[OUT]) error {
	w.windows.out = out.(*collector[OUT])
	return w.windows.OnTimer(timer, key, out)
}
