package keyedstate

import "github.com/holdfast-io/holdfast/internal/statevalue"

// Op is one operation of a Section. The numbers are also used in the wire enum and in the log, and never change.
type Op = statevalue.Op

// The operations. ADD, MIN and MAX are defined for TypeInt64 (ADD wraps around) and TypeFloat64; on an absent key the operand
// becomes the value. APPEND is defined for KindList, and the last two operations for KindMap.
const (
	OpPut       = statevalue.OpPut
	OpDelete    = statevalue.OpDelete
	OpAdd       = statevalue.OpAdd
	OpMin       = statevalue.OpMin
	OpMax       = statevalue.OpMax
	OpAppend    = statevalue.OpAppend
	OpMapPut    = statevalue.OpMapPut
	OpMapDelete = statevalue.OpMapDelete
	// OpStored sets a list or map in its stored form, with timestamps. This op never comes from a client.
	OpStored = statevalue.OpStored
)
