package sqlsink

import (
	"context"
	"slices"

	"github.com/holdfast-io/holdfast/internal/lists"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/pgquery"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/pgsession"
)

// wantedTable is a table that a job creates or alters if need be. Schema is empty for the first one of the search path.
type wantedTable struct {
	Schema  string   `json:"schema,omitempty"`
	Name    string   `json:"name"`
	Columns []string `json:"columns,omitempty"`
}

var newlyPublishedQuery = `SELECT format('the publication %I would get new tables or columns (%s), and a subscriber that lacks one stops',
	pubname, string_agg(DISTINCT wanted.name, ', '))
FROM pg_publication p, json_to_recordset($2) wanted (schema text, name text, columns name[]),
	to_regclass(wanted.name) present, to_regnamespace(quote_ident(coalesce(wanted.schema, current_schema()))) home
WHERE ` + pgquery.HasSubscriber + ` AND CASE WHEN present IS NULL THEN has_schema_privilege(home, 'CREATE') AND ` + pgquery.Gets("home") + `
	ELSE NOT columns <@ ARRAY(SELECT attname FROM pg_attribute WHERE attrelid = present) AND ` + pgquery.Lists("present") + ` END
GROUP BY pubname ORDER BY pubname LIMIT 1`

// StoppedSubscriber says why the tables of a script's gate would stop a subscriber of the database, or returns "". A bounded job has no status.
func (r *Registry) StoppedSubscriber(ctx context.Context, gate *planv1.Gate, isBounded bool) (string, error) {
	results, err := r.locatedResults(ctx, gate)
	if err != nil {
		return "", err
	}
	own := append(modeOf(gate).tablesFor(results), pgsession.Targets)
	if !isBounded {
		own = append(own, pgsession.Owners)
	}
	wanted := lists.Map(own, func(t pgsession.Table) wantedTable { return wantedTable{Name: t.Name} })
	for _, view := range slices.DeleteFunc(results, func(r *result) bool { return !r.owned }) {
		wanted = append(wanted, wantedTable{view.schema, view.name, view.names()})
	}
	found, err := r.list(ctx, newlyPublishedQuery, pgquery.JSON(wanted))
	if len(found) == 0 {
		return "", r.database.Explain(err)
	}
	return found[0], nil
}

func (r *Registry) locatedResults(ctx context.Context, gate *planv1.Gate) ([]*result, error) {
	results, err := resultsOf(gate.GetResults(), ownTables)
	if err != nil {
		return nil, err
	}
	_, err = locateViews(ctx, r.db, results, "")
	return results, r.database.Explain(err)
}

// StoppedDumper names a role that could no longer dump the database once a script's gate has created its views, or returns "".
func (r *Registry) StoppedDumper(ctx context.Context, gate *planv1.Gate) (string, error) {
	results, err := r.locatedResults(ctx, gate)
	if err != nil {
		return "", err
	}
	views := lists.Map(slices.DeleteFunc(results, func(r *result) bool { return !r.owned }), func(r *result) string { return r.name })
	found, err := r.list(ctx, "SELECT * FROM ("+pgsession.BrokenDump("NULL::oid", valuesOf(r.database, r.owner.Sources))+
		") q WHERE EXISTS (SELECT FROM json_array_elements_text($2) name WHERE to_regclass(name) IS NULL)", pgquery.JSON(append([]string{}, views...)))
	if len(found) == 0 {
		return "", r.database.Explain(err)
	}
	return found[0], nil
}

// ConfirmSubscribers tells the session that the subscribers have the tables which it is about to create.
func (r *Registry) ConfirmSubscribers(ctx context.Context) error {
	return r.database.Explain(r.db.Exec(ctx, "SET "+pgquery.Confirmation+" = ready"))
}
