package filesystem

import (
	"bytes"
	"fmt"

	"github.com/holdfast-io/holdfast/internal/keysort"
	"github.com/holdfast-io/holdfast/keyedstate"
	"github.com/holdfast-io/holdfast/raftstore/keyed"
)

// Scan implements [backend.State]. Tables have no order, so reading a page looks at every entry of each key group that the page
// touches.
func (s *state) Scan(stateID uint32, after keyedstate.Cursor, limit, maxBytes int) (page keyedstate.Page, next keyedstate.Cursor, done bool, err error) {
	if s.err != nil {
		return page, next, false, s.err
	}
	si, err := s.cfg.StateIndex(stateID)
	if err != nil {
		return page, next, false, err
	}
	if limit < 1 || maxBytes < 1 {
		return page, next, false, fmt.Errorf("%w: a scan needs positive limits, got %d entries and %d bytes", keyedstate.ErrMalformed, limit, maxBytes)
	}
	limit = min(limit, keyed.MaxScanRows)
	for g := max(after.KeyGroup, s.cfg.Start); g < s.cfg.End; g++ {
		var low []byte
		fromStart := !after.AfterKey || g != after.KeyGroup
		if !fromStart {
			low = after.Key
		}
		t := s.states[si].groups[g-s.cfg.Start]
		for _, r := range smallestKeys(t, fromStart, low, limit-len(page.KeyLengths)) {
			e := t.entry(r)
			if !page.Add(g, e.key(), e.value(), maxBytes) {
				return page, page.Last(), false, nil
			}
		}
		if len(page.KeyLengths) == limit {
			return page, page.Last(), false, nil
		}
	}
	return page, keyedstate.Cursor{KeyGroup: s.cfg.End}, true, nil
}

// smallestKeys returns, sorted, the n smallest keys greater than `low`, or the n smallest of all keys if fromStart is set. It holds
// at most 2n keys at a time.
func smallestKeys(t *table, fromStart bool, low []byte, n int) []ref {
	var picked, smallest []ref
	var room keysort.Room
	key := func(r ref) []byte { return t.entry(r).key() }
	cut := func() {
		order := keysort.Order(&room, len(picked), func(i uint32) []byte { return key(picked[i]) }, nil)
		smallest = smallest[:0]
		for _, p := range order[:min(n, len(order))] {
			smallest = append(smallest, picked[p.Index])
		}
		picked, smallest = smallest, picked
	}
	var top []byte // once n keys are known, the largest key that can still be in the result
	t.each(func(r ref, e entry) bool {
		if !fromStart && bytes.Compare(e.key(), low) <= 0 || top != nil && bytes.Compare(e.key(), top) >= 0 {
			return true
		}
		picked = append(picked, r)
		if len(picked) == 2*n {
			cut()
			top = key(picked[n-1])
		}
		return true
	})
	cut()
	return picked
}
