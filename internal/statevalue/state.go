package statevalue

import (
	"errors"
	"fmt"
)

// Kind is the kind of a state, with only the distinctions that matter to ops. Reducing and aggregating states are Value.
type Kind uint8

// The kinds of state. Snapshots store these numbers.
const (
	Value Kind = 0
	List  Kind = 1
	Map   Kind = 2
)

// Type is the declared type of a state, with only the distinctions that matter to ops. For a list or a map, Type is the type of the
// elements or values.
type Type uint8

// The types. Snapshots store these numbers.
const (
	Other   Type = 0
	Int64   Type = 1
	Float64 Type = 2
)

// Numeric reports whether ADD, MIN and MAX are defined for the type.
func (t Type) Numeric() bool { return t == Int64 || t == Float64 }

// Fits reports whether bytes can be a value of the type.
func (t Type) Fits(value []byte) bool { return !t.Numeric() || len(value) == NumberBytes }

// `size` returns the length of every value of the type, or 0 if the length varies.
func (t Type) size() int {
	if t.Numeric() {
		return NumberBytes
	}
	return 0
}

// Op is an operation on a key. The numbers are the same as in FlushOp.
type Op = byte

// The operations.
const (
	OpPut       Op = 1
	OpDelete    Op = 2
	OpAdd       Op = 3
	OpMin       Op = 4
	OpMax       Op = 5
	OpAppend    Op = 6
	OpMapPut    Op = 7
	OpMapDelete Op = 8
	// OpStored sets a list or map in its stored form, including timestamps. Clients never send this op.
	OpStored Op = 64
)

// ErrType means that an op is not defined for the kind and type of a state.
var ErrType = errors.New("wrong kind or type")

// State holds the kind, type and TTL that are needed to interpret a stored value.
//
// A stored value has the form that Get returns. With a TTL, a timestamp precedes the value, or each element of a list or entry of a
// map. An empty list or map is not stored, so its key is absent.
type State struct {
	Kind Kind
	Type Type
	// TTLMs is 0 if the state has no TTL.
	TTLMs int64
}

// CheckOperand validates an operand by itself, and returns the most bytes that the operand can add to a stored value, including
// timestamps. An operand that passes can be combined with any value of the state. Errors: ErrMalformed, ErrType, ErrSize.
func (s State) CheckOperand(op Op, operand []byte) (size int, err error) {
	size = len(operand)
	switch {
	case (op < OpPut || op > OpMapDelete) && op != OpStored:
		return 0, fmt.Errorf("%w: unknown op %d", ErrMalformed, op)
	case op == OpDelete && size != 0:
		return 0, fmt.Errorf("%w: a DELETE must have no value, got a value of %d bytes", ErrMalformed, size)
	case op == OpDelete:
		return 0, nil
	case !s.Allows(op):
		return 0, fmt.Errorf("%w: the state's kind and type do not support the op %d", ErrType, op)
	case s.Kind == Value && s.Type.Numeric() && size != NumberBytes:
		return 0, fmt.Errorf("%w: a number must have 8 bytes, got %d bytes", ErrSize, size)
	}
	n := 1
	switch {
	case op == OpStored:
		return size, s.CheckStored(operand)
	case op == OpMapDelete:
		_, err = CheckKeys(operand)
		size, n = 0, 0
	case s.Kind == Map:
		n, err = CheckMap(operand, false, s.Type.size())
	case s.Kind == List:
		n, err = CheckList(operand, false, s.Type.size())
	}
	if err != nil {
		return 0, err
	}
	if s.TTLMs > 0 {
		size += n * TimeBytes
	}
	return size, nil
}

// Allows reports whether the state's kind and type support an op other than DELETE.
func (s State) Allows(op Op) bool {
	switch op {
	case OpPut:
		return true
	case OpAdd, OpMin, OpMax:
		return s.Kind == Value && s.Type.Numeric()
	case OpAppend:
		return s.Kind == List
	case OpStored:
		return s.Kind != Value
	case OpMapPut, OpMapDelete:
		return s.Kind == Map
	}
	return false
}

