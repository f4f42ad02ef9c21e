package state

import (
	"bytes"
	"fmt"
	"iter"
	"maps"
	"slices"

	"github.com/holdfast-io/holdfast/internal/engine/chain"
	"github.com/holdfast-io/holdfast/internal/engine/workingcopy"
	"github.com/holdfast-io/holdfast/internal/statevalue"
)

// A list or map that has outgrown one value is called divided. It is read in parts: one map entry at a time, or in pages.

// `cell` ensures that the given map key is loaded into entry e. The map may be divided.
func cell(op *chain.Operator, e workingcopy.Entry, key string) error {
	if !e.Divided() || e.MapKnows(key) {
		return nil
	}
	p := e.WantCell(key)
	if err := op.Runtime.Fetch(); err != nil {
		return err
	}
	return p.Learn()
}

// `pages` iterates over the pages of a divided list or map that the host stores.
func pages(op *chain.Operator, e workingcopy.Entry) iter.Seq2[[]byte, error] {
	return func(yield func([]byte, error) bool) {
		var next []byte
		for {
			p := e.WantPage(next)
			if err := op.Runtime.Fetch(); err != nil {
				yield(nil, err)
				return
			}
			part, after, err := p.Page()
			if !yield(part, err) || err != nil || after == nil {
				return
			}
			next = after
		}
	}
}

// dividedEntries iterates over the encoded keys and values of a divided map, in key order. The iteration sees the map as it was at
// the time of the call. Pages are fetched as the iteration proceeds.
func dividedEntries(op *chain.Operator, e workingcopy.Entry, ttl bool) iter.Seq2[statevalue.Entry, error] {
	known := e.Cells()
	keys := slices.Sorted(maps.Keys(known))
	return func(yield func(statevalue.Entry, error) bool) {
		keys := keys
		// `here` yields the locally known entries whose keys sort before the given key.
		here := func(before []byte) bool {
			for len(keys) > 0 && (before == nil || keys[0] < string(before)) {
				key := keys[0]
				keys = keys[1:]
				if value := known[key]; value != nil && !yield(statevalue.Entry{Key: []byte(key), Value: value}, nil) {
					return false
				}
			}
			return true
		}
		for part, err := range pages(op, e) {
			for len(part) > 0 && err == nil {
				var en statevalue.Entry
				if en, part, err = statevalue.NextEntry(part, ttl); err != nil {
					break
				}
				if !here(en.Key) {
					return
				}
				if _, ok := known[string(en.Key)]; !ok && !yield(en, nil) {
					return
				}
			}
			if err != nil {
				yield(statevalue.Entry{}, err)
				return
			}
		}
		here(nil)
	}
}

// readWhole loads an entire divided map into the working copy. The map must have no TTL.
func readWhole(op *chain.Operator, e workingcopy.Entry) error {
	var all []statevalue.Entry
	for en, err := range dividedEntries(op, e, false) {
		if err != nil {
			return err
		}
		all = append(all, en)
	}
	e.MapWhole(all)
	return nil
}

// dividedEntries iterates over the decoded entries of a divided map.
func (s *Map[K, V]) dividedEntries(e workingcopy.Entry) iter.Seq2[K, V] {
	all := dividedEntries(s.op, e, s.ttl)
	return func(yield func(K, V) bool) {
		for en, err := range all {
			var key K
			var value V
			if err == nil {
				key, err = s.keys.Decode(bytes.Clone(en.Key))
			}
			if err == nil {
				value, err = s.values.Decode(en.Value)
			}
			if err != nil {
				// An iterator cannot return an error, so the attempt fails after this record.
				s.op.Runtime.Fail(s.Wrap("entries", err))
				return
			}
			if !yield(key, value) {
				return
			}
		}
	}
}

// dividedElements calls f with each element of a divided list.
func dividedElements(op *chain.Operator, e workingcopy.Entry, ttl bool, f func(element []byte) error) error {
	for part, err := range pages(op, e) {
		for len(part) > 0 && err == nil {
			var el statevalue.Element
			if el, part, err = statevalue.NextElement(part, ttl); err == nil {
				err = f(el.Value)
			}
		}
		if err != nil {
			return fmt.Errorf("read a page: %w", err)
		}
	}
	return e.Appended(f)
}
