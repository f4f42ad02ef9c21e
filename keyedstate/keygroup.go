package keyedstate

import "github.com/holdfast-io/holdfast/internal/keygroup"

// ByHash is passed in place of a key group to let the key's hash decide.
const ByHash int64 = -1

// KeyGroup returns the key group of a key among numGroups: the high 32 bits of xxhash64(key), seed 0, scaled by multiply-shift.
// This formula must never change, because snapshots, checkpoints and rescaling depend on it. A row of a list or map has the key
// group of its list or map (SplitRow), and a timer has the key group of the key that the timer is set for (SplitTimer).
func KeyGroup(key []byte, numGroups uint32) uint32 {
	return keygroup.OfHash(hashKey(key), numGroups)
}

// HashKey returns the hash of `key`, the same one that Batch.Hashes returns.
func HashKey(key []byte) uint64 { return hashKey(key) }

// GroupOf returns the key group for a hash from Batch or HashKey, relative to Start. The result is out of range for a key of another subtask.
func (c *SpaceConfig) GroupOf(hash uint64) int {
	return int(keygroup.OfHash(hash, c.NumGroups)) - int(c.Start)
}

// ForeignKey returns the error for a key whose key group belongs to another subtask.
func (c *SpaceConfig) ForeignKey(hash uint64) error {
	_, err := c.OwnGroup(hash)
	return err
}

// OwnGroup is like GroupOf, but returns ErrMalformed if the key does not belong to the subtask.
func (c *SpaceConfig) OwnGroup(hash uint64) (int, error) {
	g := keygroup.OfHash(hash, c.NumGroups)
	if g < c.Start || g >= c.End {
		return 0, wrapf(ErrMalformed, "a key of key group %d is outside the subtask's range [%d, %d)", g, c.Start, c.End)
	}
	return int(g - c.Start), nil
}

// namedGroup returns the directory index of the key group that a section names, or -1 if each key's hash determines that key's
// group.
func (c *SpaceConfig) namedGroup(keyGroup int64) (int, error) {
	switch {
	case !c.CoPartitioned && keyGroup == ByHash:
		return -1, nil
	case !c.CoPartitioned:
		return 0, wrapf(ErrMalformed, "key group %d is named, but the subtask is partitioned by hash", keyGroup)
	case keyGroup < int64(c.Start) || keyGroup >= int64(c.End):
		return 0, wrapf(ErrMalformed, "key group %d is outside the co-partitioned subtask's range [%d, %d)", keyGroup, c.Start, c.End)
	}
	return int(keyGroup - int64(c.Start)), nil
}

// CheckKeys validates the key column and the key group of a read. It returns the key group relative to Start, or -1 if each key's
// hash determines that key's group. Errors: ErrMalformed, ErrKeyTooLarge.
func (c *SpaceConfig) CheckKeys(keyGroup int64, lengths []uint32, keys []byte) (group int, err error) {
	if group, err = c.namedGroup(keyGroup); err != nil {
		return 0, err
	}
	return group, c.checkKeys(lengths, keys)
}

// KeyFits reports whether a key is within the size limit. Keys of rows and timers may exceed the limit by the overhead of their
// encoding.
func (c *SpaceConfig) KeyFits(key []byte) bool {
	return len(key) <= int(c.MaxKeyBytes) || c.rowFits(key)
}

func (c *SpaceConfig) rowFits(key []byte) bool {
	_, timer := SplitTimer(key)
	return (timer || IsRow(key)) && len(key) <= int(c.MaxKeyBytes)+MaxRowSuffix
}

func (c *SpaceConfig) checkKeys(lengths []uint32, keys []byte) error {
	sum := uint64(0)
	for _, n := range lengths {
		if n > c.MaxKeyBytes && (sum+uint64(n) > uint64(len(keys)) || !c.rowFits(keys[sum:sum+uint64(n)])) {
			return wrapf(ErrKeyTooLarge, "the key has %d bytes, but the limit is %d", n, c.MaxKeyBytes)
		}
		sum += uint64(n)
	}
	if sum != uint64(len(keys)) {
		return wrapf(ErrMalformed, "the key lengths add up to %d bytes, but the keys have %d bytes", sum, len(keys))
	}
	return nil
}
