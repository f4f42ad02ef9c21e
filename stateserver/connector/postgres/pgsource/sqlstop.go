package pgsource

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pglogrepl"

	"github.com/holdfast-io/holdfast/internal/backoff"
	"github.com/holdfast-io/holdfast/stateserver/connector"
)

// A session of the source's user stops a SQL job at a position by putting that position into its application_name (P17). The request
// thus reaches the source on any node, and ends with the session.

const (
	// stopEvery is how often the source looks for a request, and stoppedPause how long it sleeps in a poll while it has stopped.
	stopEvery, stoppedPause = 500 * time.Millisecond, 20 * time.Millisecond
	// snapshotLimit bounds the wait for the transactions that were open when the snapshot was requested.
	snapshotLimit = 10 * time.Second
	// atOnce is a position that every source has passed.
	atOnce lsn = 1
)

// stopQuery ignores old sessions, so that a node that freezes cannot stop a job for long.
const stopQuery = `SELECT coalesce(min(substring(application_name FROM ' ([0-9A-F]{1,8}/[0-9A-F]{1,8})$')::pg_lsn), '0/0') AS stop
FROM pg_stat_get_activity(NULL) WHERE starts_with(application_name, $1) AND pg_get_userbyid(usesysid) = session_user
	AND backend_start > now() - interval '1 minute'`

func (c *config) stopPrefix() string { return fmt.Sprintf("holdfast verify %x ", hashOf(c.spec.Owner)) }

// keepStop reports whether the source must take no further changes for now.
func (r *sqlConsumer) keepStop(ctx context.Context) (stopped bool, _ error) {
	d := r.decoder
	switch {
	case r.unreadTable() != nil:
		d.stop = 0
	case time.Since(r.status.stopReadAt) >= stopEvery:
		r.status.stopReadAt = time.Now()
		var row struct{ Stop lsn }
		if err := r.db.get(ctx, &row, stopQuery, r.stopPrefix()); err != nil {
			return false, err
		}
		d.stop = row.Stop
	}
	if !d.hasStopped() {
		return false, nil
	}
	d.at.Next = max(d.at.Next, d.stop)
	return true, backoff.Sleep(ctx, stoppedPause)
}

// hasStopped reports whether all commits before the stop have been decoded, and no transaction has been decoded in part.
func (d *decoder) hasStopped() bool {
	return d.stop != 0 && !d.expects && !d.at.inside() && max(d.at.Next, d.current.Commit) >= d.stop
}

// ErrOpenTransaction means that PostgreSQL could not give a snapshot a position in time.
var ErrOpenTransaction = errors.New("a transaction that has written has been open for more than 10 seconds; try again after its end")

// WithSnapshot exports a snapshot of the database of a SQL job's source, and asks the source to stop at the snapshot's position while `use`
// runs, for up to a minute. `use` must import the snapshot at once. A source that was slow to notice may have passed the position.
func WithSnapshot(ctx context.Context, spec connector.Spec, env *connector.Env, use func(name, position string) error) error {
	c, err := parse(spec, env)
	if err != nil {
		return err
	}
	request, err := c.dial(ctx)
	if err != nil {
		return err
	}
	defer request.close()
	pg, err := c.dialReplication(ctx)
	if err != nil {
		return err
	}
	defer hangUp(pg)
	if err := c.requestStop(ctx, request, atOnce.String()); err != nil {
		return err
	}
	if err := backoff.Sleep(ctx, stopEvery+2*pollWait); err != nil {
		return err
	}
	slot, err := (&session{pg}).exportSnapshot(ctx)
	if err != nil {
		return err
	}
	if err := c.requestStop(ctx, request, slot.ConsistentPoint); err != nil {
		return err
	}
	return use(slot.SnapshotName, slot.ConsistentPoint)
}

func (c *config) requestStop(ctx context.Context, s *session, position string) error {
	return s.each(ctx, "SELECT set_config('application_name', $1, false)", []string{c.stopPrefix() + position}, func([][]byte) {})
}

// exportSnapshot creates a temporary slot, whose snapshot sees exactly the commits before its position.
func (s *session) exportSnapshot(ctx context.Context) (slot pglogrepl.CreateReplicationSlotResult, err error) {
	if err := s.exec(ctx, fmt.Sprintf("SET application_name = 'holdfast verify'; SET lock_timeout = %d", snapshotLimit.Milliseconds())); err != nil {
		return slot, err
	}
	ctx, cancel := context.WithTimeout(ctx, queryTimeout)
	defer cancel()
	options := pglogrepl.CreateReplicationSlotOptions{Temporary: true, Mode: pglogrepl.LogicalReplication, SnapshotAction: "EXPORT_SNAPSHOT"}
	slot, err = pglogrepl.CreateReplicationSlot(ctx, s.pg, fmt.Sprint("holdfast_verify_", s.pg.PID()), "pgoutput", options)
	if hasCode(err, "55P03") {
		err = ErrOpenTransaction
	}
	return slot, err
}
