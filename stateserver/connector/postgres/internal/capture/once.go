package capture

import (
	"context"
	"fmt"
	"strings"

	"github.com/holdfast-io/holdfast/internal/lists"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/pgquery"
)

// frozen is the transaction in which a bounded source reads all its tables (rule P31). Its session is nil while there is none.
type frozen struct {
	db   *Session
	seen *Snapshot
}

// frozenLimits lets the transaction wait for a slow job, and scan whole tables.
const frozenLimits = "SET LOCAL idle_in_transaction_session_timeout = '1h'; SET LOCAL statement_timeout = 0"

// freeze begins that transaction. It returns the fingerprint of each table that has unread rows, and "" for the others.
func (r *Reader) freeze(ctx context.Context, tables []*Table) (fingerprints []string, err error) {
	db, err := r.Dial(ctx)
	if err != nil {
		return nil, err
	}
	r.frozen.db = db
	if r.frozen.seen, err = db.begin(ctx, r.RowsMode); err != nil {
		return nil, err
	}
	if err := db.Exec(ctx, GivingWay+frozenLimits); err != nil {
		return nil, err
	}
	fingerprints = make([]string, len(tables))
	for i, t := range tables {
		if p := r.Stored.Tables[r.TableKeys[i]]; p != nil && p.Reading == nil && !r.accepts {
			continue
		}
		var row struct{ Fingerprint string }
		if _, err := pgquery.Row(ctx, db.Conn, &row, r.fingerprintQuery(t)); err != nil {
			return nil, InTable{err, t.Name}
		}
		fingerprints[i] = row.Fingerprint
	}
	return fingerprints, db.checkNotRewritten(ctx, tables)
}

// fingerprintQuery returns the query of a text that changes with any insert, update or delete.
func (r *Reader) fingerprintQuery(t *Table) string {
	version := "xmin::text::int8"
	if !t.Readable {
		columns := lists.Filter(t.ColumnNames(), func(name string) bool { return r.Rules.Reads(t, name) })
		version = "hashtextextended(ROW(" + strings.Join(lists.Map(columns, pgquery.Quote), ", ") + ")::text, 0)"
	}
	return fmt.Sprintf("SELECT concat(count(*), ' ', sum(%s)) AS fingerprint FROM %s", version, t.Alone())
}

// snapshotGap returns a gap if the rest of a table no longer fits the rows that an earlier transaction has read.
func (r *Reader) snapshotGap(t *Followed, fingerprint string) *Gap {
	p := r.Stored.Tables[t.Given]
	if r.Stored.Offset == 0 || p == nil || p.Reading == nil || p.Reading.Whole {
		return nil
	}
	if was := p.Reading.Fingerprint; was == "" || was == fingerprint {
		return nil
	}
	return GapOf(gapSnapshotLost, "the reading of %s was interrupted, and the table has changed since it began, so its rows would come from two moments", t.Name)
}

// thaw ends the transaction, if there is one.
func (r *Reader) thaw() {
	if r.frozen.db != nil {
		r.frozen.db.Close()
	}
	r.frozen = frozen{}
}
