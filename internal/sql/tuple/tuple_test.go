package tuple

import (
	"errors"
	"testing"

	"github.com/holdfast-io/holdfast/internal/require"
)

func TestRecord_KeepsItsEncoding(t *testing.T) {
	r := Record{Op: Upsert, Table: 3, Old: []Field{{}}, New: []Field{{Presence: Unchanged}, {Present, nil}, {Present, []byte("ab")}}, Text: "t"}
	const want = "\x02\x03\x01\x00\x03\x01\x02\x04abt"
	var decoded Record
	require.NoError(t, decoded.Decode([]byte(want)))
	if string(r.Append(nil)) != want || string(decoded.Append(nil)) != want {
		t.Errorf("got %q and %q, want %q", r.Append(nil), decoded.Append(nil), want)
	}
	for n := range len(want) - len(r.Text) {
		if err := decoded.Decode([]byte(want[:n])); !errors.Is(err, ErrMalformed) {
			t.Errorf("the first %d bytes give %v, want an error", n, err)
		}
	}
}
