package window

import (
	"encoding/binary"
	"fmt"

	"github.com/holdfast-io/holdfast/internal/engine/chain"
	"github.com/holdfast-io/holdfast/internal/engine/provisional"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Pairing combines two values that a join has matched into one result.
type Pairing[L, R, OUT any] struct {
	// Join must not keep the pointer.
	Join func(left L, right *R) (OUT, error)
	// JoinIn replaces Join if it is set. It also gets the operator.
	JoinIn func(op *chain.Operator, left L, right *R) OUT
	// LeftOuter is set if Join is also called for a left value without a match.
	LeftOuter bool
	// Waits is set if each value of a table join waits until the table has everything that was written before the value was read.
	// MayWait leaves that to the cluster.
	Waits, MayWait bool
	// JoinRight is called for a right value without a match. It is nil unless the join is a full outer join.
	JoinRight func(op *chain.Operator, right R) (OUT, error)
}

// RightOuter reports whether right values without a match are emitted.
func (f *Pairing[L, R, OUT]) RightOuter() bool { return f.JoinRight != nil }

func (f *Pairing[L, R, OUT]) definition(kind holdfastv1.OperatorKind) *holdfastv1.OperatorDefinition {
	return &holdfastv1.OperatorDefinition{Kind: kind, LeftOuter: f.LeftOuter, RightOuter: f.RightOuter(), WaitsForTable: f.Waits, MayWaitForTable: f.MayWait}
}

func (f *Pairing[L, R, OUT]) put(op *chain.Operator, left L, right *R, out *chain.Collector[OUT]) error {
	if f.JoinIn != nil {
		out.Collect(f.JoinIn(op, left, right))
		return nil
	}
	v, err := f.Join(left, right)
	if err == nil {
		out.Collect(v)
	}
	return err
}

// emit joins one pair, as a unit that can fail separately. `window` is nil unless the join has windows.
func (f *Pairing[L, R, OUT]) emit(op *chain.Operator, left L, right *R, window *Window, out *chain.Collector[OUT]) error {
	if !op.HasUnits() {
		out.Begin()
		return out.Take(f.put(op, left, right, out))
	}
	_, err := op.RunUnit(func() error {
		out.Begin()
		return out.Take(f.put(op, left, right, out))
	}, func() (string, string, chain.Letter) {
		return describePair(op.InLetter(LeftState, left), op.InLetter(RightState, right), window)
	})
	out.Err = nil
	return err
}

// emitRight is like emit for a right value without a match.
func (f *Pairing[L, R, OUT]) emitRight(op *chain.Operator, right R, window *Window, out *chain.Collector[OUT]) error {
	_, err := op.RunUnit(func() error {
		out.Begin()
		v, err := f.JoinRight(op, right)
		if err == nil {
			out.Collect(v)
		}
		return out.Take(err)
	}, func() (string, string, chain.Letter) {
		return describePair(nil, op.InLetter(RightState, right), window)
	})
	out.Err = nil
	return err
}

func describePair(left, right any, window *Window) (unit, where string, l chain.Letter) {
	l = chain.Letter{"left": left, "right": right}
	if window != nil {
		l["window"] = *window
	}
	return "pair", "a pair", l
}

// The first byte of a join's provisional input names its side.
const leftSide, rightSide = 0, 1

// storedAt encodes the data of a provisional input: the side whose timeline stores the value, and the value's number there.
func storedAt(side byte, n uint64) []byte { return binary.BigEndian.AppendUint64([]byte{side}, n) }

// placeOf is the inverse of storedAt.
func placeOf(in provisional.Input) (side byte, n uint64) {
	return in.Data[0], binary.BigEndian.Uint64(in.Data[1:])
}

var joinNames = map[holdfastv1.OperatorKind]string{
	holdfastv1.OperatorKind_OPERATOR_KIND_WINDOW_JOIN: "WindowJoin", holdfastv1.OperatorKind_OPERATOR_KIND_INTERVAL_JOIN: "IntervalJoin",
	holdfastv1.OperatorKind_OPERATOR_KIND_TABLE_JOIN: "TableJoin", holdfastv1.OperatorKind_OPERATOR_KIND_TABLE_JOIN_AS_OF: "TableJoinAsOf",
}

// AddJoin adds the operator of a join. `missing` is set if the program has passed no function.
func AddJoin[K, L, R, OUT any](left *chain.KeyedStream[K, L], right *chain.KeyedStream[K, R], uid string, missing bool, fn Joiner[K, L, R, OUT]) *chain.Stream[OUT] {
	d := fn.Definition()
	if missing {
		left.Base.Graph.Problem(fmt.Errorf("the join %q needs a function", uid))
	}
	out := chain.Connect(left.ForJoin(), right.ForJoin(), uid, joinNames[d.GetKind()], fn, func(fn Joiner[K, L, R, OUT], c *chain.Collector[OUT]) chain.CoHandler[L, R] {
		return chain.CoHandler[L, R]{
			First:  func(v L) error { c.Begin(); return c.End(fn.TakeLeft(v, c)) },
			Second: func(v R) error { c.Begin(); return c.End(fn.TakeRight(v, c)) },
			Timer:  provisional.OnTimer(fn.OnTimer, c),
		}
	})
	n := out.Node
	n.BuiltIn = &chain.BuiltIn{Definition: d}
	if d.GetKind() == holdfastv1.OperatorKind_OPERATOR_KIND_TABLE_JOIN || d.GetKind() == holdfastv1.OperatorKind_OPERATOR_KIND_TABLE_JOIN_AS_OF {
		if d.GetRightOuter() {
			left.Base.Graph.Problem(fmt.Errorf("the table join %q cannot be a full outer join, because a matching row can arrive at any later time: "+
				"use a left join, a window join or an interval join", uid))
		}
		for i := len(left.Base.Parts); i < len(n.Inputs); i++ {
			n.Inputs[i].Table = true
			n.Inputs[i].From.LoadTable()
		}
	}
	return out
}

// Joiner is the function of a join's operator.
type Joiner[K, L, R, OUT any] interface {
	Open(op *chain.Operator) error
	OnTimer(timer provisional.Timer, key K, out *chain.Collector[OUT]) error
	TakeLeft(v L, out *chain.Collector[OUT]) error
	TakeRight(v R, out *chain.Collector[OUT]) error
	Definition() *holdfastv1.OperatorDefinition
}

// NewWindowJoin returns the function of a join that matches the values of a key in the same window.
func NewWindowJoin[K, L, R, OUT any](left *chain.KeyedStream[K, L], right *chain.KeyedStream[K, R], uid string, plan Plan, join Pairing[L, R, OUT]) Joiner[K, L, R, OUT] {
	if err := plan.check(); err != nil {
		left.Base.Graph.Problem(fmt.Errorf("the windows of operator %q: %w", uid, err))
	}
	fn := &operator[K, sided[L, R], bothSides[L, R], OUT]{plan: plan}
	fn.selector = func(v sided[L, R]) K {
		if v.isRight {
			return right.Selector(v.right)
		}
		return left.Selector(v.left)
	}
	return &windowJoin[K, L, R, OUT]{windows: fn, join: join}
}
