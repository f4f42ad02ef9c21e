package plan

import (
	"slices"

	"github.com/holdfast-io/holdfast/internal/sql/logical"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// warnOfGrowth warns of state that grows although its input declares event time. It needs the queries, since a plan omits unused event time.
func warnOfGrowth(all []*described, outputs []*logical.Output) {
	timed := map[string]bool{}
	for _, o := range outputs {
		o.Query.Reads(func(t *logical.Table) bool {
			if t.EventTime != nil {
				timed[t.Name] = true
			}
			return false
		})
	}
	endless := make([]bool, len(all))
	for i, d := range all {
		reads := slices.ContainsFunc(d.GetSource().GetRelations(), func(r *planv1.Relation) bool { return timed[r.Name] })
		for _, in := range d.Inputs {
			reads = reads || endless[in.Operator]
		}
		endless[i] = reads && d.grows
		if advice := d.howToBound(); reads && d.unbounded && advice != "" && len(d.warnings) == 0 {
			d.warnings = append(d.warnings, "event time does not bound this state, which grows with each new key or row; "+advice)
		}
	}
}

func (d *described) howToBound() string {
	switch {
	case d.GetAggregate() != nil:
		return "add a window of event time, such as its date, to GROUP BY or DISTINCT"
	case d.GetDelegate().GetTop() != nil:
		return `add COLLATE "C" to the texts of this order, so that a window of event time can end it`
	case d.GetTop() != nil:
		return "add a window of event time, such as its date, to DISTINCT ON or PARTITION BY"
	case d.GetWindow() != nil:
		return "add a window of event time to PARTITION BY, or use only frames like RANGE '1 hour' PRECEDING"
	case d.GetSessions() != nil:
		return "use event time as the time of the session"
	}
	return ""
}
