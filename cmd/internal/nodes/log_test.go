package nodes

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/holdfast-io/holdfast/internal/require"
)

func TestRotateLog_KeepsTheNewestLinesOfARunningNode(t *testing.T) {
	n := Node{Name: "n1", dir: t.TempDir()}
	require.NoError(t, os.Mkdir(filepath.Dir(n.Log()), 0o755))
	log, err := os.OpenFile(n.Log(), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	require.NoError(t, err)
	defer log.Close()
	for _, line := range []string{"a\n", "b\n", "c\n", "d\n", "e\n"} {
		_, err := log.WriteString(line)
		require.NoError(t, err)
		require.NoError(t, n.RotateLog(4))
	}
	for name, want := range map[string]string{n.Log() + ".1": "c\nd\n", n.Log(): "e\n"} {
		if got, err := os.ReadFile(name); string(got) != want {
			t.Errorf("%s has %q (%v), want %q", name, got, err, want)
		}
	}
}
