package postgrestest

import (
	"bytes"
	"errors"
	"os"
	"os/exec"
	"testing"

	"github.com/holdfast-io/holdfast/internal/require"
)

// ProvideEnglish gives the locale en_US.UTF-8 to the servers that the test starts from now on, if the machine lacks it.
func ProvideEnglish(t testing.TB) {
	t.Helper()
	if installed, _ := exec.Command("locale", "-a").Output(); bytes.Contains(installed, []byte("en_US.utf8")) {
		return
	}
	compiled, err := runScript("locale.sh")
	require.NoError(t, err)
	dir, err := os.MkdirTemp("", "holdfast-locale-") // the server's user may not be allowed into the checkout
	require.NoError(t, err)
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	require.NoError(t, errors.Join(os.Chmod(dir, 0o755), os.CopyFS(dir, os.DirFS(compiled))))
	t.Setenv("LOCPATH", dir)
}
