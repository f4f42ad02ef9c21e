package filesystem

// slotBytes is the average number of bytes that a table's index takes per entry. The index is between three eighths and three
// quarters full.
const slotBytes = 16

// footprint is the memory that a state takes.
type footprint struct {
	// `chunks` is the total size of the chunks of all tables. `told` is the size that was last passed to `resized`.
	chunks, told int64
	resized      func(bytes int64) error
}

// OnResize implements [backend.InMemory].
func (s *state) OnResize(resized func(bytes int64) error) { s.memory.resized = resized }

// tellSize reports the size of the state if a chunk has been allocated or freed since the last report.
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
