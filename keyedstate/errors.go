package keyedstate

import (
	"errors"
	"fmt"
	"strconv"
	"unicode/utf8"
)

// These are the sentinel errors. Match them with errors.Is; the error text gives the details. Each of these errors means "not
// applied". The errors depend only on the stored state and the input, so every replica returns the same error.
var (
	// ErrUnknownState means that the space has no state with that id.
	ErrUnknownState = errors.New("keyed: unknown state")
	// ErrMalformed means that the input contradicts itself or the space's configuration (lengths that do not add up, an unknown op,
	// a foreign key group).
	ErrMalformed = errors.New("keyed: malformed input")
	// ErrTypeMismatch means that the state's type does not allow an op or a value.
	ErrTypeMismatch = errors.New("keyed: type mismatch")
	// ErrKeyTooLarge means that a key exceeds SpaceConfig.MaxKeyBytes.
	ErrKeyTooLarge = errors.New("keyed: key too large")
	// ErrValueTooLarge means that a value exceeds SpaceConfig.MaxValueBytes. For a list or a map that would grow too large, the
	// error is a *ValueTooLargeError.
	ErrValueTooLarge = errors.New("keyed: value too large")
	// ErrStateTooLarge means that the flush would leave a state above StateConfig.MaxBytes. The error is a *StateTooLargeError.
	ErrStateTooLarge = errors.New("keyed: state too large")
	// ErrTableFull means that one key group of one state would exceed 512 MiB, counting 12 bytes of overhead for each entry.
	ErrTableFull = errors.New("keyed: key group full")
)

// StateTooLargeError says which state a refused flush would have made too large. errors.Is(err, ErrStateTooLarge) is true for this
// error.
type StateTooLargeError struct {
	StateID uint32
	Bytes   int64 // the size of keys + values if the flush had been applied
	Limit   int64 // StateConfig.MaxBytes
}

// Error implements error.
func (e *StateTooLargeError) Error() string {
	return fmt.Sprintf("%v: state %d would hold %d bytes, limit %d", ErrStateTooLarge, e.StateID, e.Bytes, e.Limit)
}

// Unwrap returns ErrStateTooLarge.
func (e *StateTooLargeError) Unwrap() error { return ErrStateTooLarge }

// ValueTooLargeError says which list, map or value with a TTL a refused flush would have made too large. errors.Is(err,
// ErrValueTooLarge) is true for this error.
type ValueTooLargeError struct {
	StateID  uint32
	KeyBytes int // length of the key
	// Key is the key in readable form, or "" if the key is unknown.
	Key   string
	Bytes int // the size that the value would have had
	Limit int // SpaceConfig.MaxValueBytes
}

// Error implements error.
func (e *ValueTooLargeError) Error() string {
	return fmt.Sprintf("%v: state %d, a key of %d bytes would have a value of %d bytes, limit %d", ErrValueTooLarge, e.StateID, e.KeyBytes, e.Bytes, e.Limit)
}

// Unwrap returns ErrValueTooLarge.
func (e *ValueTooLargeError) Unwrap() error { return ErrValueTooLarge }

// wrapf returns an error that matches `sentinel` and includes the formatted detail.
func wrapf(sentinel error, format string, args ...any) error {
	return fmt.Errorf("%w: %s", sentinel, fmt.Sprintf(format, args...))
}

// Refusal reports whether an error of Apply means that the batch was invalid and the state is unchanged.
func Refusal(err error) bool {
	for _, e := range []error{ErrUnknownState, ErrMalformed, ErrTypeMismatch, ErrKeyTooLarge, ErrValueTooLarge, ErrStateTooLarge, ErrTableFull} {
		if errors.Is(err, e) {
			return true
		}
	}
	return false
}

// shownKey is how many bytes of a key appear in messages.
const shownKey = 64

// ShowKey formats an encoded key for messages: text is shown unchanged, and other bytes in hex. For a timer it shows the key that
// the timer is set for.
func ShowKey(key []byte) string {
	if t, ok := SplitTimer(key); ok {
		key = t.Key
	}
	if len(key) > shownKey {
		key = key[:shownKey]
	}
	if utf8.Valid(key) {
		return strconv.Quote(string(key))
	}
	return fmt.Sprintf("%x", key)
}