// CheckStored checks a stored value that comes from a snapshot. Errors: ErrMalformed, ErrSize.
func (s State) CheckStored(stored []byte) error {
	var err error
	n, timed := 1, s.TTLMs > 0
	switch s.Kind {
	case List:
		n, err = CheckList(stored, timed, s.Type.size())
	case Map:
		n, err = CheckMap(stored, timed, s.Type.size())
	default:
		want := s.Type.size()
		if timed {
			if _, stored, err = Time(stored); err != nil {
				break
			}
		}
		if want > 0 && len(stored) != want {
			return fmt.Errorf("%w: a number must have 8 bytes, got %d bytes", ErrSize, len(stored))
		}
	}
	if err != nil {
		return err
	}
	if n == 0 {
		return fmt.Errorf("%w: an empty list or map is not a valid stored value", ErrMalformed)
	}
	return nil
}

// Combine applies an op to the old stored value, appends the result to dst, and returns the longer slice. `found` says whether the
// key had a value. `kept` is false if the key has no value afterwards. nowMs is the time of the op: expired data counts as absent,
// and new data gets this timestamp. dst must not share memory with the old value or the operand, and the operand must have passed
// CheckOperand. ErrMalformed means that the old value is not of the state's kind.
func (s State) Combine(dst []byte, op Op, old []byte, found bool, operand []byte, nowMs int64) (value []byte, kept bool, err error) {
	if op == OpDelete {
		return dst, false, nil
	}
	if !found {
		old = nil
	}
	from, t := len(dst), TTL{Ms: s.TTLMs, NowMs: nowMs}
	switch {
	case s.Kind == Value:
		value, err = s.combineValue(dst, op, old, found, operand, t)
		if err != nil {
			return value, false, err
		}
		return value, true, nil
	case op == OpStored:
		value = append(dst, operand...)
	case op == OpPut && s.Kind == List:
		value, err = StampList(dst, operand, t)
	case op == OpPut:
		value, err = StampMap(dst, operand, t)
	case op == OpAppend:
		value, err = AppendList(dst, old, operand, t)
	case op == OpMapPut:
		value, err = MergeMap(dst, old, operand, t)
	default:
		value, err = RemoveKeys(dst, old, operand, t)
	}
	if err != nil {
		return value, false, err
	}
	return value, len(value) > from, nil
}

// combineValue is like Combine, for a single value.
func (s State) combineValue(dst []byte, op Op, old []byte, found bool, operand []byte, t TTL) ([]byte, error) {
	if t.Ms > 0 {
		dst = AppendTime(dst, t.NowMs)
	}
	if op == OpPut || !found {
		return append(dst, operand...), nil
	}
	if t.Ms > 0 {
		at, rest, err := Time(old)
		if err != nil {
			return dst, err
		}
		if t.Expired(at) {
			return append(dst, operand...), nil
		}
		old = rest
	}
	if len(old) != NumberBytes || len(operand) != NumberBytes {
		return dst, ErrSize
	}
	dst = append(dst, old...)
	CombineNumber(s.Type, op, dst[len(dst)-NumberBytes:], operand)
	return dst, nil
}

// Live returns the part of a stored value that has not expired at nowMs: the stored value itself if nothing has expired, or else
// the remainder appended to dst. `found` is false if nothing remains. Malformed data never expires.
func (s State) Live(dst, stored []byte, nowMs int64) (value []byte, found bool) {
	if s.TTLMs == 0 || !s.AnyExpired(stored, nowMs) {
		return stored, true
	}
	t := TTL{Ms: s.TTLMs, NowMs: nowMs}
	from := len(dst)
	var err error
	switch s.Kind {
	case List:
		dst, err = LiveList(dst, stored, t)
	case Map:
		dst, err = LiveMap(dst, stored, t)
	default:
		return nil, false
	}
	if err != nil {
		return stored, true
	}
	return dst[from:], len(dst) > from
}

// AnyExpired reports whether any part of a stored value has expired.
func (s State) AnyExpired(stored []byte, nowMs int64) bool {
	t := TTL{Ms: s.TTLMs, NowMs: nowMs}
	for len(stored) > 0 {
		var at int64
		var err error
		switch s.Kind {
		case List:
			var e Element
			e, stored, err = NextElement(stored, true)
			at = e.TimeMs
		case Map:
			var e Entry
			e, stored, err = NextEntry(stored, true)
			at = e.TimeMs
		default:
			at, _, err = Time(stored)
			stored = nil
		}
		if err != nil {
			return false
		}
		if t.Expired(at) {
			return true
		}
	}
	return false
}
