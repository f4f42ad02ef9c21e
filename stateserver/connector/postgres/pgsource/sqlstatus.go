package pgsource

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-io/holdfast/clients/go/source"
	sqltuple "github.com/holdfast-io/holdfast/internal/sql/tuple"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

const (
	// verifyEvery is the least time between two checks of the catalog. idleVerifyEvery applies while only keepalives move the position.
	verifyEvery, idleVerifyEvery = 100 * time.Millisecond, 200 * time.Millisecond
	// verifyShare is the pause after a check, as a multiple of its time.
	verifyShare = 20
	// invisiblePatience is how long a cut may wait for a commit to become visible.
	invisiblePatience = time.Second
)

// status is what the source of a SQL job knows about the consistency of its records (P12). None of it is stored.
type status struct {
	// `op` and `text` come from the last status record. `op` is 0 until there is such a record.
	op   sqltuple.Op
	text string
	// `verified` is the position at the last check of the catalog on this connection, or 0. `fingerprint` is the result of that check.
	verified    lsn
	verifiedAt  time.Time
	fingerprint string
	took        time.Duration
	// `unseen` lists the transactions that were passed, and that no check has seen. If a check waits for them, unseenSince is not zero.
	unseen      []xid
	unseenSince time.Time
	// `doubts` is set if the slot has described a table again, as after any DDL. The pending changes may concern rows that the job lacks,
	// so they wait for a check.
	doubts bool
	// stopReadAt is when the source last looked for a request to stop.
	stopReadAt time.Time
}

func (s *status) pass(x xid) {
	if len(s.unseen) == 0 || s.unseen[len(s.unseen)-1] != x {
		s.unseen = append(s.unseen, x)
	}
}

// atBoundary reports whether the records so far end between two transactions of the server's present log.
func (r *sqlConsumer) atBoundary() bool {
	return len(r.pending) == 0 && !r.decoder.expects && !r.state.At.inside()
}

func (r *sqlConsumer) isVerifyDue(b *source.Batch) bool {
	if r.scan.rows != nil { // the connection is busy
		return false
	}
	if r.status.doubts || !r.status.unseenSince.IsZero() {
		return true
	}
	pause := verifyEvery
	if r.status.op == sqltuple.Open && b.Len() == 0 {
		pause = idleVerifyEvery
	}
	pause = max(pause, min(verifyShare*r.status.took, idleVerifyEvery))
	if r.separate() && r.unreadTable() != nil { // the other tables must be open between two chunks
		pause = 0
	}
	isReading := r.chunk.table != nil // a check may replace the layout of the rows
	return !isReading && r.atBoundary() && r.status.verified != r.state.At.Next && time.Since(r.status.verifiedAt) >= pause
}

// fingerprintQuery returns its snapshot, and a hash of the versions of all catalog rows on which the shapes depend. Its parameters are the
// tables' names, their parts, their enum and composite types, the publications, the views' names, and the plan's definitions.
// It is far cheaper than describing the tables.
const fingerprintQuery = `SELECT (SELECT to_json(q) FROM (` + snapshotQuery + `) q), sha256(textsend(string_agg(mark, ' ' ORDER BY mark COLLATE "C"))) FROM (
	SELECT concat('n', name, o, row_security_active(o)) FROM json_array_elements_text($1) name, CAST(to_regclass(name) AS oid) o
	UNION ALL SELECT concat('c', oid, '/', xmin) FROM pg_class WHERE oid = ANY ($2::oid[])
	UNION ALL SELECT concat('h', inhrelid, '/', xmin) FROM pg_inherits WHERE inhparent = ANY ($2::oid[])
	UNION ALL SELECT concat('i', indexrelid, '/', xmin) FROM pg_index WHERE indrelid = ANY ($2::oid[])
	UNION ALL SELECT concat('e', oid, '/', xmin) FROM pg_enum WHERE enumtypid = ANY ($3::oid[])
	UNION ALL SELECT concat('a', attrelid, '/', attnum, '/', xmin, has_column_privilege(attrelid, attnum, 'SELECT')) FROM pg_attribute
		WHERE attnum > 0 AND attrelid = ANY (ARRAY(
		SELECT to_regclass(json_array_elements_text($1))::oid UNION ALL SELECT to_regclass(json_array_elements_text($6))::oid
		UNION ALL SELECT typrelid FROM pg_type WHERE oid = ANY ($3::oid[])))
	UNION ALL SELECT concat('v', name, o, (SELECT xmin FROM pg_class WHERE oid = o), ARRAY(SELECT xmin FROM pg_rewrite WHERE ev_class = o))
		FROM json_array_elements_text($6) name, CAST(to_regclass(name) AS oid) o
	UNION ALL SELECT concat('r', (SELECT sum(hashtext(concat(roleid, '/', member, '/', xmin))) FROM pg_auth_members),
		(SELECT sum(hashtext(concat(oid, rolsuper, rolbypassrls, rolinherit))) FROM pg_roles)) WHERE json_array_length($6) > 0
	UNION ALL SELECT concat('f', oid, '/', xmin) FROM pg_proc WHERE proname = ANY (ARRAY(SELECT name FROM json_to_recordset($7) d (name name)))
	UNION ALL SELECT concat('d', oid) FROM pg_attrdef WHERE adrelid = ANY ($2::oid[])
	UNION ALL SELECT concat('p', p.oid, '/', p.xmin, ARRAY(
			SELECT objid FROM pg_depend WHERE refclassid = 'pg_publication'::regclass AND refobjid = p.oid ORDER BY 1))
		FROM pg_publication p WHERE pubname IN ($4, $5)) marks (mark)`

