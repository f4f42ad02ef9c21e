package fileformat

import (
	"bytes"
	"compress/flate"
	"encoding/binary"
	"encoding/json"
	"errors"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/holdfast-io/holdfast/internal/budget"
	"github.com/holdfast-io/holdfast/internal/mutants"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/rows"
	"github.com/holdfast-io/holdfast/internal/rows/rowstest"
)

var avroWriters = []string{"null", "deflate", "snappy", "zstandard", "bzip2", "apache"}

// avroFiles returns the files that fastavro and Apache's library write, by their codec, and the rows of each.
func avroFiles(t testing.TB) (files func(name string) []byte, want []string) {
	dir := t.TempDir()
	want = rowstest.Python(t, "testdata/containers.py", dir)
	return func(name string) []byte { return load(t, filepath.Join(dir, name+".avro")) }, want
}

func avroBytes(text string) string { return string(binary.AppendVarint(nil, int64(len(text)))) + text }

// avroFile returns a file with one block, whose bytes no library would write.
func avroFile(fields, codec string, count int64, block string) []byte {
	const marker = "0123456789abcdef"
	schema := `{"type":"record","name":"R","fields":[` + fields + `]}`
	header := "Obj\x01\x04" + avroBytes("avro.schema") + avroBytes(schema) + avroBytes("avro.codec") + avroBytes(codec) + "\x00" + marker
	return append(binary.AppendVarint([]byte(header), count), avroBytes(block)+marker...)
}

func expectParts(t *testing.T, what string, got []string, want ...string) {
	t.Helper()
	if !slices.EqualFunc(got, want, strings.Contains) {
		t.Errorf("%s:\n got %.300q\nwant %q", what, got, want)
	}
}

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

func TestAvro_ContinuesAfterAFailedRecord(t *testing.T) {
	const fields = `{"name":"a","type":"string"},{"name":"b","type":{"type":"array","items":"long"}}`
	data := avroFile(fields, "null", 3, "\x021\x00"+"\x02\xff\x03\x04\x02\x04\x00"+"\x02x\x02\x06\x00")
	for _, step := range []int{1, 9} {
		expectParts(t, "invalid UTF-8", read(source(t, "avro"), data, step), `{"a":"1","b":[]}`, "f row 2: column a", `{"a":"x","b":[3]}`)
		expectParts(t, "no integer", read(source(t, "avro&columns=a INT"), data, step), `{"a":1}`, "f row 2: column a", "f row 3: column a")
	}
	for _, count := range []int64{0, 2, 4, 1 << 60} {
		got := read(source(t, "avro"), avroFile(fields, "null", count, strings.Repeat("\x021\x00", 3)), 9)
		expectParts(t, "a wrong count", got[len(got)-1:], "number of records")
	}
}

func TestAvro_ReadsBytesAsDeclaredText(t *testing.T) {
	const fields = `{"name":"a","type":["null","bytes"]},{"name":"b","type":{"type":"array","items":{"type":"fixed","name":"F","size":2}}},{"name":"c","type":"F"}`
	data := avroFile(fields, "null", 2, "\x02"+avroBytes("hello")+"\x02hi\x00hi"+"\x02"+avroBytes("\xff")+"\x00hi")
	got := read(source(t, "avro&columns=a STRING, b ARRAY<STRING>, c BYTES"), data, 9)
	expectParts(t, "bytes as text", got, `{"a":"hello","b":["hi"],"c":"aGk="}`, "UTF-8")
}

func TestAvro_WarnsOfAFieldThatTheFileLacks(t *testing.T) {
	data := avroFile(`{"name":"Id","type":"long"},{"name":"rebate","type":"long"}`, "null", 1, "\x02\x02")
	for fields, warns := range map[string]bool{"id INT, discount INT": true, "id INT": false, "id INT, rebate INT, discount INT": false} {
		r, err := typed(t, "avro", fields).NewReader(file(data), nil)
		require.NoError(t, err)
		if _, text := r.(rows.Warner).Warning(); strings.Contains(text, `no column "discount"`) != warns {
			t.Errorf("the fields %s give the warning %q, want one: %t", fields, text, warns)
		}
	}
}

func TestAvro_ChargesItsBlocks(t *testing.T) {
	var packed bytes.Buffer
	w, err := flate.NewWriter(&packed, flate.BestSpeed)
	require.NoError(t, err)
	_, err = w.Write(make([]byte, 8<<20))
	require.NoError(t, errors.Join(err, w.Close()))
	in, _ := within(t, 4<<20, avroFile(`{"name":"a","type":"int"}`, "deflate", 8<<20, packed.String()))
	got, _ := readSome(source(t, "avro"), in, nil, 1)
	expectParts(t, "a block above the budget", got, "*budget.Excess")
}

func TestAvro_CannotBeWritten(t *testing.T) {
	if _, err := ForSink(properties("avro")); err == nil || !strings.Contains(err.Error(), "can only be read") {
		t.Errorf("got %v, want a refusal", err)
	}
}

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

// Any file gives valid rows or errors, and the same ones after resuming.
func FuzzAvro(f *testing.F) {
	const fields = `{"name":"a","type":["null","string","R"]},{"name":"b","type":{"type":"map","values":{"type":"array","items":"null"}}}`
	seeds := [][]byte{
		avroFile(fields, "null", 3, "\x00\x00"+"\x02\x02x\x02\x02k\x04\x00\x00"+"\x04\x00\x00\x00"),
		avroFile(fields, "deflate", 1, "\x01\x02\x00\xfd\xff\x00\x00"),
		avroFile(fields, "snappy", 1, "\x02\x04\x00\x00\x41\xd9\x12\xff"),
		avroFile(fields, "zstandard", 1, "\x28\xb5\x2f\xfd\x20\x02\x11\x00\x00\x00\x00"),
	}
	formats := []rows.FileFormat{source(f, "avro"), source(f, "avro&columns=a STRING")}
	mutants.Fuzz(f, seeds, 2000, func(t *testing.T, data []byte) {
		in := file(data)
		_, in.Memory = budget.New("n", 64<<20).Hold(t.Context(), "job", budget.Readers)
		for _, format := range formats {
			whole, _ := readSome(format, in, nil, 20)
			if slices.ContainsFunc(whole, func(row string) bool { return row[0] != '*' && (!json.Valid([]byte(row)) || !utf8.ValidString(row)) }) {
				t.Fatalf("got %q", whole)
			}
			if first, position := readSome(format, in, nil, 1); position != nil {
				rest, _ := readSome(format, in, position, 19)
				rowstest.Equal(t, "resumed", append(first, rest...), whole)
			}
		}
	})
}
