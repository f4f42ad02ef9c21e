package sqljob

import (
	"slices"

	"github.com/holdfast-io/holdfast/coordinator/feature"
	"github.com/holdfast-io/holdfast/internal/sql/relational"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// chooseLayouts names the layouts for large inputs in a plan. A release that is submitted again stays as it is.
func (x *submission) chooseLayouts(release string, s *stored) {
	if x.alive() && release == x.current.GetSummary().GetRelease() {
		return
	}
	s.written = nil
	relational.AddBulkLayouts(s.plan)
	relational.AddSummaries(s.plan)
	if feature.StoredMismatches.EnabledAt(x.node.Link().ClusterVersion()) {
		relational.StoreMismatches(s.plan)
	}
}

// bulkCopyBytes is the default size of the working copy if a job reads only databases. Such a job loads one key group at a time.
const bulkCopyBytes = 192 << 20

// workingCopyBytes returns the size of the working copy of a plan.
func (s jobSettings) workingCopyBytes(p *planv1.Plan) int {
	readsStream := func(o *planv1.Operator) bool { return o.GetSource().GetConnector() != nil && !readsDatabase(o) }
	if s.setsCopy || !slices.ContainsFunc(p.GetOperators(), relational.HasBulkSnapshot) || slices.ContainsFunc(p.GetOperators(), readsStream) {
		return s.CopyBytes
	}
	return bulkCopyBytes
}
