package slot

import (
	"slices"

	"github.com/holdfast-io/holdfast/clients/go/source"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// addSplits takes splits that were found later (rule 4.7). From here on every cut has
// their positions; what comes of them comes in later batches.
func (a *attempt) addSplits(m *holdfastv1.AddSplits) {
	var added []source.Split
	for _, p := range m.GetSplits() {
		sp := splitOf(p)
		same := func(x source.Split) bool { return x.Topic == sp.Topic && x.Partition == sp.Partition }
		if slices.ContainsFunc(a.splits, same) {
			continue // told again, behind a resume
		}
		a.splits = append(a.splits, sp)
		a.positions = append(a.positions, sp.Start())
		added = append(added, sp)
	}
	a.origins.splits = append(a.origins.splits, originSplits(a.assign.GetOperatorUid(), added)...)
	if len(added) == 0 || a.poller == nil {
		return // no poller: it begins with all of them
	}
	a.log.Info("splits were added", "splits", len(added))
	a.poller.add(added)
}
