package keyedstate

import (
	"encoding/binary"
	"fmt"
	"math"

	"github.com/cespare/xxhash/v2"
)

// Timers are keys without values in a state of their own. The key of a timer has this permanent format:
//
//	timerMagic | time XOR 1<<63, uint64 big endian | length of the key, uint16 big endian | the key | name
//
// Timers therefore sort by time in byte order. A timer has the key group of the key that it contains.
const (
	timerMagic = "\xff\xfeHFT\xcb\x2e\x91"
	// TimerTimeEnd is the offset in a timer's key at which the time field ends.
	TimerTimeEnd = len(timerMagic) + 8
	timerKeyAt   = TimerTimeEnd + 2
)

var timerMagicWord = binary.LittleEndian.Uint64([]byte(timerMagic))

// Timer is the decoded key of a timer.
type Timer struct {
	TimeMs int64 // since 1970
	// Key is the key for which the timer is set, in the same encoding as in the other states.
	Key []byte
	// Name tells timers of one key and time apart.
	Name []byte
}

// TimerKey appends the encoded key of t to dst. t.Key must be at most 64 KiB long.
func TimerKey(dst []byte, t Timer) []byte {
	dst = TimerFrom(dst, t.TimeMs)
	dst = binary.BigEndian.AppendUint16(dst, uint16(len(t.Key)))
	return append(append(dst, t.Key...), t.Name...)
}

// TimerFrom appends to dst a key that sorts before all timers at timeMs, and after all earlier timers.
func TimerFrom(dst []byte, timeMs int64) []byte {
	return binary.BigEndian.AppendUint64(append(dst, timerMagic...), uint64(timeMs)^1<<63)
}

// SplitTimer decodes the key of a timer without copying it. ok is false for any other key.
func SplitTimer(key []byte) (t Timer, ok bool) {
	if len(key) < timerKeyAt || binary.LittleEndian.Uint64(key) != timerMagicWord {
		return Timer{}, false
	}
	n := timerKeyAt + int(binary.BigEndian.Uint16(key[TimerTimeEnd:]))
	if len(key) < n {
		return Timer{}, false
	}
	return Timer{int64(binary.BigEndian.Uint64(key[len(timerMagic):]) ^ 1<<63), key[timerKeyAt:n], key[n:]}, true
}

// TimerTime returns the time in the key of a timer, in ms since 1970.
func TimerTime(key string) int64 {
	return int64(binary.BigEndian.Uint64([]byte(key[len(timerMagic):TimerTimeEnd])) ^ 1<<63)
}

// CheckTimers validates the operations on a timer state. Each operation must either set a timer, without a value, or delete one.
// Errors: ErrMalformed.
func CheckTimers(ops []byte, keyLengths []uint32, keys []byte, values int) error {
	if values > 0 {
		return wrapf(ErrMalformed, "timers must have no values, got %d bytes", values)
	}
	for i, n := range keyLengths {
		if _, ok := SplitTimer(keys[:n]); !ok {
			return wrapf(ErrMalformed, "key %d is not a valid timer", i)
		}
		if op := ops[i]; op != OpPut && op != OpDelete {
			return wrapf(ErrMalformed, "op %d on a timer; expected PUT or DELETE", op)
		}
		keys = keys[n:]
	}
	return nil
}

// timerHash returns the hash of a timer. The high half comes from the key that the timer is set for, and the low half from the
// whole encoded timer.
func timerHash(hash uint64, key []byte) uint64 {
	if t, ok := SplitTimer(key); ok {
		return hash&math.MaxUint32 | xxhash.Sum64(t.Key)&^math.MaxUint32
	}
	return hash
}

// String formats the timer for messages.
func (t Timer) String() string {
	return fmt.Sprintf("%d %s %q", t.TimeMs, ShowKey(t.Key), t.Name)
}
