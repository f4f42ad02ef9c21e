package window

import (
	"errors"
	"fmt"
	"time"

	"github.com/holdfast-io/holdfast/internal/engine/chain"
	"github.com/holdfast-io/holdfast/internal/engine/provisional"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// intervalJoin joins values whose timestamps are within an interval of each other. Both inputs follow the same rules:
//
//   - intervalside.go pairs a value with its partners, and withdraws the pairs of a withdrawn value.
//   - intervalunmatched.go emits and withdraws the values of an outer side that have no partner.
//   - intervalretention.go says how long values are stored, and discards them.
//   - heldbykey.go is a shortcut that keeps the newest values in memory.
type intervalJoin[K, L, R, OUT any] struct {
	join         Pairing[L, R, OUT]
	lower, upper int64
	intervalContext
	left  *intervalSide[L, R]
	right *intervalSide[R, L]
	// out is the collector of the current record or timer.
	out *chain.Collector[OUT]
}

// intervalContext is what the two sides of a join share.
type intervalContext struct {
	op      *chain.Operator
	time    *chain.TimerService
	inputs  *provisional.Inputs
	results *provisional.Results
	strict  bool
}

// NewIntervalJoin returns the function of an interval join. A right value matches if the right value's time minus the left value's
// time is between the lower and the upper bound.
func NewIntervalJoin[K, L, R, OUT any](g *chain.Graph, uid string, lower, upper time.Duration, join Pairing[L, R, OUT]) Joiner[K, L, R, OUT] {
	switch {
	case lower%time.Millisecond != 0 || upper%time.Millisecond != 0:
		g.Problem(fmt.Errorf("the join %q: the bounds of an interval must be whole milliseconds, got %s and %s", uid, lower, upper))
	case lower > upper:
		g.Problem(fmt.Errorf("the join %q: the lower bound of an interval is above the upper one: %s > %s", uid, lower, upper))
	}
	return &intervalJoin[K, L, R, OUT]{join: join, lower: lower.Milliseconds(), upper: upper.Milliseconds()}
}

func (j *intervalJoin[K, L, R, OUT]) Definition() *holdfastv1.OperatorDefinition {
	d := j.join.definition(holdfastv1.OperatorKind_OPERATOR_KIND_INTERVAL_JOIN)
	d.LowerMs, d.UpperMs = j.lower, j.upper
	return d
}

// Open declares the states.
func (j *intervalJoin[K, L, R, OUT]) Open(op *chain.Operator) (err error) {
	j.op, j.time, j.results = op, op.Timers(), provisional.OpenResults(op)
	j.strict = op.Runtime != nil && op.Runtime.StrictTime()
	j.left = &intervalSide[L, R]{index: leftSide, bounds: bounds{j.lower, j.upper, j.join.LeftOuter}, emit: j.emitLeft}
	j.right = &intervalSide[R, L]{index: rightSide, bounds: bounds{-j.upper, -j.lower, j.join.RightOuter()}, emit: j.emitRight}
	if err := errors.Join(j.left.declare(op, LeftState, UnmatchedLeftState), j.right.declare(op, RightState, UnmatchedRightState)); err != nil {
		return err
	}
	if j.inputs, err = provisional.OpenInputs(op); err != nil {
		return err
	}
	j.left.connect(j.intervalContext, j.right)
	j.right.connect(j.intervalContext, j.left)
	return holdNewest(j.left, j.right)
}

func (j *intervalJoin[K, L, R, OUT]) emitLeft(left *L, right *R) error {
	return j.join.emit(j.op, *left, right, nil, j.out)
}

func (j *intervalJoin[K, L, R, OUT]) emitRight(right *R, left *L) error {
	if left == nil {
		return j.join.emitRight(j.op, *right, nil, j.out)
	}
	return j.join.emit(j.op, *left, right, nil, j.out)
}

func (j *intervalJoin[K, L, R, OUT]) TakeLeft(v L, out *chain.Collector[OUT]) error {
	j.out, j.left.current.v = out, v
	return j.left.take()
}

func (j *intervalJoin[K, L, R, OUT]) TakeRight(v R, out *chain.Collector[OUT]) error {
	j.out, j.right.current.v = out, v
	return j.right.take()
}

// OnTimer removes withdrawn values, emits values without a partner, and discards expired values.
func (j *intervalJoin[K, L, R, OUT]) OnTimer(timer provisional.Timer, _ K, out *chain.Collector[OUT]) error {
	j.out = out
	j.results.Begin()
	withdrawn, _, err := j.inputs.OnTimer(&timer)
	if err != nil {
		return err
	}
	if timer.IsForInputs() {
		if err := j.left.removeInputs(withdrawn); err != nil {
			return err
		}
		return j.results.End()
	}
	if err := j.left.onTimer(&timer); err != nil {
		return err
	}
	return j.right.onTimer(&timer)
}
