package fileformat

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/holdfast-io/holdfast/internal/budget"
	"github.com/holdfast-io/holdfast/internal/mutants"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/rows"
	"github.com/holdfast-io/holdfast/internal/rows/rowstest"
)

// properties parses "csv&key=value&key=value".
func properties(text string) map[string]string {
	p := map[string]string{}
	for pair := range strings.SplitSeq("format="+text, "&") {
		key, value, _ := strings.Cut(pair, "=")
		p[key] = value
	}
	return p
}

func source(t testing.TB, text string) rows.FileFormat {
	f, err := ForSource(properties(text))
	require.NoError(t, err)
	return f
}

func sink(t testing.TB, text string, out io.Writer, omit ...string) rows.Writer {
	f, err := ForSink(properties(text))
	require.NoError(t, err)
	w, err := f.NewWriter(out, omit...)
	require.NoError(t, err)
	return w
}

func file(data []byte) rows.File {
	return rows.File{ReaderAt: bytes.NewReader(data), Name: "f", Size: int64(len(data))}
}

func load(t testing.TB, path string) []byte {
	data, err := os.ReadFile(path)
	require.NoError(t, err)
	return data
}

func save(t testing.TB, name string, data []byte) string {
	path := filepath.Join(t.TempDir(), name)
	require.NoError(t, os.WriteFile(path, data, 0o600))
	return path
}

func write(t testing.TB, text string, all []string, omit ...string) []byte {
	var out bytes.Buffer
	w := sink(t, text, &out, omit...)
	for _, row := range all {
		require.NoError(t, w.Write([]byte(row)))
	}
	require.NoError(t, w.Close())
	return out.Bytes()
}

// readSome returns up to limit records, errors with their type in front, and the position if more may follow.
func readSome(f rows.FileFormat, in rows.File, position []byte, limit int) (got []string, next []byte) {
	r, err := f.NewReader(in, position)
	if err != nil {
		return []string{fmt.Sprintf("%T %[1]v", err)}, nil
	}
	defer r.Close()
	for range limit {
		row, err := r.Next()
		if errors.Is(err, io.EOF) {
			return got, nil
		} else if err != nil {
			row = fmt.Appendf(nil, "%T %[1]v", err)
		}
		got = append(got, string(row))
		if err != nil && !errors.As(err, new(*rows.FailedRecord)) {
			return got, nil
		}
	}
	return got, r.AppendPosition(nil)
}

// read returns all records. After each step of records it resumes with a new reader.
func read(f rows.FileFormat, data []byte, step int) []string {
	got, position := readSome(f, file(data), nil, step)
	for position != nil {
		var more []string
		more, position = readSome(f, file(data), position, step)
		got = append(got, more...)
	}
	return got
}

const orderColumns = "&columns=id BIGINT NOT NULL, customer STRING, product STRING, country STRING, quantity INT, " +
	"amount DECIMAL(12,2), weight DOUBLE, paid BOOLEAN, at TIMESTAMP_LTZ(3), note STRING"

func orders(n int) (all []string) {
	for i := range n {
		all = append(all, fmt.Sprintf(`{"id":%d,"customer":"customer-%d","product":"p%d","country":"%s","quantity":%d,"amount":"%d.%02d",`+
			`"weight":%d.25,"paid":%t,"at":"2026-03-29T01:%02d:%02d.%03dZ","note":%s}`, i, i*7919%100000, i*31%1000, []string{"DE", "FR", "US"}[i/11%3],
			i%9, i*13%5000, i%100, i%777, i%3 == 0, i/6000%60, i/100%60, i%999+1, []string{"null", `"leave at the door"`, `"ring,\r\ntwice"`}[i%7/3]))
	}
	return all
}

var variants = []string{"json", "json&compression=zstd", "csv", "csv&compression=gzip", "parquet", "parquet&parquet.compression=zstd&parquet.block.size=300kb"}

func nameOf(variant string) string { return strings.Split(variant, "&")[0] }

func TestGolden_SurvivesRejectedRowsInEveryFormat(t *testing.T) {
	columns, golden := rowstest.Golden(t)
	for _, variant := range variants {
		var out bytes.Buffer
		w := sink(t, variant+"&columns="+columns, &out)
		for _, row := range golden {
			err := w.Write([]byte(strings.Replace(golden[0], "[3]", `["secret"]`, 1)))
			if r, ok := errors.AsType[*rows.Rejection](err); !ok || r.Column != "nested.grid" || strings.Contains(r.Reason, "secret") {
				t.Errorf("%s: got %v, want a rejection of nested.grid without its value", variant, err)
			}
			if err := w.Write([]byte(`{"id":1,"nested":{"other":1}}`)); !errors.As(err, new(*rows.Mismatch)) {
				t.Errorf("%s: got %v, want a mismatch", variant, err)
			}
			require.NoError(t, w.Write([]byte(row)))
		}
		require.NoError(t, w.Close())
		rowstest.Equal(t, variant, read(source(t, nameOf(variant)+"&columns="+columns), out.Bytes(), 1), golden)
	}
}

