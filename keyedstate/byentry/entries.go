package byentry

import (
	"fmt"
	"slices"

	"github.com/holdfast-io/holdfast/internal/statevalue"
	"github.com/holdfast-io/holdfast/keyedstate"
)

// EntryRef names the entry Which of the map under Key.
type EntryRef struct{ Key, Which []byte }

// Entry returns one entry of a map, encoded as a map of its own, whether or not the map is divided. The result `found` is false if
// there is no such entry.
func (s *State) Entry(stateID uint32, keyGroup int64, key, which []byte, nowMs int64) (value []byte, found bool, err error) {
	vals := keyedstate.Values{NowMs: nowMs}
	if err := s.Entries(stateID, keyGroup, []EntryRef{{key, which}}, &vals); err != nil {
		return nil, false, err
	}
	return vals.Values, vals.Found[0] != 0, nil
}

// Entries is like Entry for many entries, whose rows it reads together. It adds at least the first, and at most as many as fit into dst.
func (s *State) Entries(stateID uint32, keyGroup int64, refs []EntryRef, dst *keyedstate.Values) error {
	state, err := s.cfg.StateIndex(stateID)
	if err != nil {
		return err
	}
	st := &s.cfg.States[state]
	if st.Kind != keyedstate.KindMap {
		return fmt.Errorf("%w: state %d is not a map, so it has no entries", keyedstate.ErrTypeMismatch, stateID)
	}
	rows, err := s.rowsOf(state, keyGroup, refs, dst)
	if err != nil {
		return err
	}
	dst.Values = slices.Grow(dst.Values, len(rows.Values))
	whole := wholeMaps{store: s.store, stateID: stateID, keyGroup: keyGroup, nowMs: dst.NowMs, absent: map[string]bool{}}
	for i, length := range rows.ValueLengths {
		content := rows.Values[:length]
		rows.Values = rows.Values[length:]
		if length == 0 {
			if content, err = whole.get(refs[i].Key); err != nil {
				return err
			}
		}
		e, found, err := statevalue.FindEntry(content, refs[i].Which, st.TTLMs > 0)
		if err != nil {
			return fmt.Errorf("%w: state %d: %w", keyedstate.ErrMalformed, stateID, err)
		}
		if !found {
			e.Raw = nil
		}
		if !dst.Add(e.Raw, found, 0) {
			break
		}
	}
	return nil
}

// rowsOf reads the rows that would have the given entries, with the size limit and the time of `like`.
func (s *State) rowsOf(state int, keyGroup int64, refs []EntryRef, like *keyedstate.Values) (keyedstate.Values, error) {
	lengths := make([]uint32, len(refs))
	var keys []byte
	for i, r := range refs {
		p := place{state, keyGroup, string(r.Key)}
		from := len(keys)
		keys = p.rowOf(keys, keyedstate.RowEntry, r.Which)
		lengths[i] = uint32(len(keys) - from)
	}
	rows := keyedstate.Values{MaxBytes: like.MaxBytes, NowMs: like.NowMs}
	err := s.store.Get(s.cfg.States[state].ID, keyGroup, lengths, keys, &rows, like.NowMs)
	return rows, err
}

// wholeMaps reads maps that are not divided, and remembers the keys that have no such map.
type wholeMaps struct {
	store    Store
	stateID  uint32
	keyGroup int64
	nowMs    int64
	absent   map[string]bool
}

func (w wholeMaps) get(key []byte) ([]byte, error) {
	if w.absent[string(key)] {
		return nil, nil
	}
	vals := keyedstate.Values{NowMs: w.nowMs}
	err := w.store.Get(w.stateID, w.keyGroup, []uint32{uint32(len(key))}, key, &vals, w.nowMs)
	w.absent[string(key)] = len(vals.Values) == 0
	return vals.Values, err
}
