package relational

import (
	"bytes"
	"slices"

	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// entryOverhead is the memory of an entry in a buffer, besides its field and row.
const entryOverhead = 120

// pending adds up the rows that wait for an open step. They reach the state only during a hold, or if memory is short.
type pending struct {
	chain  *Chain
	key    []byte
	stored *bag
	// mayBeStored is set unless the state is known to be empty.
	mayBeStored bool
	entries     []entry
	size        int
}

func newPending(n *node, key []byte) (*pending, error) {
	stored, err := n.bag(pendingState)
	p := &pending{chain: n.chain, key: key, stored: stored, mayBeStored: true}
	n.chain.track(&p.size)
	return p, err
}

func (p *pending) add(entries []entry) error {
	p.entries = append(p.entries, entries...)
	for _, e := range entries {
		p.size += entryOverhead + len(e.field) + len(e.row)
	}
	if !p.chain.exceeds(p.size) {
		return nil
	}
	return p.store()
}

// take empties the buffer, and returns the sum of each field in order.
func (p *pending) take() []entry {
	slices.SortFunc(p.entries, func(a, b entry) int { return bytes.Compare(a.field, b.field) })
	sums := p.entries[:0]
	for _, e := range p.entries {
		if last := len(sums) - 1; last >= 0 && bytes.Equal(sums[last].field, e.field) {
			sums[last].count += e.count
		} else {
			sums = append(sums, e)
		}
	}
	p.entries = nil
	p.size = 0
	return slices.DeleteFunc(sums, func(e entry) bool { return e.count == 0 })
}

// store moves the buffer into the state.
func (p *pending) store() error {
	for entries := range slices.Chunk(p.take(), batchRows) {
		p.mayBeStored = true
		expected := make([]Ref, len(entries))
		for i, e := range entries {
			expected[i] = Ref{p.key, e.field}
		}
		p.stored.Expect(expected)
		for _, e := range entries {
			if _, err := p.stored.sum(p.key, e); err != nil {
				return err
			}
			if err := p.chain.pace(len(e.row)); err != nil {
				return err
			}
		}
	}
	return nil
}

// drain removes all rows, and passes them on in sorted batches.
func (p *pending) drain(order []*planv1.SortKey, use func([]sortedEntry) error) error {
	var entries []sortedEntry
	size := 0
	err := scanSorted(p.scan, p.key, order, func(e sortedEntry) (bool, error) {
		entries = append(entries, e)
		size += len(e.row)
		if len(entries) < batchRows && size < batchBytes {
			return true, p.chain.pace(len(e.row))
		}
		err := use(entries)
		entries = entries[:0]
		size = 0
		return true, err
	})
	if err != nil {
		return err
	}
	return use(entries)
}

// scan visits and removes all entries.
func (p *pending) scan(key []byte, visit visitor) error {
	if !p.mayBeStored {
		for _, e := range p.take() {
			if _, err := visit(e); err != nil {
				return err
			}
		}
		return nil
	}
	if err := p.store(); err != nil {
		return err
	}
	p.mayBeStored = false
	return p.stored.scan(key, func(e entry) (bool, error) {
		p.stored.remove(key, e)
		return visit(e)
	})
}
