package sqlsink

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/holdfast-io/holdfast/internal/lists"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/pgquery"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/pgsession"
	"github.com/holdfast-io/holdfast/stateserver/publish"
)

// A seal is what the catalog said of a table after a commit. Its JSON is stored.
type seal struct {
	// Epoch changes with a restore of a dump and with an upgrade of PostgreSQL, after which the other fields mean nothing.
	Epoch string `json:"epoch"`
	// Files has the file of the table, or those of its partitions.
	Files   []uint32                `json:"files"`
	Columns map[string]sealedColumn `json:"columns"`
	// Guard is the version of the guard's row in the catalog. It is empty unless the guard is enabled.
	Guard string `json:"guard"`
	// Refers is set if the table has a foreign key, so that the guard lets writes pass.
	Refers   bool `json:"refers"`
	Unlogged bool `json:"unlogged"`
	// Filled is set if an unlogged table has rows.
	Filled bool `json:"filled"`
}

type sealedColumn struct {
	Number  int    `json:"number"`
	Version string `json:"version"`
}

// inspection is what a commit finds out about the table of a result.
type inspection struct {
	seal
	OID uint32
	// Edits counts the rows that all sessions have changed, by the server's statistics, which lag. Pending counts those of this session
	// that the statistics still lack.
	Edits, Pending int64
	// Triggers is set if the table has a user's trigger.
	Triggers bool
	// Cascades has the foreign keys through which a delete in this table changes other rows.
	Cascades []cascade
}

type cascade struct {
	Name    string
	Columns []string
}

// inspectionQuery returns a row for each table in the JSON array $1. Other sessions may add rows to a table that the job does not own.
const inspectionQuery = `SELECT to_json(q) FROM json_array_elements($1) WITH ORDINALITY given (result, place)
LEFT JOIN pg_class c ON c.oid = to_regclass(result ->> 'name'), LATERAL (
SELECT c.oid::int8 AS oid, concat(to_regclass('holdfast_targets')::oid, '/', current_setting('server_version_num')::int / 10000) AS epoch,
	(SELECT json_object_agg(attname, json_build_object('number', attnum, 'version', xmin)) FROM pg_attribute
		WHERE attrelid = c.oid AND attnum > 0 AND NOT attisdropped) AS columns,
	(SELECT xmin FROM pg_trigger WHERE tgrelid = c.oid AND tgname = 'holdfast_guard' AND tgenabled = 'A') AS guard,
	EXISTS (SELECT FROM pg_constraint WHERE conrelid = c.oid AND contype = 'f') AS refers,
	(SELECT json_agg(json_build_object('name', format('%I of %s', conname, conrelid::regclass),
			'columns', ARRAY(SELECT attname FROM pg_attribute WHERE attrelid = c.oid AND attnum = ANY (confkey))))
		FROM pg_constraint WHERE oid = ANY (ARRAY(SELECT tgconstraint FROM pg_trigger WHERE tgrelid = c.oid))
			AND confrelid = c.oid AND confdeltype IN ('c', 'n', 'd')) AS cascades,
	array_agg(p.relfilenode::int8 ORDER BY p.oid) AS files, bool_or(p.relpersistence = 'u') AS unlogged,
	bool_or(EXISTS (SELECT FROM pg_trigger WHERE tgrelid = p.oid AND NOT tgisinternal AND tgname <> 'holdfast_guard')) AS triggers,
	sum(pg_stat_get_tuples_updated(p.oid) + pg_stat_get_tuples_deleted(p.oid) + (result ->> 'owned')::bool::int * pg_stat_get_tuples_inserted(p.oid)) AS edits,
	sum(pg_stat_get_xact_tuples_updated(p.oid) + pg_stat_get_xact_tuples_deleted(p.oid)
		+ (result ->> 'owned')::bool::int * pg_stat_get_xact_tuples_inserted(p.oid)) AS pending
FROM pg_class p WHERE p.oid = ANY (CASE c.relkind WHEN 'p' THEN ARRAY(SELECT relid::oid FROM pg_partition_tree(c.oid)) ELSE ARRAY[c.oid] END)) q
ORDER BY place`

