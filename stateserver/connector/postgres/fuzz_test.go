//go:build full

package postgres

import (
	"bytes"
	"errors"
	"maps"
	"os"
	"slices"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/jackc/pgx/v5/pgtype"

	"github.com/holdfast-io/holdfast/internal/mutants"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/rows"
)

// everyEncoder returns the encoders of all types that the node converts, and of their arrays, in both dialects.
func everyEncoder() (all []encoder) {
	columns := []column{{typeName: "hstore"}, {oid: pgtype.NumericOID, modifier: 9<<16 + 2 + modifierOffset}, {oid: pgtype.VarcharOID, modifier: 3 + modifierOffset}}
	for _, oid := range append(slices.Sorted(maps.Keys(kinds)), pgtype.JSONBOID, pgtype.ByteaOID, pgtype.TextOID, pgtype.NameOID, pgtype.IntervalOID, pgtype.BitOID,
		pgtype.PointOID, pgtype.LineOID, pgtype.CircleOID, pgtype.LsegOID, pgtype.BoxOID, pgtype.PathOID, pgtype.PolygonOID, pgtype.InetOID) {
		columns = append(columns, column{oid: oid, modifier: -1})
	}
	for _, c := range columns {
		for _, c.array = range []bool{false, true} {
			all = append(all, c.encoder(&rows.Converter{}, dialect{}), c.encoder(&rows.Converter{Zone: time.UTC}, dialect{ofChange: true}))
		}
	}
	return all
}

// A value is rejected alone, or becomes text that PostgreSQL's protocol can carry. It never changes the cells before it.
func FuzzEncoders(f *testing.F) {
	file, err := os.ReadFile("testdata/values.txt")
	require.NoError(f, err)
	var seeds [][]byte
	for line := range bytes.Lines(file) {
		seeds = append(seeds, bytes.Split(append(line, " | "...), []byte(" | "))[1])
	}
	encoders := everyEncoder()
	mutants.Fuzz(f, seeds, 20_000, func(t *testing.T, data []byte) {
		v, err := rows.Field(slices.Concat([]byte(`{"a":`), data, []byte("}")), "a")
		for i := 0; i < len(encoders) && err == nil && !v.IsNull(); i++ {
			text, err := encoders[i]([]byte("before"), v)
			if err != nil && !errors.As(err, new(*rows.Rejection)) ||
				err == nil && (!bytes.HasPrefix(text, []byte("before")) || !utf8.Valid(text) || bytes.IndexByte(text, 0) >= 0) {
				t.Fatalf("encoder %d gave %q and %v", i, text, err)
			}
		}
	})
}
