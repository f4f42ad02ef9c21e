package job

import (
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/cmd/internal/cli/core"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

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
		"uploading counts/3, checkpoint 42: 310.0 MiB in 35s"
	if got := strings.Join(strings.Fields(out.String()), " "); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}
