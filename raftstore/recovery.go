package raftstore

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"

	"github.com/hashicorp/raft"

	"github.com/holdfast-io/holdfast/coordinator"
)

// replayBatch is how many log entries are read and applied at a time.
const replayBatch = 256

// Survival describes what a new cluster would inherit from one node of a cluster that has lost its majority.
type Survival struct {
	// Index and Term identify the last entry of the node's log.
	Index, Term uint64
	// Lost lists the other voters that do not answer, and Answering lists those that do.
	Lost, Answering []Member
	// State is a private copy of the state after the last entry.
	State *coordinator.Machine
}

// Survival reads this node's whole log, and asks the other voters whether they are there. It changes nothing.
//
// # Errors
//
// It returns ErrHasMajority if the cluster can continue without a recovery, and ErrNotMember if this node is not a voter.
func (n *Node) Survival(ctx context.Context) (Survival, error) {
	s, err := n.countVoters(ctx)
	if err != nil {
		return s, err
	}
	r, err := replay(n.snaps, n.log, n.ClusterID(), n.cfg)
	if err != nil {
		return s, err
	}
	s.Index, s.Term, s.State = r.index, r.term, r.fsm.machine
	return s, nil
}

// countVoters finds out which voters answer, and fails unless this node is a voter of a cluster without a majority (rule D1).
func (n *Node) countVoters(ctx context.Context) (s Survival, err error) {
	if own, ok := n.member(n.ID()); !ok || own.Suffrage != raft.Voter || n.Membership() != IsMember {
		return s, fmt.Errorf("%w: %s is not a voter", ErrNotMember, n.Name())
	}
	up := n.responding(ctx, n.voters())
	if q := quorumOf(n.Members(), up); q.Spare >= 0 {
		return s, fmt.Errorf("%w: %d of %d voters answer %s", ErrHasMajority, q.Up, q.Voters, n.Name())
	}
	if n.keepsLeader(ctx) {
		return s, fmt.Errorf("%w: %s knows a leader", ErrHasMajority, n.Name())
	}
	for _, m := range n.voters() {
		switch {
		case m.ID == n.ID():
		case up[m.ID]:
			s.Answering = append(s.Answering, m)
		default:
			s.Lost = append(s.Lost, m)
		}
	}
	return s, nil
}

// keepsLeader reports whether this node knows a leader, even after the time in which a leader without a majority steps down.
func (n *Node) keepsLeader(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, helloLimit+3*n.cfg.HeartbeatTimeout)
	defer cancel()
	changes, stop := n.LeaderChanges()
	defer stop()
	for {
		select {
		case <-changes:
		case <-ctx.Done():
			return true
		}
		if _, _, known := n.Leader(); !known {
			return false
		}
	}
}

// BeginRecovery records on disk that this node replaces its cluster with a new one, of which it is the only member. The decision is
// final. From now on the node tells the other members to stop, and the next [Open] of the data directory creates the new cluster.
// `upToDate` lists the ids of the jobs that have no checkpoint beyond this node's log.
//
// # Errors
//
// It returns the errors of [Node.Survival].
func (n *Node) BeginRecovery(ctx context.Context, upToDate ...string) error {
	if _, err := n.countVoters(ctx); err != nil {
		return err
	}
	err := n.self.update(func(r *identityRecord) {
		if r.Survivor == nil {
			r.Survivor = &initialRecord{Name: n.Name(), Address: n.Address()}
			r.UpToDate = upToDate
			r.Replaces = append(slices.Clone(r.Replaces), r.ClusterID)
		}
	})
	if err != nil {
		return err
	}
	n.recoverOnce.Do(func() { close(n.recovering) })
	return nil
}

// Recovering returns a channel that is closed after [Node.BeginRecovery]. The node's owner must then close the node and open it again.
func (n *Node) Recovering() <-chan struct{} { return n.recovering }

