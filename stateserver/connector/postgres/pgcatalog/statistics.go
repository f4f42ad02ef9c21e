package pgcatalog

import (
	"context"

	"github.com/holdfast-io/holdfast/internal/sql/catalog"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres"
)

// statisticsQuery counts rows as the server's planner does: the last known density, or else one that the types suggest, times the present size.
const statisticsQuery = `SELECT rows, outoflinebytes, (
	SELECT json_object_agg(s.attname, json_build_object('width', avg_width, 'nulls', null_frac, 'distinct', n_distinct,
		'common', CASE typdelim WHEN ',' THEN most_common_vals::text::text[] END, 'frequencies', most_common_freqs,
		'bounds', CASE typdelim WHEN ',' THEN histogram_bounds::text::text[] END, 'maybeoutofline', attstorage IN ('x', 'e')))
	FROM pg_stats s JOIN pg_attribute a ON attrelid = t.oid AND a.attname = s.attname JOIN pg_type y ON y.oid = atttypid
	WHERE schemaname = nspname AND tablename = t.relname AND inherited = (t.relkind = 'p')) AS columns
FROM pg_class t JOIN pg_namespace n ON n.oid = t.relnamespace,
	LATERAL (SELECT 28 + coalesce(sum(CASE WHEN attlen > 0 THEN attlen ELSE 32 END), 0) AS width
		FROM pg_attribute WHERE attrelid = t.oid AND attnum > 0 AND NOT attisdropped) guessed,
	LATERAL (SELECT sum(pg_relation_size(part.oid) * CASE WHEN part.reltuples > 0 AND part.relpages > 0
			THEN part.reltuples::float8 / part.relpages / current_setting('block_size')::int ELSE 1::float8 / width END) AS rows,
			sum(pg_relation_size(nullif(part.reltoastrelid, 0))) AS outoflinebytes
		FROM pg_class part WHERE part.oid = ANY (ARRAY(SELECT t.oid UNION SELECT relid::oid FROM pg_partition_tree(t.oid)))) parts
WHERE t.oid = to_regclass($1)`

// Statistics returns the statistics of a table or a materialized view. It reads none of its rows.
func (d *Database) Statistics(ctx context.Context, name catalog.Name) (found catalog.Statistics, _ error) {
	err := d.inTransaction(ctx, "", func() error {
		return d.get(ctx, &found, statisticsQuery, postgres.QualifiedName(name.Schema, name.Name))
	})
	return found, err
}
