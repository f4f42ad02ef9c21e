package holdfast

import (
	"fmt"

	"github.com/holdfast-io/holdfast/internal/engine/aggregate"
	"github.com/holdfast-io/holdfast/internal/engine/chain"
	"github.com/holdfast-io/holdfast/internal/engine/state"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// AggregateFunction computes a result from any number of values, one value at a time. Only the function's accumulator is stored.
type AggregateFunction[IN, ACC, OUT any] interface {
	// CreateAccumulator returns an accumulator that has seen no values.
	CreateAccumulator() ACC
	// Add adds a value to the accumulator and returns the updated accumulator.
	Add(value IN, accumulator ACC) ACC
	// GetResult returns the result for the values added so far.
	GetResult(accumulator ACC) OUT
	// Merge combines two accumulators into one.
	Merge(a, b ACC) ACC
}

// AggregatingStateDescriptor declares a state that keeps an accumulator for each key. [ValueStateDescriptor] lists the types that
// ACC may be.
//
// With [Count], the node does the counting, so nothing is fetched until Get is called. All other functions run in the program.
type AggregatingStateDescriptor[IN, ACC, OUT any] struct {
	// Name identifies the state in checkpoints and savepoints. It must be unique among all states of the operator.
	Name      string
	Aggregate AggregateFunction[IN, ACC, OUT]
	// TypeVersion is the version of ACC. Increase it when ACC changes.
	TypeVersion uint32
	// Migrations convert values of older versions of ACC as the values are read. Migrations require a TypeVersion.
	Migrations []Migration[ACC]
	// TTL sets the time to live of the accumulator, counted from the last Add. By default nothing expires.
	TTL StateTTLConfig
}

// AggregatingState aggregates the values added for the current key. Only the function that declared the state may use it, and only
// while processing a record or a timer.
type AggregatingState[IN, ACC, OUT any] struct {
	value *state.Accumulator[ACC]
	fn    AggregateFunction[IN, ACC, OUT]
}

// GetAggregatingState declares an aggregating state and returns it. Call it in Open, with the same descriptor every time.
func GetAggregatingState[IN, ACC, OUT any](ctx RuntimeContext, d AggregatingStateDescriptor[IN, ACC, OUT]) (*AggregatingState[IN, ACC, OUT], error) {
	if chain.IsNilValue(d.Aggregate) {
		return nil, fmt.Errorf("state %q: %w", d.Name, errNoFunction)
	}
	value, err := state.NewAccumulator(ctx.operator(), d.spec(), holdfastv1.StateKind_STATE_KIND_AGGREGATING, aggregate.NodeOp(d.Aggregate))
	return &AggregatingState[IN, ACC, OUT]{value, d.Aggregate}, err
}

// Add adds a value to the accumulator of the current key.
func (s *AggregatingState[IN, ACC, OUT]) Add(v IN) error {
	if s.value.OnNode() {
		return s.value.Apply(s.fn.Add(v, s.fn.CreateAccumulator()))
	}
	acc, found, err := s.value.Get()
	if err != nil {
		return err
	}
	if !found {
		if acc, err = s.value.Own(s.fn.CreateAccumulator()); err != nil {
			return err
		}
	}
	return s.value.Put(s.fn.Add(v, acc))
}

// Get returns the result for the current key. The result `found` is false if no value has been added.
func (s *AggregatingState[IN, ACC, OUT]) Get() (result OUT, found bool, err error) {
	acc, found, err := s.value.Get()
	if err != nil || !found {
		return result, false, err
	}
	return s.fn.GetResult(acc), true, nil
}

// Clear removes the accumulator of the current key.
func (s *AggregatingState[IN, ACC, OUT]) Clear() error { return s.value.Clear() }

func (d AggregatingStateDescriptor[IN, ACC, OUT]) spec() state.Spec[ACC] {
	return state.Spec[ACC]{Name: d.Name, Version: d.TypeVersion, Migrations: d.Migrations, TTL: d.TTL.config}
}
