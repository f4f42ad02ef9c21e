package supervise

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/holdfast-io/holdfast/internal/require"
)

func TestJournal_IsReadByAnotherProgram(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "runs")
	if runs, err := Runs(dir); len(runs) != 0 || err != nil {
		t.Fatalf("before the first: %v, %v", runs, err)
	}
	j, err := OpenJournal(dir, "s1", "./counts", "")
	require.NoError(t, err)
	for n := range processesKept + 2 {
		require.NoError(t, j.Started(Process{ProcessID: fmt.Sprint("p", n), Out: "a.out", Log: "a.log"}))
	}
	require.NoError(t, j.Job("0123", "counts"))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "damaged.json"), []byte("{"), 0o600))
	runs, err := Runs(dir)
	if err != nil || len(runs) != 1 {
		t.Fatalf("%+v, %v", runs, err)
	}
	r := runs[0]
	if r.JobID != "0123" || r.JobName != "counts" || r.Program != "./counts" || len(r.Processes) != processesKept || r.Processes[processesKept-1].ProcessID != fmt.Sprint("p", processesKept+1) {
		t.Errorf("%+v", r)
	}
}

func TestOpenJournal_ForgetsTheOldest(t *testing.T) {
	dir := t.TempDir()
	for n := range runsKept + 3 {
		raw := fmt.Sprintf(`{"submission_id":"s%d","started_ms":%d}`, n, n)
		require.NoError(t, os.WriteFile(runPath(dir, fmt.Sprint("s", n)), []byte(raw), 0o600))
	}
	if _, err := OpenJournal(dir, "new", "x", ""); err != nil {
		t.Fatal(err)
	}
	runs, err := Runs(dir)
	if err != nil || len(runs) != runsKept-1 || runs[0].SubmissionID != "s4" {
		t.Errorf("%d runs, %v", len(runs), err)
	}
}
