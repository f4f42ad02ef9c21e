package pgcatalog

import (
	"context"
	"fmt"
	"time"

	"github.com/holdfast-io/holdfast/internal/backoff"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/pgquery"
)

// fullIdentity first takes a lock that blocks no query or write, and for which autovacuum gives way. Waiting for the second lock blocks
// all queries of the table, so that wait has a short timeout.
const fullIdentity = `SET LOCAL synchronous_commit = local; SET LOCAL lock_timeout = '2s'; LOCK ONLY %s IN SHARE UPDATE EXCLUSIVE MODE;
	SET LOCAL lock_timeout = '20ms'; ALTER TABLE %[1]s REPLICA IDENTITY FULL`

const identityPatience, identityPause = 3 * time.Second, 100 * time.Millisecond

// SetFullIdentity gives a table REPLICA IDENTITY FULL, until no publication needs that. It fails if the table stays in use for some seconds.
func (d *Database) SetFullIdentity(ctx context.Context, schema, name string) error {
	table := postgres.QualifiedName(schema, name)
	for began := time.Now(); ; {
		err := d.pg.Exec(ctx, fmt.Sprintf(fullIdentity, table)+"; "+pgquery.MarkIdentity(table)).Close()
		if !pgquery.HasCode(err, pgquery.LockNotAvailable) || time.Since(began) > identityPatience || backoff.Sleep(ctx, identityPause) != nil {
			return d.explain(err)
		}
	}
}
