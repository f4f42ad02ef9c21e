// Package statecodec holds the types through which state descriptors tell package savepoint how a state is encoded. Released
// signatures name this import path, so the types stay here. The codecs themselves are in internal/engine/statecodec.
package statecodec

import (
	"github.com/holdfast-io/holdfast/internal/engine/statecodec"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Migration converts values of an older version of a type to T.
type Migration[T any] = statecodec.Migration[T]

// State is a declared state and how its values, or its elements, are written.
type State[T any] struct {
	Descriptor *holdfastv1.StateDescriptor
	Values     statecodec.Codec[T]
}

// MapState is State for maps.
type MapState[K, V any] struct {
	State[V]
	Keys statecodec.Codec[K]
}

// OperatorState is State for operator state.
type OperatorState[T any] struct {
	Descriptor *holdfastv1.OperatorStateDescriptor
	Values     statecodec.Codec[T]
}

// BroadcastState is OperatorState for maps.
type BroadcastState[K, V any] struct {
	OperatorState[V]
	Keys statecodec.Codec[K]
}
