package keyedstate

import (
	"errors"

	"github.com/holdfast-io/holdfast/internal/statevalue"
)

// Every backend combines a stored value, an op and the op's operand into a new stored value. All backends use the same functions,
// so a key has the same value wherever it is kept. The functions live in internal/statevalue, because the client's working copy
// needs them too. This file wraps the functions for backends, with the errors of this package.
//
// A stored value has the form that Get returns. With a TTL, a timestamp precedes the value, or each element of a list or entry of a
// map (docs/internals/protocol.md, 5.10). An empty list or map is not stored; its key is absent.

// `rules` returns the part of the configuration that package statevalue needs.
func (c *StateConfig) rules() statevalue.State {
	return statevalue.State{Kind: c.Kind, Type: c.Type, TTLMs: c.TTLMs}
}

// CheckOperand validates an operand by itself. An operand that passes can be combined with any value of the state. Errors: ErrMalformed,
// ErrTypeMismatch.
func (c *StateConfig) CheckOperand(op Op, operand []byte) error {
	_, err := c.checkOperand(op, operand)
	return err
}

// checkOperand is like CheckOperand, and also returns how many bytes the operand can add to a stored value, including TTL
// timestamps.
func (c *StateConfig) checkOperand(op Op, operand []byte) (size int, err error) {
	size, err = c.rules().CheckOperand(op, operand)
	switch {
	case err == nil:
		return size, nil
	case errors.Is(err, statevalue.ErrType), errors.Is(err, statevalue.ErrSize):
		return 0, wrapf(ErrTypeMismatch, "state %d: %v", c.ID, err)
	}
	return 0, wrapf(ErrMalformed, "state %d: %v", c.ID, err)
}

// CheckStored validates a stored value that comes from a snapshot. Errors: ErrMalformed.
func (c *StateConfig) CheckStored(stored []byte) error {
	if err := c.rules().CheckStored(stored); err != nil {
		return wrapf(ErrMalformed, "state %d: %v", c.ID, err)
	}
	return nil
}

// Combine applies an op to the old stored value, appends the result to dst, and returns the longer slice. See
// [statevalue.State.Combine] for the arguments.
func (c *StateConfig) Combine(dst []byte, op Op, old []byte, found bool, operand []byte, nowMs int64) (value []byte, kept bool, err error) {
	if value, kept, err = c.rules().Combine(dst, op, old, found, operand, nowMs); err != nil {
		return value, false, wrapf(ErrMalformed, "state %d: %v", c.ID, err)
	}
	return value, kept, nil
}

// Fold merges two successive ops on the same key into one with the same effect, if such an op exists. See [statevalue.State.Fold].
func (c *StateConfig) Fold(dst []byte, op1 Op, first []byte, op2 Op, second []byte) (op Op, operand []byte, ok bool) {
	return c.rules().Fold(dst, op1, first, op2, second)
}

// Live returns the part of a stored value that has not expired at nowMs. See [statevalue.State.Live].
func (c *StateConfig) Live(dst, stored []byte, nowMs int64) (value []byte, found bool) {
	return c.rules().Live(dst, stored, nowMs)
}

// AnyExpired reports whether a part of a stored value has expired.
func (c *StateConfig) AnyExpired(stored []byte, nowMs int64) bool {
	return c.rules().AnyExpired(stored, nowMs)
}

// Visible is like Live, but returns what a reader sees. With ReturnExpired, that includes expired data that has not been cleaned up
// yet.
func (c *StateConfig) Visible(dst, stored []byte, nowMs int64) (value []byte, found bool) {
	if c.ReturnExpired {
		return stored, true
	}
	return c.Live(dst, stored, nowMs)
}

// Plain reports whether a state holds single values without a TTL, so that ops on the state need not decode lists, maps or
// timestamps.
func (c *StateConfig) Plain() bool { return c.Kind == KindValue && c.TTLMs == 0 }

// Grows reports whether the length of a value after op depends on the value's previous length.
func Grows(op Op) bool { return op == OpAppend || op == OpMapPut }

// Merge is like StateConfig.Combine for a plain value without a TTL. It appends the key's new value to dst, and reports whether the
// key still has a value. The parameter `old` is the previous value, if one was found.
func Merge(typ Type, op Op, dst, old []byte, found bool, operand []byte) (value []byte, exists bool) {
	switch {
	case op == OpDelete:
		return dst, false
	case op == OpPut || !found:
		return append(dst, operand...), true
	}
	at := len(dst)
	dst = append(dst, old...)
	statevalue.CombineNumber(typ, op, dst[at:], operand)
	return dst, true
}
