package statecodec

import (
	"bytes"
	"hash/maphash"
	"reflect"
)

const (
	// cacheSlots is the maximum number of values in a cache, and cacheBytes is the maximum total size of their encodings.
	cacheSlots = 1024
	cacheBytes = 1 << 20
	// After mostMisses misses in a row, the next restingReads reads skip the cache.
	mostMisses, restingReads = 2 * cacheSlots, 16 * cacheSlots
)

// A `cache` holds decoded values, keyed by their encodings. Because lookups are by content, entries never become stale, so undo,
// expiry and eviction can ignore the cache.
type cache[T any] struct {
	seed  maphash.Seed
	slots []cached[T]
	bytes int
	// `misses` counts the reads since the last hit.
	misses int
	copier[T]
}

type cached[T any] struct {
	encoded []byte
	value   T
	// `shares` is set if a shallow copy of the value would share mutable memory with the original.
	shares bool
	// `missed` is the hash of the last value that was looked up in this slot and not found.
	missed uint64
}

// Cached returns a codec that caches frequently decoded JSON values. Each caller still gets its own copy of a value. Set `rereads`
// if a written value is usually read next, as in a value state. The codec is not safe for concurrent use.
func Cached[T any](c Codec[T], rereads bool) Codec[T] {
	t := reflect.TypeFor[T]()
	if c.Name != "json" || len(c.Migrates) > 0 || !copyable(t, nil) {
		return c
	}
	recent := &cache[T]{seed: maphash.MakeSeed(), copier: newCopier[T]()}
	encode, decode := c.Encode, c.Decode
	c.Decode = func(b []byte) (T, error) {
		recent.misses = (recent.misses + 1) % (mostMisses + restingReads)
		if recent.misses > mostMisses {
			return decode(b)
		}
		slot, hash := recent.slot(b)
		if len(b) > 0 && bytes.Equal(slot.encoded, b) {
			recent.misses = 0
			if !slot.shares {
				return slot.value, nil
			}
			recent.copy(&slot.value)
			return *recent.room, nil
		}
		v, err := decode(b)
		if err == nil && slot.missed == hash { // cache a value only on its second miss, so that values read only once do not evict the others
			recent.put(slot, b, &v)
		}
		slot.missed = hash
		return v, err
	}
	if rereads && roundTrips(t) {
		c.Encode = func(dst []byte, v T) ([]byte, error) {
			out, err := encode(dst, v)
			if b := out[len(dst):]; err == nil && !mayHaveReplacements(b) {
				slot, _ := recent.slot(b)
				recent.put(slot, b, &v)
			}
			return out, err
		}
	}
	return c
}

// mayHaveReplacements reports whether the JSON in b may contain U+FFFD, escaped or not, in place of bytes that were not UTF-8.
func mayHaveReplacements(b []byte) bool {
	return bytes.IndexByte(b, '\\') >= 0 || bytes.IndexByte(b, "\uFFFD"[0]) >= 0
}

func (c *cache[T]) slot(encoded []byte) (*cached[T], uint64) {
	if c.slots == nil {
		c.slots = make([]cached[T], cacheSlots)
	}
	hash := maphash.Bytes(c.seed, encoded)
	return &c.slots[hash%cacheSlots], hash
}

func (c *cache[T]) put(slot *cached[T], encoded []byte, v *T) {
	if len(encoded) > cacheBytes/2 {
		return
	}
	if len(encoded) > cap(slot.encoded) && c.bytes+len(encoded) > cacheBytes {
		clear(c.slots)
		c.bytes = 0
	}
	c.bytes -= cap(slot.encoded)
	slot.encoded, slot.shares = append(slot.encoded[:0], encoded...), c.copy(v)
	slot.value = *c.room
	c.bytes += cap(slot.encoded)
}
