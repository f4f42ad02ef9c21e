package jobview

import (
	"cmp"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// The states of the results of a SQL job.
const (
	Building = "building"
	Current  = "current"
	Delayed  = "delayed"
	// Altered means that the job runs, but something else has changed one of its tables.
	Altered = "altered"
	Failed  = "failed"
	Stopped = "stopped"
)

// Results says whether the results of a SQL job follow its input.
type Results struct {
	State string `json:"state"`
	Cause string `json:"cause,omitempty"`
}

// ResultsOf returns nil if the summary does not say.
func ResultsOf(s *holdfastv1.JobSummary) *Results {
	if s.GetResults() == nil {
		return nil
	}
	return &Results{s.Results.State, s.Results.Cause}
}

// Complaint returns the state and its cause, or "" if the results are current or unknown.
func (r *Results) Complaint() string {
	if r == nil || r.State == Current {
		return ""
	}
	return r.State + ": " + cmp.Or(r.Cause, "the cause is shown only with the role read-state")
}
