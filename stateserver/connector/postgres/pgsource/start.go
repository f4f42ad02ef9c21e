package pgsource

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/jackc/pglogrepl"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/holdfast-io/holdfast/internal/backoff"
)

// followed is a table that a reader reads.
type followed struct {
	*table
	*progress
	// `given` is the job's name for the table.
	given string
	// `current` is the layout of the table's rows now. `logged` is the layout of the changes that follow the description `relation`.
	current, logged *layout
	relation        *pglogrepl.RelationMessage
	chunkRows       int
	// newPartitions is indexed by OID.
	newPartitions map[uint32]*newPartition
}

// findings holds what a reader has learned from the server when it connects.
type findings struct {
	server      server
	tables      []*table
	publication publication
	history     history
	slot        slot
	flushed     lsn
	// `lost` is the gap that concerns all tables, or nil.
	lost *gap
}

// connect checks the server against the state, and starts the slot's changes at the position. It begins a new position for a new job,
// and after a gap that the user has accepted.
func (r *reader) connect(ctx context.Context) (err error) {
	var f findings
	r.accepts = r.accepts || r.acceptsAll
	if r.db, err = r.dial(ctx); err != nil {
		return err
	}
	if f.server, err = r.checkServer(ctx, r.db); err != nil {
		return err
	}
	if f.tables, err = r.describeAll(ctx, r.db); err != nil {
		return err
	}
	if err = r.consumer.checkDefinitions(ctx, f.tables); err != nil {
		return err
	}
	if r.bounded() {
		return r.adopt(ctx, &f)
	}
	replication, err := r.dialReplication(ctx)
	if err != nil {
		return err
	}
	if err = r.inspect(ctx, replication, &f); err == nil {
		err = r.adopt(ctx, &f)
	}
	if err == nil {
		r.publications = f.publication.names
		r.mayStream = r.spec.SQL != nil && f.server.Version >= firstStreamingVersion
		err = r.follow(ctx, replication, f.slot, f.server.AnyStandby)
	}
	if err == nil && r.unreadTable() != nil {
		err = r.setHorizon(ctx)
	}
	if r.stream == nil {
		hangUp(replication)
	}
	r.warn(f.server)
	return err
}

// inspect completes the findings, and prepares the publication and the slot.
func (r *reader) inspect(ctx context.Context, replication *pgconn.PgConn, f *findings) error {
	ctx, cancel := context.WithTimeout(ctx, queryTimeout)
	defer cancel()
	system, err := pglogrepl.IdentifySystem(ctx, replication)
	if err != nil {
		return err
	}
	f.history, f.flushed = history{system.SystemID, system.Timeline, f.server.Database}, lsn(system.XLogPos)
	if f.slot, err = r.freeSlot(ctx); err != nil {
		return err
	}
	if err := r.prunePublications(ctx, r.db, f.tables); err != nil {
		return err
	}
	f.publication, err = r.eachPublication(f.tables, func(p share) (publication, error) { return p.ensurePublication(ctx, r.db, f.server, p.tables) })
	if err != nil {
		return err
	}
	if f.lost, err = r.lostChanges(ctx, replication, f); err != nil {
		return err
	}
	if f.lost != nil && !r.accepts {
		return r.consumer.onGap(f.lost)
	}
	if f.lost != nil || r.isNew() {
		if err := r.prepareSlot(ctx, f); err != nil {
			return err
		}
	}
	f.flushed, err = r.db.flushed(ctx)
	return err
}

func (r *reader) isNew() bool { return len(r.state.Tables) == 0 }

// lostChanges returns the gap that concerns all tables, or nil.
func (r *reader) lostChanges(ctx context.Context, replication *pgconn.PgConn, f *findings) (*gap, error) {
	switch {
	case r.isNew():
		return nil, nil
	case r.state.Slot != r.slot():
		return gapOf(gapOtherSlot, "the job's state comes from another job, cluster or mode, or from another slot than %s, so the changes since then are missing", r.slot()), nil
	case r.diverged != nil:
		return r.diverged, nil
	}
	if g, err := r.historyGap(ctx, replication, f.history, f.flushed); g != nil || err != nil {
		return g, err
	}
	r.skipQuietRange(f.slot)
	if g := r.slotGap(f.slot); g != nil {
		return g, nil
	}
	return r.publicationGap(f.publication), nil
}

