package sqlsource

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-io/holdfast/clients/go/source"
	sqltuple "github.com/holdfast-io/holdfast/internal/sql/tuple"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/capture"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/pgquery"
)

const (
	// verifyEvery is the least time between two checks of the catalog. idleVerifyEvery applies while only keepalives move the position.
	verifyEvery, idleVerifyEvery = 100 * time.Millisecond, 200 * time.Millisecond
	// verifyShare is the pause after a check, as a multiple of its time.
	verifyShare = 20
	// invisiblePatience is how long a cut may wait for a commit to become visible.
	invisiblePatience = time.Second
)

// status is what the source of a SQL job knows about the consistency of its records. None of it is stored.
type status struct {
	// `op` and `text` come from the last status record. `op` is 0 until there is such a record.
	op   sqltuple.Op
	text string
	// `verified` is the position at the last check of the catalog on this connection, or 0. `fingerprint` is the result of that check.
	verified    capture.LSN
	verifiedAt  time.Time
	fingerprint string
	took        time.Duration
	// `unseen` lists the transactions that were passed, and that no check has seen. If a check waits for them, unseenSince is not zero.
	unseen      []capture.XID
	unseenSince time.Time
	// `doubts` is set if the slot has described a table again, as after any DDL. The pending changes may concern rows that the job lacks,
	// so they wait for a check.
	doubts bool
	// stopReadAt is when the source last looked for a request to stop, and `request` is what it has found.
	stopReadAt time.Time
	request    struct{ Stop capture.LSN }
}

func (s *status) pass(x capture.XID) {
	if len(s.unseen) == 0 || s.unseen[len(s.unseen)-1] != x {
		s.unseen = append(s.unseen, x)
	}
}

func (r *consumer) isVerifyDue(b *source.Batch) bool {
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
	if r.Separate && r.UnreadTable() != nil { // the other tables must be open between two chunks
		pause = 0
	}
	isReading := r.HasChunk() // a check may replace the layout of the rows
	return !isReading && r.AtBoundary() && r.status.verified != r.Stored.At.Next && time.Since(r.status.verifiedAt) >= pause
}

// fingerprintQuery returns its snapshot, and a hash of the versions of all catalog rows on which the shapes depend. Its parameters are the
// tables' names, their parts, their enum and composite types, the publications, the views' names, and the plan's definitions.
// It is far cheaper than describing the tables.
const fingerprintQuery = `SELECT (SELECT to_json(q) FROM (` + capture.SnapshotQuery + `) q), sha256(textsend(string_agg(mark, ' ' ORDER BY mark COLLATE "C"))) FROM (
	SELECT concat('n', name, o, row_security_active(o)) FROM json_array_elements_text($1) name, CAST(to_regclass(name) AS oid) o
	UNION ALL SELECT concat('c', oid, '/', xmin) FROM pg_class WHERE oid = ANY ($2::oid[])
	UNION ALL SELECT concat('h', inhrelid, '/', xmin) FROM pg_inherits WHERE inhparent = ANY ($2::oid[])
	UNION ALL SELECT concat('i', indexrelid, '/', xmin) FROM pg_index WHERE indrelid = ANY ($2::oid[])
	UNION ALL SELECT concat('e', oid, '/', xmin) FROM pg_enum WHERE enumtypid = ANY ($3::oid[])
	UNION ALL SELECT concat('a', attrelid, '/', attnum, '/', xmin, has_column_privilege(attrelid, attnum, 'SELECT')) FROM pg_attribute
		WHERE attnum > 0 AND attrelid = ANY (ARRAY(
		SELECT to_regclass(json_array_elements_text($1))::oid UNION ALL SELECT to_regclass(json_array_elements_text($6))::oid
		UNION ALL SELECT typrelid FROM pg_type WHERE oid = ANY ($3::oid[])))
	UNION ALL SELECT concat('v', name, o, (SELECT xmin FROM pg_class WHERE oid = o), ARRAY(SELECT xmin FROM pg_rewrite WHERE ev_class = o),
			ARRAY(SELECT concat(inhrelid, '/', xmin) FROM pg_inherits WHERE inhparent = o ORDER BY 1), (SELECT indexrelid FROM pg_index WHERE indrelid = o AND indisprimary))
		FROM json_array_elements_text($6) name, CAST(to_regclass(name) AS oid) o
	UNION ALL SELECT concat('r', (SELECT sum(hashtext(concat(roleid, '/', member, '/', xmin))) FROM pg_auth_members),
		(SELECT sum(hashtext(concat(oid, rolsuper, rolbypassrls, rolinherit))) FROM pg_roles)) WHERE json_array_length($6) > 0
	UNION ALL SELECT concat('f', oid, '/', xmin) FROM pg_proc WHERE proname = ANY (ARRAY(SELECT name FROM json_to_recordset($7) d (name name)))
	UNION ALL SELECT concat('d', oid) FROM pg_attrdef WHERE adrelid = ANY ($2::oid[])
	UNION ALL SELECT concat('p', p.oid, '/', p.xmin, ARRAY(
			SELECT objid FROM pg_depend WHERE refclassid = 'pg_publication'::regclass AND refobjid = p.oid ORDER BY 1))
		FROM pg_publication p WHERE pubname IN ($4, $5)) marks (mark)`

