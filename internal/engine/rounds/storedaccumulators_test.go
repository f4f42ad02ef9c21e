package rounds

import (
	"bytes"
	"testing"

	"github.com/holdfast-io/holdfast/internal/instructions"
	"github.com/holdfast-io/holdfast/internal/require"
)

// storedForm has a key that stores no values, with the accumulator "ab" for the window from -1 on, and an empty one for that from 2 on.
const storedForm = "\x00" + "\xff\xff\xff\xff\xff\xff\xff\xff\x02\x00\x00\x00ab" + "\x02\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00"

func TestStoredAccumulators_KeepTheirForm(t *testing.T) {
	var s storedAccumulators
	require.NoError(t, s.decode([]byte(storedForm)))
	if w := s.windows; s.storesValues || len(w) != 2 || w[0].start != -1 || string(w[0].value) != "ab" || w[1].start != 2 || w[1].value == nil {
		t.Errorf("got %+v", s)
	}
}

func TestStoredAccumulators_TooLargeOnesAreNotAccepted(t *testing.T) {
	s := storedAccumulators{windows: []windowAccumulator{{1, []byte("old")}, {2, nil}}}
	s.accept([][]byte{make([]byte, keyAccumulatorBytes), []byte("new")})
	if !s.storesValues || len(s.windows) != 1 || string(s.windows[0].value) != "old" {
		t.Errorf("the key stores values: %t, and has %d accumulators; want it to keep only the old one", s.storesValues, len(s.windows))
	}
}

func FuzzStoredAccumulators(f *testing.F) {
	f.Add([]byte(storedForm))
	f.Add([]byte(storedForm[:12]))
	f.Fuzz(func(t *testing.T, b []byte) {
		var s storedAccumulators
		if len(b) > 0 && s.decode(b) == nil && !bytes.Equal(s.encode(nil)[1:], b[1:]) {
			t.Errorf("%q is written back as %q", b, s.encode(nil))
		}
	})
}

// What a batch costs for each key with five open windows: its accumulators are read, replaced and written.
func TestInstructions_StoredAccumulators(t *testing.T) {
	const keys = 16
	var s storedAccumulators
	var made [][]byte
	for start := range int64(5) {
		s.windows, made = append(s.windows, windowAccumulator{start, make([]byte, 8)}), append(made, make([]byte, 8))
	}
	held, scratch := s.encode(nil), s.encode(nil)
	instructions.Check(t, keys, func(m *instructions.Meter) {
		for m.More() {
			var err error
			m.Begin()
			for i := 0; i < keys && err == nil; i++ {
				err = s.decode(held)
				s.accept(made)
				scratch = s.encode(scratch[:0])
			}
			m.End()
			require.NoError(t, err)
		}
	})
}