// readFingerprint runs fingerprintQuery, which it prepares once for each connection.
func (r *sqlConsumer) readFingerprint(ctx context.Context) (seen snapshot, fingerprint string, _ error) {
	ctx, cancel := context.WithTimeout(ctx, queryTimeout)
	defer cancel()
	if r.status.fingerprint == "" {
		if _, err := r.db.pg.Prepare(ctx, "fingerprint", fingerprintQuery, nil); err != nil {
			return seen, "", err
		}
	}
	var tables []*table
	var types []string
	for _, t := range r.tables {
		tables = append(tables, t.table)
		for _, m := range t.Types {
			types = append(types, m.OID)
		}
	}
	names, _ := json.Marshal(r.spec.Topics) // they are strings
	views, _ := json.Marshal(r.rules.viewNames())
	args := []string{string(names), partList(tables...), "{" + strings.Join(slices.Compact(types), ",") + "}", r.publication(), r.name + insertsSuffix, string(views)}
	definitions, _ := json.Marshal(append([]*planv1.Definition{}, r.rules.assumptions.GetDefinitions()...))
	result := r.db.pg.ExecPrepared(ctx, "fingerprint", parameters(append(args, string(definitions))), nil, nil).Read()
	if result.Err != nil {
		return seen, "", result.Err
	}
	err := json.Unmarshal(result.Rows[0][0], &seen)
	return seen, string(result.Rows[0][1]), err
}

// verify checks the catalog for gaps up to the position. The check counts only if it sees every transaction that was passed.
func (r *sqlConsumer) verify(ctx context.Context) error {
	s := &r.status
	began := time.Now()
	seen, fingerprint, err := r.readFingerprint(ctx)
	s.took = time.Since(began)
	if err == nil && (fingerprint != s.fingerprint || slices.ContainsFunc(r.tables, func(t *followed) bool { return t.Grown })) {
		err = r.checkCatalog(ctx)
	}
	if err == nil && fingerprint != s.fingerprint {
		err = r.checkDefinitions(ctx, nil)
	}
	if err != nil {
		return err
	}
	s.fingerprint = fingerprint
	s.unseen = slices.DeleteFunc(s.unseen, seen.sees)
	if len(s.unseen) > 0 {
		s.unseenSince = cmp.Or(s.unseenSince, time.Now())
		return nil
	}
	s.unseenSince = time.Time{}
	s.doubts = false
	if !r.atBoundary() {
		return nil
	}
	s.verified = r.state.At.Next
	s.verifiedAt = time.Now()
	if s.verified >= r.state.Seen {
		r.state.Fetched = nil
	}
	return nil
}

// currentStatus returns the status that describes all records so far.
func (r *sqlConsumer) currentStatus() (sqltuple.Op, string) {
	s := &r.status
	switch t := r.unreadTable(); {
	case len(r.tableKeys) == 0:
		return sqltuple.Open, ""
	case r.db == nil:
		return sqltuple.Held, cmp.Or(r.waits, "connecting to "+r.database.Place())
	case !s.unseenSince.IsZero() && time.Since(s.unseenSince) > invisiblePatience:
		return sqltuple.Held, invisibleTransaction(s.unseen[0])
	case t != nil && !r.separate():
		return sqltuple.Held, r.readingHold(t)
	case r.state.At.Next < r.state.Seen && (!r.separate() || len(r.state.Fetched) > 0):
		return sqltuple.Held, "catching up with the changes that were made while the tables were read"
	case !r.atBoundary():
		return sqltuple.Moving, "reading a transaction"
	case s.verified != r.state.At.Next:
		return sqltuple.Moving, "checking the catalog"
	}
	return sqltuple.Open, r.state.At.Next.String()
}

// emitStatus ends a batch. Without new records, an Open stays true, and no status is repeated.
func (r *sqlConsumer) emitStatus(b *source.Batch, limit int) {
	s := &r.status
	op, text := r.currentStatus()
	if op == sqltuple.Open && r.separate() && !r.endSeparateBatch(b, limit, text) {
		op, text = sqltuple.Moving, "reading a recomputed view"
	}
	if b.Len() == 0 && (op == s.op && text == s.text || op == sqltuple.Moving && s.op == sqltuple.Open) {
		return
	}
	s.op, s.text = op, text
	r.emitRecord(b, &sqltuple.Record{Op: op, Text: strings.ToValidUTF8(text, "?")})
}
