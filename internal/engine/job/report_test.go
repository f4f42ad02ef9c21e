package job

import (
	"bytes"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/holdfast-io/holdfast/internal/engine/chain"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Nodes suspend a job whose list grew too large. Whichever process takes it after `holdfast resume` has to find the record.
func TestJobReport_LearnsOfAValueThatIsTooLarge(t *testing.T) {
	for reason, want := range map[holdfastv1.ErrorReason]bool{
		holdfastv1.ErrorReason_ERROR_REASON_VALUE_TOO_LARGE: true, holdfastv1.ErrorReason_ERROR_REASON_STATE_LOST: false,
	} {
		r := &reporter{env: loggingTo(slog.New(slog.DiscardHandler)), looksAtSizes: new(atomic.Bool)}
		r.report(&holdfastv1.JobDescription{
			Summary: &holdfastv1.JobSummary{Name: "job", Status: holdfastv1.JobStatus_JOB_STATUS_SUSPENDED}, Reason: &holdfastv1.Error{Reason: reason},
		})
		if r.looksAtSizes.Load() != want {
			t.Errorf("%s: it looks at sizes: %v", reason, !want)
		}
	}
}

// A version that waits for its turn would say nothing otherwise.
func TestJobReport_SaysWhatAProgramWaitsFor(t *testing.T) {
	var log bytes.Buffer
	r := &reporter{env: loggingTo(slog.New(slog.NewTextHandler(&log, nil))), jobID: "2"}
	candidate := holdfastv1.GenerationStatus_GENERATION_STATUS_CANDIDATE
	r.report(&holdfastv1.JobDescription{Summary: &holdfastv1.JobSummary{Name: "job"}, WaitsFor: "2 more streams are needed", Generations: []*holdfastv1.Generation{
		{JobId: "1", Reason: &holdfastv1.Error{Message: "of another version"}},
		{JobId: "2", Status: candidate, Reason: &holdfastv1.Error{Message: "the old one has the state"}},
	}})
	for text, want := range map[string]bool{
		"the job job waits: 2 more streams are needed": true, "this version of the job job waits: the old one has the state": true, "of another version": false,
	} {
		if strings.Contains(log.String(), text) != want {
			t.Errorf("%q: want %t in %s", text, want, log.String())
		}
	}
}

func loggingTo(log *slog.Logger) *Environment {
	e := &Environment{Graph: chain.NewGraph()}
	e.Log = log
	return e
}
