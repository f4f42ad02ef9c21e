//go:build full

package fileformat

import (
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/rows"
	"github.com/holdfast-io/holdfast/internal/rows/rowstest"
)

func TestAvro_FilesOfOtherLibraries(t *testing.T) {
	files, want := avroFiles(t)
	t.Run("are read from any position", func(t *testing.T) {
		for _, name := range avroWriters {
			for _, step := range []int{1, 77, 1000} {
				rowstest.Equal(t, name, read(source(t, "avro"), files(name), step), want)
			}
		}
		rowstest.Equal(t, "no rows", read(source(t, "avro"), files("empty"), 1), nil)
		rowstest.Equal(t, "no bytes", read(source(t, "avro"), nil, 1), nil)
	})
	t.Run("follow the declared columns", func(t *testing.T) {
		const fields = "order_id BIGINT NOT NULL, day TIMESTAMP_LTZ, lines ARRAY<ROW<unit_price DECIMAL(3, 2)>>, shop INT"
		in := file(files("deflate"))
		in.Partition = []rows.PartitionValue{{Column: "shop", Text: "7"}}
		got, _ := readSome(source(t, "avro&time-zone=Europe/Berlin&columns="+fields), in, nil, 2)
		rowstest.Equal(t, "columns", got[1:], []string{`{"order_id":1790000000000000514,"day":"2026-03-29T22:00:00Z","lines":[{"unit_price":"0.50"}],"shop":7}`})
		got, _ = readSome(typed(t, "avro&time-zone=Europe/Berlin", fields), in, nil, 1)
		for _, part := range []string{`"order_id":1790000000000000513`, `"day":"2026-03-28T23:00:00Z"`, `"shop":7`, `"state":"OPEN"`} {
			expectParts(t, "a program's type", got, part)
		}
		expectParts(t, "a misspelled column", read(source(t, "avro&columns=paid BOOLEAN, costumer STRING"), files("null"), 1), `has no column "costumer", but has "customer"`)
	})
	t.Run("name their damage", func(t *testing.T) {
		changed := files("snappy")
		changed[len(changed)-18]++
		for cause, data := range map[string][]byte{
			`codec "xz" is not supported`: files("xz"), "cut off": files("deflate")[:3000], "checksum is wrong": changed,
			"file's marker": append(files("null")[:len(files("null"))-1], 0), "no Avro container file": []byte("a,b\n"),
		} {
			got := read(source(t, "avro"), data, 1000)
			if last := got[len(got)-1]; !strings.HasPrefix(last, "*rows.DamagedFile") || !strings.Contains(last, cause) {
				t.Errorf("got %s, want damage with %q", last, cause)
			}
			rowstest.Equal(t, "the rows before "+cause, got[:len(got)-1], want[:len(got)-1])
		}
		expectParts(t, "as CSV", read(source(t, "csv"), files("null"), 1), "set format to avro")
	})
	t.Run("take an outage for no damage", func(t *testing.T) {
		in := file(files("null"))
		in.ReaderAt = io.NewSectionReader(in.ReaderAt, 0, 100)
		if _, err := source(t, "avro").NewReader(in, nil); err == nil || errors.As(err, new(*rows.DamagedFile)) {
			t.Errorf("got %v, want the error of the store", err)
		}
	})
}

func TestOrders_ResumeAndAreReadByDuckDB(t *testing.T) {
	want := orders(22000)
	for _, variant := range variants {
		f, err := ForSink(properties(variant + orderColumns))
		require.NoError(t, err)
		data := write(t, variant+orderColumns, want)
		rowstest.Equal(t, variant, read(source(t, nameOf(variant)+orderColumns), data, 7001), want)
		query := `select * replace (amount::decimal(12,2) as amount, "at"::timestamptz as "at") from read_` + nameOf(variant) + "(?)"
		rowstest.Equal(t, "DuckDB, "+variant, rowstest.DuckDB(t, query, save(t, "f"+f.Extension(), data)), want)
	}
}

