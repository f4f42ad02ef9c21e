package postgres

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"math"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/holdfast-io/holdfast/internal/rows"
	"github.com/holdfast-io/holdfast/internal/stamp"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/pgsession"
	"github.com/holdfast-io/holdfast/stateserver/publish"
)

// ledgerRows and ledgerBytes limit the number and the total size of the rows in one ledger lookup.
const ledgerRows, ledgerBytes = 10_000, 8 << 20

// ledger keeps the provisional rows of an upsert sink in the table holdfast_provisional, in the transaction of a commit (rule K19).
type ledger struct {
	to *target
	// `sink` identifies the sink. The value is the same for all generations of a job, because the results of all generations have
	// the same origins.
	sink string
	// The field `used` is set if the ledger has or may have rows. The field `stored` is the value of that flag before the commit.
	used, stored bool
	types        *pgtype.Map
}

// openLedger returns the sink's ledger for one commit. It checks whether the sink has provisional rows, unless `empty` says that
// there are none.
func openLedger(ctx context.Context, to *target, empty bool) (*ledger, error) {
	l := &ledger{to: to, sink: to.JobName + "/" + to.OperatorUID + "/" + to.table}
	if empty {
		return l, nil
	}
	readable, err := pgsession.Provisional.Allows(ctx, to.DB, "SELECT")
	if readable {
		l.stored, err = to.DB.Holds(ctx, "EXISTS (SELECT FROM holdfast_provisional WHERE sink = $1)", l.sink)
	}
	l.used = l.stored
	return l, err
}

// `resolve` calls f for each output row that must be written, and for each deletion or rewrite that the output's withdrawals cause.
func (l *ledger) resolve(ctx context.Context, out *publish.Output, reader *rowReader, f func(record) error) error {
	l.used = l.stored
	var waiting []publish.Row
	size := 0
	err := out.Rows(ctx, func(r publish.Row) (err error) {
		if r.Stamp != nil && !l.used {
			if err := pgsession.Provisional.EnsureUsable(ctx, l.to.DB); err != nil {
				return err
			}
			l.used = true
		}
		if !l.used {
			return f(record{Row: r})
		}
		waiting, size = append(waiting, r), size+len(r.Key)+len(r.Value)
		if len(waiting) == ledgerRows || size >= ledgerBytes {
			err = l.apply(ctx, waiting, reader, f)
			waiting, size = waiting[:0], 0
		}
		return err
	})
	if err != nil || !l.used {
		return err
	}
	if err := l.apply(ctx, waiting, reader, f); err != nil {
		return err
	}
	return l.settle(ctx, out, f)
}

// `entry` is an output row together with the information that the ledger needs about the row.
type entry struct {
	publish.Row
	// `mark` is nil for a final row. `keyed` is false for a withdrawal, and for a row that is going to be rejected.
	mark  *stamp.Row
	hash  keyHash
	keyed bool
}

func entryOf(r publish.Row, d *decoder) (entry, error) {
	e := entry{Row: r}
	if r.Stamp != nil {
		mark, err := stamp.ParseRow(r.Stamp)
		if err != nil {
			return e, publish.Rejected(r, err.Error())
		}
		e.mark = &mark
		if mark.Withdrawal {
			return e, nil
		}
	}
	d.reset()
	c, err := d.decode(record{Row: r})
	if errors.As(err, new(*rows.Rejection)) {
		return e, nil
	}
	if err != nil {
		return e, err
	}
	e.hash, e.keyed = d.hashOf(c.cells), true
	return e, nil
}

func (d *decoder) hashOf(row []cell) keyHash {
	sum := sha256.Sum256(d.appendKey(nil, change{cells: row}))
	return keyHash(sum[:])
}

// `apply` processes some output rows against the ledger.
func (l *ledger) apply(ctx context.Context, output []publish.Row, reader *rowReader, f func(record) error) (err error) {
	if len(output) == 0 {
		return nil
	}
	entries := make([]entry, len(output))
	for i, r := range output {
		if entries[i], err = entryOf(r, reader.decoder); err != nil {
			return err
		}
	}
	known, err := l.load(ctx, entries)
	if err != nil {
		return err
	}
	if err := reader.readCovered(ctx, entries, known); err != nil {
		return err
	}
	for i := range entries {
		if err := decide(known, &entries[i], f); err != nil {
			return err
		}
	}
	return l.store(ctx, known)
}

// `decide` calls f for each change to the table that the entry requires.
func decide(known *candidates, e *entry, f func(record) error) error {
	switch {
	case e.mark != nil && e.mark.Withdrawal:
		for _, c := range known.withdraw(e.mark.Stamp) {
			r := e.Row
			r.Key, r.Value = c.key, c.value
			if err := f(record{Row: r, stored: c.Origin == fromTable}); err != nil {
				return err
			}
		}
		return nil
	case !e.keyed:
	case e.mark == nil:
		known.overwrite(coveredRow(fromOutput, e.hash, e.Key, e.Value))
	case !known.offer(&candidate{Row: *e.mark, hash: e.hash, key: e.Key, value: e.Value}):
		return nil
	}
	return f(record{Row: e.Row})
}

