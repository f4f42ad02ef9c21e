// Package statecodec holds the types through which state descriptors tell package savepoint how a state is encoded. Released
// signatures name this import path, so the types stay here. The codecs themselves are in internal/engine/statecodec.
package statecodec

import (
	"github.com/holdfast-io/holdfast/internal/engine/statecodec"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Migration converts values of an older version of a type to T.
type Migration[T any] = statecodec.Migration[T]

// State is a declared state together with the codec of its values or elements.
type State[T any] struct {
	Descriptor *holdfastv1.StateDescriptor
	Values     statecodec.Codec[T]
}

// MapState is a declared map state together with the codecs of its keys and values.
type MapState[K, V any] struct {
	State[V]
	Keys statecodec.Codec[K]
}

// OperatorState is a declared operator list state together with the codec of its elements.
type OperatorState[T any] struct {
	Descriptor *holdfastv1.OperatorStateDescriptor
	Values     statecodec.Codec[T]
}

// BroadcastState is a declared broadcast state together with the codecs of its keys and values.
type BroadcastState[K, V any] struct {
	OperatorState[V]
	Keys statecodec.Codec[K]
}
