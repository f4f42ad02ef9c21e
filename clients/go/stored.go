package holdfast

import (
	stored "github.com/holdfast-io/holdfast/clients/go/internal/statecodec"
	"github.com/holdfast-io/holdfast/internal/engine/statecodec"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// The methods Stored tell package savepoint how a state is written.

func storedState[T any](d stateDeclaration, migrations []Migration[T]) (stored.State[T], error) {
	c, err := statecodec.Versioned(d.version, migrations)
	if err == nil {
		err = d.ttl.check()
	}
	d.typ, d.migrates = c.Name, c.Migrates
	return stored.State[T]{Descriptor: d.descriptor(), Values: c}, err
}

// Stored is for package savepoint.
func (d ValueStateDescriptor[T]) Stored() (stored.State[T], error) {
	return storedState(stateDeclaration{name: d.Name, kind: holdfastv1.StateKind_STATE_KIND_VALUE, version: d.TypeVersion, ttl: d.TTL}, d.Migrations)
}

// Stored is for package savepoint.
func (d ListStateDescriptor[T]) Stored() (stored.State[T], error) {
	return storedState(stateDeclaration{name: d.Name, kind: holdfastv1.StateKind_STATE_KIND_LIST, version: d.TypeVersion, ttl: d.TTL}, d.Migrations)
}

// Stored is for package savepoint.
func (d ReducingStateDescriptor[T]) Stored() (stored.State[T], error) {
	return storedState(stateDeclaration{name: d.Name, kind: holdfastv1.StateKind_STATE_KIND_REDUCING, version: d.TypeVersion, ttl: d.TTL}, d.Migrations)
}

// Stored is for package savepoint: the values are the accumulators.
func (d AggregatingStateDescriptor[IN, ACC, OUT]) Stored() (stored.State[ACC], error) {
	return storedState(stateDeclaration{name: d.Name, kind: holdfastv1.StateKind_STATE_KIND_AGGREGATING, version: d.TypeVersion, ttl: d.TTL}, d.Migrations)
}

// Stored is for package savepoint.
func (d MapStateDescriptor[K, V]) Stored() (stored.MapState[K, V], error) {
	keys, err := statecodec.New[K]()
	if err != nil {
		return stored.MapState[K, V]{}, err
	}
	s, err := storedState(stateDeclaration{name: d.Name, kind: holdfastv1.StateKind_STATE_KIND_MAP, keyType: keys.Name, version: d.TypeVersion, ttl: d.TTL}, d.Migrations)
	return stored.MapState[K, V]{State: s, Keys: keys}, err
}

// Stored is for package savepoint.
func (d OperatorListStateDescriptor[T]) Stored() (stored.OperatorState[T], error) {
	c, err := statecodec.Versioned(d.TypeVersion, d.Migrations)
	return stored.OperatorState[T]{
		Descriptor: &holdfastv1.OperatorStateDescriptor{Name: d.Name, Type: c.Name, TypeVersion: d.TypeVersion, Migrates: c.Migrates}, Values: c,
	}, err
}

// Stored is for package savepoint.
func (d BroadcastStateDescriptor[K, V]) Stored() (stored.BroadcastState[K, V], error) {
	keys, err := statecodec.New[K]()
	if err != nil {
		return stored.BroadcastState[K, V]{}, err
	}
	values, err := statecodec.Versioned(d.TypeVersion, d.Migrations)
	return stored.BroadcastState[K, V]{Keys: keys, OperatorState: stored.OperatorState[V]{
		Descriptor: &holdfastv1.OperatorStateDescriptor{
			Name: d.Name, Mode: holdfastv1.OperatorStateMode_OPERATOR_STATE_MODE_BROADCAST,
			Type: values.Name, MapKeyType: keys.Name, TypeVersion: d.TypeVersion, Migrates: values.Migrates,
		}, Values: values,
	}}, err
}
