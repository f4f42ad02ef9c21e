package cli

import (
	"io"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/creack/pty"

	"github.com/holdfast-io/holdfast/cmd/internal/exit"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// A person is asked on a terminal, and nobody else. What is printed has until when the state can be had; JSON has the fields
// that it always had.
func TestCancel_Asks(t *testing.T) {
	hermetic(t)
	f := startFake(t)
	for _, c := range []struct {
		args, answer string
		ends, purge  bool
	}{
		{"cancel counts", "n\n", false, false}, {"cancel counts", "\n", false, false}, {"cancel counts", "y\n", true, false},
		{"cancel counts --purge", "yes\n", true, true}, {"cancel counts --yes", "", true, false}, {"cancel counts -o json", "", true, false},
	} {
		f.cancels = nil
		cmd := exec.Command(os.Args[0], append(strings.Fields(c.args), "--address", f.address)...)
		cmd.Env = append(os.Environ(), childEnv+"=main", "TERM=xterm")
		terminal, err := pty.Start(cmd)
		if err != nil {
			t.Fatal(err)
		}
		out := &growing{}
		go func() { _, _ = io.Copy(out, terminal) }()
		if c.answer != "" {
			out.until(t, "the question", hasAll("This ends for good: counts.", "Cancel? [y/N]"))
			if _, err := io.WriteString(terminal, c.answer); err != nil {
				t.Fatal(err)
			}
		}
		err = cmd.Wait()
		if (err == nil) != c.ends || len(f.cancels) > 0 != c.ends || c.ends && f.cancels[0].Purge != c.purge || c.answer == "" && strings.Contains(out.String(), "[y/N]") {
			t.Errorf("%s, answered with %q: %v, %v\n%s", c.args, c.answer, err, f.cancels, out)
		}
		terminal.Close()
	}
	f.keptUntil = time.Date(2026, 1, 2, 15, 4, 0, 0, time.Local).UnixMilli()
	code, stdout, stderr := invoke(f, "cancel", "counts")
	if code != 0 || stdout != "counts is CANCELED\n" || stderr != "holdfast: its newest state is kept until 15:04: `holdfast restore counts` brings the job back\n" {
		t.Errorf("without a terminal: %d, %q, %q", code, stdout, stderr)
	}
	if code, stdout, stderr := invoke(f, "-o", "json", "cancel", "counts"); code != 0 || !hasAll(`"job": "counts"`, `"status": "CANCELED"`)(stdout) || stderr != "" {
		t.Errorf("as JSON: %d, %q, %q", code, stdout, stderr)
	}
}

// A job that has ended is submitted as it was, from what it has; one that runs is left alone.
func TestRestore_SubmitsWhatItWas(t *testing.T) {
	hermetic(t)
	f := startFake(t)
	if code, _, stderr := invoke(f, "restore", "counts"); code != exit.Refused || !strings.Contains(stderr, "has not ended and needs no restore") {
		t.Errorf("of a job that runs: %d, %q", code, stderr)
	}
	f.described = append(f.described, &holdfastv1.JobDescription{
		Summary: &holdfastv1.JobSummary{JobId: "old", Name: "past", Status: holdfastv1.JobStatus_JOB_STATUS_CANCELED}, Spec: &holdfastv1.JobSpec{Name: "past"},
	})
	code, stdout, stderr := invoke(f, "restore", "old", "--checkpoint", "41")
	if code != 0 || stdout != "past is there again, and waits for its program\n" || len(f.submits) != 1 {
		t.Fatalf("%d, %q, %q; submitted: %v", code, stdout, stderr, f.submits)
	}
	if r := f.submits[0]; r.Spec.Name != "past" || r.Restore.Job != "old" || r.Restore.CheckpointId != 41 || r.SubmissionId == "" {
		t.Errorf("submitted: %v", r)
	}
}
