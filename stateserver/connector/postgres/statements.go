package postgres

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgtype"
)

// errSameKey means that two keys differ as text but are equal in the database, so that their changes were not folded.
var errSameKey = errors.New("two keys are equal")

// execute writes changes with as few statements as possible.
func (w *writer) execute(ctx context.Context, changes []change) error {
	if len(w.key) == 0 {
		all := make([][]cell, len(changes))
		for i := range changes {
			all[i] = changes[i].cells
		}
		return eachGroup(ctx, all, w.insert)
	}
	f := w.newFolding()
	for _, c := range changes {
		f.add(c)
	}
	return w.executeFolded(ctx, f)
}

func (w *writer) executeFolded(ctx context.Context, f *folding) error {
	keys, deletes, writes := f.result()
	if err := w.checkDistinct(ctx, keys); err != nil {
		return err
	}
	if err := eachGroup(ctx, deletes, w.delete); err != nil {
		return err
	}
	return eachGroup(ctx, writes, w.upsert)
}

func eachGroup(ctx context.Context, all [][]cell, write func(context.Context, *group) error) error {
	for _, g := range groupsOf(all) {
		if err := write(ctx, g); err != nil {
			return err
		}
	}
	return nil
}

func (w *writer) insert(ctx context.Context, g *group) error {
	switch {
	case len(g.columns) == 0:
		return w.to.db.exec(ctx, fmt.Sprintf("INSERT INTO %s SELECT FROM generate_series(1, %d)", w.name, len(g.rows)))
	case w.rowSecurity:
		return w.run(ctx, g, w.insertInto(g)).Err
	}
	b := w.buffer[:0]
	for _, row := range g.rows {
		for _, i := range g.columns {
			switch {
			case row[i] == null:
				b = append(b, "\\N\t"...)
			case w.escapes:
				b = append(appendEscaped(b, w.bytes(row[i]), &copyEscapes), '\t')
			default:
				b = append(append(b, w.bytes(row[i])...), '\t')
			}
		}
		b[len(b)-1] = '\n'
	}
	w.buffer = b
	return w.to.db.copy(ctx, fmt.Sprintf("COPY %s (%s) FROM STDIN", w.name, w.list(g.columns, "%s", ", ")), b)
}

func (w *writer) insertInto(g *group) string {
	return fmt.Sprintf("INSERT INTO %s AS target (%s) OVERRIDING SYSTEM VALUE SELECT * FROM given", w.name, w.list(g.columns, "%s", ", "))
}

func (w *writer) sameKey() string { return w.list(w.key, "stored.%s = given.%[1]s", " AND ") }

func (w *writer) delete(ctx context.Context, g *group) error {
	return w.run(ctx, g, fmt.Sprintf("DELETE FROM %s stored USING given WHERE %s", w.name, w.sameKey())).Err
}

func (w *writer) upsert(ctx context.Context, g *group) error {
	others := slices.DeleteFunc(slices.Clone(g.columns), func(i int) bool { return slices.Contains(w.key, i) })
	insert, action := w.insertInto(g), "NOTHING"
	if len(others) > 0 {
		action = "UPDATE SET " + w.list(others, "%s = excluded.%[1]s", ", ")
	}
	if len(g.columns) < len(w.columns) { // constraints on the absent columns are checked before a conflict is found
		if len(others) > 0 {
			r := w.run(ctx, g, fmt.Sprintf("UPDATE %s stored SET %s FROM given WHERE %s", w.name, w.list(others, "%s = given.%[1]s", ", "), w.sameKey()))
			if r.Err != nil || r.CommandTag.RowsAffected() == int64(len(g.rows)) {
				return r.Err
			}
		}
		insert += fmt.Sprintf(" WHERE NOT EXISTS (SELECT FROM %s stored WHERE %s)", w.name, w.sameKey())
	}
	return w.run(ctx, g, fmt.Sprintf("%s ON CONFLICT (%s) DO %s", insert, w.list(w.key, "%s", ", "), action)).Err
}

// checkDistinct returns errSameKey if the database takes any two of the keys as equal, as with citext.
func (w *writer) checkDistinct(ctx context.Context, keys [][]cell) error {
	if len(keys) <= 1 || !slices.ContainsFunc(w.key, func(i int) bool { return !w.columns[i].canonical() }) {
		return nil
	}
	r := w.run(ctx, &group{w.key, keys}, "SELECT 1 FROM given GROUP BY "+w.list(w.key, "%s", ", ")+" HAVING count(*) > 1 LIMIT 1")
	if len(r.Rows) > 0 {
		return errSameKey
	}
	return r.Err
}

// run executes a statement that reads a group's rows from the relation "given". Each column is one parameter.
func (w *writer) run(ctx context.Context, g *group, statement string) *pgconn.Result {
	var selected []string
	var params [][]byte
	for n, i := range g.columns {
		c := w.columns[i]
		selected = append(selected, fmt.Sprintf("unnest($%d::text[])::%s%s AS %s", n+1, c.cast, c.collation, quote(c.name)))
		params = append(params, w.textArray(g.rows, i))
	}
	return w.to.db.run(ctx, "WITH given AS (SELECT "+strings.Join(selected, ", ")+") "+statement, params, pgtype.BinaryFormatCode)
}

// textArray returns a column of rows in the binary format of text[].
func (w *writer) textArray(all [][]cell, column int) []byte {
	const dimensions, hasNulls, lowerBound = 1, 1, 1
	b := make([]byte, 0, 20+16*len(all))
	for _, n := range []uint32{dimensions, hasNulls, pgtype.TextOID, uint32(len(all)), lowerBound} {
		b = binary.BigEndian.AppendUint32(b, n)
	}
	for _, row := range all {
		if c := row[column]; c == null {
			b = binary.BigEndian.AppendUint32(b, math.MaxUint32)
		} else {
			b = append(binary.BigEndian.AppendUint32(b, uint32(c.end-c.start)), w.bytes(c)...)
		}
	}
	return b
}
