package coordinator

import (
	"github.com/holdfast-io/holdfast/coordinator/feature"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/proto/traits"
)

// MaxSQLOperators and MaxSQLStates replace MaxOperators and MaxStates for a SQL job, which has the operators of all its views. One subtask
// may have all states, and package keyedstate takes no more than these.
const (
	MaxSQLOperators = 2048
	MaxSQLStates    = 4096
)

// MayBeLarge reports whether a job has the higher limits of a SQL job.
func MayBeLarge(s *holdfastv1.JobSpec, version uint32) bool {
	return traits.IsSQL(s) && feature.LargePlans.EnabledAt(version)
}

// GraphLimits returns the most operators and named states that a job may have.
func GraphLimits(s *holdfastv1.JobSpec, version uint32) (operators, states int) {
	if MayBeLarge(s, version) {
		return MaxSQLOperators, MaxSQLStates
	}
	return MaxOperators, MaxStates
}
