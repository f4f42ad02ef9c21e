package keyed

import "github.com/holdfast-io/holdfast/keyedstate"

// This file keeps the names under which release 0.1.0 exported the contents of package keyedstate. State backends that were written
// for that release use these names; new code imports package keyedstate.

type (
	// Section is keyedstate.Section.
	Section = keyedstate.Section
	// Values is keyedstate.Values.
	Values = keyedstate.Values
	// Page is keyedstate.Page.
	Page = keyedstate.Page
	// Cursor is keyedstate.Cursor.
	Cursor = keyedstate.Cursor
	// SpaceConfig is keyedstate.SpaceConfig.
	SpaceConfig = keyedstate.SpaceConfig
	// StateConfig is keyedstate.StateConfig.
	StateConfig = keyedstate.StateConfig
	// Batch is keyedstate.Batch.
	Batch = keyedstate.Batch
	// Undo is keyedstate.Undo.
	Undo = keyedstate.Undo
	// Index is keyedstate.Index.
	Index = keyedstate.Index
	// Kind is keyedstate.Kind.
	Kind = keyedstate.Kind
	// Type is keyedstate.Type.
	Type = keyedstate.Type
	// Op is keyedstate.Op.
	Op = keyedstate.Op
	// StateTooLargeError is keyedstate.StateTooLargeError.
	StateTooLargeError = keyedstate.StateTooLargeError
	// ValueTooLargeError is keyedstate.ValueTooLargeError.
	ValueTooLargeError = keyedstate.ValueTooLargeError
)

// Constants of package keyedstate.
const (
	KindValue            = keyedstate.KindValue
	KindList             = keyedstate.KindList
	KindMap              = keyedstate.KindMap
	TypeOther            = keyedstate.TypeOther
	TypeInt64            = keyedstate.TypeInt64
	TypeFloat64          = keyedstate.TypeFloat64
	MaxTTLMs             = keyedstate.MaxTTLMs
	OpPut                = keyedstate.OpPut
	OpDelete             = keyedstate.OpDelete
	OpAdd                = keyedstate.OpAdd
	OpMin                = keyedstate.OpMin
	OpMax                = keyedstate.OpMax
	OpAppend             = keyedstate.OpAppend
	OpMapPut             = keyedstate.OpMapPut
	OpMapDelete          = keyedstate.OpMapDelete
	ByHash               = keyedstate.ByHash
	MinIndex             = keyedstate.MinIndex
	DefaultMaxKeyBytes   = keyedstate.DefaultMaxKeyBytes
	DefaultMaxValueBytes = keyedstate.DefaultMaxValueBytes
	MaxNumGroups         = keyedstate.MaxNumGroups
)

// Errors of package keyedstate.
var (
	ErrUnknownState  = keyedstate.ErrUnknownState
	ErrMalformed     = keyedstate.ErrMalformed
	ErrTypeMismatch  = keyedstate.ErrTypeMismatch
	ErrKeyTooLarge   = keyedstate.ErrKeyTooLarge
	ErrValueTooLarge = keyedstate.ErrValueTooLarge
	ErrStateTooLarge = keyedstate.ErrStateTooLarge
	ErrTableFull     = keyedstate.ErrTableFull
)

// KeyGroup is keyedstate.KeyGroup.
func KeyGroup(key []byte, numGroups uint32) uint32 { return keyedstate.KeyGroup(key, numGroups) }

// HashKey is keyedstate.HashKey.
func HashKey(key []byte) uint64 { return keyedstate.HashKey(key) }

// Grows is keyedstate.Grows.
func Grows(op Op) bool { return keyedstate.Grows(op) }

// Refusal is keyedstate.Refusal.
func Refusal(err error) bool { return keyedstate.Refusal(err) }

// Merge is keyedstate.Merge.
func Merge(typ Type, op Op, dst, old []byte, found bool, operand []byte) (value []byte, exists bool) {
	return keyedstate.Merge(typ, op, dst, old, found, operand)
}
