package job

import (
	"io"

	"github.com/dustin/go-humanize"

	"github.com/holdfast-io/holdfast/cmd/internal/cli/view"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// transferView is the progress of a restore, or of the upload for a checkpoint.
type transferView struct {
	UploadCheckpoint uint64 `json:"upload_checkpoint,omitempty"`
	Bytes            uint64 `json:"bytes"`
	TotalBytes       uint64 `json:"total_bytes,omitempty"`
	Entries          uint64 `json:"entries,omitempty"`
	ElapsedMs        uint64 `json:"elapsed_ms"`
}

func viewTransfer(t *holdfastv1.StateTransfer) *transferView {
	if t == nil {
		return nil
	}
	return &transferView{t.UploadCheckpointId, t.Bytes, t.TotalBytes, t.Entries, t.ElapsedMs}
}

// shownTransfers is the maximum number of restore and upload lines in a description.
const shownTransfers = 8

// writeTransfers writes a line for each subtask that restores or uploads its state.
func (a *Commands) writeTransfers(w io.Writer, subtasks []subtaskView) {
	n := 0
	for _, s := range subtasks {
		t := s.Transfer
		if t == nil {
			continue
		}
		n++
		if n > shownTransfers {
			continue
		}
		label, checkpoint, done := "restoring", s.RestoredCheckpoint, humanize.IBytes(t.Bytes)
		if t.UploadCheckpoint != 0 {
			label, checkpoint = "uploading", t.UploadCheckpoint
		}
		if t.TotalBytes >= t.Bytes && t.TotalBytes > 0 {
			done += " of " + humanize.IBytes(t.TotalBytes)
		}
		if t.Entries > 0 {
			done += ", " + view.Plural(t.Entries, "entry", "entries")
		}
		a.WriteField(w, label, "%s/%d, checkpoint %d: %s in %s", s.OperatorUID, s.Index, checkpoint, done, view.DurationText(t.ElapsedMs/1000*1000))
	}
	if n > shownTransfers {
		a.WriteField(w, "", "and %d more; -o json lists all", n-shownTransfers)
	}
}
