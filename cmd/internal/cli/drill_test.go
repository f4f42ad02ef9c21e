package cli

import (
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/cmd/internal/exit"
)

func TestDrill_RefusesWhatItCouldHarm(t *testing.T) {
	small, dir := t.TempDir(), t.TempDir()
	localCommands(t, small, dir)
	refuses := func(command string, want exit.Code, text string) {
		t.Helper()
		if code, stdout, stderr := line(t, command); code != want || stdout != "" || !strings.Contains(stderr, text) {
			t.Errorf("%s: exit code %d, %s%s; want %d and %q", command, code, stdout, stderr, want, text)
		}
	}
	other := startFake(t)
	mustLine(t, "cluster start --nodes 1 --dir "+small)
	refuses("drill counts", exit.Refused, "needs at least 3 nodes")
	mustLine(t, "cluster start --dir "+dir)
	refuses("drill counts --address "+other.address, exit.Refused, "runs only on a local cluster")
	refuses("drill counts --address "+other.address+" --dir "+dir, exit.Usage, "cannot be combined")
	refuses("drill counts --faults kill-kafka", exit.Usage, "kill-leader, freeze-leader")
	refuses("drill counts --check=", exit.Usage, "is empty")
	refuses("drill missing", exit.NotFound, "missing")
	mustLine(t, "node kill n2")
	refuses("drill counts", exit.Refused, "n2 is not running")
}
