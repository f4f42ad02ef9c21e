//go:build full

package filesink_test

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/internal/require"
)

func TestTarget_S3(t *testing.T) {
	const script = "../../../../integration/s3/s3.sh"
	dir := t.TempDir()
	t.Cleanup(func() { require.NoError(t, exec.Command(script, "down", "--hard", "--dir", dir).Run()) })
	endpoint, err := exec.Command(script, "up", "--dir", dir, "--bucket", "lake").Output()
	require.NoError(t, err)
	bucket(t, strings.TrimSpace(string(endpoint)), dir+"/buckets/lake").suite(t)
}
