package run

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/cmd/internal/cli/core"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/stateserver/jobview"
)

func TestRun_SaysOnceThatFreshHasNoEffect(t *testing.T) {
	var terminal strings.Builder
	r, log := &runner{app: &Commands{&core.App{Stderr: &terminal}}, fresh: true}, filepath.Join(t.TempDir(), "log")
	for i, text := range []string{"submitted", "WARN " + jobview.NotAfresh, "WARN " + jobview.NotAfresh} {
		require.NoError(t, os.WriteFile(log, []byte(text), 0o600))
		r.watchFresh(log)
		r.checkFresh()
		if got := strings.Count(terminal.String(), "--fresh has no effect"); got != min(i, 1) {
			t.Fatalf("after process %d, the terminal shows %q", i, terminal.String())
		}
	}
}
