package holdfast

import (
	"github.com/holdfast-io/holdfast/internal/engine/state"
	"github.com/holdfast-io/holdfast/internal/engine/statecodec"
	"github.com/holdfast-io/holdfast/internal/stateschema"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// The Stored methods tell package savepoint how a state is encoded.

func storedState[T any](s state.Spec[T], kind holdfastv1.StateKind, keyType string) (statecodec.State[T], error) {
	d, values, err := state.Describe(s, kind, keyType)
	return statecodec.State[T]{Descriptor: d, Values: values}, err
}

// Stored describes the state's encoding for package savepoint. Programs do not call it.
func (d ValueStateDescriptor[T]) Stored() (statecodec.State[T], error) {
	return storedState(d.spec(), holdfastv1.StateKind_STATE_KIND_VALUE, "")
}

// Stored describes the state's encoding for package savepoint. Programs do not call it.
func (d ListStateDescriptor[T]) Stored() (statecodec.State[T], error) {
	return storedState(d.spec(), holdfastv1.StateKind_STATE_KIND_LIST, "")
}

// Stored describes the state's encoding for package savepoint. Programs do not call it.
func (d ReducingStateDescriptor[T]) Stored() (statecodec.State[T], error) {
	return storedState(d.spec(), holdfastv1.StateKind_STATE_KIND_REDUCING, "")
}

// Stored describes the state's encoding for package savepoint. Programs do not call it.
func (d AggregatingStateDescriptor[IN, ACC, OUT]) Stored() (statecodec.State[ACC], error) {
	return storedState(d.spec(), holdfastv1.StateKind_STATE_KIND_AGGREGATING, "")
}

// Stored describes the state's encoding for package savepoint. Programs do not call it.
func (d MapStateDescriptor[K, V]) Stored() (statecodec.MapState[K, V], error) {
	keys, err := statecodec.New[K]()
	if err != nil {
		return statecodec.MapState[K, V]{}, err
	}
	s, err := storedState(d.spec(), holdfastv1.StateKind_STATE_KIND_MAP, keys.Name)
	return statecodec.MapState[K, V]{State: s, Keys: keys}, err
}

// Stored describes the state's encoding for package savepoint. Programs do not call it.
func (d OperatorListStateDescriptor[T]) Stored() (statecodec.OperatorState[T], error) {
	c, err := statecodec.Versioned(d.TypeVersion, d.Migrations)
	return statecodec.OperatorState[T]{
		Descriptor: &holdfastv1.OperatorStateDescriptor{Name: d.Name, Type: c.Name, TypeVersion: d.TypeVersion, Migrates: c.Migrates, Schema: c.Schema},
		Values:     c,
	}, err
}

// Stored describes the state's encoding for package savepoint. Programs do not call it.
func (d BroadcastStateDescriptor[K, V]) Stored() (statecodec.BroadcastState[K, V], error) {
	keys, err := statecodec.New[K]()
	if err != nil {
		return statecodec.BroadcastState[K, V]{}, err
	}
	values, err := statecodec.Versioned(d.TypeVersion, d.Migrations)
	return statecodec.BroadcastState[K, V]{Keys: keys, OperatorState: statecodec.OperatorState[V]{
		Descriptor: &holdfastv1.OperatorStateDescriptor{
			Name: d.Name, Mode: holdfastv1.OperatorStateMode_OPERATOR_STATE_MODE_BROADCAST,
			Type: values.Name, MapKeyType: keys.Name, TypeVersion: d.TypeVersion, Migrates: values.Migrates,
			Schema: stateschema.OfMap(keys.Schema, values.Schema),
		}, Values: values,
	}}, err
}
