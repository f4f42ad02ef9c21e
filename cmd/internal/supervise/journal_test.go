package supervise

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
)

func TestJournal_IsReadByAnotherProgram(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "runs")
	if runs, err := Runs(dir); len(runs) != 0 || err != nil {
		t.Fatalf("before the first: %v, %v", runs, err)
	}
	j, err := OpenJournal(dir, "s1", "./counts", "")
	if err != nil {
		t.Fatal(err)
	}
	for n := range processesKept + 2 {
		if err := j.Started(Process{ProcessID: fmt.Sprint("p", n), Out: "a.out", Log: "a.log"}); err != nil {
			t.Fatal(err)
		}
	}
	if err := j.Job("0123", "counts"); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, "damaged.json"), []byte("{"), 0o600); err != nil {
		t.Fatal(err)
	}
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
		if err := os.WriteFile(runPath(dir, fmt.Sprint("s", n)), []byte(raw), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := OpenJournal(dir, "new", "x", ""); err != nil {
		t.Fatal(err)
	}
	runs, err := Runs(dir)
	if err != nil || len(runs) != runsKept-1 || runs[0].SubmissionID != "s4" {
		t.Errorf("%d runs, %v", len(runs), err)
	}
}
