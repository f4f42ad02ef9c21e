package keyedstate

import (
	"bytes"
	"encoding/binary"

	"github.com/cespare/xxhash/v2"
)

// A list or map that has outgrown one value is split into rows, which are separate keys of the same state. The key of each row
// begins with the key of the list or map, so the rows are adjacent in a scan and in the same key group. Package byentry works with
// these rows. The key of a row has this permanent format:
//
//	entryMagic | length of the key, uint16 big endian | the key | kind of row | which row
//
// A string key cannot begin with entryMagic, which is not valid UTF-8, and a numeric key is too short to be a row key. So only a
// key of raw bytes could be mistaken for a row, with a chance of 1 in 2^64.
const (
	entryMagic = "\xff\xfeHF\x9b\x1d\xc3\xe7"
	entryKeyAt = len(entryMagic) + 2

	// RowHead is the first row of a divided list or map. It marks that the key is stored by entry.
	RowHead byte = 0
	// RowEntry marks a row that holds map entries or list elements.
	RowEntry byte = 1

	// MaxRowSuffix is the most bytes that the key of a row adds to the key of the row's list or map.
	MaxRowSuffix = 1 << 10
)

var entryMagicWord = binary.LittleEndian.Uint64([]byte(entryMagic))

// RowPrefix appends the prefix that the keys of all rows of a list or map share.
func RowPrefix(dst, key []byte) []byte {
	dst = append(dst, entryMagic...)
	dst = binary.BigEndian.AppendUint16(dst, uint16(len(key)))
	return append(dst, key...)
}

// SplitRow splits a row key into its parts. ok is false for any other key.
func SplitRow(row []byte) (key []byte, kind byte, which []byte, ok bool) {
	if len(row) <= entryKeyAt || binary.LittleEndian.Uint64(row) != entryMagicWord {
		return nil, 0, nil, false
	}
	n := entryKeyAt + int(binary.BigEndian.Uint16(row[len(entryMagic):]))
	if len(row) <= n {
		return nil, 0, nil, false
	}
	return row[entryKeyAt:n], row[n], row[n+1:], true
}

// IsRow reports whether a key belongs to a row of a list or map.
func IsRow(key []byte) bool {
	_, _, _, ok := SplitRow(key)
	return ok
}

// BeforeRows returns a key that sorts immediately before all row keys.
func BeforeRows() []byte { return []byte(entryMagic) }

// BehindRows reports whether an ordinary key sorts after all rows.
func BehindRows(key []byte) bool { return string(key) > entryMagic }

// HasRowPrefix reports whether `row` is a row key of the list or map whose RowPrefix is `prefix`.
func HasRowPrefix(row, prefix []byte) bool {
	return bytes.HasPrefix(row, prefix) && len(row) > len(prefix)
}

// hashKey returns the hash of a key. The high half of the hash determines the key group, and the low half determines the slot in a
// table. For a row, the high half comes from the key of the row's list or map. For a timer, the high half comes from the key that
// the timer is set for.
func hashKey(key []byte) uint64 {
	hash := xxhash.Sum64(key)
	if len(key) > entryKeyAt && key[0] == entryMagic[0] {
		if of, _, _, ok := SplitRow(key); ok {
			return hash&(1<<32-1) | xxhash.Sum64(of)&^(1<<32-1)
		}
		return timerHash(hash, key)
	}
	return hash
}
