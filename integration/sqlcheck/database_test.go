//go:build full

package sqlcheck_test

import (
	"bytes"
	"context"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/sql/catalog"
	"github.com/holdfast-io/holdfast/internal/sql/tuple"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
	"github.com/holdfast-io/holdfast/stateserver/connector"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/pgcatalog"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/postgrestest"
)

// database is a real PostgreSQL whose triggers log all changes. It is also the planner's catalog.
type database struct {
	t          testing.TB
	conn       *pgconn.PgConn
	properties map[string]string
	catalog    cachedCatalog
	tables     []string
	// computer is nil unless the database computes what the nodes cannot.
	computer *computer
}

type cachedCatalog struct {
	catalog.Database
	tables map[[2]string]*catalog.Table
}

func (c cachedCatalog) Table(ctx context.Context, schema, name string) (_ *catalog.Table, err error) {
	key := [2]string{schema, name}
	if _, ok := c.tables[key]; !ok {
		c.tables[key], err = c.Database.Table(ctx, schema, name)
	}
	return c.tables[key], err
}

func startServer(t testing.TB) *postgrestest.Server {
	return postgrestest.StartLogical(t, "jit=off", "timezone=Europe/Berlin", "max_parallel_workers_per_gather=0")
}

func startDatabase(t *testing.T) *database { return openDatabase(t, startServer(t).URL()) }

func openDatabase(t testing.TB, url string) *database {
	d := &database{t: t, properties: map[string]string{"url": url, "password": "${env:HOLDFAST_SECRET_PG}"}}
	t.Setenv("HOLDFAST_SECRET_PG", postgrestest.Password)
	opened, err := pgcatalog.Open(t.Context(), d.properties, &connector.Env{})
	require.NoError(t, err)
	t.Cleanup(opened.Close)
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("to repeat this run, pass -sql.seed=%d", *firstSeed)
		}
	})
	d.catalog.Database = opened
	d.conn, err = pgconn.Connect(t.Context(), url+"?sslmode=disable&password="+postgrestest.Password)
	require.NoError(t, err)
	t.Cleanup(func() { d.conn.Close(context.Background()) })
	return d
}

func (d *database) Database(context.Context, map[string]string) (catalog.Database, error) {
	if d.computer != nil {
		return computingCatalog{d.catalog, d.computer}, nil
	}
	return d.catalog, nil
}

// try runs statements in one transaction, and returns the last result.
func (d *database) try(sql string) (*pgconn.Result, error) {
	results, err := d.conn.Exec(d.t.Context(), sql).ReadAll()
	if err != nil {
		return nil, err
	}
	return results[len(results)-1], nil
}

func (d *database) run(sql string) *pgconn.Result {
	result, err := d.try(sql)
	if err != nil {
		d.t.Fatalf("%v in:\n%s", err, sql)
	}
	return result
}

// logging creates the log of a table, which begins with the table's rows. An update is logged as OLD and UPDATE.
const logging = `
CREATE TABLE log_@ AS SELECT nextval('changes') AS _change, 'INSERT' AS _op, * FROM @;
CREATE FUNCTION note_@() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
  IF TG_OP = 'UPDATE' THEN INSERT INTO log_@ SELECT nextval('changes'), 'OLD', OLD.*; END IF;
  IF TG_OP = 'DELETE' THEN NEW = OLD; END IF;
  INSERT INTO log_@ SELECT nextval('changes'), TG_OP, NEW.*;
  RETURN NULL;
END $$;
CREATE TRIGGER note AFTER INSERT OR UPDATE OR DELETE ON @ FOR EACH ROW EXECUTE FUNCTION note_@();
CREATE TRIGGER note_truncate AFTER TRUNCATE ON @ EXECUTE FUNCTION note_@();
ANALYZE @`

// reset replaces all tables.
func (d *database) reset(schema string, tables ...string) {
	d.run("DROP SCHEMA public CASCADE; CREATE SCHEMA public; CREATE SEQUENCE changes;" + schema)
	for _, name := range tables {
		d.run(strings.ReplaceAll(logging, "@", name))
	}
	d.tables = tables
	if d.computer != nil {
		clear(d.computer.names)
		clear(d.computer.types)
	}
	d.catalog.tables = map[[2]string]*catalog.Table{}
}

type change struct {
	number    int
	table, op string
	old, row  map[string][]byte
}

// changes empties the logs, and returns their changes in order.
func (d *database) changes() (all []change) {
	for _, table := range d.tables {
		result := d.run("WITH gone AS (DELETE FROM log_" + table + " RETURNING *) SELECT * FROM gone ORDER BY 1")
		var previous map[string][]byte
		for _, values := range result.Rows {
			number, err := strconv.Atoi(string(values[0]))
			require.NoError(d.t, err)
			c := change{number: number, table: table, op: string(values[1]), old: previous, row: map[string][]byte{}}
			for i, f := range result.FieldDescriptions {
				c.row[f.Name] = values[i]
			}
			previous = c.row
			if c.op != "OLD" {
				all = append(all, c)
			}
		}
	}
	slices.SortFunc(all, func(a, b change) int { return a.number - b.number })
	return all
}

// record returns a change with no more than PostgreSQL would publish of it.
func (c change) record(r *planv1.Relation, index int) *tuple.Record {
	switch c.op {
	case "INSERT":
		return &tuple.Record{Op: tuple.Insert, Table: index, New: fields(c.row, r.Columns, nil)}
	case "DELETE":
		return &tuple.Record{Op: tuple.Delete, Table: index, Old: fields(c.row, r.Columns, r.Key)}
	case "TRUNCATE":
		return &tuple.Record{Op: tuple.Clear, Table: index}
	}
	record := &tuple.Record{Op: tuple.Upsert, Table: index, New: fields(c.row, r.Columns, nil)}
	differs := func(i uint32) bool { return !bytes.Equal(c.old[r.Columns[i].Name], c.row[r.Columns[i].Name]) }
	if len(r.Key) == 0 || slices.ContainsFunc(r.Key, differs) {
		record.Old = fields(c.old, r.Columns, r.Key)
	}
	for i, f := range record.New {
		if len(f.Text) > 2000 && !differs(uint32(i)) {
			record.New[i] = tuple.Field{Presence: tuple.Unchanged}
		}
	}
	return record
}

// fields returns the values of a row. If there is a key, all other values are null.
func fields(row map[string][]byte, columns []*planv1.Column, key []uint32) []tuple.Field {
	all := make([]tuple.Field, len(columns))
	for i, c := range columns {
		if row[c.Name] != nil && (len(key) == 0 || slices.Contains(key, uint32(i))) {
			all[i] = tuple.Field{Presence: tuple.Present, Text: row[c.Name]}
		}
	}
	return all
}
