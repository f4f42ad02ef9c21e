package capture

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/jackc/pglogrepl"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/holdfast-io/holdfast/internal/backoff"
	"github.com/holdfast-io/holdfast/internal/lists"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/pgquery"
)

// Followed is a table that a reader reads.
type Followed struct {
	*Table
	*Progress
	// Given is the job's name for the table.
	Given string
	// Current is the layout of the table's rows now. `logged` is the layout of the changes that follow the description Relation.
	Current, logged *Layout
	Relation        *pglogrepl.RelationMessage
	// Lock is nil unless a separate source has passed over the table's reading.
	Lock      *Lock
	chunkRows int
	// newPartitions is indexed by OID.
	newPartitions map[uint32]*newPartition
}

// findings holds what a reader has learned from the server when it connects.
type findings struct {
	server      Server
	tables      []*Table
	publication publication
	history     history
	slot        slot
	flushed     LSN
	// `lost` is the gap that concerns all tables, or nil.
	lost *Gap
	// `fingerprints` has an element for each table of a bounded source.
	fingerprints []string
}

// connect checks the server against the state, and starts the slot's changes at the position. It begins a new position for a new job,
// and after a gap that the user has accepted.
func (r *Reader) connect(ctx context.Context) (err error) {
	var f findings
	r.accepts = r.accepts || r.Heals
	if r.DB, err = r.Dial(ctx); err != nil {
		return err
	}
	if f.server, err = r.CheckServer(ctx, r.DB); err != nil {
		return err
	}
	if f.tables, err = r.describeTables(ctx); err != nil {
		return err
	}
	if err = r.consumer.CheckDefinitions(ctx, f.tables); err != nil {
		return err
	}
	if r.bounded() {
		if f.fingerprints, err = r.freeze(ctx, f.tables); err != nil {
			return err
		}
		return r.adopt(ctx, &f)
	}
	replication, err := r.DialReplication(ctx)
	if err != nil {
		return err
	}
	if err = r.inspect(ctx, replication, &f); err == nil {
		err = r.adopt(ctx, &f)
	}
	if err == nil {
		r.publications = f.publication.names
		r.mayStream = r.Streams && f.server.Version >= firstStreamingVersion
		err = r.follow(ctx, replication, f.slot, f.server.AnyStandby)
	}
	if err == nil && (r.UnreadTable() != nil || r.mayHaveDepartures()) {
		err = r.setHorizon(ctx)
	}
	if r.stream == nil {
		pgquery.HangUp(replication)
	}
	r.warn(f.server)
	return err
}

// inspect completes the findings, and prepares the publication and the slot.
func (r *Reader) inspect(ctx context.Context, replication *pgconn.PgConn, f *findings) error {
	ctx, cancel := context.WithTimeout(ctx, QueryTimeout)
	defer cancel()
	system, err := pglogrepl.IdentifySystem(ctx, replication)
	if err != nil {
		return err
	}
	f.history, f.flushed = history{system.SystemID, system.Timeline, f.server.Database}, LSN(system.XLogPos)
	if f.slot, err = r.freeSlot(ctx); err != nil {
		return err
	}
	if err := r.prunePublications(ctx, f.tables); err != nil {
		return err
	}
	f.publication, err = r.eachPublication(f.tables, func(p share) (publication, error) { return p.ensurePublication(ctx, r.DB, f.server, p.tables) })
	if err == nil {
		err = r.leaveSweeper(ctx)
	}
	if err != nil {
		return err
	}
	if f.lost, err = r.lostChanges(ctx, replication, f); err != nil {
		return err
	}
	if f.lost != nil && !r.accepts {
		return r.consumer.OnGap(f.lost)
	}
	if f.lost != nil || r.IsNew() {
		if err := r.prepareSlot(ctx, replication, f); err != nil {
			return err
		}
	}
	f.flushed, err = r.DB.flushed(ctx)
	return err
}

// Described returns the present description of each table.
func (r *Reader) Described() []*Table {
	return lists.Map(r.Tables, func(t *Followed) *Table { return t.Table })
}

// IsNew reports whether the source has no position yet.
func (r *Reader) IsNew() bool { return len(r.Stored.Tables) == 0 }