// DuckDB's pages have up to 100 MiB for each column.
func TestParquet_PagesBeyondMemoryGoToTheDisk(t *testing.T) {
	const count, width = 12000, 1000
	path := filepath.Join(t.TempDir(), "f.parquet")
	rowstest.DuckDB(t, fmt.Sprintf("copy (select lpad(i::text, %d, 'a') a, lpad((i // 20)::text, %[1]d, 'b') b, lpad(i::text, %[1]d, 'c') c from range(%d) t(i)) to '%s'", width, count, path))
	in, b := within(t, 16<<20, load(t, path))
	before := heap()
	r, err := source(t, "parquet").NewReader(in, nil)
	require.NoError(t, err)
	pad := func(with string, n int) string { return strings.Repeat(with, width-len(fmt.Sprint(n))) + fmt.Sprint(n) }
	for i := range count {
		row, err := r.Next()
		if want := fmt.Sprintf(`{"a":"%s","b":"%s","c":"%s"}`, pad("a", i), pad("b", i/20), pad("c", i)); err != nil || string(row) != want {
			t.Fatalf("row %d: got %.50s and %v", i, row, err)
		}
	}
	if held := heap() - before; held > b.Limit()/4 {
		t.Errorf("the reader holds %d bytes of the heap, want at most a quarter of the budget", held)
	}
	r.Close()
	if len(b.Holdings()) > 0 {
		t.Errorf("%v is left", b.Holdings())
	}

	in.TempDir = filepath.Join(in.TempDir, "missing")
	if got, _ := readSome(source(t, "parquet"), in, nil, 1); !strings.HasPrefix(got[0], "*fmt.wrapError spill Parquet pages") {
		t.Errorf("got %.100s, want an outage of the disk", got[0])
	}
}

func TestParquet_EveryEncodingIsReadFromTheDisk(t *testing.T) {
	columns, golden := rowstest.Golden(t)
	var want []string
	for i := range 3 * len(golden) { // the padding uses up the heap that every reader gets
		want = append(want, fmt.Sprintf(`{"padding":"%0400000d",%s`, i, golden[i%len(golden)][1:]))
	}
	path := save(t, "f.parquet", write(t, "parquet&columns=padding STRING, "+columns, want))
	for _, theirs := range rowstest.Python(t, "testdata/rewrite.py", path) {
		in, _ := within(t, 1<<20, load(t, theirs))
		got, _ := readSome(source(t, "parquet"), in, nil, 999)
		rowstest.Equal(t, theirs, got, want)
	}
}

func TestCSV_RowsOfNullsComeBack(t *testing.T) {
	for _, want := range [][]string{{nulls, textX, nulls, nulls}, {nulls}, {`{"a":null}`, `{"a":""}`, `{"a":" "}`, `{"a":"NULL"}`, `{"a":null}`}} {
		data := write(t, "csv", want)
		rowstest.Equal(t, "ours", read(source(t, "csv"), data, 1), want)
		query := "from read_csv(?, header = true, all_varchar = true, allow_quoted_nulls = false)"
		rowstest.Equal(t, "DuckDB", rowstest.DuckDB(t, query, save(t, "f.csv", data)), want)
	}
}

func TestCSV_ALoneNullOfATypedColumnIsNoEmptyLine(t *testing.T) {
	const format = "csv&columns=a INT"
	want := []string{`{"a":1}`, `{"a":null}`}
	data := write(t, format, want)
	if string(data) != "a\n1\n\"\"\n" {
		t.Errorf("wrote %q", data)
	}
	rowstest.Equal(t, "ours", read(source(t, format), data, 1), want)
	rowstest.Equal(t, "DuckDB", rowstest.DuckDB(t, "from read_csv(?, header = true)", save(t, "f.csv", data)), want)
}

func TestText_ReadsFilesOfDuckDB(t *testing.T) {
	want := orders(300)
	from := save(t, "orders.parquet", write(t, "parquet"+orderColumns, want))
	for name, ending := range map[string]string{"csv": ".csv.zst", "json": ".json.gz"} {
		rowstest.DuckDB(t, "copy (from read_parquet(?)) to '"+from+ending+"'", from)
		rowstest.Equal(t, name, read(source(t, name+orderColumns), load(t, from+ending), 99), want)
	}
}

func TestText_ReadsBzip2(t *testing.T) {
	path := save(t, "f", nil)
	rowstest.Python(t, `import sys, bz2; open(sys.argv[1], "wb").write(bz2.compress(b"a,b\n") + bz2.compress("1,é\n1,é".encode(), 1))`, path)
	data := string(load(t, path))
	expect(t, []string{pair, data, oneX, oneX}, 1)
	expect(t, []string{pair, data[:len(data)-9], "damaged or cut off"}, 1)
}
