package file

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/clients/go/source/sourcetest"
	"github.com/holdfast-io/holdfast/internal/require"
)

func TestSource_PassesTheSuite(t *testing.T) {
	var paths []string
	for _, text := range []string{"a\nb\nc\n", "", "d\ne\nf"} {
		paths = append(paths, filepath.Join(t.TempDir(), "lines"))
		require.NoError(t, os.WriteFile(paths[len(paths)-1], []byte(text), 0o600))
	}
	sourcetest.Run(t, NewSource(paths...), strings.Fields("a b c d e f"))
}
