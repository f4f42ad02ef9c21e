package job

import (
	"strings"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/cmd/internal/cli/core"
	"github.com/holdfast-io/holdfast/cmd/internal/cli/view"
	"github.com/holdfast-io/holdfast/internal/require"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

func TestDescribe_SaysHowFullAStateIs(t *testing.T) {
	for bytes, want := range map[uint64]string{80: "100 B", 85: "100 B, 85 % full"} {
		if got := (stateSizeView{Bytes: bytes, LimitBytes: 100}).limit(); got != want {
			t.Errorf("%d of 100 bytes: %q, want %q", bytes, got, want)
		}
	}
}

func TestDescription_AttemptsCountFromOne(t *testing.T) {
	lost := func(index uint64) exceptionView { return exceptionView{OperatorUID: "a", Attempt: index} }
	v := descriptionView{SubtaskList: []subtaskView{{OperatorUID: "a", Attempt: 89}}, Exceptions: []exceptionView{lost(40), lost(9), lost(9)}}
	for index, want := range map[uint64]string{0: "-", 9: "1", 40: "2", 89: "3"} {
		if got := v.attempt("a", 0, index); got != want {
			t.Errorf("attempt %d is shown as %s, want %s", index, got, want)
		}
	}
	// More attempts than are kept: the restarts of a single subtask say how many.
	v.Exceptions, v.Restarts = nil, 30
	for i := range exceptionsKept {
		v.Exceptions = append(v.Exceptions, lost(uint64(80-i)))
	}
	if got := v.attempt("a", 0, 89); got != "31" {
		t.Errorf("after 30 restarts: %s", got)
	}
	if got := v.attempt("a", 0, 80); got != "30" {
		t.Errorf("the one before: %s", got)
	}
	v.SubtaskList = append(v.SubtaskList, subtaskView{OperatorUID: "b", Attempt: 88})
	if got := v.attempt("a", 0, 89); got != "17+" {
		t.Errorf("of several subtasks: %s", got)
	}
}

func TestRateMeter_FollowsTheCheckpoints(t *testing.T) {
	at := time.Unix(0, 0)
	m := rateMeter{now: func() time.Time { return at }}
	look := func(after time.Duration, checkpoint uint64, offset int64) string {
		at = at.Add(after)
		lag := int64(3)
		return m.look(descriptionView{
			Job:         view.Job{Status: "RUNNING", LatestCompletedCheckpoint: checkpoint},
			SubtaskList: []subtaskView{{Positions: []view.Position{{NextOffset: offset, Lag: &lag}, {NextOffset: 5}}}},
		})
	}
	for i, c := range []struct {
		after      time.Duration
		checkpoint uint64
		offset     int64
		want       string
	}{
		{0, 1, 100, ""},
		{time.Second, 1, 100, ""}, // no checkpoint since
		{time.Second, 2, 300, "100 a second, 3 not read yet"},
		{2 * time.Second, 3, 700, "150 a second, 3 not read yet"},
		{20 * time.Second, 4, 700, "0 a second, 3 not read yet"}, // nothing for longer than the window
		{time.Second, 4, 200, ""},                                // restored
	} {
		if got := look(c.after, c.checkpoint, c.offset); got != c.want {
			t.Errorf("look %d: %q, want %q", i, got, c.want)
		}
	}
}

func TestDroppedRecords_AreInTheListAndAtTheTopOfTheDescription(t *testing.T) {
	v := viewDescription(&holdfastv1.JobDescription{
		Summary: &holdfastv1.JobSummary{Name: "shop", JobId: "1", Status: holdfastv1.JobStatus_JOB_STATUS_RUNNING, Late: 12, DeadLettered: 1},
		Totals: []*holdfastv1.OperatorTotals{
			{OperatorUid: "orders", RecordsIn: 100, RecordsOut: 99, DeadLettered: 1, Notices: []*holdfastv1.Notice{{Kind: "failed", Text: "offset 7:\nno JSON"}}},
			{OperatorUid: "minutes", RecordsIn: 99, RecordsOut: 5, Late: 12, Revised: 2},
		},
	})
	var b strings.Builder
	a := &Commands{&core.App{Stdout: &b}}
	require.NoError(t, a.writeDescription(&b, v))
	require.NoError(t, a.writeJobs(&b, []listedJob{{Job: v.Job}}, listFlags{}))
	text := strings.Join(strings.Fields(b.String()), " ")
	for _, want := range []string{
		"status RUNNING dropped 13 records: 1 dead-lettered at orders; 12 late at minutes notice orders: offset 7: no JSON created",
		"REVISED WITHDRAWN orders 100 99 0 0 1 0 0 minutes 99 5 12 0 0 2 0",
		"shop has dropped 13 records (12 late, 1 dead-lettered)",
	} {
		if !strings.Contains(text, want) {
			t.Errorf("no %q in\n%s", want, b.String())
		}
	}
}

func TestWriteTransfers_ShowsProgress(t *testing.T) {
	var subtasks []subtaskView
	for i, x := range []*holdfastv1.StateTransfer{
		{Bytes: 1 << 30, TotalBytes: 4 << 30, ElapsedMs: 130_400},
		nil,
		{Bytes: 2 << 20, Entries: 5, ElapsedMs: 1000},
		{UploadCheckpointId: 42, Bytes: 310 << 20, ElapsedMs: 35_000},
	} {
		subtasks = append(subtasks, viewSubtask(&holdfastv1.SubtaskDescription{OperatorUid: "counts", Index: uint32(i), RestoredCheckpoint: 41, Transfer: x}, ""))
	}
	var out strings.Builder
	(&Commands{&core.App{}}).writeTransfers(&out, subtasks)
	want := "restoring counts/0, checkpoint 41: 1.0 GiB of 4.0 GiB in 2m10s " +
		"restoring counts/2, checkpoint 41: 2.0 MiB, 5 entries in 1s " +
		"uploading counts/3, checkpoint 42: 310 MiB in 35s"
	if got := strings.Join(strings.Fields(out.String()), " "); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

func TestDescribe_ShowsASinksProblemAboveTheTables(t *testing.T) {
	v := descriptionView{Sinks: []view.Sink{{OperatorUID: "files"}, {OperatorUID: "totals", Problem: &view.Error{Reason: "EXTERNAL", Message: "rejected"}}}}
	var b strings.Builder
	a := &Commands{&core.App{Stdout: &b}}
	require.NoError(t, a.writeDescription(&b, v))
	if head, _, _ := strings.Cut(b.String(), "\n\n"); !strings.Contains(head, "sink totals/0: EXTERNAL: rejected") {
		t.Errorf("no problem in\n%s", head)
	}
}