func (r *reader) publicationGap(p publication) *gap {
	if p.Version == r.state.Publication {
		return nil
	}
	return gapOf(gapPublication, "the publication %s was dropped, replaced or altered, so changes may not have been published", quote(r.publication()))
}

// memberGap returns a gap if a table has not been in the publication all the time.
func (r *reader) memberGap(was *shape, t *table, p publication) *gap {
	if m, published := p.Members[t.OID]; r.bounded() || published && m.Version == was.Member {
		return nil
	}
	return gapOf(gapPublication, "the table %s was removed from the publication %s, or added again, so changes may not have been published", t.Name, quote(r.publication()))
}

// prepareSlot makes the slot ready for a new position. A usable slot is kept, so that a zombie without state cannot take it from its
// successor. Transactions from before the publication must end first, because the server cannot decode them.
func (r *reader) prepareSlot(ctx context.Context, f *findings) (err error) {
	if r.Slot != "" {
		if err := r.checkGivenSlot(f.slot); err != nil {
			return err
		}
	}
	if err := r.awaitOlderTransactions(ctx); err != nil {
		return err
	}
	stuck := f.slot.Confirmed > f.flushed || f.lost != nil && f.lost.kind == gapUndecodable // the slot would have to read the damaged log
	if !f.slot.usable() || r.Slot == "" && stuck {
		f.slot, err = r.createSlot(ctx, r.db, f.server.Version, f.slot)
	}
	return err
}

// awaitOlderTransactions returns nil once the transactions have ended that were open at its first call.
func (r *reader) awaitOlderTransactions(ctx context.Context) error {
	if r.firstHorizon == nil {
		horizon, err := r.db.horizon(ctx)
		if err != nil {
			return err
		}
		r.firstHorizon = &horizon
	}
	for pauses, tries := backoff.New(5*time.Millisecond, 200*time.Millisecond), 0; ; tries++ {
		var seen snapshot
		switch err := r.db.get(ctx, &seen, snapshotQuery); {
		case err != nil || !seen.Min.precedes(*r.firstHorizon):
			r.firstHorizon = nil
			return err
		case tries == 10:
			return waiting(olderTransaction(seen.Min))
		}
		if err := pauses.Wait(ctx); err != nil {
			return err
		}
	}
}

// `adopt` brings the state in line with the findings. It changes the state only if every gap is accepted.
func (r *reader) adopt(ctx context.Context, f *findings) (err error) {
	gaps, tables := make([]*gap, len(f.tables)), make([]*followed, len(f.tables))
	for i, t := range f.tables {
		tables[i] = &followed{table: t, given: r.tableKeys[i], chunkRows: firstChunkRows}
		if tables[i].current, err = r.currentLayout(ctx, t); err != nil {
			return err
		}
		r.rename(tables[i])
		gaps[i] = r.tableGap(tables[i], f)
		if gaps[i] != nil && !r.accepts {
			return r.consumer.onGap(gaps[i])
		}
	}
	since := f.flushed
	if r.Mode == modeLatest && r.isNew() {
		since = f.slot.Confirmed
	}
	if f.lost != nil || r.isNew() {
		r.state.At, r.state.Seen, r.diverged = position{since, transaction{Commit: since}}, 0, nil
		r.state.Epoch++
	}
	for i, t := range tables {
		t.progress = r.progressOf(t, gaps[i], f.lost != nil, since)
		if was, member := r.shapes[t.given], f.publication.Members[t.OID].Version; was == nil || gaps[i] != nil {
			r.setShape(t.given, shapeOf(t.table, member))
		} else {
			r.setShape(t.given, was.next(t.table, member))
		}
	}
	r.tables, r.state.Tables = tables, map[string]*progress{}
	for _, t := range tables {
		r.state.Tables[t.given] = t.progress
	}
	maps.DeleteFunc(r.shapes, func(name string, _ *shape) bool { return r.state.Tables[name] == nil })
	r.encodedShapes = nil
	r.state.History, r.state.Publication, r.state.Slot = f.history, f.publication.Version, r.slot()
	r.state.Selection = r.selection()
	if r.bounded() {
		r.state.Slot = ""
	}
	r.accepts, r.mayDiverge = false, r.mayDiverge || r.accepts
	return nil
}

// rename moves the state of a table to the job's present name for it, if a new version spells the name differently.
func (r *reader) rename(t *followed) {
	for name, s := range r.shapes {
		if s.OID == t.OID && r.shapes[t.given] == nil && !slices.Contains(r.tableKeys, name) && !r.separate() {
			r.state.Tables[t.given] = r.state.Tables[name]
			r.setShape(t.given, s)
		}
	}
}

