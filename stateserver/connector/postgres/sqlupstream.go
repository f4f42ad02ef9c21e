package postgres

import (
	"context"
	"encoding/json"
	"fmt"
	"math"
	"slices"

	"github.com/holdfast-io/holdfast/internal/settings"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// mostSamples limits the samples of a source that lags.
const mostSamples = 256

// A sample says how far the jobs upstream of a source were when the log ended at End (rule K32). Positions are numbers of bytes.
type sample struct {
	End uint64
	// Upstream is the least position of those jobs, or nil if none has a position in this log.
	Upstream *uint64
	// Jobs names them. It is nil if the source follows another database.
	Jobs []string
}

// samples has the samples of each source, oldest first. They hold only for one connection, because the next may reach another server.
type samples struct {
	db       *connection
	bySource map[string][]sample
}

// limit adds a sample. It returns the upstream position that a source has reached by reading up to `read`, if it has passed any sample.
func (s *samples) limit(db *connection, source string, newest sample, read uint64) (_ uint64, known bool) {
	if s.db != db {
		*s = samples{db, map[string][]sample{}}
	}
	if newest.Upstream == nil {
		delete(s.bySource, source)
		return math.MaxUint64, true
	}
	all := s.bySource[source]
	all = append(all[:min(len(all), mostSamples-1)], newest)
	for len(all) > 1 && all[1].End <= read {
		all = all[1:]
	}
	s.bySource[source] = all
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
	FROM upstream LEFT JOIN positions p USING (job) WHERE read_lsn IS NULL OR follows IS NOT NULL))`

// sample looks at the jobs whose tables a source follows.
func (t *target) sample(ctx context.Context, source string) (s sample, _ error) {
	i := slices.IndexFunc(t.Operators, func(o *holdfastv1.Operator) bool { return o.Uid == source })
	if i < 0 {
		return s, nil
	}
	spec := t.Operators[i].GetSource()
	tables := slices.DeleteFunc(append([]string{}, spec.GetTopics()...), func(name string) bool { return !plannedName.MatchString(name) })
	r := t.db.query(ctx, sampleQuery, t.JobName, source, jsonOf(tables), fmt.Sprint(t.isAt(spec.GetProperties())))
	if r.Err != nil {
		return s, r.Err
	}
	err := json.Unmarshal(r.Rows[0][0], &s)
	return s, err
}

// isAt reports whether the properties of a connector have the sink's host, port and database.
func (t *target) isAt(properties map[string]string) bool {
	var login Login
	if settings.Pick(properties, &login) != nil {
		return false
	}
	database, err := login.Parse()
	return err == nil && database.Place() == t.Place()
}