// finishRecovery turns the directory of a survivor into that of a new cluster. It does nothing to any other directory. Every step can
// be repeated after a crash (rule D3).
func (d *dataDir) finishRecovery(cfg Config) error {
	rec, err := d.loadIdentity()
	if err != nil {
		return err
	}
	if rec.Survivor != nil && rec.ReplacedBy == "" {
		if rec, err = d.becomeNewCluster(rec, cfg); err != nil {
			return fmt.Errorf("raftstore: recover cluster %s: %w", rec.ClusterID, err)
		}
	}
	if len(rec.Replaces) == 0 || rec.StoreMade {
		return nil
	}
	// The new node has no log yet, so these files are the old node's.
	return errors.Join(os.RemoveAll(d.file(storeFile)), os.RemoveAll(d.file(snapshotsDir)))
}

// becomeNewCluster writes the state at the end of the log as a seed, and then gives the directory a new identity.
func (d *dataDir) becomeNewCluster(old identityRecord, cfg Config) (identityRecord, error) {
	r, err := d.replay(old.ClusterID, cfg)
	if err != nil {
		return old, err
	}
	seed := &seedRecord{ClusterID: old.ClusterID, SnapshotIndex: r.index, Index: r.index + refoundStep, Term: r.term + 1}
	if err := r.fsm.writeSeed(d, seed, old.UpToDate); err != nil {
		return old, err
	}
	self := *old.Survivor
	self.ID = newNodeID()
	members := []initialRecord{self}
	rec := identityRecord{
		NodeID: self.ID, ClusterID: clusterIDOf(members), Initial: members, Seed: seed, Replaces: old.Replaces, ClusterVersion: old.ClusterVersion,
	}
	if err := d.saveIdentity(rec); err != nil {
		return old, err
	}
	cfg.Logger.Warn("this node has recovered its cluster, and is the only member of a new one; add nodes with `holdfast cluster add`",
		"lost_cluster", old.ClusterID, "last_index", r.index, "cluster", rec.ClusterID)
	return rec, nil
}

// replayed is the state after the last entry of a log.
type replayed struct {
	fsm         *fsm
	index, term uint64
}

// replay reads the log of a node that is not running.
func (d *dataDir) replay(clusterID string, cfg Config) (r replayed, err error) {
	snaps, err := raft.NewFileSnapshotStoreWithLogger(d.path, retainedSnapshots, newHclog(cfg.Logger))
	if err != nil {
		return r, err
	}
	store, err := openLogStore(d.file(storeFile), cfg, cfg.Exit)
	if err != nil {
		return r, err
	}
	defer func() { err = errors.Join(err, store.close()) }()
	return replay(snaps, store, clusterID, cfg)
}

// replay builds a state from the newest usable snapshot and all entries after it, whether or not the node knows them to be committed
// (rule D2).
func replay(snaps raft.SnapshotStore, log raft.LogStore, clusterID string, cfg Config) (replayed, error) {
	r := replayed{fsm: newFSM()}
	s := &shell{sm: r.fsm, clusterID: func() string { return clusterID }, logger: cfg.Logger, exit: func(string) {}, saveVersion: func(uint32) error { return nil }}
	if err := r.loadSnapshot(s, snaps); err != nil {
		return r, err
	}
	last, err := log.LastIndex()
	if err != nil {
		return r, err
	}
	for r.index < last {
		batch := make([]*raft.Log, min(replayBatch, last-r.index))
		for i := range batch {
			batch[i] = &raft.Log{}
			if err := log.GetLog(r.index+1, batch[i]); err != nil {
				return r, fmt.Errorf("read log entry %d: %w", r.index+1, err)
			}
			r.index, r.term = batch[i].Index, batch[i].Term
		}
		if err := s.applyAll(batch, make([]any, len(batch))); err != nil {
			return r, err
		}
	}
	return r, nil
}

// loadSnapshot loads the newest snapshot that can be read, as Raft does at a start. A node may have none.
func (r *replayed) loadSnapshot(s *shell, snaps raft.SnapshotStore) error {
	list, err := snaps.List()
	if err != nil {
		return fmt.Errorf("list snapshots: %w", err)
	}
	var errs []error
	for _, meta := range list {
		_, file, err := snaps.Open(meta.ID)
		if err == nil {
			_, err = s.restore(file)
			_ = file.Close() // it was only read
		}
		if err == nil {
			r.index, r.term = meta.Index, meta.Term
			return nil
		}
		errs = append(errs, fmt.Errorf("snapshot %s: %w", meta.ID, err))
	}
	return errors.Join(errs...)
}
