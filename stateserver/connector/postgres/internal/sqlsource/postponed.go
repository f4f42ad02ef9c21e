package sqlsource

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/jackc/pglogrepl"

	"github.com/holdfast-io/holdfast/internal/lists"
	"github.com/holdfast-io/holdfast/internal/sql/cause"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/capture"
)

// A separate source postpones a table that it cannot publish without waiting for a lock, and holds only that table's readers (rule P30).

// vacuumPatience is how long the source counts autovacuum as a lock, after it has waited for a lock in vain.
const vacuumPatience = time.Minute

// errOtherTables makes the source connect again at once.
var errOtherTables = errors.New("the tables of the source have changed")

// postponed is what a source knows about such tables. None of it is stored.
type postponed struct {
	// `keys` has all keys of the plan's tables, in their order.
	keys []string
	// `oids` has the tables that wait, by their keys.
	oids map[string]uint32
	// `holds` has their encoded causes by relation. A watched table keeps its entry when it no longer waits, and is then in `resumed`.
	holds   map[int]string
	resumed map[int]string
	// timedOutAt is when a statement last gave up on a lock.
	checkedAt, timedOutAt time.Time
}

func (p *postponed) lockers(ctx context.Context, db *capture.Session, tables []uint32) (capture.Lockers, error) {
	p.checkedAt = time.Now()
	return db.PublishingLockers(ctx, tables, time.Since(p.timedOutAt) < vacuumPatience)
}

func lockHold(table, process string) string {
	return cause.Cause{Kind: cause.Locked, Table: table, Process: process}.Encode()
}

// postponeLocked gives up the tables that are locked and not yet published. `tables` has a description for each key.
func (r *consumer) postponeLocked(ctx context.Context, tables []*capture.Table) error {
	unpublished, err := r.Unpublished(ctx, tables)
	if err != nil || len(unpublished) == 0 {
		return err
	}
	lockers, err := r.postponed.lockers(ctx, r.DB, unpublished)
	if len(lockers) == 0 {
		return err
	}
	for i, t := range tables {
		if process, locked := lockers[t.OID]; locked {
			r.postponed.oids[r.TableKeys[i]] = t.OID
			r.postponed.holds[planOf(t).index] = lockHold(t.Name, process)
			delete(r.postponed.resumed, planOf(t).index)
		}
	}
	r.TableKeys = lists.Filter(r.TableKeys, func(key string) bool { return r.postponed.oids[key] == 0 })
	return errOtherTables
}

// resumeUnlocked takes back the postponed tables whose locks are gone.
func (r *consumer) resumeUnlocked(ctx context.Context) (err error) {
	p, db := &r.postponed, r.DB
	if db == nil {
		if db, err = r.Dial(ctx); err != nil {
			return err
		}
		defer db.Close()
	}
	lockers, err := p.lockers(ctx, db, slices.Collect(maps.Values(p.oids)))
	if err != nil {
		return err
	}
	keys := slices.Clone(r.TableKeys)
	for key, oid := range p.oids {
		if _, locked := lockers[oid]; !locked {
			keys = append(keys, key)
			p.resume(key, r.rules.plans[key])
			err = errOtherTables
		}
	}
	r.TableKeys = lists.Filter(p.keys, func(key string) bool { return slices.Contains(keys, key) })
	return err
}

func (p *postponed) resume(key string, plan *planned) {
	delete(p.oids, key)
	if plan.watched {
		p.resumed[plan.index] = key
	} else {
		delete(p.holds, plan.index)
	}
}

// isResumeDue reports whether it is time to look at the locks again. The connection of a scan is busy.
func (r *consumer) isResumeDue() bool {
	return len(r.postponed.oids) > 0 && r.scan.rows == nil && time.Since(r.postponed.checkedAt) >= capture.LockPause
}

// watchedHold says why a recomputed view at a position may lack changes of a watched table, or returns "". Nobody has watched a postponed
// table, so the view must have run since that table was published.
func (r *consumer) watchedHold(index int, position string) string {
	if hold := r.outdated[index]; hold != "" {
		return hold
	}
	if progress := r.Stored.Tables[r.postponed.resumed[index]]; progress != nil {
		if at, err := pglogrepl.ParseLSN(position); err != nil || capture.LSN(at) >= progress.Since {
			return ""
		}
	}
	return r.postponed.holds[index]
}
