package admin

import (
	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/coordinator/feature"
	"github.com/holdfast-io/holdfast/internal/migration"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// withoutEditions removes the editions from a submitted specification, or refuses it if they do not mean today's behaviour.
func withoutEditions(spec *holdfastv1.JobSpec, clusterVersion uint32) *holdfastv1.Error {
	if err := migration.Submission(spec); err != nil {
		return coordinator.Failure(holdfastv1.ErrorReason_ERROR_REASON_INVALID_JOB_SPEC, err.Error(), "field", "defaults")
	}
	spec.MigratedFrom = ""
	if !feature.MigratedJobs.EnabledAt(clusterVersion) { // nodes of 0.6.0 would compare the list, and the others would not; nor do they know who waits
		for _, o := range spec.Operators {
			o.MigratedProperties, o.WaitsForData = nil, false
		}
	}
	return nil
}

// had030 reports whether a stored job, which may be nil, has had the behaviour of release 0.3.0.
func had030(spec *holdfastv1.JobSpec) bool {
	return spec.GetDefaults() == migration.Release030 || spec.GetMigratedFrom() == migration.Release030
}
