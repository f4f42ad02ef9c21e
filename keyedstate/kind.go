package keyedstate

import "github.com/holdfast-io/holdfast/internal/statevalue"

// Kind is a state's kind, with only the distinctions that matter to the operations. Reducing and aggregating states are KindValue
// here.
type Kind = statevalue.Kind

// These are the kinds of state. docs/internals/protocol.md, 5.9, describes the encoding of lists and maps.
const (
	KindValue = statevalue.Value
	KindList  = statevalue.List
	KindMap   = statevalue.Map
)

// Type is a state's declared type, with only the distinctions that matter to the operations.
type Type = statevalue.Type

// The types. Values of TypeInt64 and TypeFloat64 states are 8 bytes.
const (
	TypeOther   = statevalue.Other   // opaque bytes
	TypeInt64   = statevalue.Int64   // little endian two's complement
	TypeFloat64 = statevalue.Float64 // IEEE 754 bits, little endian
)

// MaxTTLMs is the longest TTL, in ms. A longer TTL is reduced to this value.
const MaxTTLMs = 10 * 365 * 24 * 3_600_000