// inspect returns an inspection for each result. That of a missing table has no OID.
func (t *target) inspect(ctx context.Context) ([]inspection, error) {
	tables := lists.Map(t.results, func(r *result) map[string]any { return map[string]any{"name": r.name, "owned": r.owned} })
	found := t.DB.Query(ctx, inspectionQuery, pgquery.JSON(tables))
	all := make([]inspection, len(found.Rows))
	for i, row := range found.Rows {
		if err := json.Unmarshal(row[0], &all[i]); err != nil {
			return nil, err
		}
		if !all[i].Unlogged {
			continue
		}
		sql := "SELECT 1 FROM " + t.results[i].name + " LIMIT 1"
		if len(t.results[i].key) == 0 { // the user may only insert, and the job deletes nothing
			sql = fmt.Sprintf("SELECT 1 WHERE pg_relation_size(%d) > 0", all[i].OID)
		}
		first := t.DB.Query(ctx, sql)
		if first.Err != nil {
			return nil, first.Err
		}
		all[i].Filled = len(first.Rows) > 0
	}
	return all, found.Err
}

// exposed reports whether other sessions can write to the table.
func (s seal) exposed() bool { return s.Guard == "" || s.Refers }

// breach says what has happened to the rows of a table since it was sealed, or returns "".
func (s seal) breach(now seal, r *result) string {
	rewritten := slices.ContainsFunc(s.Files, func(file uint32) bool { return !slices.Contains(now.Files, file) })
	switch {
	case s.Epoch != now.Epoch:
		return ""
	case now.Unlogged && !now.Filled && (s.Filled || !s.Unlogged):
		return "it is unlogged and has lost its rows, as after a crash of the server"
	case len(r.key) == 0: // its consumers may remove the rows of a table that only appends
		return ""
	case s.Guard != "" && s.Guard != now.Guard:
		return "its trigger holdfast_guard was disabled or dropped"
	case rewritten && (s.exposed() || now.exposed()):
		return "it was truncated, replaced or rewritten, or has lost a partition"
	}
	for _, c := range r.columns {
		was, is := s.Columns[pgsession.Truncated(c.Name)], now.Columns[pgsession.Truncated(c.Name)]
		if isNew := was.Number == 0; !isNew && (was.Number != is.Number || rewritten && was.Version != is.Version) {
			return fmt.Sprintf("its column %q was replaced or rewritten", c.Name)
		}
	}
	return ""
}

// `sealing` compares the tables of one commit with their seals, and seals them again. Its slices are indexed by result.
type sealing struct {
	to    *target
	found []inspection
	// `stored` has the seals by the planned names of the tables. It is nil if the user may not keep seals.
	stored map[string]seal
	doubts []string
	// `first` marks the results whose first release the commit has.
	first []bool
	// `amended` is set if the commit has changed the columns of a view and kept its rows.
	amended bool
}

// renew notes a first release, which ends all earlier doubts.
func (s *sealing) renew(result int) {
	s.first[result] = true
	s.doubts[result] = ""
}

func (t *target) checkSeals(ctx context.Context) (s *sealing, err error) {
	s = &sealing{to: t, doubts: make([]string, len(t.results)), first: make([]bool, len(t.results))}
	if err := s.load(ctx); err != nil {
		return nil, err
	}
	if s.found, err = t.inspect(ctx); err != nil {
		return nil, err
	}
	for i, r := range t.results {
		now := s.found[i]
		if expected, known := t.edits[now.OID]; known && now.Edits+now.Pending > expected && now.exposed() && len(r.key) > 0 {
			s.doubts[i] = "another session has changed its rows"
		} else {
			s.doubts[i] = s.stored[r.planned].breach(now.seal, r)
		}
	}
	return s, nil
}

func (s *sealing) load(ctx context.Context) error {
	db := s.to.DB
	ok, err := pgsession.Targets.Usable(ctx, db)
	if err == nil && !ok {
		ok, err = s.to.ifAllowed(ctx, "the table "+pgsession.Targets.Name, func() error { return pgsession.Targets.EnsureUsable(ctx, db) })
	}
	if !ok {
		return err
	}
	r := db.Query(ctx, "SELECT coalesce(json_object_agg(name, seal), '{}') FROM holdfast_targets WHERE job = $1", s.to.JobName)
	if r.Err != nil {
		return r.Err
	}
	s.stored = map[string]seal{}
	_ = json.Unmarshal(r.Rows[0][0], &s.stored) // a damaged seal is replaced
	return nil
}

