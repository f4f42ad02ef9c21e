package statecodec

import (
	"bytes"
	"hash/maphash"
	"reflect"
)

const (
	// cacheSlots is how many values a cache holds at most, and cacheBytes how large their encodings may be in all.
	cacheSlots = 1024
	cacheBytes = 1 << 20
)

// cache holds decoded values under their encodings. Since it is looked up by content, nothing in it ever becomes stale: undo, expiry and
// eviction need not know of it.
type cache[T any] struct {
	seed  maphash.Seed
	slots []cached[T]
	bytes int
	// unshare is nil if a copy of a T shares nothing that can be changed. room is where it works.
	unshare func(reflect.Value)
	room    *T
}

type cached[T any] struct {
	encoded []byte
	value   T
}

// Cached returns a codec that does not parse JSON again which it has recently read or written. Each caller still gets a value of its
// own. The codec is not safe for concurrent use.
func Cached[T any](c Codec[T]) Codec[T] {
	t := reflect.TypeFor[T]()
	if c.Name != "json" || len(c.Migrates) > 0 || !copyable(t, nil) {
		return c
	}
	recent := &cache[T]{seed: maphash.MakeSeed(), unshare: unsharer(t), room: new(T)}
	encode, decode := c.Encode, c.Decode
	c.Decode = func(b []byte) (T, error) {
		slot := recent.slot(b)
		if len(b) > 0 && bytes.Equal(slot.encoded, b) {
			return recent.copy(slot.value), nil
		}
		v, err := decode(b)
		if err == nil {
			recent.put(slot, b, v)
		}
		return v, err
	}
	if roundTrips(t) {
		c.Encode = func(dst []byte, v T) ([]byte, error) {
			out, err := encode(dst, v)
			if b := out[len(dst):]; err == nil && !mayHaveReplacements(b) {
				recent.put(recent.slot(b), b, v)
			}
			return out, err
		}
	}
	return c
}

// mayHaveReplacements reports whether JSON may have U+FFFD, escaped or not, in the place of bytes that were not UTF-8.
func mayHaveReplacements(b []byte) bool {
	return bytes.IndexByte(b, '\\') >= 0 || bytes.IndexByte(b, "\uFFFD"[0]) >= 0
}

func (c *cache[T]) slot(encoded []byte) *cached[T] {
	if c.slots == nil {
		c.slots = make([]cached[T], cacheSlots)
	}
	return &c.slots[maphash.Bytes(c.seed, encoded)%cacheSlots]
}

func (c *cache[T]) put(slot *cached[T], encoded []byte, v T) {
	if len(encoded) > cacheBytes/2 {
		return
	}
	if len(encoded) > cap(slot.encoded) && c.bytes+len(encoded) > cacheBytes {
		clear(c.slots)
		c.bytes = 0
	}
	c.bytes -= cap(slot.encoded)
	slot.encoded, slot.value = append(slot.encoded[:0], encoded...), c.copy(v)
	c.bytes += cap(slot.encoded)
}

// copy returns a value that is equal to v, and shares nothing with it that can be changed.
func (c *cache[T]) copy(v T) T {
	if c.unshare == nil {
		return v
	}
	*c.room = v
	c.unshare(reflect.ValueOf(c.room).Elem())
	return *c.room
}
