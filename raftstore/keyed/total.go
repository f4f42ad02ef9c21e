package keyed

// TotalBytes returns the size of the keys and values of all live entries in a space, or 0 for an unknown space.
func (s *Store) TotalBytes(id uint64) int64 {
	sp := s.spaces[id]
	if sp == nil {
		return 0
	}
	var n int64
	for i := range sp.live {
		n += sp.live[i].bytes
	}
	return n
}
