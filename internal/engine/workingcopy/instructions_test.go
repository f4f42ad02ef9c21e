package workingcopy

import (
	"fmt"
	"testing"

	"github.com/holdfast-io/holdfast/internal/instructions"
)

// known returns a table that has the values of so many keys, and columns of some of these keys.
func known(t *testing.T, keys, some int) (s *Store, table *Table, column []byte, ends []int) {
	s = New(Options{MaxBytes: 1 << 30})
	table = s.Table(1)
	for i := range keys {
		table.Entry(0, fmt.Appendf(nil, "key-%08d", i))
	}
	answer(t, s)
	for i := range some {
		column = fmt.Appendf(column, "key-%08d", i*7919%keys)
		ends = append(ends, len(column))
	}
	return s, table, column, ends
}

// The entries of the keys of a run, all of which the copy has.
func TestInstructions_Entries(t *testing.T) {
	const records = 64
	_, table, column, ends := known(t, 50_000, records)
	found := make([]Entry, records)
	instructions.Check(t, records, func(m *instructions.Meter) {
		for m.More() {
			m.Begin()
			table.Entries(nil, column, ends, found, 1)
			m.End()
		}
	})
}

// The changes of as many keys, put into a frame.
func TestInstructions_NextFrame(t *testing.T) {
	const records = 64
	s, table, column, ends := known(t, 50_000, records)
	found, seq := make([]Entry, records), uint64(0)
	table.Entries(nil, column, ends, found, 1)
	instructions.Check(t, records, func(m *instructions.Meter) {
		for m.More() {
			for _, e := range found {
				e.Put(make([]byte, 8))
			}
			seq++
			m.Begin()
			f := s.NextFrame(seq, 192<<10)
			m.End()
			if f.Taken != records || s.Dirty() {
				t.Fatalf("%d changes are in the frame", f.Taken)
			}
			s.Ack(seq)
		}
	})
}
