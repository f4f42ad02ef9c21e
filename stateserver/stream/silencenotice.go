package stream

import (
	"fmt"
	"time"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/watermark"
)

// silenceNotice names the first split of a source whose silence delays an operator that waits for the data.
type silenceNotice struct {
	source string
	// `waiting` is nil if no operator waits for the source, or once the notice is given.
	waiting    *holdfastv1.Operator
	maxIdleLag time.Duration
	// `alone` is set if the job has no other subtask of a source.
	alone bool
}

func newSilenceNotice(f facts) silenceNotice {
	return silenceNotice{source: f.assign.OperatorUid, waiting: f.time.Waiting, maxIdleLag: f.time.MaxIdleLag, alone: f.time.SourceSubtasks == 1}
}

// noticeSilence gives the notice if a silent split holds back the data time of the source's newest mark.
func (t *heldTime) noticeSilence(m watermark.Mark, now time.Time) {
	n := &t.silence
	if n.waiting == nil || m.Time == watermark.End || m.Loading {
		return
	}
	split := t.splitName(t.source.Silent(now, n.alone))
	if split == "" {
		return
	}
	what, remedy := "results", "after it, or ask for its results with revisions"
	if n.waiting.Definition == nil {
		what, remedy = "event-time timers", "before it, or use processing-time timers"
	}
	t.x.notify(n.source, "waits-for-partition", fmt.Sprintf("the partition %s is silent, and the %s of %q wait for its records: for %s while other "+
		"partitions deliver (pipeline.max-idle-lag), and without a limit while all are silent. To let the clock end the wait, put final() with a "+
		"longest wait %s", split, what, n.waiting.Uid, n.maxIdleLag, remedy))
	n.waiting = nil
}
