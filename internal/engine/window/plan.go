package window

import (
	"errors"
	"fmt"
	"time"

	"github.com/holdfast-io/holdfast/internal/engine/chain"
	"github.com/holdfast-io/holdfast/internal/engine/provisional"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Stream is a stream whose values are grouped into windows.
type Stream[K, T any] struct {
	Keyed *chain.KeyedStream[K, T]
	Plan  Plan
	// All is set if all values have the same key, so that the operator has one subtask.
	All bool
}

// Plan holds the program's settings for its windows.
type Plan struct {
	Assigner Assigner
	Lateness time.Duration
	// Late is the ID of the side output for late values, or nil.
	Late  *string
	Early time.Duration
}

// Bounds of the windows that a node runs for a program.
const (
	// MaxMillis is a hundred years in milliseconds. Sums of a few such durations do not overflow.
	MaxMillis = 100 * 366 * 24 * 3600 * 1000
	// MaxOverlap is the maximum number of sliding windows that one record may belong to.
	MaxOverlap = 100_000
)

// PlanOf returns the settings that the definition of a window describes, without an output for late records.
func PlanOf(d *holdfastv1.OperatorDefinition) (plan Plan, err error) {
	w := d.GetWindows()
	if max(w.GetSizeMs(), w.GetSlideMs(), w.GetOffsetMs(), w.GetGapMs(), d.GetAllowedLatenessMs(), d.GetEarlyResultsMs()) > MaxMillis {
		return plan, errors.New("the durations that define windows must be at most 100 years")
	}
	if overlap := w.GetSizeMs() / max(w.GetSlideMs(), 1); overlap > MaxOverlap {
		return plan, fmt.Errorf("a record would be in %d sliding windows, but the limit is %d; use a larger slide", overlap, MaxOverlap)
	}
	plan.Lateness, plan.Early = duration(d.GetAllowedLatenessMs()), duration(d.GetEarlyResultsMs())
	plan.Assigner, err = assignerOf(w)
	return plan, err
}

func (p *Plan) check() error {
	if err := p.Assigner.check(); err != nil {
		return err
	}
	byTime := p.Assigner.kind != byCount
	switch {
	case p.Lateness < 0 || p.Lateness%time.Millisecond != 0 || p.Early < 0 || p.Early%time.Millisecond != 0:
		return fmt.Errorf("the allowed lateness and the time between early results must be whole milliseconds and not negative, got %s and %s", p.Lateness, p.Early)
	case (p.Lateness != 0 || p.Late != nil) && (!byTime || p.Assigner.processing):
		return fmt.Errorf("processing-time and count windows have no late records: remove the allowed lateness and the output for late records")
	case p.Early != 0 && !byTime:
		return fmt.Errorf("count windows cannot have early results")
	}
	return nil
}

// Add adds a window operator. `aggregate` names what the operator computes. `missing` is set if the program has passed no function.
// `begin` is called for each attempt, and returns the contents, the finisher, and the program's function that must be opened and
// closed, which may be nil.
func Add[K, T, V, OUT any](w *Stream[K, T], uid, aggregate string, missing bool, begin func() (Contents[T, V], Finisher[K, V, OUT], any)) *chain.Stream[OUT] {
	env := w.Keyed.Base.Graph
	if err := w.Plan.check(); err != nil {
		env.Problem(fmt.Errorf("the windows of operator %q: %w", uid, err))
	}
	var fn *operator[K, T, V, OUT]
	if !missing {
		fn = &operator[K, T, V, OUT]{plan: w.Plan, selector: w.Keyed.Selector, begin: begin}
	}
	var in chain.Input[T] = w.Keyed
	if w.Plan.Assigner.IsByCount() {
		in = provisional.BeforeCountWindow(in, uid)
	}
	out := chain.Operate(in, uid, "Window", fn, func(fn *operator[K, T, V, OUT], out chain.Emitter[OUT], here chain.Place) chain.Handler[T] {
		c := &chain.Collector[OUT]{Emit: out, Here: here}
		fn.out = c
		return chain.Handler[T]{Timer: provisional.OnTimer(fn.OnTimer, c), Value: func(v T) error {
			c.Begin()
			return c.End(fn.take(v))
		}}
	})
	definition := &holdfastv1.OperatorDefinition{
		Kind: holdfastv1.OperatorKind_OPERATOR_KIND_WINDOW, Windows: w.Plan.Assigner.definition(), Aggregates: []*holdfastv1.AggregateDefinition{{Kind: aggregate}},
		AllowedLatenessMs: milliseconds(w.Plan.Lateness), LateOutput: w.Plan.Late != nil, EarlyResultsMs: milliseconds(w.Plan.Early),
	}
	out.Node.BuiltIn = &chain.BuiltIn{Definition: definition, Combining: &chain.Combining{}}
	if w.All {
		out.SetParallelism(1)
	}
	return out
}
