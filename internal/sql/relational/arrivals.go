package relational

import (
	"encoding/binary"

	"github.com/holdfast-io/holdfast/internal/sql/value"
)

// arrivalsKey and chunksNumber name the chunks of `arrivals` and their count. Checkpoints contain them.
var arrivalsKey = []byte{1}

const chunksNumber = "chunks"

// chunkBytes is the size at which `arrivals` stores its newest rows.
const chunkBytes = 32 << 10

// arrivals keeps rows in the order of their arrival. Each stored entry is a numbered chunk of many rows.
type arrivals struct {
	chain  *Chain
	stored *bag
	// `chunks` counts the chunks that were ever stored, and so is the number of `open`, the chunk in memory.
	chunks number
	open   []byte
}

func newArrivals(n *node) (*arrivals, error) {
	stored, err := n.bag(pendingState)
	if err != nil {
		return nil, err
	}
	chunks, err := n.number(chunksNumber)
	return &arrivals{chain: n.chain, stored: stored, chunks: chunks}, err
}

func (a *arrivals) add(deltas []delta) (err error) {
	c := a.chain
	for i := 0; i < len(deltas) && err == nil; i++ {
		c.encoded = value.AppendRow(c.encoded[:0], deltas[i].row)
		a.open = appendSized(binary.AppendVarint(a.open, deltas[i].weight), c.encoded)
		if len(a.open) >= chunkBytes {
			_, err = a.store()
		}
	}
	return err
}

// store moves the open chunk into the state, and returns the number of the next chunk.
func (a *arrivals) store() (int64, error) {
	next, err := a.chunks.get()
	if len(a.open) == 0 || err != nil {
		return next, err
	}
	a.stored.replace(arrivalsKey, entry{field: appendTime(nil, next)}, entry{row: a.open, count: 1})
	a.open = nil
	return next + 1, a.chunks.set(next + 1)
}

// drain removes the chunks before the number `end`, and passes their rows on. With `never`, that includes the open chunk.
func (a *arrivals) drain(end int64, use func([]sortedEntry) error) error {
	err := a.stored.scan(arrivalsKey, func(e entry) (bool, error) {
		if fieldTime(e.field) >= end {
			return false, nil
		}
		a.stored.remove(arrivalsKey, e)
		return true, a.unpack(e.row, use)
	})
	if err != nil || end != never {
		return err
	}
	open := a.open
	a.open = nil
	return a.unpack(open, use)
}

func (a *arrivals) unpack(chunk []byte, use func([]sortedEntry) error) error {
	var rows []sortedEntry
	for d := (decoder{rest: chunk}); len(d.rest) > 0; {
		rows = append(rows, sortedEntry{entry: entry{count: d.int(), row: d.sized()}})
		if d.err != nil {
			return d.err
		}
	}
	if err := use(rows); err != nil {
		return err
	}
	return a.chain.pace(len(chunk) + rowWork*len(rows))
}
