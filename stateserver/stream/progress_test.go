package stream

import (
	"slices"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/coordinator"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// reads returns a stream that holds attempt 5 of a source.
func (h *Sessions) reads(id, job string, resumed bool) *session {
	x := &session{id: id, jobID: job, s: &Service{sessions: h}, hold: held{subtask: 1, attempt: 5, source: sourceProgress{operator: "source", resumed: resumed}}}
	h.byID[id] = x
	return x
}

func (x *session) at(attempt, records uint64, lag *uint64) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.onProgress(&holdfastv1.SourceProgress{Attempt: attempt, Records: records, Lag: lag})
}

// The records of all subtasks here are counted once, whatever a stream begins with.
func TestSources_AddUpSubtasks(t *testing.T) {
	h := NewSessions()
	first, resumed, other := h.reads("a", "job", false), h.reads("b", "job", true), h.reads("c", "other", false)
	if got := h.Sources(); len(got) != 0 {
		t.Fatalf("before anybody says something: %v", got)
	}
	first.at(5, 10, proto.Uint64(3))
	first.at(5, 15, proto.Uint64(4))
	first.at(4, 900, nil)    // of an attempt that is over
	resumed.at(5, 1000, nil) // on another stream, for all that is known
	resumed.at(5, 1001, proto.Uint64(2))
	other.at(5, 7, nil)
	first.mu.Lock()
	first.onProgress(&holdfastv1.SourceProgress{Attempt: 5, Records: 15, FailedRecords: 2, Lag: proto.Uint64(4)})
	first.mu.Unlock()
	got := map[string]Source{}
	for _, s := range h.Sources() {
		got[s.JobID] = s
	}
	if s := got["job"]; s.Records != 16 || s.Operator != "source" || s.Failed != 2 {
		t.Errorf("%+v, want 16 records, 2 of which failed", s)
	}
	if s := got["other"]; s.Records != 7 {
		t.Errorf("%+v, want 7 records", s)
	}
	delete(h.byID, "c")
	if got := h.Sources(); len(got) != 1 || len(h.records) != 1 {
		t.Errorf("%d sources are there after a stream has ended, and %d are remembered", len(got), len(h.records))
	}
}

// The leader learns which record a stream had in hand also after its end, and nothing of an attempt that was taken away.
func TestSessions_ReportTheRecordInHand(t *testing.T) {
	h := NewSessions()
	x := h.reads("a", "job", false)
	x.hello, x.hold.token = &holdfastv1.Hello{OperatorUids: []string{"source"}}, 9
	place := &holdfastv1.RecordPlace{Topic: "in", Partition: 1, Offset: 7}
	x.onInHand(place, 4) // of an attempt that is over
	if got := h.Report("n").InHand; len(got) != 0 {
		t.Errorf("the record of another attempt is reported: %v", got)
	}
	x.onInHand(place, 5)
	for _, ended := range []bool{false, true} {
		got := h.Report("n").InHand
		if len(got) != 1 || got[0].SessionId != "a" || got[0].FencingToken != 9 || !proto.Equal(got[0].Record, place) {
			t.Errorf("ended %v: reported are %v", ended, got)
		}
		h.keepInHand(x)
		delete(h.byID, "a")
	}
	x.onInHand(nil, 5)
	if x.inHand() != nil {
		t.Error("a record is in hand that was let go")
	}
}

// A lag outlasts its attempt and its stream, until the subtask runs on another node or has ended.
func TestLags_OutlastTheAttempt(t *testing.T) {
	const running = holdfastv1.SubtaskStatus_SUBTASK_STATUS_RUNNING
	for name, c := range map[string]struct {
		subtask coordinator.SubtaskView
		want    []uint64
	}{
		"running":            {coordinator.SubtaskView{NodeID: "n", Attempt: 5, Status: running}, []uint64{2}},
		"failed":             {coordinator.SubtaskView{Attempt: 6}, []uint64{40}},
		"starting again":     {coordinator.SubtaskView{NodeID: "n", Attempt: 6, Status: running}, []uint64{40}},
		"on another node":    {coordinator.SubtaskView{NodeID: "m", Attempt: 5, Status: running}, nil},
		"finished":           {coordinator.SubtaskView{Attempt: 5, Status: holdfastv1.SubtaskStatus_SUBTASK_STATUS_FINISHED}, nil},
		"of a cancelled job": {coordinator.SubtaskView{Attempt: 5, JobStatus: holdfastv1.JobStatus_JOB_STATUS_CANCELED}, nil},
	} {
		h := NewSessions()
		x := h.reads("a", "job", false)
		x.hold.checkpoints = true
		x.at(5, 0, proto.Uint64(900))
		x.hold.barriers.completed++
		x.at(5, 860, proto.Uint64(40))
		x.at(5, 898, proto.Uint64(2))
		h.remove(x)
		var got []uint64
		for _, l := range h.Lags("n", func(uint64) (coordinator.SubtaskView, bool) { return c.subtask, true }) {
			got = append(got, l.Records)
		}
		if !slices.Equal(got, c.want) || len(h.lags) != len(c.want) {
			t.Errorf("%s: the lags are %v, and %d are kept; want %v", name, got, len(h.lags), c.want)
		}
		h.Told(&internalv1.ReportStreamsResponse{OutdatedLags: []*internalv1.SubtaskLag{{SubtaskId: 1}}})
		if len(h.lags) > 0 {
			t.Errorf("%s: an outdated lag is kept", name)
		}
	}
}

func TestForgetCounts_KeepsOnlyLiveJobs(t *testing.T) {
	h := NewSessions()
	h.reads("a", "live", false).at(5, 10, nil)
	h.reads("b", "ended", false).at(5, 7, nil)
	h.ForgetCounts(func(job string) bool { return job == "ended" })
	if len(h.records) != 1 || h.records[sourceKey{"live", "source"}].records != 10 {
		t.Errorf("the counts are %v, want only the 10 records of the live job", h.records)
	}
}
