package capture

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pglogrepl"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/holdfast-io/holdfast/internal/backoff"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/pgquery"
)

// slot is what the server says about the source's replication slot.
type slot struct {
	// Exists is false if there is no slot. Fits is set if the slot decodes this database with pgoutput.
	Exists, Fits, Invalidated bool
	// Reason says why the slot was invalidated. It is empty before PostgreSQL 17.
	Reason string
	// Confirmed is 0 while the slot is being created.
	Confirmed LSN
	// Holder is the process that uses the slot, or 0. Ours is set if that process serves a reader of this source.
	Holder int
	Ours   bool
	// Retained is the size of the log that the slot keeps, in bytes. Safe is how much more it may keep, or nil without a limit.
	Retained int64
	Safe     *int64
}

const slotQuery = `SELECT true AS exists, plugin = 'pgoutput' AND database = current_database() AS fits,
	wal_status = 'lost' OR to_json(s) ->> 'invalidation_reason' IS NOT NULL AS invalidated, confirmed_flush_lsn AS confirmed, active_pid AS holder,
	to_json(s) ->> 'invalidation_reason' AS reason,
	EXISTS (SELECT FROM pg_stat_activity WHERE pid = active_pid AND application_name = $2) AS ours,
	(pg_current_wal_lsn() - restart_lsn)::int8 AS retained, safe_wal_size AS safe
FROM pg_replication_slots s WHERE slot_name = $1`

func (c *Config) readSlot(ctx context.Context, db *Session) (s slot, _ error) {
	err := db.Get(ctx, &s, slotQuery, c.slot(), c.name)
	if errors.Is(err, ErrNoRow) {
		return s, nil
	}
	return s, err
}

func (s slot) usable() bool { return s.Exists && s.Fits && !s.Invalidated }

// checkGivenSlot refuses a slot of the user from which the source cannot begin.
func (c *Config) checkGivenSlot(s slot) error {
	create := fmt.Sprintf("SELECT pg_create_logical_replication_slot('%s', 'pgoutput');", c.Slot)
	switch {
	case s.usable():
		return nil
	case s.Exists:
		return NeedsUser("the slot %s is invalidated, or does not decode this database with pgoutput; name another slot, or run: "+
			"SELECT pg_drop_replication_slot('%[1]s'); %s", c.Slot, create)
	}
	return NeedsUser("%s has no replication slot %s; remove the property slot.name, or run this after the publication exists: %s", c.Database.Place(), c.Slot, create)
}

// evictAfter is how long a reader that has lost its connection leaves the slot to another reader of the same source. That reader is
// probably its successor.
const evictAfter = 10 * time.Second

// freeSlot returns the slot once nobody uses it. It ends the connection of a zombie, which would never give the slot up.
func (r *Reader) freeSlot(ctx context.Context) (slot, error) {
	for pauses, tries := backoff.New(5*time.Millisecond, 200*time.Millisecond), 0; ; tries++ {
		s, err := r.readSlot(ctx, r.DB)
		switch {
		case err != nil || s.Holder == 0:
			return s, err
		case tries == 10:
			return s, Waiting(fmt.Sprintf("the slot %s is in use by the server's process %d", r.slot(), s.Holder))
		case s.Ours && time.Since(r.lostAt) >= evictAfter:
			if err := r.DB.Get(ctx, &struct{}{}, "SELECT pg_terminate_backend($1)", strconv.Itoa(s.Holder)); err != nil {
				return s, err
			}
		}
		if err := pauses.Wait(ctx); err != nil {
			return s, err
		}
	}
}

// createSlot creates the source's own slot, in place of one that is not usable. From PostgreSQL 17 on, standbys may copy a lasting slot.
func (r *Reader) createSlot(ctx context.Context, replication *pgconn.PgConn, version int, former slot) (slot, error) {
	if former.Exists {
		if err := r.DB.Get(ctx, &struct{}{}, "SELECT pg_drop_replication_slot($1)::text", r.name); err != nil {
			return former, err
		}
	}
	creator, option := r.DB, ""
	if r.hasTemporarySlot() {
		creator, option = &Session{Conn: replication}, ", temporary => true"
	} else if version >= withFailoverSlots {
		option = ", failover => true"
	}
	err := creator.Exec(ctx, fmt.Sprintf("SELECT pg_create_logical_replication_slot(%s, 'pgoutput'%s)", pgquery.Literal(r.name), option))
	if pgquery.HasCode(err, limitExceeded) {
		return former, r.noFreeSlot()
	}
	if err != nil {
		return former, err
	}
	return r.readSlot(ctx, r.DB)
}

