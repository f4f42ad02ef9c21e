package pgverify

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/holdfast-io/holdfast/internal/lists"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/pgquery"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/pgdeclare"
)

// View is a materialized view with its query.
type View struct {
	*planv1.Result
	// Setup creates the temporary objects that Query needs.
	Setup []string
	Query string
	// RoundsFloats is set if the last digits of floats depend on the order of a sum.
	RoundsFloats bool
	// MaxRows limits the differences that are kept.
	MaxRows int
	// These are empty unless the database declares the view.
	owner    string
	settings map[string]string
}

// Compare counts the rows that differ. If the database refuses a query, that becomes the obstacle. The result has no name.
func (c *Comparison) Compare(ctx context.Context, v View) (*holdfastv1.VerifiedView, error) {
	return withRefusal(c.compare(ctx, v, tolerance{}))
}

// withRefusal turns an error of the database into an obstacle.
func withRefusal(report *holdfastv1.VerifiedView, err error) (*holdfastv1.VerifiedView, error) {
	if refused, ok := errors.AsType[*pgconn.PgError](err); ok {
		return &holdfastv1.VerifiedView{Obstacle: "the database answers: " + strings.ToValidUTF8(refused.Message, "?")}, nil
	}
	return report, err
}

// step runs statements that give way to other sessions. Then it undoes them, which also releases their locks.
func (c *Comparison) step(ctx context.Context, v View, work func(context.Context) error) error {
	both := func(sql string) error { return cmp.Or(c.tables.Exec(ctx, sql).Close(), c.views.Exec(ctx, sql).Close()) }
	if err := both("SAVEPOINT view"); err != nil {
		return err
	}
	tables, views := c.tables.PID(), c.views.PID()
	check := func() error { return pgquery.CheckNobodyWaits(ctx, c.watcher, errYielded, tables, views) }
	err := pgquery.Guarded(ctx, 2*pollEvery, check, work)
	if err != nil && !errors.As(err, new(*pgconn.PgError)) {
		return err
	}
	undo := "ROLLBACK TO view; RELEASE view"
	if pgdeclare.NeedsProxy(c.tables, v.owner) {
		undo += "; " + pgdeclare.ForgetStatements
	}
	if failure := both(undo); failure != nil { // it is no refusal, since the sessions are of no further use
		return errors.New(failure.Error())
	}
	return err
}

func (c *Comparison) compare(ctx context.Context, v View, t tolerance) (*holdfastv1.VerifiedView, error) {
	report := &holdfastv1.VerifiedView{Columns: v.names()}
	return report, c.step(ctx, v, func(ctx context.Context) error {
		answer, err := v.prepare(ctx, c.tables, v.Setup, v.sorted(v.Query, t))
		if err != nil {
			return err
		}
		stored, err := v.prepare(ctx, c.views, nil, v.sorted(v.stored(), t))
		if err != nil {
			return err
		}
		wanted := c.tables.ExecParams(ctx, answer, nil, nil, nil, binary)
		found := c.views.ExecParams(ctx, stored, nil, nil, nil, binary)
		merge(wanted, found, v.MaxRows, report)
		_, ofTables := wanted.Close()
		_, ofView := found.Close()
		if err := cmp.Or(ofTables, ofView); err != nil {
			return err
		}
		return cmp.Or(checkNotRewritten(ctx, c.tables), checkNotRewritten(ctx, c.views))
	})
}

// digestOf runs a query in one of the two sessions.
func (c *Comparison) digestOf(ctx context.Context, v View, pg *pgconn.PgConn, setup []string, query string, t tolerance) (d digest, _ error) {
	err := c.step(ctx, v, func(ctx context.Context) error {
		sql, err := v.prepare(ctx, pg, setup, v.digested(query, t))
		if err != nil {
			return err
		}
		found := pg.ExecParams(ctx, sql, nil, nil, nil, binary).Read()
		if found.Err != nil {
			return found.Err
		}
		if len(found.Rows) != 1 {
			return fmt.Errorf("expected one row from the database, got %d", len(found.Rows))
		}
		return cmp.Or(json.Unmarshal(found.Rows[0][0], &d), checkNotRewritten(ctx, pg))
	})
	return d, err
}

// binary is the format in which a bytea comes as it is.
var binary = []int16{1}

// `stored` returns the query for the rows of the view's table.
func (v View) stored() string {
	return fmt.Sprintf("SELECT %s FROM %s", pgquery.List(v.names(), "%s"), postgres.QualifiedName(v.Schema, v.Name))
}

func (v View) names() []string {
	return lists.Map(v.Columns, (*planv1.Column).GetName)
}

// prepare returns the statement that runs a query for a bytea, read-only, as the view's owner and under its settings.
// Parsing the setup, or reading the view's table, may already run that owner's code.
func (v View) prepare(ctx context.Context, pg *pgconn.PgConn, setup []string, query string) (string, error) {
	settings := maps.Clone(v.settings)
	path, hasPath := settings["search_path"]
	delete(settings, "search_path")
	steps := []string{pgquery.SetLocal(settings)}
	switch {
	case pgdeclare.NeedsProxy(pg, v.owner):
		p := pgdeclare.Proxy{Owner: v.owner, SearchPath: path, Setup: setup, Query: query, Returns: "bytea", Conflict: rewrittenQuery}
		steps = append(steps, p.Create())
		query = p.Call()
	case hasPath:
		steps = slices.Concat(steps, setup, []string{pgquery.SetLocal(map[string]string{"search_path": path}), readOnly})
	default:
		steps = append(slices.Clone(setup), readOnly)
	}
	for _, sql := range steps {
		if _, err := pgquery.Ask(ctx, pg, sql); err != nil {
			return "", err
		}
	}
	return query, nil
}

const readOnly = "SET LOCAL transaction_read_only = on"

// merge compares two sorted results as bags.
func merge(wanted, found *pgconn.ResultReader, maxRows int, report *holdfastv1.VerifiedView) {
	note := func(from *pgconn.ResultReader, count *uint64) {
		*count++
		if len(report.Differences) < maxRows {
			_, shown := splitRow(from.Values()[0])
			report.Differences = append(report.Differences, &holdfastv1.DifferingRow{Extra: from == found, Text: strings.ToValidUTF8(string(shown), "?")})
		}
	}
	for wants, has := wanted.NextRow(), found.NextRow(); wants || has; {
		order := 1
		if !has {
			order = -1
		} else if wants {
			ofAnswer, _ := splitRow(wanted.Values()[0])
			ofView, _ := splitRow(found.Values()[0])
			order = bytes.Compare(ofAnswer, ofView)
		}
		if order < 0 {
			note(wanted, &report.Missing)
		} else if order > 0 {
			note(found, &report.Extra)
		}
		if order <= 0 {
			report.Rows++
			wants = wanted.NextRow()
		}
		if order >= 0 {
			has = found.NextRow()
		}
	}
}

// rewrittenQuery finds a table that the session has read, and that got a new file after the snapshot, to which it then looks empty.
const rewrittenQuery = `SELECT relname FROM pg_catalog.pg_locks JOIN pg_catalog.pg_class c ON c.oid = relation
	WHERE pid = pg_backend_pid() AND relkind IN ('r', 'm') AND relfilenode NOT IN (0, pg_catalog.pg_relation_filenode(c.oid))`

func checkNotRewritten(ctx context.Context, pg *pgconn.PgConn) error {
	name, err := pgquery.Ask(ctx, pg, rewrittenQuery)
	if name != "" {
		return fmt.Errorf("the table %q was truncated or rewritten during the comparison; try again", name)
	}
	return err
}
