package pgsource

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
)

// slot is what the server says about the source's replication slot.
type slot struct {
	// Exists is false if there is no slot. Fits is set if the slot decodes this database with pgoutput.
	Exists, Fits, Invalidated bool
	// Reason says why the slot was invalidated. It is empty before PostgreSQL 17.
	Reason string
	// Confirmed is 0 while the slot is being created.
	Confirmed lsn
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

func (c *config) readSlot(ctx context.Context, db *session) (s slot, _ error) {
	err := db.get(ctx, &s, slotQuery, c.slot(), c.name)
	if errors.Is(err, errNoRow) {
		return s, nil
	}
	return s, err
}

func (s slot) usable() bool { return s.Exists && s.Fits && !s.Invalidated }

// checkGivenSlot refuses a slot of the user from which the source cannot begin.
func (c *config) checkGivenSlot(s slot) error {
	create := fmt.Sprintf("SELECT pg_create_logical_replication_slot('%s', 'pgoutput');", c.Slot)
	switch {
	case s.usable():
		return nil
	case s.Exists:
		return needsUser("the slot %s is invalidated, or does not decode this database with pgoutput; name another slot, or run: "+
			"SELECT pg_drop_replication_slot('%[1]s'); %s", c.Slot, create)
	}
	return needsUser("%s has no replication slot %s; remove the property slot.name, or run this after the publication exists: %s", c.database.Place(), c.Slot, create)
}

// evictAfter is how long a reader that has lost its connection leaves the slot to another reader of the same source. That reader is
// probably its successor.
const evictAfter = 10 * time.Second

// freeSlot returns the slot once nobody uses it. It ends the connection of a zombie (P6).
func (r *reader) freeSlot(ctx context.Context) (slot, error) {
	for pauses, tries := backoff.New(5*time.Millisecond, 200*time.Millisecond), 0; ; tries++ {
		s, err := r.readSlot(ctx, r.db)
		switch {
		case err != nil || s.Holder == 0:
			return s, err
		case tries == 10:
			return s, waiting(fmt.Sprintf("the slot %s is in use by the server's process %d", r.slot(), s.Holder))
		case s.Ours && time.Since(r.lostAt) >= evictAfter:
			var ended struct{}
			if err := r.db.get(ctx, &ended, "SELECT pg_terminate_backend($1)", strconv.Itoa(s.Holder)); err != nil {
				return s, err
			}
		}
		if err := pauses.Wait(ctx); err != nil {
			return s, err
		}
	}
}

// createSlot creates the source's own slot, in place of one that is not usable. From PostgreSQL 17 on, standbys may copy the slot.
func (c *config) createSlot(ctx context.Context, db *session, version int, former slot) (slot, error) {
	var done struct{}
	if former.Exists {
		if err := db.get(ctx, &done, "SELECT pg_drop_replication_slot($1)::text", c.name); err != nil {
			return former, err
		}
	}
	sql := "SELECT pg_create_logical_replication_slot($1, 'pgoutput')::text"
	if version >= withFailoverSlots {
		sql = "SELECT pg_create_logical_replication_slot($1, 'pgoutput', failover => true)::text"
	}
	err := db.get(ctx, &done, sql, c.name)
	if hasCode(err, limitExceeded) {
		return former, c.noFreeSlot()
	}
	if err != nil {
		return former, err
	}
	return c.readSlot(ctx, db)
}

func (c *config) noFreeSlot() error {
	return needsUser("all replication slots of %s are in use; drop one that pg_replication_slots lists and nobody needs, or raise the limit: "+
		"%s and restart the server", c.database.Place(), howToSet("max_replication_slots", "NUMBER"))
}

// historyGap returns a gap if the server's log does not continue the log that the job has read (P4).
func (r *reader) historyGap(ctx context.Context, replication *pgconn.PgConn, now history, flushed lsn) (*gap, error) {
	was, read := r.state.History, max(r.state.At.Next, r.state.Seen)
	switch {
	case was.System != now.System || was.Database != now.Database:
		return gapOf(gapOtherHistory, "%s is not the database that the job has read: it is another server, or was restored from a dump", r.database.Place()), nil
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

func (r *reader) lostHistory() *gap {
	return gapOf(gapOtherHistory, "%s has lost transactions that the job has read, as after a failover to a replica that lagged or a restore from a backup",
		r.database.Place())
}

// endOfTimeline returns where the server left an earlier timeline, according to a history file. It returns 0 if the timeline is not
// an ancestor.
func endOfTimeline(file string, timeline int32) (end lsn) {
	for line := range strings.Lines(file) {
		if f := strings.Fields(line); len(f) >= 2 && f[0] == fmt.Sprint(timeline) && end.UnmarshalText([]byte(f[1])) == nil {
			return end
		}
	}
	return 0
}

// slotGap returns a gap if the slot cannot deliver all changes after the position (P4).
func (r *reader) slotGap(s slot) *gap {
	switch {
	case !s.Exists || !s.Fits:
		return gapOf(gapSlotMissing, "the replication slot %s is missing: it was dropped, or did not survive a failover", r.slot())
	case s.Reason == "idle_timeout":
		return gapOf(gapSlotInvalidated, "the server has invalidated the replication slot %s, because it was unused for longer than idle_replication_slot_timeout", r.slot())
	case s.Invalidated:
		return gapOf(gapSlotInvalidated, "the server has invalidated the replication slot %s, probably because it retained more than max_slot_wal_keep_size", r.slot())
	case s.Confirmed > r.state.At.Next:
		return gapOf(gapSlotAhead, "the replication slot %s is at %s, after the job's LSN %s: the job has gone back to older state, or something else has "+
			"read or recreated the slot", r.slot(), s.Confirmed, r.state.At.Next)
	}
	return nil
}

func (c *config) advanceSlot(ctx context.Context, db *session, to lsn) error {
	return db.get(ctx, &struct{}{}, "SELECT end_lsn FROM pg_replication_slot_advance($1, $2)", c.slot(), to.String())
}
