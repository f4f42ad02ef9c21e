//go:build full && publicfiles

package messageformat

import (
	"path/filepath"
	"testing"

	"github.com/holdfast-io/holdfast/internal/rows/registry/registrytest"
	"github.com/holdfast-io/holdfast/internal/rows/rowstest"
)

// TestPublic_Avro takes the records of container files for messages, and also encodes their rows again.
func TestPublic_Avro(t *testing.T) {
	for _, path := range rowstest.PublicFiles(t, "avro/*.avro") {
		t.Run(filepath.Base(path), func(t *testing.T) {
			r, lines := registrytest.Start(t), rowstest.Python(t, "testdata/container.py", path)
			r.Register("t-value", "AVRO", lines[0])
			d, e := decoder(t, r), encoder(t, r, "text-as-bytes=base64")
			for i := 1; i < len(lines); i += 2 {
				row := decode(t, d, "0000000001"+lines[i][1:])
				rowstest.Equal(t, "decoded, and again", []string{row, decode(t, d, encode(e, row))}, []string{lines[i+1], row})
			}
		})
	}
}
