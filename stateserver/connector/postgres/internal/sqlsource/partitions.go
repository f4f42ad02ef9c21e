package sqlsource

import (
	"context"

	"github.com/holdfast-io/holdfast/internal/sql/catalog"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/pgquery"
)

// A partitioned table without a primary key is never published, because a new partition would lack a replica identity. A plan reads its
// partitions instead, and assumes their list as it assumes the definition of a view (rule P27).

// partitionsOf is an SQL expression for the direct partitions of the table with the OID `id`. It takes no lock. It is null unless the table
// is partitioned, has no usable primary key, and shows the user all its rows.
const partitionsOf = `(SELECT json_agg(json_build_object('schema', nspname, 'name', part.relname) ORDER BY nspname, part.relname)
	FROM pg_inherits link JOIN pg_class part ON part.oid = inhrelid JOIN pg_namespace space ON space.oid = part.relnamespace
	WHERE inhparent = id AND part.relispartition AND to_json(link) ->> 'inhdetachpending' IS DISTINCT FROM 'true'
		AND has_table_privilege(id, 'SELECT') AND NOT row_security_active(id)
		AND NOT EXISTS (SELECT FROM pg_index WHERE indrelid = id AND indisprimary AND indimmediate))`

// describePartitions sets the Partitions of a table. A publication of the user may have the table itself, so its jobs get none.
func (in *Inspector) describePartitions(ctx context.Context, out *catalog.Table) (err error) {
	if out.Partitioned && in.rules.Publication == "" {
		out.Partitions, err = pgquery.Value[[]catalog.Name](ctx, in.db.Get, "SELECT "+partitionsOf+" FROM to_regclass($1) id", out.QuotedName())
	}
	return err
}
