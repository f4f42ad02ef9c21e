package job

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/internal/engine/chain"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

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
