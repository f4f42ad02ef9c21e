package statecodec

import holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"

// State descriptors use these types to tell queries and package savepoint how a state is encoded.

// State is a declared state together with the codec of its values or elements.
type State[T any] struct {
	Descriptor *holdfastv1.StateDescriptor
	Values     Codec[T]
}

// MapState is a declared map state together with the codecs of its keys and values.
type MapState[K, V any] struct {
	State[V]
	Keys Codec[K]
}

// OperatorState is a declared operator list state together with the codec of its elements.
type OperatorState[T any] struct {
	Descriptor *holdfastv1.OperatorStateDescriptor
	Values     Codec[T]
}

// BroadcastState is a declared broadcast state together with the codecs of its keys and values.
type BroadcastState[K, V any] struct {
	OperatorState[V]
	Keys Codec[K]
}
