package sqlsink

import (
	"context"
	"fmt"
	"math"

	"github.com/holdfast-io/holdfast/internal/lists"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/pgquery"
)

// mostSamples limits the samples of a source that lags.
const mostSamples = 256

// A sample says how far the jobs upstream of a source were when the log ended at End (rule K32). Positions are numbers of bytes.
// A source that has passed End has all rows that those jobs had written then.
type sample struct {
	End uint64
	// Upstream is the least position of those jobs, or nil if none has a position in this log.
	Upstream *uint64
	// Jobs names them. It is nil if the source follows another database.
	Jobs []string
	// Served is set if the source follows a view that the database declares.
	Served bool
}

// `samples` has the samples of each source, oldest first.
type samples map[string][]sample

// limit adds a sample. It returns the upstream position that a source has reached by reading up to `read`, if it has passed any sample.
func (s samples) limit(source string, newest sample, read uint64) (_ uint64, known bool) {
	if newest.Upstream == nil {
		delete(s, source)
		return math.MaxUint64, true
	}
	all := s[source]
	all = append(all[:min(len(all), mostSamples-1)], newest)
	for len(all) > 1 && all[1].End <= read {
		all = all[1:]
	}
	s[source] = all
	return min(*all[0].Upstream, *newest.Upstream), all[0].End <= read
}

// sampleQuery takes a job, the uid of its source, that source's tables, and whether its URL is the sink's. With another URL, the source
// follows this database if its slot is here. The end of the log is read after the snapshot, and so after the commit of each position.
const sampleQuery = `WITH RECURSIVE here AS (
	SELECT WHERE $4::bool OR EXISTS (SELECT FROM holdfast_owners, pg_replication_slots WHERE job = $1 AND database = current_database()
		AND right(slot_name, 12) = left(encode(sha256(textsend(cluster) || decode('00', 'hex') || textsend(job) || decode('00', 'hex') || textsend($2)), 'hex'), 12))
), tables AS (
	SELECT c.oid, name FROM here, json_array_elements_text($3) name, parse_ident(name) part, pg_class c JOIN pg_namespace n ON n.oid = relnamespace
	WHERE nspname = part[1]::name AND relname = part[2]::name
), upstream AS (
	SELECT DISTINCT o.job FROM holdfast_owners o LEFT JOIN holdfast_targets t USING (job, name)
	WHERE o.job <> $1 AND ` + inCharge + ` AND (o.name IN (SELECT name FROM tables) OR t.relation IN (SELECT oid FROM tables))
), positions AS (
	SELECT job, lsn, added.* FROM holdfast_positions p, jsonb_to_record(to_jsonb(p)) added (read_lsn pg_lsn, follows text[])
), downstream (job) AS (
	SELECT $1 UNION SELECT p.job FROM downstream d JOIN positions p ON d.job = ANY (follows)
)
SELECT json_build_object('End', pg_current_wal_insert_lsn() - '0/0'::pg_lsn, 'Jobs', (SELECT ARRAY(TABLE upstream ORDER BY 1) FROM here), 'Upstream', (
	SELECT min(CASE WHEN p.job IS NULL THEN '0/0' WHEN job IN (TABLE downstream) THEN greatest(lsn, read_lsn) ELSE lsn END - '0/0'::pg_lsn)
	FROM upstream LEFT JOIN positions p USING (job) WHERE read_lsn IS NULL OR follows IS NOT NULL), 'Served', ` + followsServed + ")"

// sample returns the progress of the upstream jobs, which write the tables that `source` reads. `source` may also name a delayed
// view, which records its own LSN in the WAL of the job's first PostgreSQL source.
func (t *target) sample(ctx context.Context, source string) (s sample, _ error) {
	o := lists.Find(t.Operators, func(o *holdfastv1.Operator) bool {
		return o.Uid == source || plannedName.MatchString(source) && o.GetSource().GetConnector() == "postgres"
	})
	if o == nil {
		return s, nil
	}
	tables := lists.Filter(o.GetSource().GetTopics(), func(name string) bool { return o.Uid == source && plannedName.MatchString(name) })
	err := t.DB.Decode(ctx, &s, sampleQuery, t.JobName, o.Uid, pgquery.JSONArray(tables), fmt.Sprint(t.database.IsAt(o.GetSource().GetProperties())))
	if err == nil && s.Served {
		err = t.addServed(ctx, &s, tables)
	}
	return s, err
}

// followsServed is the condition that one of `tables` is a served view. Reading holdfast.standings runs its owner's code, so that owner
// must already be able to act as the user or as the database's owner.
const followsServed = `EXISTS (SELECT FROM tables t JOIN pg_trigger ON tgrelid = t.oid AND tgname = 'holdfast_guard' JOIN pg_proc f ON f.oid = tgfoid
	JOIN pg_namespace n ON n.oid = pronamespace AND nspname = 'holdfast' JOIN pg_class s ON relnamespace = n.oid AND relname = 'standings'
	WHERE has_schema_privilege(n.oid, 'USAGE') AND has_table_privilege(s.oid, 'SELECT') AND (pg_has_role(relowner, current_user, 'MEMBER')
		OR pg_has_role(relowner, (SELECT datdba FROM pg_database WHERE datname = current_database()), 'MEMBER')))`

const servedQuery = `SELECT json_build_object('End', pg_current_wal_insert_lsn() - '0/0'::pg_lsn,
	'Inputs', json_agg(id) FILTER (WHERE $1::jsonb ? concat('"', replace(schema, '"', '""'), '"."', replace(name, '"', '""'), '"')),
	'Views', json_object_agg(id, json_build_object('Read', lsn - '0/0'::pg_lsn, 'Follows', follows))) FROM holdfast.standings`

// servedViews has the served views by their ids. Inputs lists those that a source follows.
type servedViews struct {
	End    uint64
	Inputs []string
	Views  map[string]struct {
		Read    uint64
		Follows []string
	}
	// `reached` has the results of `position` for single views.
	reached map[string]uint64
}

// position returns the least position of some views. A served view says only how far it has read, so it is sampled like a source.
func (v *servedViews) position(t *target, ids []string) uint64 {
	least := uint64(math.MaxUint64)
	for _, id := range ids {
		if _, done := v.reached[id]; !done {
			view := v.Views[id]
			v.reached[id] = view.Read
			if len(view.Follows) > 0 {
				limit, known := t.samples.limit("view "+id, sample{End: v.End, Upstream: new(v.position(t, view.Follows))}, view.Read)
				if !known {
					limit = 0
				}
				v.reached[id] = min(limit, view.Read)
			}
		}
		least = min(least, v.reached[id])
	}
	return least
}

// addServed adds the served views among some tables to a sample.
func (t *target) addServed(ctx context.Context, s *sample, tables []string) error {
	served := servedViews{reached: map[string]uint64{}}
	if err := t.DB.Decode(ctx, &served, servedQuery, pgquery.JSONArray(tables)); err != nil {
		return err
	}
	s.End = served.End
	if position := served.position(t, served.Inputs); s.Upstream == nil || position < *s.Upstream {
		s.Upstream = &position
	}
	return nil
}
