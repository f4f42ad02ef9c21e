package relational

import (
	"cmp"
	"encoding/binary"

	"github.com/holdfast-io/holdfast/internal/keygroup"
)

const (
	// blockBytes is the size at which a block is full.
	blockBytes = 32 << 10
	// blockPrefix begins the key of each block. No key of a row begins with that byte.
	blockPrefix = "\xffb"
)

// blocks stores numbered blocks of rows among an operator's values. All are in one key group, so they are neighbours in the store, and
// move together in a rescale. Block 0 is the header, which is a list of numbers.
type blocks struct {
	node          *node
	state         Values
	name          []byte
	group, groups uint32
}

// key returns the key of a block. It ends with the first number that puts it into the key group.
func (b *blocks) key(block int64) []byte {
	key := binary.BigEndian.AppendUint64(append([]byte(blockPrefix), b.name...), uint64(block))
	end := len(key)
	key = append(key, 0, 0, 0, 0)
	for salt := uint32(1); keygroup.Of(key, b.groups) != b.group; salt++ {
		binary.BigEndian.PutUint32(key[end:], salt)
	}
	return key
}

// expect announces the blocks from `first` through `last`, and returns their keys.
func (b *blocks) expect(first, last int64) (keys []Ref) {
	for block := first; block <= last; block++ {
		keys = append(keys, Ref{Key: b.key(block)})
	}
	b.state.Expect(keys)
	return keys
}

func (b *blocks) put(key, data []byte) error {
	b.node.added += uint64(len(data))
	return cmp.Or(b.state.Put(key, data), b.node.chain.pace(len(data)))
}

// take removes a block, and appends it to dst.
func (b *blocks) take(dst, key []byte) ([]byte, error) {
	data, err := b.state.Get(key)
	if data == nil {
		return nil, cmp.Or(err, errMalformed)
	}
	dst = append(dst, data...)
	b.node.removed += uint64(len(data))
	return dst, cmp.Or(b.state.Put(key, nil), b.node.chain.pace(len(data)))
}

func (b *blocks) header() (numbers []int64, _ error) {
	data, err := b.state.Get(b.key(0))
	d := decoder{rest: data}
	for len(d.rest) > 0 {
		numbers = append(numbers, d.int())
	}
	return numbers, cmp.Or(err, d.err)
}

// setHeader removes the header if there are no numbers.
func (b *blocks) setHeader(numbers ...int64) error {
	var data []byte
	for _, n := range numbers {
		data = binary.AppendVarint(data, n)
	}
	return b.state.Put(b.key(0), data)
}
