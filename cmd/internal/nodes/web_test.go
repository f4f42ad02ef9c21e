package nodes

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/holdfast-io/holdfast/internal/require"
)

func TestWebArgs_KeepPortsThatAreFree(t *testing.T) {
	n := Node{Name: "n1", dir: t.TempDir()}
	if got := n.webArgs(); !slices.Equal(got, []string{"--rest-listen", anyPort, "--console-listen", anyPort}) {
		t.Errorf("at the first start: %q", got)
	}
	taken, err := net.Listen("tcp", anyPort)
	require.NoError(t, err)
	defer taken.Close()
	free, _, err := freeAddresses(1)
	require.NoError(t, err)
	require.NoError(t, os.Mkdir(n.DataDir(), 0o755))
	before := fmt.Sprintf(`{"rest_address": %q, "console_address": %q}`, taken.Addr(), free[0])
	require.NoError(t, os.WriteFile(filepath.Join(n.DataDir(), "daemon.json"), []byte(before), 0o644))
	if got := n.webArgs(); !slices.Equal(got, []string{"--rest-listen", anyPort, "--console-listen", free[0]}) {
		t.Errorf("after %s: %q", before, got)
	}
}