func (r *reader) tableGap(t *followed, f *findings) *gap {
	was := r.shapes[t.given]
	if was == nil || f.lost != nil {
		return f.lost
	}
	if g := r.rules.compare(was, t.table); g != nil {
		return g
	}
	if p := r.state.Tables[t.given]; p != nil && p.Spoiled != "" {
		return &gap{gapMisfit, p.Spoiled}
	}
	if doubted := was.doubted(t.table); r.accepts && len(doubted) > 0 {
		return attachedGap(t.table, doubted[0])
	}
	return r.memberGap(was, t.table, f.publication)
}

// progressOf returns the state with which a table continues. `accepted` is the table's gap, or nil. `moved` is set if the position is new.
func (r *reader) progressOf(t *followed, accepted *gap, moved bool, since lsn) *progress {
	p := r.state.Tables[t.given]
	if p == nil {
		p = &progress{Since: since, Uncleared: r.separate()} // the source may have given the table up before
		if r.Mode != modeLatest {
			p.Reading = &reading{}
		}
		return p
	}
	return r.consumer.resume(t, p, accepted, moved, since)
}

func (r *reader) currentLayout(ctx context.Context, t *table) (*layout, error) {
	return r.consumer.newLayout(ctx, t, slices.DeleteFunc(slices.Clone(t.Columns), func(c column) bool { return !r.rules.reads(t, c.Name) }))
}

// follow starts the slot's changes. If the slot still has the last transaction of the job, the changes start with that transaction,
// to check that the server's log is the same.
func (r *reader) follow(ctx context.Context, replication *pgconn.PgConn, s slot, mute bool) (err error) {
	epoch := r.state.Epoch
	committed := func() lsn {
		if c := r.committed.Load(); c != nil && c.epoch == epoch {
			return c.next
		}
		return 0
	}
	changes := &stream{pg: replication, received: s.Confirmed, confirmed: s.Confirmed, committed: committed, abandoned: r.watch(r.db), mute: mute}
	changes.streams = r.mayStream && !r.sawStreamedChange
	if err := changes.start(ctx, r.slot(), r.publications, max(r.state.At.Last.Commit, s.Confirmed)); err != nil {
		return err
	}
	r.stream = changes
	if s, err = r.readSlot(ctx, r.db); err != nil { // now that nobody else can move it
		return err
	}
	r.skipQuietRange(s)
	if g := r.slotGap(s); g != nil {
		return r.consumer.onGap(g)
	}
	at := r.state.At
	r.firstConfirmed, r.nextAdvance = s.Confirmed, time.Time{}
	r.decoder = &decoder{
		tables: map[uint32][]*followed{}, relations: map[uint32]*pglogrepl.RelationMessage{}, counts: map[*followed]int64{},
		at: at, expects: at.Last.Micros != 0 && s.Confirmed <= at.Last.Commit,
	}
	for _, t := range r.tables {
		r.decoder.tables[t.OID] = append(r.decoder.tables[t.OID], t)
	}
	return nil
}

// setHorizon makes chunks wait for all transactions that are open now. Some of those may lie before the position, or have changed a
// table before the table was published.
func (r *reader) setHorizon(ctx context.Context) error {
	horizon, err := r.db.horizon(ctx)
	r.horizon, r.passed = &horizon, nil
	return err
}

// diverge handles a log that differs from the one that the job has read, or that cannot be decoded. The slot shows that only after the
// reader has connected, so an acceptance is used for another connection.
func (r *reader) diverge(g *gap) error {
	if !r.mayDiverge && !r.acceptsAll {
		return r.consumer.onGap(g)
	}
	r.diverged, r.accepts = g, true
	return errDiverged
}

// warn points out settings with which the slot can harm the database (P5), and those that the user may not expect.
func (r *reader) warn(s server) {
	for _, t := range r.tables {
		r.consumer.noteTable(t.table)
	}
	if s.Unlimited {
		r.noticeOnce("slot-unlimited", fmt.Sprintf("while this job does not run, its replication slot %s retains WAL without a limit, and can fill the "+
			"database's disk; %s SELECT pg_reload_conf();", r.slot(), howToSet("max_slot_wal_keep_size", "'50GB'")))
	}
}