func (c *Config) noFreeSlot() error {
	return NeedsUser("all replication slots of %s are in use; drop one that pg_replication_slots lists and nobody needs, or raise the limit: "+
		"%s and restart the server", c.Database.Place(), howToSet("max_replication_slots", "NUMBER"))
}

// historyGap returns a gap if the server's log does not continue the log that the job has read.
func (r *Reader) historyGap(ctx context.Context, replication *pgconn.PgConn, now history, flushed LSN) (*Gap, error) {
	was, read := r.Stored.History, max(r.Stored.At.Next, r.Stored.Seen)
	switch {
	case was.System != now.System || was.Database != now.Database:
		return GapOf(gapOtherHistory, "%s is not the database that the job has read: it is another server, or was restored from a dump", r.Database.Place()), nil
	case was.Timeline > now.Timeline || read > flushed:
		return r.lostHistory(), nil
	case was.Timeline == now.Timeline:
		return nil, nil
	}
	file, err := pglogrepl.TimelineHistory(ctx, replication, now.Timeline)
	if err != nil || read <= endOfTimeline(string(file.Content), was.Timeline) {
		return nil, err
	}
	return r.lostHistory(), nil
}

func (r *Reader) lostHistory() *Gap {
	return GapOf(gapOtherHistory, "%s has lost transactions that the job has read, as after a failover to a replica that lagged or a restore from a backup",
		r.Database.Place())
}

// endOfTimeline returns where the server left an earlier timeline, according to a history file. It returns 0 if the timeline is not
// an ancestor.
func endOfTimeline(file string, timeline int32) (end LSN) {
	for line := range strings.Lines(file) {
		if f := strings.Fields(line); len(f) >= 2 && f[0] == fmt.Sprint(timeline) && end.UnmarshalText([]byte(f[1])) == nil {
			return end
		}
	}
	return 0
}

// slotGap returns a gap if the slot cannot deliver all changes after the position.
func (r *Reader) slotGap(s slot) *Gap {
	switch {
	case !s.Exists && r.hasTemporarySlot():
		return GapOf(gapSlotMissing, "the temporary replication slot %s has ended with its connection", r.slot())
	case !s.Exists || !s.Fits:
		return GapOf(gapSlotMissing, "the replication slot %s is missing: it was dropped, or did not survive a failover", r.slot())
	case s.Reason == "idle_timeout":
		return GapOf(gapSlotInvalidated, "the server has invalidated the replication slot %s, because it was unused for longer than idle_replication_slot_timeout", r.slot())
	case s.Invalidated:
		return GapOf(gapSlotInvalidated, "the server has invalidated the replication slot %s, probably because it retained more than max_slot_wal_keep_size", r.slot())
	case s.Confirmed > r.Stored.At.Next:
		return GapOf(gapSlotAhead, "the replication slot %s is at %s, after the job's LSN %s: the job has gone back to older state, or something else has "+
			"read or recreated the slot", r.slot(), s.Confirmed, r.Stored.At.Next)
	}
	return nil
}

func (c *Config) advanceSlot(ctx context.Context, db *Session, to LSN) error {
	return db.Get(ctx, &struct{}{}, "SELECT end_lsn FROM pg_replication_slot_advance($1, $2)", c.slot(), to.String())
}

// CheckSlot refuses a server that has no room for the source's slot. A slot whose name begins with the source's name may be reused.
func (c *Config) CheckSlot(ctx context.Context, db *Session) error {
	if c.Slot != "" {
		found, err := c.readSlot(ctx, db)
		if err != nil {
			return err
		}
		return c.checkGivenSlot(found)
	}
	const sql = `SELECT count(*) >= current_setting('max_replication_slots')::int AS exhausted FROM pg_replication_slots WHERE NOT starts_with(slot_name, $1)`
	if exhausted, err := pgquery.Value[bool](ctx, db.Get, sql, c.name); err != nil || !exhausted {
		return err
	}
	return c.noFreeSlot()
}
