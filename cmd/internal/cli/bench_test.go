package cli

import (
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/cmd/internal/exit"
)

// Whoever has holdfast alone is told how to get the measurements, whatever the arguments are.
func TestBench_SaysWhatToBuild(t *testing.T) {
	t.Setenv("PATH", t.TempDir())
	for _, args := range []string{"bench", "-o json bench state", "--timeout 3s bench flush --count 5 -o json"} {
		var stdout, stderr strings.Builder
		code := Main(strings.Fields(args), &stdout, &stderr)
		if code != exit.Failure || stdout.Len() > 0 || strings.Count(stderr.String(), "\n") != 1 ||
			!strings.Contains(stderr.String(), "`make build-bench`") {
			t.Errorf("%s: %d, %q, %q", args, code, stdout.String(), stderr.String())
		}
	}
}
