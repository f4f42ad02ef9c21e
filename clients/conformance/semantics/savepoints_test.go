//go:build full

package semantics

import (
	"fmt"

	"github.com/holdfast-io/holdfast/clients/conformance"
	"github.com/holdfast-io/holdfast/integration/harness"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// savepoints let a job go from a language to another one and back, with each kind of state.
func savepoints() (out []scenario) {
	for _, state := range []string{"value", "list", "map", "reducing", "aggregating", "ttl", "operator"} {
		out = append(out, scenario{"a savepoint with a state of " + state + " goes to another client, and back", func(s *scene) { s.savepoint(state) }})
	}
	return out
}

func (s *scene) savepoint(state string) {
	s.t.Helper()
	path := ""
	for n, l := range []conformance.Language{s.own, s.other, s.own} {
		s.job = harness.RandomName("job")
		flags := []string{"--state", state}
		if path != "" {
			flags = append(flags, "--restore", path)
		}
		o := s.start(l, flags...)
		s.produce("a", "b", "a")
		s.waitLines(o, wantLines(state, n)...)
		harness.Until(s.t, "a savepoint of "+s.job, func() (err error) {
			path, err = s.c.TryStopWithSavepoint(s.job, s.c.CheckpointDir("savepoints"))
			return err
		})
		s.c.WaitStatus(s.job, holdfastv1.JobStatus_JOB_STATUS_FINISHED)
		s.finishes(o)
	}
}

// wantLines returns what the n-th job prints for the records a, b and a.
func wantLines(state string, n int) []string {
	a, b := 2*n, n
	if state == "operator" { // all records, whatever their key
		return []string{fmt.Sprintf("a=%d", 3*n+1), fmt.Sprintf("b=%d", 3*n+2), fmt.Sprintf("a=%d", 3*n+3)}
	}
	return []string{fmt.Sprintf("a=%d", a+1), fmt.Sprintf("b=%d", b+1), fmt.Sprintf("a=%d", a+2)}
}
