package plan

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/holdfast-io/holdfast/internal/lists"
	"github.com/holdfast-io/holdfast/internal/sql/bind"
	"github.com/holdfast-io/holdfast/internal/sql/catalog"
	"github.com/holdfast-io/holdfast/internal/sql/logical"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// View says how a plan maintains a materialized view.
type View struct {
	catalog.Name
	// Query is nil unless the view is recomputed.
	Query *planv1.Query
	// Schedule says when a recomputed view is computed.
	Schedule string
}

// Mode returns [bind.Incremental] or [bind.Recomputed].
func (v View) Mode() string {
	if v.Query != nil {
		return bind.Recomputed
	}
	return bind.Incremental
}

// Views returns the materialized views of a plan.
func Views(p *planv1.Plan) []View {
	results := lists.FlatMap(p.GetOperators(), func(op *planv1.Operator) []*planv1.Result { return op.GetGate().GetResults() })
	return lists.Map(lists.Filter(results, (*planv1.Result).GetOwned), func(r *planv1.Result) View { return ViewOf(p, r) })
}

// ViewOf describes one result of a plan. A recomputed view has a relation with the id of its build or, in a job's first plan, with
// its name.
func ViewOf(p *planv1.Plan, result *planv1.Result) View {
	name := catalog.Name{Schema: result.Schema, Name: result.Name}
	for _, op := range p.GetOperators() {
		for i, r := range op.GetSource().GetRelations() {
			switch shared := op.GetSource().Recomputation; {
			case r.Recomputation != nil && r.Id == result.GetBuild().GetId():
				return recomputedView(name, r.Recomputation, 0)
			case shared != nil && !IsGrafted(result) && r.Schema == name.Schema && r.Name == name.Name:
				return recomputedView(name, shared, i)
			}
		}
	}
	return View{Name: name}
}

func recomputedView(name catalog.Name, all *planv1.Recomputation, index int) View {
	q := all.Queries[index]
	inputs := logical.Map(pick(all.Watched, ints(q.Inputs)), (*planv1.Relation).GetName)
	return View{name, q, cmp.Or(clause("at intervals, because ", q.Periodic), "after a change of "+list(inputs))}
}

// ExplainViews describes the mode of each materialized view, with all its reasons.
func ExplainViews(p *planv1.Plan) string {
	var text strings.Builder
	for _, v := range Views(p) {
		fmt.Fprintf(&text, "view %s: %s\n", shorten(v.Name.Name, maxName), v.Mode())
		for _, reason := range v.Query.GetReasons() {
			fmt.Fprintf(&text, "    reason:  %s\n", shorten(reason, maxDescription))
		}
		if v.Query != nil {
			fmt.Fprintf(&text, "    runs:    %s\n", shorten(v.Schedule, maxDescription))
		}
	}
	return text.String()
}

// setRecomputation makes a source that of recomputed views, unless r is nil.
func setRecomputation(source *planv1.Source, r *planv1.Recomputation) {
	if r == nil {
		return
	}
	source.Recomputation = r
	source.Connector.Topics = logical.Map(r.Watched, func(t *planv1.Relation) string { return catalog.Name{Schema: t.Schema, Name: t.Name}.Quoted() })
	if len(r.Watched) == 0 {
		source.Connector.Topics = []string{catalog.NoTables}
	}
}
