package pgsource

import (
	"context"
	"time"

	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/internal/backoff"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/pgrecompute"
)

// sqlConsumer emits the tuples and statuses of a SQL job, and heals gaps by reading tables again.
type sqlConsumer struct {
	*reader
	rules                         *sqlRules
	scan                          scan
	status                        status
	usesCheckedAt, viewsCheckedAt time.Time
	// The position was `restsAt` from restsSince on.
	restsAt    lsn
	restsSince time.Time
	// These are indexed by relation. `emitted` has the last statuses. `outdated` has the holds that need a new plan, and `unchecked` those
	// of the premises that a lock has kept from being checked.
	emitted             []pgrecompute.Status
	outdated, unchecked map[int]string
	// `considered` has the tables that have had their chance of a sorted scan.
	considered map[string]bool
}

// newConsumer implements `rules`.
func (c *sqlRules) newConsumer(r *reader) consumer {
	r.acceptsAll = true
	emitted := make([]pgrecompute.Status, len(c.spec.SQL.GetSource().GetRelations()))
	return &sqlConsumer{reader: r, rules: c, emitted: emitted, outdated: map[int]string{}, unchecked: map[int]string{}, considered: map[string]bool{}}
}

// poll implements pacer.
func (r *sqlConsumer) poll(ctx context.Context, b *source.Batch, limit int) error {
	defer r.emitStatus(b, max(limit-1, 1))
	if r.separate() {
		r.recomputed.Start(ctx)
		if err := r.emitRecomputed(b, max(limit-1, 1)); err != nil || b.Len() > 0 && !r.recomputed.IsSettled() {
			return err
		}
	}
	r.restFromChecks()
	err := r.advance(ctx, b, limit)
	culprit := r.culpritOf(err)
	err = r.unpublish(ctx, err)
	if culprit != nil && stopsJob(err) {
		r.giveUp(culprit, err)
		return nil
	}
	if err != nil && ctx.Err() == nil && r.heals(err) {
		return nil
	}
	return r.endPoll(ctx, err)
}

// advance does the next piece of work, and checks the catalog if that is due. It leaves room for the status.
func (r *sqlConsumer) advance(ctx context.Context, b *source.Batch, limit int) (err error) {
	switch s := &r.status; {
	case s.op == 0: // connecting may take long, so a status comes first
		return nil
	case len(r.tableKeys) == 0:
		r.forgetTables()
		return backoff.Sleep(ctx, pollWait)
	case r.db != nil && r.emitClear(b):
		return nil
	case !s.unseenSince.IsZero(): // further changes could keep the check from ever seeing all commits
		err = backoff.Sleep(ctx, min(time.Since(s.unseenSince)+time.Millisecond, pollWait))
	case r.scan.rows != nil:
		plan := r.scan.table.plan
		err = plan.blame(r.emitScan(ctx, b, max(limit-1, 1)))
	default:
		epoch := r.state.Epoch
		err = r.step(ctx, b, max(limit-1, 1))
		if r.state.Epoch != epoch { // those transactions may belong to another log
			s.unseen = nil
		}
	}
	if err != nil || !r.isVerifyDue(b) {
		return err
	}
	return r.verify(ctx)
}

// readTable implements pacer.
func (r *sqlConsumer) readTable(ctx context.Context, t *followed) error {
	if t.plan.watched {
		return r.skipReading(ctx, t)
	}
	if len(t.Key) == 0 || r.scan.db != nil { // a scan may still be waiting for a snapshot that counts
		return r.beginScan(ctx, t)
	}
	switch sorts, err := r.triesSortedScan(ctx, t); {
	case err != nil:
		return err
	case sorts:
		return r.beginScan(ctx, t)
	}
	return t.plan.blame(r.readChunk(ctx, t))
}

// receive implements pacer.
func (r *sqlConsumer) receive(ctx context.Context, limit int, until lsn) (ready bool, _ error) {
	if len(r.unchecked) > 0 && time.Since(r.viewsCheckedAt) >= time.Second {
		if err := r.checkViews(ctx); err != nil {
			return false, err
		}
	}
	if time.Since(r.usesCheckedAt) >= r.Catalog {
		if err := r.checkUses(ctx); err != nil {
			return false, err
		}
	}
	stopped, err := r.keepStop(ctx)
	if err == nil && !stopped {
		r.decoder.seeksCommits = true
		if r.separate() { // each batch wakes the operators of many views
			r.decoder.gathers = pollWait
		}
		r.decoder.rests = r.spec.Serves && time.Since(r.restsSince) > r.Catalog && r.unreadTable() == nil && !r.recomputed.IsBusy()
		err = r.receiveChanges(ctx, limit, until)
	}
	return !r.status.doubts, err
}

// reset implements pacer.
func (r *sqlConsumer) reset() {
	r.scan.close()
	r.status = status{op: r.status.op, text: r.status.text, unseen: r.status.unseen}
}

// checkDefinitions implements gapHandler.
func (r *sqlConsumer) checkDefinitions(ctx context.Context, tables []*table) error {
	if r.independent() && tables != nil { // nothing here would stop the job, and a check precedes the first Open anyway
		r.usesCheckedAt = time.Now()
		return nil
	}
	for _, t := range tables {
		if r.spec.SQL.GetSource().GetAssumptions() != nil || t.plan.Id != "" || t.plan.watched {
			continue
		}
		if err := t.checkOlderPlan(r.formerShape(t)); err != nil {
			return err
		}
	}
	if err := r.checkViews(ctx); err != nil {
		return err
	}
	return r.checkUses(ctx)
}

// checkUses checks the names in the query. The fingerprint does not cover them all, so this also runs once in each catalog.interval.
func (r *sqlConsumer) checkUses(ctx context.Context) error {
	r.usesCheckedAt = time.Now()
	return r.checkPremises(ctx, (*sqlRules).checkUses)
}

// noteTable implements gapHandler. A SQL job has no advice to give.
func (*sqlConsumer) noteTable(*table) {}
