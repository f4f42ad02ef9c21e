// Package keygroup assigns keys to key groups, for the nodes and the Go engine. The formula must never change, because snapshots,
// checkpoints and rescaling depend on it.
package keygroup

import "github.com/cespare/xxhash/v2"

// Of returns the key group of a record's key.
func Of(key []byte, groups uint32) uint32 { return OfHash(xxhash.Sum64(key), groups) }

// OfHash scales the high half of a key's hash to a key group. The low half is left to the table inside the group, so that one hash
// serves both.
func OfHash(hash uint64, groups uint32) uint32 {
	return uint32((hash >> 32) * uint64(groups) >> 32)
}