func TestWriter_OmitsAndCountsFields(t *testing.T) {
	for _, variant := range variants {
		var out bytes.Buffer
		w := sink(t, variant+"&columns=p INT NOT NULL, a STRING&unknown-fields=ignore", &out, "p")
		require.NoError(t, errors.Join(w.Write([]byte(`{"p":1,"a":"x","b":2}`)), w.Close()))
		rowstest.Equal(t, variant, read(source(t, nameOf(variant)), out.Bytes(), 9), []string{`{"a":"x"}`})
		if w.Dropped() != 1 || w.Size() != int64(out.Len()) {
			t.Errorf("%s: dropped %d fields, size %d; want 1 and %d", variant, w.Dropped(), w.Size(), out.Len())
		}
		rowstest.Equal(t, "no rows, "+variant, read(source(t, nameOf(variant)), write(t, variant+orderColumns, nil), 9), nil)
		rowstest.Equal(t, "no bytes, "+variant, read(source(t, nameOf(variant)+orderColumns), nil, 9), nil)
	}
}

func heap() int64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.GC() // empties the pools
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

func TestWriter_BufferedIsItsMemory(t *testing.T) {
	all := orders(22000)
	for _, variant := range variants {
		before, w := heap(), sink(t, variant+orderColumns, io.Discard)
		for _, row := range all {
			require.NoError(t, w.Write([]byte(row)))
		}
		held, said := heap()-before, w.Buffered()
		require.NoError(t, w.Flush())
		if left := heap() - before; held > said*5/4+256<<10 || left > 256<<10 || w.Buffered() != 0 {
			t.Errorf("%s: holds %d bytes and says %d; after a flush %d", variant, held, said, left)
		}
	}
	runtime.KeepAlive(all)
}

type failingFile struct {
	io.ReaderAt
	at int64
}

func (f failingFile) ReadAt(b []byte, offset int64) (int, error) {
	if offset <= f.at && f.at < offset+int64(len(b)) {
		return 0, io.EOF // as a closed connection may
	}
	return f.ReaderAt.ReadAt(b, offset)
}

func TestReader_TellsOutageFromDamage(t *testing.T) {
	want := orders(6000)
	for _, variant := range variants {
		f, data := source(t, nameOf(variant)+orderColumns), write(t, variant+orderColumns, want)
		away := file(data)
		away.ReaderAt = failingFile{away.ReaderAt, away.Size * 3 / 4}
		cases := map[string]rows.File{"*fmt.wrapError reading f": away}
		if variant != "json" && variant != "csv" {
			cases["*rows.DamagedFile f"] = file(data[:len(data)-100])
		}
		for end, in := range cases {
			got, _ := readSome(f, in, nil, 9999)
			last := len(got) - 1
			rowstest.Equal(t, variant, got[:last], want[:last])
			if !strings.HasPrefix(got[last], end) {
				t.Errorf("%s ends with %s, want %s", variant, got[last], end)
			}
		}
	}
}

func TestForSink_NamesTheMistake(t *testing.T) {
	for text, want := range map[string]string{
		"xml": "one of json", "parquet": "columns is required", "parquet&columns=a DECIMAL": "DECIMAL(12, 2)",
		"csv&field-delimiter=;": "did you mean csv.field-delimiter", "csv&csv.header=false": "columns must be set", "csv&csv.field-delimiter=;;": "one ASCII",
	} {
		if _, err := ForSink(properties(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", text, err, want)
		}
	}
}

// fuzz checks that any file gives valid rows or errors without a panic, and the same ones after resuming.
func fuzz(f *testing.F, name, options string, count int, seeds [][]byte) {
	columns, golden := rowstest.Golden(f)
	seeds = append(seeds, write(f, name+options+"&columns="+columns, golden))
	formats := []rows.FileFormat{source(f, name), source(f, name+"&columns="+columns), source(f, name+"&columns=a DOUBLE, b TIMESTAMP"), source(f, "text"), source(f, name)}
	require.NoError(f, SetRowType(formats[4], columns))
	dir := f.TempDir()
	mutants.Fuzz(f, seeds, count, func(t *testing.T, data []byte) {
		in := file(data)
		_, in.Memory = budget.New("n", 256<<20).Hold(t.Context(), "job", budget.Readers)
		in.TempDir = dir
		for _, format := range formats {
			whole, _ := readSome(format, in, nil, 20)
			for _, row := range whole {
				if strings.Contains(row, "panicked") || row[0] != '*' && (!json.Valid([]byte(row)) || !utf8.ValidString(row)) {
					t.Fatalf("got %q", row)
				}
			}
			if first, position := readSome(format, in, nil, 1); position != nil && !strings.HasPrefix(whole[len(whole)-1], "*rows.DamagedFile") {
				rest, _ := readSome(format, in, position, 19)
				rowstest.Equal(t, "resumed", append(first, rest...), whole)
			}
		}
	})
}

func BenchmarkFormats(b *testing.B) {
	all := orders(200000)
	lines := bytes.Split([]byte(strings.Join(all, "\n")), []byte("\n"))
	for _, name := range []string{"json", "csv", "parquet"} {
		data := write(b, name+orderColumns, all)
		for label, text := range map[string]string{"typed": name + orderColumns, "plain": name} {
			b.Run(name+"/read/"+label, func(b *testing.B) {
				var r rows.Reader
				var err error
				for i := 0; b.Loop() && err == nil; i++ {
					if i%len(all) == 0 {
						r, err = source(b, text).NewReader(file(data), nil)
						require.NoError(b, err)
					}
					_, err = r.Next()
				}
				require.NoError(b, err)
			})
			if text == "parquet" {
				continue
			}
			b.Run(name+"/write/"+label, func(b *testing.B) {
				w := sink(b, text, io.Discard)
				for i := 0; b.Loop(); i++ {
					if err := w.Write(lines[i%len(lines)]); err != nil {
						b.Fatal(err)
					}
				}
			})
		}
	}
}
