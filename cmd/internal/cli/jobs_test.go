package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/cmd/internal/exit"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/testport"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// withJobs adds an ended job, one that no process works on, and one that restarts.
func withJobs(f *fakeNode) {
	f.extra = []*holdfastv1.JobSummary{
		{JobId: "aaaa1111aaaa1111aaaa1111aaaa1111", Name: "old", Status: holdfastv1.JobStatus_JOB_STATUS_FINISHED, EndedMs: 1},
		{JobId: "aaaa2222aaaa2222aaaa2222aaaa2222", Name: "idle", Status: holdfastv1.JobStatus_JOB_STATUS_RESTARTING, Subtasks: 1},
		{JobId: "bbbb3333bbbb3333bbbb3333bbbb3333", Name: "failed", Status: holdfastv1.JobStatus_JOB_STATUS_FAILED, EndedMs: 2},
	}
	f.subtasks = []*holdfastv1.SubtaskDescription{{OperatorUid: "source", Status: holdfastv1.SubtaskStatus_SUBTASK_STATUS_WAITING, Attempt: 7}}
}

// names returns the jobs of a table, in order.
func names(table string) string {
	var out []string
	for l := range strings.Lines(table) {
		if f := strings.Fields(l); len(f) > 5 && f[0] != "NAME" && strings.Contains(l, "/") {
			out = append(out, f[0]+":"+f[1])
		}
	}
	return strings.Join(out, " ")
}

func TestList_WhatRunsComesFirst(t *testing.T) {
	hermetic(t)
	f := startFake(t)
	withJobs(f)
	for args, want := range map[string]string{
		"list":                         "counts:RUNNING idle:WAITING",
		"list --all":                   "counts:RUNNING idle:WAITING failed:FAILED old:FINISHED",
		"list --status waiting":        "idle:WAITING",
		"list --status restarting":     "idle:WAITING",
		"list --status FAILED,running": "counts:RUNNING failed:FAILED",
	} {
		if code, stdout, stderr := invoke(f, strings.Fields(args)...); code != exit.OK || names(stdout) != want {
			t.Errorf("%s: %d, %s\n%s%s", args, code, names(stdout), stdout, stderr)
		}
	}
	_, stdout, _ := invoke(f, "list")
	for _, want := range []string{"WAITING: no process works on the job; `holdfast run -- PROGRAM` starts one", "2 jobs have ended; `holdfast list --all` lists them too"} {
		if !strings.Contains(stdout, want) {
			t.Errorf("no %q in\n%s", want, stdout)
		}
	}
	// What scripts read is as it was: all jobs, in their order, by the status of the protocol.
	if _, stdout, _ := invoke(f, "list", "-o", "json"); strings.Count(stdout, `"name"`) != 4 || !strings.Contains(stdout, "RESTARTING") || strings.Contains(stdout, "WAITING") ||
		strings.Index(stdout, `"old"`) > strings.Index(stdout, `"idle"`) {
		t.Errorf("%s", stdout)
	}
	if code, _, stderr := invoke(f, "list", "--status", "busy"); code != exit.Usage || !strings.Contains(stderr, "WAITING, CREATED, RUNNING") {
		t.Errorf("%d, %s", code, stderr)
	}
	if _, stdout, _ := invoke(f, "describe", "idle"); !strings.Contains(stdout, "status       WAITING: no process works on the job; `holdfast run -- PROGRAM` starts one\n") {
		t.Errorf("%s", stdout)
	}
}

func TestJob_ByTheBeginningOfItsID(t *testing.T) {
	hermetic(t)
	f := startFake(t)
	withJobs(f)
	for _, c := range []struct {
		args string
		code exit.Code
		want string
	}{
		{"describe 0123", exit.OK, "job          counts"},
		{"describe bbbb", exit.OK, "job          failed"},
		{"describe aaaa", exit.NotFound, "JOB_NOT_FOUND: the ids of 2 jobs begin with aaaa: give more of it"},
		{"describe 012", exit.NotFound, "no job \"012\""},
		{"describe cuonts", exit.NotFound, "holdfast: JOB_NOT_FOUND: no job \"cuonts\"; did you mean `counts`?\n"},
		{"state list 0123", exit.OK, "kelp"},
		{"cancel 0123", exit.OK, "is CANCELED"},
	} {
		if code, stdout, stderr := invoke(f, strings.Fields(c.args)...); code != c.code || !strings.Contains(stdout+stderr, c.want) {
			t.Errorf("%s: %d, %s%s", c.args, code, stdout, stderr)
		}
	}
}

