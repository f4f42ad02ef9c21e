package filesource

import (
	"encoding/json"
	"errors"
	"testing"
	"unicode/utf8"

	"github.com/holdfast-io/holdfast/internal/mutants"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/rows"
	"github.com/holdfast-io/holdfast/stateserver/storage"
)

// The directories of any path give a valid row or a rejection.
func FuzzPartition(f *testing.F) {
	columns, err := rows.ParseColumns("n INT NOT NULL, day DATE, at TIMESTAMP_LTZ(3), paid BOOLEAN, amount DECIMAL(9, 2), tags ARRAY<STRING>, city STRING")
	require.NoError(f, err)
	seeds := [][]byte{
		[]byte("n=1/day=2026-03-29/paid=True/f"), []byte("city=K%C3%B6ln%2F/amount=1.50/f"), []byte("city=" + rows.NullPartition + "/day=NULL/f"),
		[]byte("at=2026-03-29T01%3A30%3A00Z/tags=%5B%22a%22%5D/N=2/n=3/f"),
	}
	mutants.Fuzz(f, seeds, 10_000, func(t *testing.T, name []byte) {
		in := rows.File{Partition: (&file{dir: "file:///data/n=0", DataFile: storage.DataFile{Name: string(name)}}).partition()}
		for _, s := range []rows.FileSettings{{}, {Columns: columns}, {RowType: columns}} {
			row, err := s.Constants(in).AddTo([]byte("{}"))
			if err != nil && !errors.As(err, new(*rows.Rejection)) || err == nil && (!json.Valid(row) || !utf8.Valid(row) || new(rows.Checker).Check(row) != nil) {
				t.Fatalf("got %q and %v", row, err)
			}
		}
	})
}
