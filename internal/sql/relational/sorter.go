package relational

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// sortedEntry is an entry with its whole sort key.
type sortedEntry struct {
	entry
	sortKey []byte
}

// sorter puts entries from Chain.sorted into their full order. Only those whose sort keys were cut off need any work.
type sorter struct {
	chain *Chain
	order []*planv1.SortKey
	visit func(sortedEntry) (bool, error)
	// `run` has entries whose sort keys begin alike, and `size` is their part of the meter.
	run  []sortedEntry
	size int
}

// scanSorted visits the entries of a scan in the given order.
func (c *Chain) scanSorted(scan func([]byte, visitor) error, key []byte, order []*planv1.SortKey, visit func(sortedEntry) (bool, error)) error {
	s := sorter{chain: c, order: order, visit: visit}
	if err := scan(key, s.add); err != nil {
		return err
	}
	_, err := s.flush()
	return err
}

func (s *sorter) add(e entry) (bool, error) {
	prefix := prefixOf(e.field)
	if len(s.run) > 0 && !bytes.Equal(prefixOf(s.run[0].field), prefix) {
		if more, err := s.flush(); !more || err != nil {
			return false, err
		}
	}
	if len(prefix) < maxSortBytes {
		return s.visit(sortedEntry{e, prefix})
	}
	row, err := value.DecodeRow(nil, string(e.row))
	if err != nil {
		return false, err
	}
	sortKey, err := appendSortKey(nil, s.order, row)
	s.run = append(s.run, sortedEntry{e, sortKey})
	size := entryOverhead + cap(e.row) + cap(sortKey)
	s.size += size
	return true, cmp.Or(err, s.chain.meter.Use(size), s.chain.pace(len(e.row)))
}

func (s *sorter) flush() (bool, error) {
	run := s.run
	s.run = nil
	defer func() {
		s.chain.meter.Used -= s.size
		s.size = 0
	}()
	slices.SortStableFunc(run, func(a, b sortedEntry) int { return bytes.Compare(a.sortKey, b.sortKey) })
	for _, e := range run {
		if more, err := s.visit(e); !more || err != nil {
			return false, err
		}
	}
	return true, nil
}