func TestCancel_SeveralOrNone(t *testing.T) {
	hermetic(t)
	f := startFake(t)
	if code, stdout, stderr := invoke(f, "cancel", "counts", "two-states"); code != exit.OK || strings.Count(stdout, "is CANCELED") != 2 {
		t.Errorf("%d, %s%s", code, stdout, stderr)
	}
	f.requestIDs = nil
	for _, second := range []string{"nobody", "s3://bucket/savepoints", "/savepoints"} {
		if code, _, stderr := invoke(f, "cancel", "counts", second); code == exit.OK || len(f.requestIDs) > 0 {
			t.Errorf("cancel counts %s: %d, %s; %d were cancelled", second, code, stderr, len(f.requestIDs))
		}
	}
}

// The files of a run are found by its job, also from another directory and while no node
// answers.
func TestLogs_OfProcessesThatRunStarted(t *testing.T) {
	hermetic(t)
	f := startFake(t)
	withJobs(f)
	t.Setenv(childEnv, "fail")
	dir := t.TempDir()
	if code, _, stderr := invoke(f, "run", "--job", "counts", "--restart", "never", "--log-dir", dir, "--", os.Args[0]); code != exit.Failure {
		t.Fatalf("%d, %s", code, stderr)
	}
	logs, _ := filepath.Glob(filepath.Join(dir, "*.log"))
	if len(logs) != 1 {
		t.Fatalf("%v", logs)
	}
	want := "==> " + logs[0] + " <==\ncannot read the topic\n"
	if code, stdout, stderr := invoke(f, "logs", "counts"); code != exit.OK || stdout != want {
		t.Errorf("%d, %s%s", code, stdout, stderr)
	}
	if code, stdout, _ := invoke(f, "logs", "counts", "-o", "json"); code != exit.OK || !strings.Contains(stdout, `"log": "`+logs[0]+`"`) {
		t.Errorf("%d, %s", code, stdout)
	}
	if code, stdout, stderr := line(t, "logs counts --timeout 10ms --address "+nobody(t)); code != exit.OK || stdout != want || !strings.Contains(stderr, "UNREACHABLE") {
		t.Errorf("without a node: %d, %s%s", code, stdout, stderr)
	}
	if code, _, stderr := invoke(f, "logs", "old"); code != exit.NotFound || !strings.Contains(stderr, "no process of the job old") {
		t.Errorf("%d, %s", code, stderr)
	}
}

// nobody returns an address of this test at which nothing listens.
func nobody(t *testing.T) string {
	t.Helper()
	return testport.Free(t, 1)[0]
}

func TestLogs_Follow(t *testing.T) {
	hermetic(t)
	f := startFake(t)
	t.Setenv(childEnv, "fail")
	dir := t.TempDir()
	run := func() {
		t.Helper()
		if code, _, stderr := invoke(f, "run", "--job", "counts", "--restart", "never", "--log-dir", dir, "--", os.Args[0]); code != exit.Failure {
			t.Fatalf("%d, %s", code, stderr)
		}
	}
	run()
	logs, _ := filepath.Glob(filepath.Join(dir, "*.log"))
	appendTo(t, logs[0], "second\nthird\n")
	stdout, _, stop := watching(t, "logs", "counts", "-f", "--tail", "1", "--address", f.address)
	stdout.until(t, "the last line", func(s string) bool { return strings.HasSuffix(s, "<==\nthird\n") })
	appendTo(t, logs[0], "fourth\n")
	stdout.until(t, "what is written", func(s string) bool { return strings.HasSuffix(s, "third\nfourth\n") })
	run()
	stdout.until(t, "the next process", func(s string) bool {
		return strings.Count(s, "<==") == 2 && strings.HasSuffix(s, "cannot read the topic\n")
	})
	if code := stop(); code != exit.OK {
		t.Errorf("exit code %d", code)
	}
}

func appendTo(t *testing.T, name, text string) {
	t.Helper()
	f, err := os.OpenFile(name, os.O_APPEND|os.O_WRONLY, 0)
	if err == nil {
		_, err = f.WriteString(text)
	}
	require.NoError(t, err)
	f.Close()
}

// One process that cannot run as it is ends the others: none of them can.
func TestRun_RefusedProcessEndsTheRun(t *testing.T) {
	f := startFake(t)
	hermetic(t)
	t.Setenv(childEnv, "refused-once")
	t.Setenv("MARK", filepath.Join(t.TempDir(), "mark"))
	began := time.Now()
	code, stdout, stderr := invoke(f, "run", "-p", "2", "--log-dir", t.TempDir(), "--", os.Args[0])
	if code != exit.Refused || !strings.Contains(stderr, "exit code 78") || strings.Count(stdout, "started") != 2 {
		t.Errorf("%d, %s%s", code, stdout, stderr)
	}
	if took := time.Since(began); took > time.Minute {
		t.Errorf("it took %s", took)
	}
}
