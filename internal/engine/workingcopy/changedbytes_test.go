package workingcopy

import "testing"

func TestChangedBytes_LeavesOutWhatASpliceHasKept(t *testing.T) {
	const size = 1 << 20
	for _, c := range []struct{ maxBytes, most, least int }{{64 * size, 100, 0}, {2 * size, 2*size + 100, 2 * size}} {
		s, seq := New(Options{MaxBytes: c.maxBytes}), uint64(0)
		flush := func() {
			for s.NextFrame(seq+1, size) != nil {
				seq++
			}
			if s.ChangedBytes() != 0 {
				t.Fatalf("%d bytes count as changed after a flush", s.ChangedBytes())
			}
		}
		var entries []Entry
		for _, key := range []string{"a", "b", "c"} {
			entries = append(entries, s.Table(1).Entry(0, []byte(key)))
		}
		answer(t, s)
		for range 2 {
			for _, e := range entries {
				e.Put(make([]byte, size))
			}
			if s.ChangedBytes() < 3*size {
				t.Errorf("three new values count as %d bytes", s.ChangedBytes())
			}
			flush()
			for _, e := range entries {
				e.Splice(8, 16, []byte("12345678"))
				e.Splice(0, 0, []byte("new"))
			}
			if got := s.ChangedBytes(); got < c.least || got > c.most || s.UnflushedBytes() < 3*size {
				t.Errorf("in a store of %d bytes, six splices count as %d of %d unflushed bytes", c.maxBytes, got, s.UnflushedBytes())
			}
			flush()
		}
	}
}
