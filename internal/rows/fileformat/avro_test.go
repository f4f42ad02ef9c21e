package fileformat

import (
	"bytes"
	"compress/flate"
	"encoding/binary"
	"encoding/json"
	"errors"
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
