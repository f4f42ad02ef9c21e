package pgverify

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/holdfast-io/holdfast/internal/sql/bind"
	"github.com/holdfast-io/holdfast/internal/sql/cause"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/pgquery"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/pgdeclare"
)

// DeclaredView is a view that its database declares.
type DeclaredView struct {
	pgdeclare.View
	// Question asks for the view's rows. Parts has the IDs of the view and of the views that Question computes again.
	Question bind.Question
	Parts    []string
	// Obstacle says why there is no Question, or is empty.
	Obstacle string
}

// CompareDeclared returns a report for each view (rule Q131). Each has at most maxRows differences, and all together at most `room`.
// It uses up the comparison's snapshots.
func (c *Comparison) CompareDeclared(ctx context.Context, views []DeclaredView, maxRows, room int) ([]*holdfastv1.VerifiedView, error) {
	reports, trials := make([]*holdfastv1.VerifiedView, len(views)), make([]trial, len(views))
	for _, pass := range []func(*trial, context.Context) (*holdfastv1.VerifiedView, error){(*trial).atPosition, (*trial).betweenRuns} {
		for i, v := range views {
			if reports[i] != nil {
				continue
			}
			t := &trials[i]
			t.Comparison = c
			t.declared = v
			t.view.MaxRows = min(maxRows, room)
			report, err := withRefusal(pass(t, ctx))
			if err != nil {
				return nil, err
			}
			if report != nil {
				report.Name = v.Schema + "." + v.Name
				room -= len(report.Differences)
			}
			reports[i] = report
		}
	}
	return reports, nil
}

// standingQuery describes the view $1, and the texts that the views $2 use. Any type that may hold a list gets the kind of text.
const standingQuery = `SELECT json_build_object('state', state, 'error', error, 'mode', mode, 'lsn', lsn,
	'columns', (SELECT json_agg(json_build_object('name', attname, 'type', CASE WHEN typcategory IN ('A', 'S', 'U', 'C') THEN 'text'
			ELSE format_type(coalesce(nullif(typbasetype, 0), t.oid), NULL) END) ORDER BY attnum)
		FROM pg_attribute JOIN pg_type t ON t.oid = atttypid WHERE attrelid = relation AND attnum > 0 AND NOT attisdropped),
	'text', used.text, 'aggregates', used.aggregates)
FROM holdfast.standings, LATERAL (
	SELECT string_agg(CASE WHEN relkind = 'v' THEN pg_get_viewdef(v.oid) WHEN prokind = 'f' THEN pg_get_functiondef(f.oid) END, ' ') AS text,
		bool_or(prokind = 'a') AS aggregates
	FROM holdfast.links l CROSS JOIN holdfast.reachable(l.definition, l.owner, l.options)
	LEFT JOIN pg_class v ON (v.tableoid, v.oid) = (class, object) LEFT JOIN pg_proc f ON (f.tableoid, f.oid) = (class, object)
	WHERE $2::jsonb ? l.id) used
WHERE id = $1`

// standing is the result of standingQuery.
type standing struct {
	State, Error, Mode, LSN string
	Columns                 []struct{ Name, Type string }
	Text                    string
	// Aggregates is set if the query calls an aggregate that is not built in, and so may depend on an order.
	Aggregates bool
}

var kinds = map[string]planv1.Kind{
	"numeric": planv1.Kind_KIND_NUMERIC, "real": planv1.Kind_KIND_FLOAT4, "double precision": planv1.Kind_KIND_FLOAT8, "text": planv1.Kind_KIND_TEXT,
}

// inspect completes the trial from the snapshot of the views, or says why the view cannot be compared.
func (t *trial) inspect(ctx context.Context) (obstacle string, _ error) {
	d := t.declared
	if d.Problem != "" || d.Obstacle != "" {
		return cmp.Or(d.Problem, d.Obstacle), nil
	}
	var s standing
	err := t.step(ctx, View{}, func(ctx context.Context) error {
		if err := t.views.Exec(ctx, "SET LOCAL jit = off").Close(); err != nil {
			return err
		}
		return pgquery.Get(ctx, t.views, &s, standingQuery, d.ID, pgquery.JSON(d.Parts))
	})
	switch {
	case err != nil:
		return "", err
	case s.State == "":
		return "it has been dropped", nil
	case s.State != cause.Current && s.State != cause.Delayed:
		return strings.TrimSuffix(fmt.Sprintf("its state is %s: %s", s.State, s.Error), ": "), nil
	}
	v := &t.view
	v.Result = &planv1.Result{Schema: d.Schema, Name: d.Name}
	for _, c := range s.Columns {
		v.Columns = append(v.Columns, &planv1.Column{Name: c.Name, Type: &planv1.Type{Kind: kinds[c.Type]}})
	}
	t.numbered, s.Text = numberings(s.Text, v.names())
	t.freedoms = freedomsOf(s.Text)
	t.ties = t.ties || s.Aggregates
	t.floats = t.floats && slices.ContainsFunc(v.Columns, isFloat)
	t.isAtPosition = s.Mode == bind.Incremental && s.LSN == t.Position && !t.clock
	v.Setup = d.Question.Setup
	v.Query = d.Question.Query
	v.RoundsFloats = t.floats
	v.owner = d.Owner
	v.settings = map[string]string{"row_security": "on"}
	maps.Copy(v.settings, d.Settings)
	return "", nil
}
