// Package sqlserve gives a SQL job the views that its database declares. It lists and plans them, and
// reports on them. Package sqljob maintains them as it does the independent views of a script.
package sqlserve

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/holdfast-io/holdfast/internal/sql/bind"
	"github.com/holdfast-io/holdfast/internal/sql/catalog"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
	"github.com/holdfast-io/holdfast/stateserver/connector"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/pgdeclare"
)

// Views are the declared views of one database. All methods use the connection of the registry.
type Views struct {
	Registry *postgres.Registry
	// Database has the properties of the connector.
	Database map[string]string
	Env      *connector.Env
	// Kept is as in the planner's request.
	Kept map[catalog.Name]bind.Kept
	// `listed` has the views of the last List by their ids.
	listed map[string]pgdeclare.View
}

// List returns the views. The version of each includes those of the views that it reads.
func (s *Views) List(ctx context.Context) ([]pgdeclare.View, error) {
	all, err := pgdeclare.List(ctx, s.Registry.Conn())
	s.listed = map[string]pgdeclare.View{}
	for _, v := range all {
		s.listed[v.ID] = v
	}
	for i, v := range all {
		hash := sha256.New()
		for _, part := range s.withInputs(v, func(pgdeclare.View) bool { return true }) {
			fmt.Fprintln(hash, part.ID, part.Version, part.Problem != "")
		}
		all[i].Version = fmt.Sprintf("%.8x", hash.Sum(nil))
	}
	return all, err
}

// withInputs returns a view after the views that it reads, as far as `descends` is true for them. Each comes after its own inputs.
func (s *Views) withInputs(last pgdeclare.View, descends func(pgdeclare.View) bool) (all []pgdeclare.View) {
	seen := map[string]bool{}
	var visit func(pgdeclare.View)
	visit = func(v pgdeclare.View) {
		seen[v.ID] = true
		for _, id := range v.Inputs {
			if input, ok := s.listed[id]; ok && !seen[id] && descends(input) {
				visit(input)
			}
		}
		all = append(all, v)
	}
	visit(last)
	return all
}

// Follows returns the ids of the views whose tables a build may read. `premises` may be nil.
func (s *Views) Follows(v pgdeclare.View, premises *planv1.Premises) (ids []string) {
	isInlined := inlinedBy(premises)
	for _, part := range s.withInputs(v, isInlined) {
		for _, id := range slices.Concat(part.Inputs, part.Mentions) {
			isComputed := slices.Contains(part.Inputs, id) && isInlined(s.listed[id])
			if !isComputed && !slices.Contains(ids, id) && !s.isBasedOn(s.listed[id], v) {
				ids = append(ids, id)
			}
		}
	}
	return ids
}

// isBasedOn reports whether a view is another one, or certainly reads it.
func (s *Views) isBasedOn(v, other pgdeclare.View) bool {
	all := s.withInputs(v, func(pgdeclare.View) bool { return true })
	return slices.ContainsFunc(all, func(part pgdeclare.View) bool { return part.ID == other.ID })
}

func inlinedBy(premises *planv1.Premises) func(pgdeclare.View) bool {
	return func(input pgdeclare.View) bool { return premises.GetViews()[input.Definition] != "" }
}

// Report stores the status of the views of the last List.
func (s *Views) Report(ctx context.Context, all []pgdeclare.Status) error {
	all = slices.Clone(all)
	for i, status := range all {
		all[i].Version = s.listed[status.ID].Version
	}
	return pgdeclare.Report(ctx, s.Registry.Conn(), all)
}

// MaySeeRows reports whether the owner of a view is known to be allowed to read all rows of some tables, which have quoted names.
func (s *Views) MaySeeRows(ctx context.Context, v pgdeclare.View, tables []string) bool {
	const sql = `SELECT 1 WHERE (SELECT bool_and(coalesce(has_table_privilege($1::name, c.oid, 'SELECT') AND NOT relrowsecurity, false))
		FROM json_array_elements_text($2) name LEFT JOIN pg_class c ON c.oid = to_regclass(name))`
	names, _ := json.Marshal(tables) // they are strings
	return len(postgres.Query(ctx, s.Registry.Conn(), sql, v.Owner, string(names)).Rows) > 0
}
