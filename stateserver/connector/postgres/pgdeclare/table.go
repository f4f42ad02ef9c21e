package pgdeclare

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/holdfast-io/holdfast/internal/lists"
	"github.com/holdfast-io/holdfast/internal/sql/tuple"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/pgquery"
)

// ErrDiverged means that a table does not have the rows that the job has written.
var ErrDiverged = errors.New("the table of the view is not as the job has left it")

const (
	// Once the tables of a commit hold commitBytes of changes, each table with tableBytes moves its changes to the server.
	commitBytes, tableBytes = 8 << 20, 128 << 10
	// entryBytes estimates the memory of a change besides its text.
	entryBytes = 64

	divergedCode = "HF001"
)

// Table writes the table of one view in one transaction. After an error, the caller must roll back to a point before [OpenTables], and
// use none of its tables any more. They are not safe for concurrent use.
type Table struct {
	// OID is 0 if the view is gone.
	OID uint32

	commit *commit
	// `token` is empty if the table has another token than its declaration.
	token, options string
	// `owner` is empty for the job's own user.
	owner string
	// mayBePlain is set if the schema has holdfast.write_plain.
	mayBePlain bool

	// `whole` is set if the changes add up to the whole result.
	whole bool
	// `weights` has the changes by the text of their rows, which take `size` bytes.
	weights map[string]int64
	size    int
	// `stage` names the table with earlier changes, or is empty. stagedDeletes is set if any of those has a negative weight.
	stage         string
	stagedDeletes bool
}

const tablesQuery = `SELECT json_object_agg(id, json_build_object('oid', relation::int8, 'options', options,
	'maybeplain', (SELECT version >= 2 FROM holdfast.version),
	'owner', nullif(pg_get_userbyid(owner), current_user), 'token', (SELECT token FROM holdfast.guards g WHERE g.relation = l.relation)))
FROM (SELECT * FROM holdfast.links WHERE $1::jsonb ? id OFFSET 0) l WHERE owner = (SELECT relowner FROM pg_class WHERE oid = relation)`

// OpenTables returns a Table for each declaration. The session must be in a transaction under READ COMMITTED.
//
// Writing the table of another owner than the session's user closes the session's cursors and drops its temporary objects. Settings other
// than search_path then last only to the end of the transaction, unless they were given at the login.
func OpenTables(ctx context.Context, pg *pgconn.PgConn, all []*planv1.Declaration) ([]*Table, error) {
	ids := lists.Map(all, (*planv1.Declaration).GetId)
	var found map[string]struct {
		OID                   uint32
		Options, Owner, Token string
		MayBePlain            bool
	}
	if err := pgquery.Get(ctx, pg, &found, tablesQuery, pgquery.JSONArray(ids)); err != nil {
		return nil, err
	}
	c := &commit{pg: pg}
	for _, d := range all {
		f := found[d.GetId()]
		t := &Table{OID: f.OID, commit: c, options: f.Options, owner: f.Owner, mayBePlain: f.MayBePlain, weights: map[string]int64{}}
		if f.Token == d.GetToken() {
			t.token = f.Token
		}
		c.tables = append(c.tables, t)
	}
	return append([]*Table{}, c.tables...), nil
}

// Clear says that the changes that follow add up to the whole result. Only its differences from the table are written.
func (t *Table) Clear(ctx context.Context) error {
	t.whole = true
	return t.discard(ctx)
}

// Add adds copies of a whole row, or removes them if the weight is negative. It does not keep `row`.
func (t *Table) Add(ctx context.Context, row []tuple.Field, weight int) error {
	t.commit.scratch = appendRow(t.commit.scratch[:0], row)
	text, before := string(t.commit.scratch), len(t.weights)
	t.weights[text] += int64(weight)
	if t.weights[text] == 0 {
		delete(t.weights, text)
	}
	t.grow((len(t.weights) - before) * (len(text) + entryBytes))
	if t.size < tableBytes || t.commit.size < commitBytes {
		return nil
	}
	return t.spill(ctx)
}

func (t *Table) grow(bytes int) {
	t.size += bytes
	t.commit.size += bytes
}

func (t *Table) hasChanges() bool { return t.whole || len(t.weights) > 0 || t.stage != "" }

// Close writes all changes, deletes first. It fails with [ErrDiverged] or with the server's error. Without changes it takes no lock.
func (t *Table) Close(ctx context.Context) error {
	if t.hasChanges() {
		if err := t.write(ctx); err != nil {
			return err
		}
	}
	t.whole = false
	if err := t.discard(ctx); err != nil {
		return err
	}
	return t.commit.dropIdleProxy(ctx)
}

