package keyed

import (
	"bytes"
	"slices"

	"github.com/holdfast-io/holdfast/keyedstate"
)

// MaxScanRows is the largest number of entries in a Page, regardless of the requested limit.
const MaxScanRows = 1 << 16

// Scan returns the entries of a state that follow a cursor, ordered by key group and key. Version 0 is the live state. A page holds
// at most `limit` entries and maxBytes bytes of keys and values, but at least one entry. The cursor `next` continues after the last
// entry, and the result `done` means that there are no more entries. A key that exists throughout a sequence of pages appears
// exactly once, whatever is written between the pages. To build a page, Scan visits every entry of each key group that the page
// touches. Errors: ErrUnknownSpace, ErrUnknownVersion, ErrUnknownState, ErrMalformed for a limit below 1.
//
// Reads of the live state may run concurrently with each other, but not with the writer.
func (s *Store) Scan(id, version uint64, stateID uint32, after keyedstate.Cursor, limit, maxBytes int) (page keyedstate.Page, next keyedstate.Cursor, done bool, err error) {
	sp, err := s.space(id)
	if err != nil {
		return keyedstate.Page{}, keyedstate.Cursor{}, false, err
	}
	states, err := sp.states(version)
	if err != nil {
		return keyedstate.Page{}, keyedstate.Cursor{}, false, err
	}
	return scanPage(&sp.cfg, states, stateID, after, limit, maxBytes)
}

// scanPage implements Scan on the given states.
func scanPage(cfg *keyedstate.SpaceConfig, states []stateData, stateID uint32, after keyedstate.Cursor, limit, maxBytes int) (page keyedstate.Page, next keyedstate.Cursor, done bool, err error) {
	si, err := cfg.StateIndex(stateID)
	if err != nil {
		return keyedstate.Page{}, keyedstate.Cursor{}, false, err
	}
	if limit < 1 || maxBytes < 1 {
		return keyedstate.Page{}, keyedstate.Cursor{}, false, wrapf(keyedstate.ErrMalformed, "a scan needs positive limits, got %d entries "+
			"and %d bytes", limit, maxBytes)
	}
	limit = min(limit, MaxScanRows)
	for g := max(after.KeyGroup, cfg.Start); g < cfg.End; g++ {
		var low []byte
		fromStart := !after.AfterKey || g != after.KeyGroup
		if !fromStart {
			low = after.Key
		}
		t := states[si].table(int(g - cfg.Start))
		for _, off := range smallestKeys(t, fromStart, low, limit-len(page.KeyLengths)) {
			if !page.Add(g, t.key(off), t.value(off), maxBytes) {
				return page, page.Last(), false, nil
			}
		}
		if len(page.KeyLengths) == limit {
			return page, page.Last(), false, nil
		}
	}
	return page, keyedstate.Cursor{KeyGroup: cfg.End}, true, nil
}

// smallestKeys returns the offsets of the n smallest keys that are greater than `low`, in key order. If fromStart is set, `low` is
// ignored. At most 2n offsets are held in memory.
func smallestKeys(t *table, fromStart bool, low []byte, n int) []uint32 {
	var picked []uint32
	byKey := func(a, b uint32) int { return bytes.Compare(t.key(a), t.key(b)) }
	cut := func() {
		slices.SortFunc(picked, byKey)
		picked = picked[:min(n, len(picked))]
	}
	var top []byte // once n keys are known, the largest key that can still be in the result
	t.each(func(off uint32, key, _ []byte) bool {
		if !fromStart && bytes.Compare(key, low) <= 0 || top != nil && bytes.Compare(key, top) >= 0 {
			return true
		}
		picked = append(picked, off)
		if len(picked) == 2*n {
			cut()
			top = t.key(picked[n-1])
		}
		return true
	})
	cut()
	return picked
}
