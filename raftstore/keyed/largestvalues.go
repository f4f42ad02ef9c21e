package keyed

import "github.com/holdfast-io/holdfast/keyedstate"

// These methods find data that is near a limit, for warnings to the user. The methods walk through a whole state, whose size is
// limited. Replicated code never calls these methods.

// LiveBytes is like Bytes, but leaves out entries that have expired by nowMs. Such entries are removed only by flushes.
func (s *Store) LiveBytes(id uint64, stateID uint32, nowMs int64) (bytes, entries int64, err error) {
	sp, err := s.space(id)
	if err != nil {
		return 0, 0, err
	}
	i, err := sp.cfg.StateIndex(stateID)
	if err != nil || sp.cfg.States[i].TTLMs == 0 {
		return s.Bytes(id, stateID)
	}
	cfg := &sp.cfg.States[i]
	var live []byte
	for g := range sp.live[i].groups {
		if t := sp.live[i].table(g); t != nil {
			t.each(func(_ uint32, key, value []byte) bool {
				var found bool
				if live, found = cfg.Live(live[:0], value, nowMs); found {
					bytes, entries = bytes+int64(len(key)+len(live)), entries+1
				}
				return true
			})
		}
	}
	return bytes, entries, nil
}

// Largest returns the key that takes the most space in a state, and the size of that space. The rows of a divided list or map count
// towards the key of that list or map.
func (s *Store) Largest(id uint64, stateID uint32) (key []byte, bytes int64) {
	sp, err := s.space(id)
	if err != nil {
		return nil, 0
	}
	i, err := sp.cfg.StateIndex(stateID)
	if err != nil {
		return nil, 0
	}
	for g := range sp.live[i].groups {
		t := sp.live[i].table(g)
		if t == nil {
			continue
		}
		rows := map[string]int64{}
		t.each(func(_ uint32, k, value []byte) bool {
			n := int64(len(k) + len(value))
			if of, _, _, ok := keyedstate.SplitRow(k); ok {
				rows[string(of)] += n
				k, n = of, rows[string(of)]
			}
			if n > bytes {
				key, bytes = append(key[:0], k...), n
			}
			return true
		})
	}
	return key, bytes
}

// Longest returns a copy of the key with the longest value, and that value's size, if the size exceeds the given threshold.
func (s *Store) Longest(id uint64, stateID uint32, above int) (key []byte, size int) {
	sp, err := s.space(id)
	if err != nil {
		return nil, 0
	}
	i, err := sp.cfg.StateIndex(stateID)
	if err != nil || sp.live[i].bytes <= int64(above) {
		return nil, 0
	}
	for g := range sp.live[i].groups {
		if t := sp.live[i].table(g); t != nil {
			t.each(func(_ uint32, k, value []byte) bool {
				if len(value) > max(above, size) {
					key, size = append(key[:0], k...), len(value)
				}
				return true
			})
		}
	}
	return key, size
}
