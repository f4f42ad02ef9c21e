package pgsource

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"

	"google.golang.org/protobuf/proto"

	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// premisesOf returns all that a source assumes for the relations that are not outdated. A view that two of them have inlined with
// different definitions gets a digest that no definition has.
func premisesOf(s *planv1.Source, outdated map[int]string) (views map[string]string, _ *planv1.Assumptions) {
	if !s.Separate {
		return s.Views, s.Assumptions
	}
	views = map[string]string{}
	maps.Copy(views, s.Views)
	all := &planv1.Assumptions{}
	proto.Merge(all, s.Assumptions)
	for i, r := range s.Relations {
		if r.Premises == nil || outdated[i] != "" {
			continue
		}
		proto.Merge(all, r.Premises.Assumptions)
		for name, digest := range r.Premises.Views {
			if cmp.Or(views[name], digest) != digest {
				digest = "ambiguous"
			}
			views[name] = digest
		}
	}
	return views, &planv1.Assumptions{Uses: distinct(all.Uses), Definitions: distinct(all.Definitions)}
}

func distinct[M proto.Message](all []M) []M {
	seen := map[string]bool{}
	return slices.DeleteFunc(all, func(m M) bool {
		encoded, _ := proto.Marshal(m) // it comes from an encoded plan
		repeated := seen[string(encoded)]
		seen[string(encoded)] = true
		return repeated
	})
}

// checkPremises runs a check for all views together. If that fails in an independent source, it finds the views that it fails for.
func (r *sqlConsumer) checkPremises(ctx context.Context, check func(*sqlRules, context.Context, *session) error) error {
	err := check(r.rules, ctx, r.db)
	if err == nil || !r.independent() || !stopsJob(err) && !errors.As(err, new(waiting)) {
		return err
	}
	plan := r.spec.SQL.GetSource()
	for i, relation := range plan.Relations {
		if relation.Premises == nil || r.outdated[i] != "" {
			continue
		}
		own := *r.rules
		own.views = relation.Premises.Views
		own.assumptions = relation.Premises.Assumptions
		switch err := check(&own, ctx, r.db); {
		case err == nil:
		case stopsJob(err):
			r.outdated[i] = outdatedHold(err)
		case errors.As(err, new(waiting)):
			r.unchecked[i] = err.Error()
		default:
			return err
		}
	}
	r.rules.views, r.rules.assumptions = premisesOf(plan, r.outdated)
	return nil
}
