package window

import (
	"fmt"
	"hash/maphash"

	"github.com/holdfast-io/holdfast/internal/engine/chain"
	"github.com/holdfast-io/holdfast/internal/engine/slot"
)

const rememberedMisses = 4096

var missSeed = maphash.MakeSeed()

// `misses` holds the hashes of some recent keys whose values have found no row in a table. It is not stored as state, and is used
// only for a warning.
type misses struct{ hashes *[rememberedMisses]uint64 }

func (m *misses) add(key []byte) {
	if m.hashes == nil {
		m.hashes = new([rememberedMisses]uint64)
	}
	hash := maphash.Bytes(missSeed, key)
	m.hashes[hash%rememberedMisses] = hash
}

// checkRow warns the user if the current key's new row arrives after a value that found no row. A batch query would have joined the
// two.
func (m *misses) checkRow(op *chain.Operator) {
	const kind = "row-after-value"
	if m.hashes == nil {
		return
	}
	if hash := maphash.Bytes(missSeed, op.Key); m.hashes[hash%rememberedMisses] != hash || op.Runtime.Noticed(op.UID, kind) {
		return
	}
	op.Runtime.Notice(op.UID, kind, fmt.Sprintf("a row of the key %s came after a value of that key had found no row. A table join does not join "+
		"such a value again, and this one does not wait for its table; see docs/reference/time.md#a-table-that-lags",
		slot.ShownValue(op.ShownKey(op.Key))))
}
