package coordinator

import (
	"slices"

	"github.com/holdfast-io/holdfast/proto/traits"
)

// DoubtProgramSinks makes the sinks of programs ask before they deliver anything in a refounded cluster (rule K17). They have no marker
// that would show whether the lost cluster delivered more. `upToDate` lists the ids of jobs that are known to have no later checkpoint.
func (m *Machine) DoubtProgramSinks(upToDate []string) {
	for _, j := range m.jobs {
		if Ended(j.Status) || slices.Contains(upToDate, j.JobId) {
			continue
		}
		for _, s := range j.Sinks {
			if !IsTakenOver(s) && traits.OfSink(sinkSpec(j, s)).GetInProgram() {
				s.OpenedUnknown = true
			}
		}
		m.touch(j)
	}
}