const givenChanges = "SELECT pg_catalog.unnest($1::text[]) AS text, pg_catalog.unnest($2::bigint[]) AS weight"

func (t *Table) write(ctx context.Context) error {
	if t.token == "" {
		return fmt.Errorf("%w: another session has written, altered or dropped it", ErrDiverged)
	}
	changes := givenChanges
	if t.stage != "" {
		if err := t.spill(ctx); err != nil {
			return err
		}
		changes = "TABLE " + t.stage
	}
	if t.stagedDeletes {
		changes = "SELECT text, sum(weight)::bigint AS weight FROM " + t.stage + " GROUP BY text"
	}
	err := t.send(ctx, changes, t.takeArrays())
	if server, ok := errors.AsType[*pgconn.PgError](err); ok && server.Code == divergedCode {
		return fmt.Errorf("%w: %s", ErrDiverged, server.Message)
	}
	return err
}

// send does without a proxy where it can, because creating one is DDL, which event triggers and audit logs see.
func (t *Table) send(ctx context.Context, changes string, arrays [][]byte) error {
	oid, whole := fmt.Sprint(t.OID), fmt.Sprint(t.whole)
	if t.mayBePlain && t.owner != "" && t.owner != t.commit.proxyOwner && t.stage == "" {
		written, err := t.commit.writePlain(ctx, append(pgquery.Parameters(oid, t.token, whole), arrays...))
		if written || err != nil {
			return err
		}
	}
	return t.commit.write(ctx, t.owner, append(pgquery.Parameters(oid, t.token, t.options, whole, changes), arrays...))
}

// spill moves the changes to a table that no other session ever sees. They stay text there, so no user's code runs.
func (t *Table) spill(ctx context.Context) error {
	pg := t.commit.pg
	if t.stage == "" {
		t.stage = "holdfast.stage_" + rand.Text()
		sql := fmt.Sprintf(`CREATE UNLOGGED TABLE %s (text text COLLATE "C", weight bigint); SELECT holdfast.make_private('%[1]s'::regclass)`, t.stage)
		if t.owner != "" {
			sql += fmt.Sprintf("; GRANT SELECT ON %s TO %s", t.stage, pgquery.Quote(t.owner))
		}
		if err := pg.Exec(ctx, sql).Close(); err != nil {
			return err
		}
	}
	for _, weight := range t.weights {
		t.stagedDeletes = t.stagedDeletes || weight < 0
	}
	return pg.ExecParams(ctx, "INSERT INTO "+t.stage+" "+givenChanges, t.takeArrays(), nil, []int16{pgtype.BinaryFormatCode}, nil).Read().Err
}

// takeArrays returns the texts and the weights of the changes in memory as binary arrays, and forgets those changes.
func (t *Table) takeArrays() [][]byte {
	texts := pgquery.BeginArray(make([]byte, 0, t.size), pgtype.TextOID, len(t.weights))
	weights := pgquery.BeginArray(nil, pgtype.Int8OID, len(t.weights))
	for text, weight := range t.weights {
		texts = append(pgquery.AppendInts(texts, len(text)), text...)
		weights = binary.BigEndian.AppendUint64(pgquery.AppendInts(weights, 8), uint64(weight))
	}
	t.forget()
	return [][]byte{texts, weights}
}

func (t *Table) forget() {
	t.weights = map[string]int64{}
	t.grow(-t.size)
}

// discard drops all changes so far.
func (t *Table) discard(ctx context.Context) error {
	t.forget()
	stage := t.stage
	if stage == "" {
		return nil
	}
	t.stage = ""
	t.stagedDeletes = false
	return t.commit.pg.Exec(ctx, "DROP TABLE "+stage).Close()
}

// appendRow appends the text of a composite value.
func appendRow(dst []byte, row []tuple.Field) []byte {
	dst = append(dst, '(')
	for i, f := range row {
		if i > 0 {
			dst = append(dst, ',')
		}
		if f.Presence != tuple.Present {
			continue
		}
		dst = append(dst, '"')
		for _, b := range f.Text {
			if b == '"' || b == '\\' {
				dst = append(dst, '\\')
			}
			dst = append(dst, b)
		}
		dst = append(dst, '"')
	}
	return append(dst, ')')
}
