package capture

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/pgquery"
)

// A temporary source leaves nothing in its database, however it ends (rule P29).

// mutePatience is how much WAL the temporary slot of a mute stream may retain. Only a new slot releases it, and the tables are then read again.
const mutePatience = 1 << 30

// hasTemporarySlot reports whether the slot ends with the connection that streams its changes.
func (c *Config) hasTemporarySlot() bool { return c.Temporary && c.Slot == "" }

// sweeper waits until the source with the name %[1]s has had no session for three seconds, and then runs %[3]s. It ends early once the
// publications %[2]s are gone. Each commit gives its snapshot up, so that it holds no vacuum back.
const sweeper = `DECLARE seen timestamptz := now(); BEGIN
	WHILE pg_try_advisory_lock(1752132708, hashtext(%[1]s)) AND EXISTS (SELECT FROM pg_publication WHERE %[2]s::jsonb ? pubname) LOOP
		IF EXISTS (SELECT FROM pg_stat_activity WHERE application_name = %[1]s) THEN
			seen := now();
		ELSIF now() > seen + interval '3 s' THEN
			%[3]s
		END IF;
		PERFORM pg_sleep(0.2);
		COMMIT;
	END LOOP;
END`

// sweeperSettings lets the sweeper outlive its connection.
const sweeperSettings = `SELECT set_config(name, '0', false) FROM pg_settings
	WHERE name IN ('statement_timeout', 'transaction_timeout', 'client_connection_check_interval');
	SET application_name = 'holdfast sweeper'; SET client_min_messages = error; SET synchronous_commit = local`

// leaveSweeper has the server drop the publications of a temporary source once that source is gone. No publication can be temporary.
func (r *Reader) leaveSweeper(ctx context.Context) error {
	if !r.Temporary {
		return nil
	}
	own, err := r.ownPublications(ctx, r.DB)
	if len(own) == 0 {
		return err
	}
	db, err := r.Dial(ctx, sweeperSettings)
	if err != nil {
		return err
	}
	defer db.Close()
	return db.Start("DO " + pgquery.Literal(fmt.Sprintf(sweeper, pgquery.Literal(r.name), pgquery.Literal(pgquery.JSON(own)), dropPublications(own))))
}

// Start sends statements without waiting for them. The server runs them to their end even if the session is closed.
func (s *Session) Start(sql string) error {
	s.Conn.Frontend().SendQuery(&pgproto3.Query{String: sql})
	return s.Conn.Frontend().Flush()
}
