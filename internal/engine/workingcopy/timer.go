package workingcopy

import (
	"cmp"
	"encoding/binary"
	"strings"
)

// The key of a timer consists of timerMagic, the time, the length of the record key, that key, and a name (docs/internals/protocol.md, 15.6).
const (
	timerMagic  = "\xff\xfeHFT\xcb\x2e\x91"
	timerLength = len(timerMagic) + 8
	timerHead   = timerLength + 2
)

// Timer is one entry of a timer state.
type Timer struct {
	// Group is the key group, in a co-partitioned store.
	Group uint32
	raw   string
}

// timerBlock is how many bytes are allocated for timers at a time.
const timerBlock = 16 << 10

// NewTimer returns a timer for the given encoded key. `time` is in ms since 1970.
func (s *Store) NewTimer(group uint32, time int64, key []byte, name string) Timer {
	var head [timerHead]byte
	copy(head[:], timerMagic)
	binary.BigEndian.PutUint64(head[len(timerMagic):], uint64(time)^1<<63)
	binary.BigEndian.PutUint16(head[timerLength:], uint16(len(key)))
	b := &s.timerBytes
	if size := timerHead + len(key) + len(name); b.Cap()-b.Len() < size {
		b.Reset()
		b.Grow(max(size, timerBlock))
	}
	from := b.Len()
	b.Write(head[:])
	b.Write(key)
	b.WriteString(name)
	return Timer{group, b.String()[from:]}
}

// readTimer decodes a timer from the key under which the host stores the timer.
func readTimer(group uint32, raw string) (t Timer, ok bool) {
	t = Timer{group, raw}
	return t, len(raw) >= timerHead && raw[:len(timerMagic)] == timerMagic && len(raw) >= timerHead+t.keyLength()
}

// Time returns the time for which the timer is set, in ms since 1970.
func (t Timer) Time() int64 {
	return int64(binary.BigEndian.Uint64([]byte(t.raw[len(timerMagic):timerLength])) ^ 1<<63)
}

func (t Timer) keyLength() int { return int(t.raw[timerLength])<<8 | int(t.raw[timerLength+1]) }

// Size returns the size of the timer in bytes, including its key and name.
func (t Timer) Size() int { return len(t.raw) }

// Key returns the encoded key.
func (t Timer) Key() string { return t.raw[timerHead : timerHead+t.keyLength()] }

// Name returns the name that distinguishes timers of the same key and time.
func (t Timer) Name() string { return t.raw[timerHead+t.keyLength():] }

// `compare` orders timers by when they fire.
func (t Timer) compare(u Timer) int {
	if c := strings.Compare(t.raw, u.raw); c != 0 {
		return c
	}
	return cmp.Compare(t.Group, u.Group)
}
