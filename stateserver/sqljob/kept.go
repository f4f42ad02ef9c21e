package sqljob

import (
	"strings"

	"github.com/holdfast-io/holdfast/internal/sql/bind"
	"github.com/holdfast-io/holdfast/internal/sql/catalog"
	"github.com/holdfast-io/holdfast/internal/sql/plan"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/pgdeclare"
)

// keptViews has what a repair leaves as it is in each materialized view (rule Q133).
type keptViews map[catalog.Name]bind.Kept

func (k keptViews) add(v plan.View, r *planv1.Result) {
	kept := bind.Kept{Surrogate: r.GetSurrogate()}
	if !v.Query.GetWiderRules() { // nobody has agreed that the view's tables are published and altered
		kept.Reason = strings.Join(v.Query.GetReasons(), "; ")
	}
	k[v.Name] = kept
}

// keptViews returns what the views of a plan keep.
func (s *stored) keptViews() keptViews {
	kept := keptViews{}
	for _, r := range s.results() {
		if r.GetOwned() {
			kept.add(plan.ViewOf(s.plan, r), r)
		}
	}
	return kept
}

// keptOf returns what the next build of a view keeps of the builds with the same definition.
func (k *keeper) keptOf(v pgdeclare.View) keptViews {
	kept := keptViews{}
	for _, b := range k.builds {
		if b.view.ID == v.ID && (b.view.Version == v.Version || b.isDistrusted()) && v.Mode != bind.Incremental {
			kept.add(b.mode, b.result)
		}
	}
	return kept
}
