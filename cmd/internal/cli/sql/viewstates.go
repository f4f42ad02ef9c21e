package sql

import (
	"maps"
	"slices"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/jobview"
)

// viewStates remembers what has been printed about a served job.
type viewStates struct {
	job   string
	views map[string]*holdfastv1.ViewStatus
}

// update returns a line for each change. A new cause counts only for a failure, because other causes report progress.
func (s *viewStates) update(results *holdfastv1.ResultStatus) (lines []string) {
	if results == nil {
		return nil
	}
	job := jobLine(results)
	if job != s.job && job != "" {
		lines = append(lines, job)
	}
	s.job = job
	if len(results.Views) == 0 && !results.Standby && results.State != jobview.Current { // the views are not known
		return lines
	}
	before := s.views
	s.views = map[string]*holdfastv1.ViewStatus{}
	for _, v := range results.Views {
		if was := before[v.Name]; v.State != was.GetState() || v.State == jobview.Failed && v.Cause != was.GetCause() {
			lines = append(lines, stateLine(v.Name, v.State, v.Cause))
		}
		s.views[v.Name] = v
	}
	for _, name := range slices.Sorted(maps.Keys(before)) {
		if s.views[name] == nil {
			lines = append(lines, name+" is no longer served")
		}
	}
	return lines
}

// jobLine describes a job that lists no views, and otherwise returns "".
func jobLine(results *holdfastv1.ResultStatus) string {
	switch {
	case results.Standby:
		return "another job serves the database; this one waits as a standby"
	case len(results.Views) > 0:
		return ""
	case results.State == jobview.Current:
		return "the database has no views yet; create one with SELECT holdfast.create_view(name, query)"
	}
	return stateLine("the job", results.State, results.Cause)
}

func stateLine(subject, state, cause string) string {
	line := subject + " is " + state
	if state == jobview.Failed {
		line = subject + " has failed"
	}
	if cause != "" {
		line += ": " + cause
	}
	return line
}
