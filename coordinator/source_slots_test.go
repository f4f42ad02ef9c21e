package coordinator

import (
	"fmt"
	"slices"
	"testing"

	"github.com/holdfast-io/holdfast/coordinator/feature"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

func (l *Log) slotHolders(want ...string) {
	l.T.Helper()
	var got []string
	for _, h := range l.M.SlotHolders() {
		got = append(got, fmt.Sprintf("%s has %d, released %t", h.JobID, len(h.Sources), h.Released))
	}
	if !slices.Equal(got, want) {
		l.T.Fatalf("index %d: the holders of slots are %q, want %q", l.index, got, want)
	}
}

// P5.
func TestSlots_GoWithTheLastState(t *testing.T) {
	spec := CounterSpec("count")
	spec.Operators[0].Source.Traits = &holdfastv1.SourceTraits{HoldsSlot: true}
	released := func(job string) *internalv1.Command {
		return &internalv1.Command{Command: &internalv1.Command_FilesDeleted{FilesDeleted: &internalv1.FilesDeleted{JobId: job, Slots: true}}}
	}
	l := NewLog(t)
	l.M.clusterVersion = feature.ConnectorTraits.Version()
	l.Must(l.Deploy(spec, "v1", "one"))
	l.Must(Splits("one", 100))
	l.Must(released("one"))
	l.slotHolders("one has 1, released false")
	l.Must(cancelKeeping("one"))
	l.slotHolders("one has 1, released false") // another job may continue it
	l.Must(dropState("one"))
	l.slotHolders("one has 1, released true")
	if !outstanding(l.M.byID["one"]) {
		t.Error("the job may be forgotten before its slot is dropped")
	}

	l.Must(l.Deploy(spec, "v2", "two"))
	l.slotHolders("one has 0, released true", "two has 1, released false")
	l.Must(released("one"))
	l.slotHolders("two has 1, released false")
}

// P19.
func TestSlots_QuietRangeIsRecordedOnlyWhileNoJobRuns(t *testing.T) {
	quiet := func(text string) *internalv1.Command {
		c := &internalv1.RecordQuietRange{JobId: "one", OperatorUid: "source", Range: text}
		return &internalv1.Command{Command: &internalv1.Command_RecordQuietRange{RecordQuietRange: c}}
	}
	spec, l := CounterSpec("count"), NewLog(t)
	l.M.clusterVersion = feature.QuietRanges.Version()
	l.Must(l.Deploy(spec, "v1", "one"))
	l.Refused(quiet("early"), holdfastv1.ErrorReason_ERROR_REASON_JOB_NOT_FOUND)
	l.Must(cancelKeeping("one"))
	l.Must(quiet("first"))
	l.Must(quiet("second"))
	l.Must(l.Deploy(spec, "v2", "two"))
	l.Refused(quiet("late"), holdfastv1.ErrorReason_ERROR_REASON_JOB_NOT_FOUND)
	if got := l.M.QuietRange(spec.Name, "source"); got != "second" {
		t.Errorf("the range is %q, want the second one", got)
	}
}
