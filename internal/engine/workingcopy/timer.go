package workingcopy

import (
	"cmp"
	"encoding/binary"
	"strings"
)

// timerMagic, a time, the length of the key, the key and a name are the key of a timer (docs/protocol.md, 15.6).
const (
	timerMagic  = "\xff\xfeHFT\xcb\x2e\x91"
	timerLength = len(timerMagic) + 8
	timerHead   = timerLength + 2
)

// Timer is one entry of a timer state.
type Timer struct {
	// Group is the key group, of a co-partitioned store.
	Group uint32
	raw   string
}

// timerBlock is for how many bytes of timers memory is taken at a time.
const timerBlock = 16 << 10

// NewTimer returns a timer for a time in ms since 1970 and an encoded key.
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

// readTimer returns the timer with a key of the host.
func readTimer(group uint32, raw string) (t Timer, ok bool) {
	t = Timer{group, raw}
	return t, len(raw) >= timerHead && raw[:len(timerMagic)] == timerMagic && len(raw) >= timerHead+t.keyLength()
}

// Time returns the time for which the timer is set, in ms since 1970.
func (t Timer) Time() int64 {
	return int64(binary.BigEndian.Uint64([]byte(t.raw[len(timerMagic):timerLength])) ^ 1<<63)
}

func (t Timer) keyLength() int { return int(t.raw[timerLength])<<8 | int(t.raw[timerLength+1]) }

// Size returns how many bytes it has, with its key and name.
func (t Timer) Size() int { return len(t.raw) }

// Key returns the encoded key.
func (t Timer) Key() string { return t.raw[timerHead : timerHead+t.keyLength()] }

// Name returns the name that distinguishes timers of the same key and time.
func (t Timer) Name() string { return t.raw[timerHead+t.keyLength():] }

// compare returns the order in which timers fire.
func (t Timer) compare(u Timer) int {
	if c := strings.Compare(t.raw, u.raw); c != 0 {
		return c
	}
	return cmp.Compare(t.Group, u.Group)
}