// load reads all candidates of the keys that the entries write or withdraw.
func (l *ledger) load(ctx context.Context, entries []entry) (*candidates, error) {
	keys, origins := [][]byte{}, [][]byte{}
	for i := range entries {
		if e := &entries[i]; e.keyed {
			keys = append(keys, e.hash[:])
		} else if e.mark != nil {
			origins = append(origins, e.mark.Origin[:])
		}
	}
	r := l.run(ctx, `SELECT key_hash, origin, version, result_time, final_at, withdrawn, key, value FROM holdfast_provisional WHERE sink = $1 AND key_hash = ANY (
		$2 || ARRAY(SELECT key_hash FROM holdfast_provisional WHERE sink = $1 AND origin = ANY ($3)))`, keys, origins)
	known := newCandidates()
	for _, row := range r.Rows {
		if len(row[0]) != len(keyHash{}) || len(row[1]) != len(stamp.Origin{}) {
			return nil, publish.Problemf("a row of this sink in holdfast_provisional was changed; delete it")
		}
		c := &candidate{hash: keyHash(row[0]), withdrawn: row[5][0] != 0, key: row[6], value: row[7]}
		c.Origin, c.Version = stamp.Origin(row[1]), binary.BigEndian.Uint64(row[2])
		c.Time, c.FinalAt = int64(binary.BigEndian.Uint64(row[3])), int64(binary.BigEndian.Uint64(row[4]))
		known.add(c)
	}
	return known, r.Err
}

// store replaces the candidates of the keys that have changed.
func (l *ledger) store(ctx context.Context, known *candidates) error {
	var changed, hashes, origins, keys, values [][]byte
	var versions, times, finals []int64
	var withdrawn []bool
	for hash := range known.changed {
		changed = append(changed, hash[:])
		for _, c := range known.byKey[hash] {
			hashes, origins = append(hashes, c.hash[:]), append(origins, c.Origin[:])
			keys, values = append(keys, c.key), append(values, c.value)
			versions, withdrawn = append(versions, int64(c.Version)), append(withdrawn, c.withdrawn)
			times, finals = append(times, c.Time), append(finals, c.FinalAt)
		}
	}
	if len(changed) == 0 {
		return nil
	}
	if r := l.run(ctx, "DELETE FROM holdfast_provisional WHERE sink = $1 AND key_hash = ANY ($2)", changed); r.Err != nil || len(hashes) == 0 {
		return r.Err
	}
	return l.run(ctx, "INSERT INTO holdfast_provisional (sink, key_hash, origin, version, result_time, final_at, withdrawn, key, value) "+
		"SELECT $1, * FROM unnest($2, $3, $4, $5, $6, $7, $8, $9)", hashes, origins, versions, times, finals, withdrawn, keys, values).Err
}

// forgetFinal removes the rows that are final by the time $2, but keeps the newest for each key that still has provisional rows.
const forgetFinal = `DELETE FROM holdfast_provisional WHERE ctid = ANY (ARRAY(
	SELECT ctid FROM (
		SELECT ctid, final_at, max(final_at) OVER (PARTITION BY key_hash) > $2 AS covered,
			row_number() OVER (PARTITION BY key_hash ORDER BY final_at > $2, result_time DESC, version DESC) AS age
		FROM holdfast_provisional WHERE sink = $1 AND NOT withdrawn) ranked
	WHERE final_at <= $2 AND (age > 1 OR NOT covered)))`

// settle removes from the ledger the rows that have become final. It also deletes the withdrawn rows for which no replacement can
// still be in flight.
func (l *ledger) settle(ctx context.Context, out *publish.Output, f func(record) error) error {
	last := out.Units[len(out.Units)-1]
	final := int64(math.MinInt64)
	if last.Watermark != nil {
		final = *last.Watermark
	}
	if r := l.run(ctx, forgetFinal, final); r.Err != nil {
		return r.Err
	}
	if !last.InFlight {
		final = math.MaxInt64
	}
	for index := out.Records(); ; {
		r := l.run(ctx, fmt.Sprintf(`DELETE FROM holdfast_provisional WHERE ctid = ANY (ARRAY(
			SELECT ctid FROM holdfast_provisional WHERE sink = $1 AND final_at <= $2 AND withdrawn LIMIT %d)) RETURNING key, value`, ledgerRows), final)
		for _, row := range r.Rows {
			if err := f(record{Row: publish.Row{Unit: last.ID, Key: row[0], Value: row[1], Index: index}, removes: true}); err != nil {
				return err
			}
			index++
		}
		if r.Err != nil || len(r.Rows) < ledgerRows {
			return r.Err
		}
	}
}

// run executes a statement whose first parameter is the sink. The other parameters and the result are in the binary format.
func (l *ledger) run(ctx context.Context, sql string, args ...any) *pgconn.Result {
	if l.types == nil {
		l.types = pgtype.NewMap()
	}
	params, oids := [][]byte{[]byte(l.sink)}, []uint32{pgtype.TextOID}
	for _, arg := range args {
		typ, _ := l.types.TypeForValue(arg) // the callers pass only built-in types
		param, err := l.types.Encode(typ.OID, pgtype.BinaryFormatCode, arg, nil)
		if err != nil {
			return &pgconn.Result{Err: err}
		}
		params, oids = append(params, param), append(oids, typ.OID)
	}
	ctx, cancel := context.WithTimeout(ctx, l.to.DB.Timeout)
	defer cancel()
	binaryFormat := []int16{pgtype.BinaryFormatCode}
	return l.to.DB.PG.ExecParams(ctx, sql, params, oids, binaryFormat, binaryFormat).Read()
}