// lostChanges returns the gap that concerns all tables, or nil.
func (r *Reader) lostChanges(ctx context.Context, replication *pgconn.PgConn, f *findings) (*Gap, error) {
	switch {
	case r.IsNew():
		return nil, nil
	case r.Stored.Slot != r.slot():
		return GapOf(gapOtherSlot, "the job's state comes from another job, cluster or mode, or from another slot than %s, so the changes since then are missing", r.slot()), nil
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

func (r *Reader) publicationGap(p publication) *Gap {
	if p.Version == r.Stored.Publication {
		return nil
	}
	return GapOf(gapPublication, "the publication %s was dropped, replaced or altered, so changes may not have been published", pgquery.Quote(r.publication()))
}

// memberGap returns a gap if a table has not been in the publication all the time.
func (r *Reader) memberGap(was *Shape, t *Table, p publication) *Gap {
	if m, published := p.Members[t.OID]; r.bounded() || published && m.Version == was.Member {
		return nil
	}
	return GapOf(gapPublication, "the table %s was removed from the publication %s, or added again, so changes may not have been published", t.Name, pgquery.Quote(r.publication()))
}

// prepareSlot makes the slot ready for a new position. A usable slot is kept, so that a zombie without state cannot take it from its
// successor. Transactions from before the publication must end first, because the server cannot decode them.
func (r *Reader) prepareSlot(ctx context.Context, replication *pgconn.PgConn, f *findings) (err error) {
	if r.Slot != "" {
		if err := r.checkGivenSlot(f.slot); err != nil {
			return err
		}
	}
	if err := r.awaitOlderTransactions(ctx); err != nil {
		return err
	}
	stuck := f.slot.Confirmed > f.flushed || f.lost != nil && f.lost.Kind == gapUndecodable // the slot would have to read the damaged log
	if !f.slot.usable() || r.Slot == "" && stuck || r.hasTemporarySlot() {
		f.slot, err = r.createSlot(ctx, replication, f.server.Version, f.slot)
	}
	return err
}

// awaitOlderTransactions returns nil once the transactions have ended that were open at its first call.
func (r *Reader) awaitOlderTransactions(ctx context.Context) error {
	if r.firstHorizon == nil {
		horizon, err := r.DB.horizon(ctx)
		if err != nil {
			return err
		}
		r.firstHorizon = &horizon
	}
	for pauses, tries := backoff.New(5*time.Millisecond, 200*time.Millisecond), 0; ; tries++ {
		var seen Snapshot
		switch err := r.DB.Get(ctx, &seen, SnapshotQuery); {
		case err != nil || !seen.Min.Precedes(*r.firstHorizon):
			r.firstHorizon = nil
			return err
		case tries == 10:
			return Waiting(olderTransaction(seen.Min))
		}
		if err := pauses.Wait(ctx); err != nil {
			return err
		}
	}
}

// `adopt` brings the state in line with the findings. It changes the state only if every gap is accepted.
func (r *Reader) adopt(ctx context.Context, f *findings) (err error) {
	gaps, tables := make([]*Gap, len(f.tables)), make([]*Followed, len(f.tables))
	for i, t := range f.tables {
		tables[i] = &Followed{Table: t, Given: r.TableKeys[i], chunkRows: firstChunkRows}
		if tables[i].Current, err = r.currentLayout(ctx, t); err != nil {
			return err
		}
		r.rename(tables[i])
		gaps[i] = r.tableGap(tables[i], f)
		if gaps[i] == nil && r.bounded() {
			gaps[i] = r.snapshotGap(tables[i], f.fingerprints[i])
		}
		if gaps[i] != nil && !r.accepts {
			return r.consumer.OnGap(gaps[i])
		}
	}
	since := f.flushed
	if r.Mode == modeLatest && r.IsNew() {
		since = f.slot.Confirmed
	}
	if f.lost != nil || r.IsNew() {
		r.Stored.At, r.Stored.Seen, r.diverged = position{since, transaction{Commit: since}}, 0, nil
		r.Stored.Epoch++
	}
	for i, t := range tables {
		t.Progress = r.progressOf(t, gaps[i], f.lost != nil, since)
		if t.Reading != nil && r.bounded() {
			t.Reading.Fingerprint = f.fingerprints[i]
		}
		if was, member := r.shapes[t.Given], f.publication.Members[t.OID].Version; was == nil || gaps[i] != nil {
			r.setShape(t.Given, shapeOf(t.Table, member))
		} else {
			r.setShape(t.Given, was.next(t.Table, member))
		}
	}
	r.Tables, r.Stored.Tables = tables, map[string]*Progress{}
	for _, t := range tables {
		r.Stored.Tables[t.Given] = t.Progress
	}
	maps.DeleteFunc(r.shapes, func(name string, _ *Shape) bool { return r.Stored.Tables[name] == nil })
	r.encodedShapes = nil
	r.Stored.History, r.Stored.Publication, r.Stored.Slot = f.history, f.publication.Version, r.slot()
	r.Stored.Selection = r.selection()
	if r.bounded() {
		r.Stored.Slot = ""
	}
	r.accepts, r.mayDiverge = false, r.mayDiverge || r.accepts
	return nil
}

// rename moves the state of a table to the job's present name for it, if a new version spells the name differently.
func (r *Reader) rename(t *Followed) {
	for name, s := range r.shapes {
		if s.OID == t.OID && r.shapes[t.Given] == nil && !slices.Contains(r.TableKeys, name) && !r.Separate {
			r.Stored.Tables[t.Given] = r.Stored.Tables[name]
			r.setShape(t.Given, s)
		}
	}
}

func (r *Reader) tableGap(t *Followed, f *findings) *Gap {
	was := r.shapes[t.Given]
	if was == nil || f.lost != nil {
		return f.lost
	}
	if g := r.Rules.Compare(was, t.Table); g != nil {
		return g
	}
	if p := r.Stored.Tables[t.Given]; p != nil && p.Spoiled != "" {
		return &Gap{gapMisfit, p.Spoiled}
	}
	if doubted := was.doubted(t.Table); r.accepts && len(doubted) > 0 {
		return AttachedGap(t.Table, doubted[0])
	}
	return r.memberGap(was, t.Table, f.publication)
}

// progressOf returns the state with which a table continues. `accepted` is the table's gap, or nil. `moved` is set if the position is new.
func (r *Reader) progressOf(t *Followed, accepted *Gap, moved bool, since LSN) *Progress {
	p := r.Stored.Tables[t.Given]
	if p == nil {
		p = &Progress{Since: since, Uncleared: r.Separate} // the source may have given the table up before
		if r.Mode != modeLatest {
			p.Reading = &Reading{}
		}
		return p
	}
	return r.consumer.Resume(t, p, accepted, moved, since)
}

func (r *Reader) currentLayout(ctx context.Context, t *Table) (*Layout, error) {
	return r.consumer.NewLayout(ctx, t, slices.DeleteFunc(slices.Clone(t.Columns), func(c Column) bool { return !r.Rules.Reads(t, c.Name) }))
}

// follow starts the slot's changes. If the slot still has the last transaction of the job, the changes start with that transaction,
// to check that the server's log is the same.
func (r *Reader) follow(ctx context.Context, replication *pgconn.PgConn, s slot, mute bool) (err error) {
	epoch := r.Stored.Epoch
	committed := func() LSN {
		if c := r.committed.Load(); c != nil && c.epoch == epoch {
			return c.next
		}
		return 0
	}
	changes := &stream{pg: replication, received: s.Confirmed, confirmed: s.Confirmed, committed: committed, abandoned: r.watch(r.DB), mute: mute}
	changes.streams = r.mayStream && !r.SawStreamedChange
	if err := changes.start(ctx, r.slot(), r.publications, max(r.Stored.At.Last.Commit, s.Confirmed)); err != nil {
		return err
	}
	r.stream = changes
	if s, err = r.readSlot(ctx, r.DB); err != nil { // now that nobody else can move it
		return err
	}
	r.skipQuietRange(s)
	if g := r.slotGap(s); g != nil {
		return r.consumer.OnGap(g)
	}
	at := r.Stored.At
	r.firstConfirmed, r.nextAdvance = s.Confirmed, time.Time{}
	r.decoder = &decoder{
		tables: map[uint32][]*Followed{}, relations: map[uint32]*pglogrepl.RelationMessage{}, counts: map[*Followed]int64{},
		at: at, expects: at.Last.Micros != 0 && s.Confirmed <= at.Last.Commit,
	}
	for _, t := range r.Tables {
		r.decoder.tables[t.OID] = append(r.decoder.tables[t.OID], t)
	}
	return nil
}

// setHorizon makes chunks wait for all transactions that are open now. Some of those may lie before the position, or have changed a
// table before the table was published.
func (r *Reader) setHorizon(ctx context.Context) error {
	horizon, err := r.DB.horizon(ctx)
	r.horizon, r.passed = &horizon, nil
	return err
}

// diverge handles a log that differs from the one that the job has read, or that cannot be decoded. The slot shows that only after the
// reader has connected, so an acceptance is used for another connection.
func (r *Reader) diverge(g *Gap) error {
	if !r.mayDiverge && !r.Heals {
		return r.consumer.OnGap(g)
	}
	r.diverged, r.accepts = g, true
	return errDiverged
}

// warn points out settings with which the slot can harm the database, and those that the user may not expect.
func (r *Reader) warn(s Server) {
	for _, t := range r.Tables {
		r.consumer.NoteTable(t.Table)
	}
	if s.Unlimited && !r.hasTemporarySlot() {
		r.noticeOnce("slot-unlimited", fmt.Sprintf("while this job does not run, its replication slot %s retains WAL without a limit, and can fill the "+
			"database's disk; %s SELECT pg_reload_conf();", r.slot(), howToSet("max_slot_wal_keep_size", "'50GB'")))
	}
}
