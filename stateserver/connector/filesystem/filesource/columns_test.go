package filesource

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/rows/fileformat"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
	"github.com/holdfast-io/holdfast/stateserver/connector"
)

// inferred returns the columns of some files, which are given as alternating names and contents, or the error.
func inferred(t *testing.T, format string, files ...string) string {
	r := newRig(t)
	for pair := range slices.Chunk(files, 2) {
		name := filepath.Join(r.dir, pair[0])
		require.NoError(t, os.MkdirAll(filepath.Dir(name), 0o700))
		require.NoError(t, os.WriteFile(name, []byte(pair[1]), 0o600))
	}
	columns, err := Columns(t.Context(), connector.Spec{Topics: []string{"file://" + r.dir}, Properties: map[string]string{"format": format}}, r.env)
	if err != nil {
		return err.Error()
	}
	var all []string
	for _, c := range columns {
		all = append(all, c.Name+" "+strings.TrimPrefix(c.Type.Kind.String(), "KIND_"))
	}
	return strings.Join(all, ", ")
}

func TestColumns_OfCSV(t *testing.T) {
	for want, cases := range map[string][]string{
		"INT8":        {"1|-2|0", "1||NA|\\N", "20260329"},
		"NUMERIC":     {"1|2.50", "0.5|1e-05", "1.234,5|2,25", "1,234.5", "99999999999999999999", "1.5|NaN", "1e3|983.8", "983.8|1E3"},
		"BOOL":        {"true|FALSE|"},
		"DATE":        {"2026-03-29|NULL", "29.03.2026", "3/29/2026|1/2/2026", "29 Mar 2026"},
		"TIME":        {"01:30:00"},
		"TIMESTAMP":   {"2026-03-29 01:30:00|2026-03-30", "2026-03-29T01:30:00.5", "3/29/2026 1:30 PM"},
		"TIMESTAMPTZ": {"2026-03-29T01:30:00Z|2026-03-29 01:30:00+02"},
		"TEXT": {
			"10115|01067", "+4930123", "12e4", "7|12e4", "1|x", "|", "NA", "NO|YES", "Nan|Bob", "192.168.100.200", "1.2.3", "01/02/2026", "2026-02-30", "99:00:00",
			"2026-03-29T01:30:00Z|2026-03-29T01:30:00", "1|true",
		},
	} {
		for _, values := range cases {
			if got := inferred(t, "csv", "a.csv", "k\tv\nx\t"+strings.ReplaceAll(values, "|", "\nx\t")+"\n"); got != "k TEXT, v "+want {
				t.Errorf("%s: got %s, want v %s", values, got, want)
			}
		}
	}
}

func TestColumns_OfOtherFiles(t *testing.T) {
	format, err := fileformat.ForSink(map[string]string{
		"format": "parquet", "columns": "i INT, d DECIMAL(9, 2), f DOUBLE, s STRING, b BYTES, day DATE, at TIMESTAMP_LTZ(3), l ARRAY<INT>",
	})
	require.NoError(t, err)
	var parquet strings.Builder
	w, err := format.NewWriter(&parquet)
	require.NoError(t, err)
	require.NoError(t, w.Close())
	for want, got := range map[string]string{
		"i INT4, d NUMERIC, f FLOAT8, s TEXT, b BYTEA, day DATE, at TIMESTAMPTZ, l JSONB": inferred(t, "parquet", "a", parquet.String()),
		"n NUMERIC, s TEXT, o JSONB, at TIMESTAMPTZ, e TEXT, late BOOL": inferred(t, "json", "a", `{"n":1,"s":"12","o":"x","at":"2026-03-29T01:30:00Z","e":null}`,
			"b", `{"n":1.5,"o":[1],"late":true}`+"\nbroken\n"),
		"a NUMERIC, b TEXT, year INT8, month TEXT": inferred(t, "csv", "year=2026/month=03/x", "a,b\n1,x\n", "year=2027/month=11/x", "b,a\nx,1.5\n"),
		"a TEXT, b TEXT":    inferred(t, "csv", "x", "a,b\n"),
		"no row from which": inferred(t, "json", "x", "\n"),
		"find no file":      inferred(t, "csv"),
		"is not Parquet":    inferred(t, "parquet", "x", "text"),
	} {
		if !strings.Contains(got, want) {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestColumns_ACodeAfterTheSampleFails(t *testing.T) {
	for _, c := range []struct{ format, sample, later string }{
		{"csv", "k\tv\nx\t1.5\n", "k\tv\nx\t%s\n"},
		{"json", `{"v":1.5}`, `{"v":"%s"}`},
	} {
		for value, isCode := range map[string]bool{
			"007": true, "-01": true, "01.5": true, "+49": true, "12E4": false,
			"0": false, "-0.5": false, "700": false, "1e-05": false, "1.5e4": false, "NaN": false,
		} {
			r := newRig(t)
			r.write("a", c.sample)
			columns, err := Columns(t.Context(), r.spec("", "format", c.format), r.env)
			require.NoError(t, err)
			r.write("b", fmt.Sprintf(c.later, value))
			spec := r.spec("", "format", c.format, "columns", "v DECIMAL")
			spec.SQL = &planv1.Operator{Kind: &planv1.Operator_Source{Source: &planv1.Source{Relations: []*planv1.Relation{{Columns: columns}}}}}
			expect := func(fails bool) {
				s, err := newSource(spec, r.env)
				require.NoError(t, err)
				got, err := r.readAll(s)
				if strings.Contains(got, "column v") != fails || strings.Contains(got, "CREATE FOREIGN TABLE") != fails {
					t.Errorf("%s in %s: got %s, %v, want a failed record: %v", value, c.format, got, err, fails)
				}
			}
			expect(isCode)
			columns[len(columns)-1].Inferred = false
			expect(false)
		}
	}
}