// ifAllowed creates something that a job can do without, and reports whether it could. A refusal counts until the next connection.
func (t *target) ifAllowed(ctx context.Context, what string, create func() error) (bool, error) {
	if slices.Contains(t.refused, what) {
		return false, nil
	}
	refusal, err := t.DB.Attempt(ctx, isRefusal, create)
	if pgquery.HasCode(err, "23505", "42723") { // another sink has just created it
		return false, publish.ErrRetry
	}
	if refusal != nil {
		t.refused = append(t.refused, what)
		t.Log.Warn("other sessions' writes to the results may go unnoticed, because the job lacks "+what, "err", refusal)
	}
	return refusal == nil && err == nil, err
}

func isRefusal(err error) bool {
	problem, isProblem := errors.AsType[*publish.Problem](err)
	return pgquery.HasCode(err, pgquery.NoPrivilege, pgquery.LockNotAvailable) || isProblem && !problem.Transient
}

// finish follows the commit's writes.
func (s *sealing) finish(ctx context.Context) (err error) {
	if err := s.keepDumps(ctx); err != nil || s.stored == nil {
		return err
	}
	now := s.found
	if s.amended || slices.Contains(s.first, true) || slices.ContainsFunc(now, func(i inspection) bool { return i.exposed() || i.Unlogged }) {
		if err := s.guardViews(ctx); err != nil {
			return err
		}
		if now, err = s.to.inspect(ctx); err != nil {
			return err
		}
	}
	edits := map[uint32]int64{}
	for i := range s.to.results {
		if was := s.found[i]; now[i].exposed() && was.exposed() && s.to.DB.IsDirect { // a pooler's other sessions have pending counts too
			edits[now[i].OID] = max(s.to.edits[was.OID], was.Edits+was.Pending) + now[i].Pending - was.Pending
		}
		if err := s.store(ctx, i, now[i]); err != nil {
			return err
		}
	}
	s.to.edits = edits
	return nil
}

func (s *sealing) guardViews(ctx context.Context) error {
	for i, r := range s.to.results {
		if !r.owned || s.found[i].Guard != "" {
			continue
		}
		if _, err := s.to.ifAllowed(ctx, "a trigger on "+r.name, func() error { return guard(ctx, s.to.DB, r.name) }); err != nil {
			return err
		}
	}
	return nil
}

// keepDumps lets the roles that dump the database read the tables that the commit has created.
func (s *sealing) keepDumps(ctx context.Context) error {
	var created []string
	for i, r := range s.to.results {
		if r.owned && s.first[i] && s.found[i].OID == 0 {
			created = append(created, pgquery.Literal(r.name))
		}
	}
	if created == nil {
		return nil
	}
	return s.to.DB.Exec(ctx, "DO "+pgquery.Literal(pgsession.KeepDumpsOfViews("ARRAY["+strings.Join(created, ", ")+"]::regclass[]", s.to.values())))
}

func (s *sealing) store(ctx context.Context, index int, now inspection) error {
	r, doubt := s.to.results[index], s.doubts[index]
	s.to.writing = r
	was, text := s.stored[r.planned], pgquery.JSON(now.seal)
	if doubt == "" && !s.first[index] && text == pgquery.JSON(was) {
		return nil
	}
	if !maps.Equal(was.Columns, now.Columns) { // a missing column must not wait for the next row to be noticed
		if _, err := s.to.database.NewBatch(ctx, s.to.Committer, r.spec()); err != nil {
			return err
		}
	}
	if doubt != "" {
		doubt = fmt.Sprintf("%s may differ from its query, because %s", r.name, doubt)
	}
	return s.to.DB.Query(ctx, `INSERT INTO holdfast_targets AS t (job, name, relation, seal, doubt) VALUES ($1, $2, $3, $4, nullif($5, ''))
		ON CONFLICT (job, name) DO UPDATE SET relation = excluded.relation, seal = excluded.seal, doubt = coalesce(CASE WHEN NOT $6 THEN t.doubt END, excluded.doubt)`,
		s.to.JobName, r.planned, fmt.Sprint(now.OID), text, doubt, fmt.Sprint(s.first[index])).Err
}
