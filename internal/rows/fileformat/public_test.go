//go:build full && publicfiles

package fileformat

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/internal/rows/rowstest"
)

func TestPublic_Avro(t *testing.T) {
	for _, path := range rowstest.PublicFiles(t, "avro/*.avro") {
		t.Run(filepath.Base(path), func(t *testing.T) {
			got := read(source(t, "avro"), load(t, path), 3)
			if len(got) == 1 && strings.Contains(got[0], `codec "xz"`) {
				t.Skip(got[0])
			}
			lines := rowstest.Python(t, "../messageformat/testdata/container.py", path)[1:]
			rowstest.Equal(t, "rows", got, slices.DeleteFunc(lines, func(line string) bool { return line[0] == ':' }))
		})
	}
}

func TestPublic_Parquet(t *testing.T) {
	// The reason for each part of a name. The checksums are wrong on purpose.
	refusals := map[string]string{".encrypted": "encrypted", "corrupt-checksum": "wrong checksum", "large_string_map": "larger than 256 MiB"}
	counts := map[string]int{}
	for _, path := range rowstest.PublicFiles(t, "parquet/*.parquet*") {
		t.Run(filepath.Base(path), func(t *testing.T) {
			got := read(source(t, "parquet"), load(t, path), 3001)
			for part, reason := range refusals {
				if strings.Contains(t.Name(), part) {
					counts[reason]++
					if !strings.Contains(got[len(got)-1], reason) {
						t.Errorf("got %s, want %q", got[len(got)-1], reason)
					}
					return
				}
			}
			counts["read"]++
			if strings.Contains(path, "incorrect_map_schema") { // pyarrow refuses it
				rowstest.Equal(t, "DuckDB", got, rowstest.DuckDB(t, "from read_parquet(?)", path))
			} else if strings.Contains(path, "int96_from_spark") { // pyarrow misreads the last row; the file's page has its value
				rowstest.Equal(t, "pyarrow", got, append(rowstest.Python(t, "testdata/public.py", path)[:5], `{"a":"+290000-12-30T23:00:00Z"}`))
			} else {
				rowstest.Equal(t, "pyarrow", got, rowstest.Python(t, "testdata/public.py", path))
			}
		})
	}
	t.Log(counts)
}

func TestPublic_CSV(t *testing.T) {
	files := rowstest.PublicFiles(t, "csv/*.csv")
	for _, path := range files {
		want := rowstest.Python(t, `import sys, csv, rowstest; rowstest.show(csv.DictReader(open(sys.argv[1], newline="")))`, path)
		rowstest.Equal(t, path, read(source(t, "csv"), load(t, path), 2), want)
	}
	t.Logf("%d files read", len(files))
}
