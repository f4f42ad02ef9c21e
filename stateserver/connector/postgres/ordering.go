package postgres

import (
	"context"
	"iter"
	"slices"

	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/pgquery"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/pgsession"
)

// `ordering` limits how changes may be combined, so that a commit has the same effect as applying its rows one by one (rule K20).
type ordering int

const (
	// anyOrder is for a table in which the change of one key has no effect on another.
	anyOrder ordering = iota
	// inRuns combines only consecutive changes of one kind and with the same columns.
	inRuns
	// oneByOne uses separate statements for each change.
	oneByOne
)

// effectsQuery reports which of these five things the table or one of its partitions has: any trigger; a trigger after each
// inserted row; a foreign key to the table that acts on the update of a column other than the key $2; a foreign key that acts on a
// delete; a column other than the key that takes numbers from a sequence.
const effectsQuery = `WITH tables AS (SELECT $1::oid UNION SELECT relid FROM pg_partition_tree($1::oid::regclass)),
	triggers AS (SELECT tgtype FROM pg_trigger WHERE tgrelid IN (TABLE tables) AND NOT tgisinternal AND tgenabled <> 'D'),
	referring AS (SELECT * FROM pg_constraint WHERE oid IN (SELECT tgconstraint FROM pg_trigger WHERE tgrelid IN (TABLE tables)) AND confrelid IN (TABLE tables)),
	others AS (SELECT * FROM pg_attribute WHERE attrelid IN (TABLE tables) AND NOT $2::jsonb ? attname)
SELECT EXISTS (TABLE triggers), EXISTS (SELECT FROM triggers WHERE tgtype & 7 = 5),
	EXISTS (SELECT FROM referring JOIN others ON attrelid = confrelid AND attnum = ANY (confkey) WHERE confupdtype IN ('c', 'n', 'd')),
	EXISTS (SELECT FROM referring WHERE confdeltype IN ('c', 'n', 'd')),
	EXISTS (SELECT FROM others LEFT JOIN pg_attrdef ON adrelid = attrelid AND adnum = attnum
		WHERE attrelid = $1 AND (attidentity <> '' OR pg_get_expr(adbin, adrelid) LIKE '%nextval(%'))`

// findOrdering returns the ordering that a table's triggers, foreign keys and sequences require.
func findOrdering(ctx context.Context, db *pgsession.Session, c config, t *table) (ordering, error) {
	if !c.KeepOrder {
		return anyOrder, nil
	}
	if t.view { // the view's underlying tables are unknown
		return oneByOne, nil
	}
	r := db.Query(ctx, effectsQuery, t.oid, pgquery.JSONArray(t.keyNames()))
	if r.Err != nil {
		return anyOrder, r.Err
	}
	row, keyed := r.Rows[0], len(c.Key) > 0
	triggers, afterInsert, onUpdate, onDelete, numbered := pgsession.IsTrue(row[0]), pgsession.IsTrue(row[1]), pgsession.IsTrue(row[2]), pgsession.IsTrue(row[3]), pgsession.IsTrue(row[4])
	switch {
	case afterInsert, keyed && (triggers || onUpdate):
		return oneByOne, nil
	case triggers, numbered, keyed && onDelete:
		return inRuns, nil
	}
	return anyOrder, nil
}

// `runs` splits `changes` into consecutive runs. The changes within a run may be combined.
func (o ordering) runs(changes []change) iter.Seq[[]change] {
	return func(yield func([]change) bool) {
		for len(changes) > 0 {
			n := 1
			for n < len(changes) && (o == anyOrder || o == inRuns && alike(&changes[0], &changes[n])) {
				n++
			}
			if !yield(changes[:n]) {
				return
			}
			changes = changes[n:]
		}
	}
}

func alike(a, b *change) bool {
	return a.deletes == b.deletes && slices.EqualFunc(a.cells, b.cells, func(x, y cell) bool { return (x == absent) == (y == absent) })
}
