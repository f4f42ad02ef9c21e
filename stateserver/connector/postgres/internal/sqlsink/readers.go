package sqlsink

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/holdfast-io/holdfast/internal/backoff"
	"github.com/holdfast-io/holdfast/internal/lists"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/pgsession"
	"github.com/holdfast-io/holdfast/stateserver/publish"
)

// readerPatience is how long one commit waits for older snapshots.
const readerPatience = 3 * time.Second

// snapshotsQuery lists the transactions of other programs that have a snapshot, and their processes.
const snapshotsQuery = `SELECT pg_stat_clear_snapshot();
SELECT virtualxid, pid FROM pg_locks JOIN pg_stat_activity a USING (pid)
WHERE virtualxid = virtualtransaction AND datname = current_database() AND backend_xmin IS NOT NULL AND usesysid IS NOT NULL
	AND application_name NOT LIKE 'holdfast%' AND NOT EXISTS (SELECT FROM pg_replication_slots WHERE active_pid = a.pid) ORDER BY pid`

// awaitReaders waits until the snapshots that exist now are gone. After a change of its columns, they would see a table that is empty, or
// full of nulls (rule K27).
func awaitReaders(ctx context.Context, db *pgsession.Session, table string) error {
	older, err := snapshots(ctx, db)
	for began := time.Now(); err == nil && len(older) > 0; {
		if time.Since(began) > readerPatience {
			return &publish.Problem{Transient: true, Prompt: true, Message: fmt.Sprintf(
				"the columns of %s change once the transaction of the server's process %s has ended, because its snapshot is older", table, older[0][1])}
		}
		if err := backoff.Sleep(ctx, 20*time.Millisecond); err != nil {
			return err
		}
		var now [][2]string
		now, err = snapshots(ctx, db)
		older = slices.DeleteFunc(older, func(s [2]string) bool { return !slices.Contains(now, s) })
	}
	return err
}

func snapshots(ctx context.Context, db *pgsession.Session) ([][2]string, error) {
	ctx, cancel := context.WithTimeout(ctx, db.Timeout)
	defer cancel()
	results, err := db.PG.Exec(ctx, snapshotsQuery).ReadAll()
	if err != nil {
		return nil, err
	}
	return lists.Map(results[1].Rows, func(row [][]byte) [2]string { return [2]string{string(row[0]), string(row[1])} }), nil
}
