package filesystem

// slotBytes is what the index of a table takes for an entry, on average: it is between three eighths and three quarters full.
const slotBytes = 16

// footprint is the memory that a state takes.
type footprint struct {
	// The field chunks is the size of the chunks of all tables. The field told is the size that was last passed to the function
	// resized.
	chunks, told int64
	resized      func(bytes int64) error
}

// OnResize implements [backend.InMemory].
func (s *state) OnResize(resized func(bytes int64) error) { s.memory.resized = resized }

// tellSize reports the size of the state if it has allocated or freed a chunk since the last time.
func (s *state) tellSize() error {
	m := &s.memory
	if m.chunks == m.told || m.resized == nil {
		return nil
	}
	m.told = m.chunks
	bytes := m.chunks
	for i := range s.states {
		bytes += s.states[i].entries * slotBytes
	}
	return m.resized(bytes)
}
