//go:build full

package fileformat

import (
	"archive/tar"
	"bytes"
	"errors"
	"testing"

	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/rows/pack"
	"github.com/holdfast-io/holdfast/internal/rows/rowstest"
)

func tarOf(t *testing.T, format tar.Format) []byte {
	const content = "a,b\n1,2\n"
	var out bytes.Buffer
	w := tar.NewWriter(&out)
	require.NoError(t, w.WriteHeader(&tar.Header{Name: "orders.csv", Size: int64(len(content)), Format: format}))
	_, err := w.Write([]byte(content))
	require.NoError(t, errors.Join(err, w.Close()))
	return out.Bytes()
}

func TestTar_IsRefusedByName(t *testing.T) {
	const refusal = "it is a tar archive"
	plain := save(t, "f", tarOf(t, tar.FormatUSTAR))
	rowstest.Python(t, `import bz2, pathlib, sys
pathlib.Path(sys.argv[1] + "2").write_bytes(bz2.compress(pathlib.Path(sys.argv[1]).read_bytes()))`, plain)
	archives := map[string][]byte{"bzip2": load(t, plain+"2"), "GNU": tarOf(t, tar.FormatGNU)}
	for _, codec := range []string{"none", "gzip", "zstd"} {
		archives[codec] = pack.Block(codec, nil, load(t, plain))
	}
	for kind, data := range archives {
		for _, format := range []string{"csv", "json", "text"} {
			expectParts(t, kind+" as "+format, read(source(t, format), data, 1), refusal)
		}
	}
	oldest := tarOf(t, tar.FormatUSTAR)
	clear(oldest[257:265])
	for _, format := range []string{"text", "parquet", "avro"} {
		in := file(pack.Block("gzip", nil, oldest))
		in.Name = "orders.tar.gz"
		got, _ := readSome(source(t, format), in, nil, 1)
		expectParts(t, "without magic bytes as "+format, got, refusal)
	}
	text := file(append(bytes.Repeat([]byte("x"), 257), "ustar is a word\n"...))
	text.Name = "words.tar"
	got, _ := readSome(source(t, "text"), text, nil, 1)
	expectParts(t, "text with such a name", got, "ustar is a word")
}
