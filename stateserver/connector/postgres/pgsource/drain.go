package pgsource

import (
	"context"
	"encoding/json"

	"github.com/holdfast-io/holdfast/stateserver/connector"
)

// A quietRange is a part of the log in which the source's publications have no commit (P19).
type quietRange struct {
	From lsn `json:"from"`
	To   lsn `json:"to"`
}

func (q quietRange) has(at lsn) bool { return q.From <= at && at <= q.To }

// recordedRange returns the last range that the cluster has recorded.
func (c *config) recordedRange() (q quietRange) {
	if c.spec.QuietRange == nil || json.Unmarshal([]byte(c.spec.QuietRange()), &q) != nil {
		return quietRange{}
	}
	return q
}

// skipQuietRange moves the position up to a slot that Drain has advanced.
func (r *reader) skipQuietRange(s slot) {
	if q := r.recordedRange(); s.Confirmed > r.state.At.Next && q.has(r.state.At.Next) && q.has(s.Confirmed) {
		r.state.At.Next = s.Confirmed
	}
}

// drainQuery finds no publications before PostgreSQL 17, whose pg_upgrade ignores slots.
const drainQuery = `SELECT pg_current_wal_flush_lsn() AS flushed, string_agg(quote_ident(pubname), ',') AS publications
FROM pg_publication WHERE pubname IN ($1, $2) AND current_setting('server_version_num')::int >= 170000`

const peekQuery = `SELECT count(*) AS messages FROM pg_logical_slot_peek_binary_changes($1, $2, 1, 'proto_version', '1', 'publication_names', $3)`

// Drain implements [connector.SlotDrainer]. pg_upgrade refuses a slot that any commit follows, such as the job's own last one.
func (Connector) Drain(ctx context.Context, spec connector.Spec, env *connector.Env, record func(string) error) error {
	c, err := parseForSlot(spec, env)
	if err != nil || c.Slot != "" {
		return err
	}
	db, err := c.dial(ctx)
	if err != nil {
		return err
	}
	defer db.close()
	q, err := c.findQuietRange(ctx, db)
	if err != nil || q == nil {
		return err
	}
	if earlier := c.recordedRange(); earlier.has(q.From) {
		q.From = earlier.From
	}
	text, _ := json.Marshal(q) // positions have JSON
	if err := record(string(text)); err != nil {
		return err
	}
	return c.advanceSlot(ctx, db, q.To)
}

// findQuietRange returns the range from the slot to the end of the log, or nil if that range has changes or would take long to decode.
func (c *config) findQuietRange(ctx context.Context, db *session) (*quietRange, error) {
	s, err := c.readSlot(ctx, db)
	if err != nil || !s.usable() || s.Holder != 0 {
		return nil, err
	}
	var found struct {
		Flushed      lsn
		Publications string
		Messages     int
	}
	err = db.get(ctx, &found, drainQuery, c.publication(), c.name+insertsSuffix)
	if err != nil || found.Publications == "" || found.Flushed <= s.Confirmed || found.Flushed > s.Confirmed+quietBytes {
		return nil, err
	}
	if err := db.exec(ctx, "SET statement_timeout = '2s'"); err != nil {
		return nil, err
	}
	if err := db.get(ctx, &found, peekQuery, c.slot(), found.Flushed.String(), found.Publications); err != nil || found.Messages > 0 {
		return nil, err
	}
	if now, err := c.readSlot(ctx, db); err != nil || now.Confirmed != s.Confirmed { // a reader may have come and gone
		return nil, err
	}
	return &quietRange{s.Confirmed, found.Flushed}, nil
}