// readFingerprint runs fingerprintQuery.
func (r *consumer) readFingerprint(ctx context.Context) (seen capture.Snapshot, fingerprint string, _ error) {
	ctx, cancel := context.WithTimeout(ctx, capture.QueryTimeout)
	defer cancel()
	var types []string
	for _, t := range r.Tables {
		for _, m := range t.Types {
			types = append(types, m.OID)
		}
	}
	ofTables := []string{pgquery.JSON(r.Spec.Topics), capture.PartList(r.Described()...), pgquery.Array(slices.Compact(types))}
	ofPremises := []string{pgquery.JSONArray(r.rules.premises.viewNames()), pgquery.JSONArray(r.rules.premises.assumptions.GetDefinitions())}
	result := pgquery.Query(ctx, r.DB.Conn, fingerprintQuery, slices.Concat(ofTables, r.PublicationNames(), ofPremises)...)
	if result.Err != nil {
		return seen, "", result.Err
	}
	err := json.Unmarshal(result.Rows[0][0], &seen)
	return seen, string(result.Rows[0][1]), err
}

// verify checks the catalog for gaps up to the position. The check counts only if it sees every transaction that was passed.
func (r *consumer) verify(ctx context.Context) error {
	s := &r.status
	began := time.Now()
	seen, fingerprint, err := r.readFingerprint(ctx)
	s.took = time.Since(began)
	if err == nil && (fingerprint != s.fingerprint || slices.ContainsFunc(r.Tables, func(t *capture.Followed) bool { return t.Grown })) {
		err = r.CheckCatalog(ctx)
	}
	if err == nil && fingerprint != s.fingerprint {
		err = r.CheckDefinitions(ctx, nil)
	}
	if err != nil {
		return err
	}
	s.fingerprint = fingerprint
	s.unseen = slices.DeleteFunc(s.unseen, seen.Sees)
	if len(s.unseen) > 0 {
		s.unseenSince = cmp.Or(s.unseenSince, time.Now())
		return nil
	}
	s.unseenSince = time.Time{}
	s.doubts = false
	r.NoteSnapshot(&seen)
	if !r.AtBoundary() {
		return nil
	}
	s.verified = r.Stored.At.Next
	s.verifiedAt = time.Now()
	if s.verified >= r.Stored.Seen {
		r.Stored.Fetched = nil
	}
	return nil
}

// currentStatus returns the status that describes all records so far.
func (r *consumer) currentStatus() (sqltuple.Op, string) {
	s := &r.status
	switch t := r.UnreadTable(); {
	case len(r.TableKeys) == 0:
		return sqltuple.Open, ""
	case r.DB == nil:
		return sqltuple.Held, cmp.Or(r.Waits, "connecting to "+r.Database.Place())
	case !s.unseenSince.IsZero() && time.Since(s.unseenSince) > invisiblePatience:
		return sqltuple.Held, capture.InvisibleTransaction(s.unseen[0])
	case t != nil && !r.Separate:
		return sqltuple.Held, r.readingHold(t)
	case !r.Separate && r.firstRemovalHold() != "":
		return sqltuple.Held, r.firstRemovalHold()
	case r.Stored.At.Next < r.Stored.Seen && (!r.Separate || len(r.Stored.Fetched) > 0):
		return sqltuple.Held, "catching up with the changes that were made while the tables were read"
	case !r.AtBoundary():
		return sqltuple.Moving, "reading a transaction"
	case s.verified != r.Stored.At.Next:
		return sqltuple.Moving, "checking the catalog"
	}
	return sqltuple.Open, r.Stored.At.Next.String()
}

// emitStatus ends a batch. Without new records, an Open stays true, and no status is repeated.
func (r *consumer) emitStatus(b *source.Batch, limit int) {
	s := &r.status
	op, text := r.currentStatus()
	if op == sqltuple.Open && r.Separate && !r.endSeparateBatch(b, limit, text) {
		op, text = sqltuple.Moving, "reading a recomputed view"
	}
	if b.Len() == 0 && (op == s.op && text == s.text || op == sqltuple.Moving && s.op == sqltuple.Open) {
		return
	}
	s.op, s.text = op, text
	r.emitRecord(b, &sqltuple.Record{Op: op, Text: strings.ToValidUTF8(text, "?")})
}
