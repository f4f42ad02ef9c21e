package raftstore

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/raft"
)

// Node is one member of the Raft group. All methods are safe for concurrent use. After [Node.Close] the methods return ErrShutdown
// or zero values.
type Node struct {
	cfg    Config
	logger *slog.Logger

	dir       *dataDir
	self      *identity
	port      *peerPort
	store     *logStore
	log       raft.LogStore // store behind a cache
	transport *transport
	shell     *shell
	raft      *raft.Raft
	snaps     raft.SnapshotStore
	proposals *proposer
	changes   broadcast
	lull      lull
	silence   silence
	metrics   *metrics
	// `copies` maps the id of a member to the address of a second process with that id.
	copies sync.Map

	// `stalls` counts the times at which `stalled` was set.
	stalled atomic.Bool
	stalls  atomic.Uint64

	barrierTerm atomic.Uint64 // term in which a barrier was applied
	exitOnce    sync.Once
	stopOnce    sync.Once
	stopErr     error
	stopped     chan struct{}
	recoverOnce sync.Once
	recovering  chan struct{}
	// `restarted` is set if the data directory belonged to a cluster before this start.
	restarted bool
}

// retainedSnapshots is the number of log snapshots that are kept on disk.
const retainedSnapshots = 2

// Open starts the node on its data directory. With InitialCluster, Open first waits until the node has contacted all initial
// members, or ctx ends. A joining node is returned at once, so that its ID can be given to the leader; see [Node.WaitMember].
//
// # Errors
//
// Open may return ErrDataDirLocked, ErrDataDirFormat, ErrDataDirCorrupt, ErrWrongCluster, ErrInitialClusterMismatch, ErrNotMember,
// ErrBadSnapshot, ErrTimeout, ErrClusterVersion or ErrReplaced.
func Open(ctx context.Context, cfg Config, sm StateMachine) (*Node, error) {
	cfg = cfg.withDefaults()
	if err := cfg.validate(); err != nil {
		return nil, err
	}
	n := &Node{cfg: cfg, logger: cfg.Logger.With("component", "raftstore"), metrics: newMetrics(), stopped: make(chan struct{}), recovering: make(chan struct{})}
	n.shell = &shell{sm: sm, metrics: n.metrics, clusterID: func() string { return n.ClusterID() }, logger: n.logger, exit: n.exit,
		saveVersion: func(v uint32) error { return n.self.noteClusterVersion(v) }}
	if err := n.open(ctx); err != nil {
		_ = n.release()
		return nil, err
	}
	if n.restarted {
		if err := n.askWhetherReplaced(ctx); err != nil {
			n.Kill()
			return nil, err
		}
	}
	if err := register(cfg.Metrics, append(n.metrics.all, nodeCollector{n})...); err != nil {
		return nil, errors.Join(fmt.Errorf("raftstore: register metrics: %w", err), n.Close())
	}
	if n.Membership() == WasRemoved {
		// The node was removed from its cluster, so the node is not up. The node's services report that status.
		return n, nil
	}
	n.logger.Info("node is up", "node", n.ID(), "name", n.Name(), "cluster", n.ClusterID(), "peers", n.Address())
	return n, nil
}

// `open` starts the node's components in order.
func (n *Node) open(ctx context.Context) (err error) {
	if n.dir, err = openDataDir(n.cfg.DataDir); err != nil {
		return err
	}
	if err := n.dir.finishRecovery(n.cfg); err != nil {
		return err
	}
	if n.self, err = newIdentity(n.dir, n.cfg); err != nil {
		return err
	}
	n.restarted = n.ClusterID() != ""
	if n.store, err = openLogStore(n.dir.file(storeFile), n.cfg, n.exit); err != nil {
		return err
	}
	n.store.metrics = n.metrics
	if err := n.store.checkStamp(n.self); err != nil {
		return err
	}
	cache := newLogCache(n.store)
	cache.onWrite = n.lull.wrote
	n.log = cache
	if n.port, err = listenPeers(n.cfg, n.self, n.AppliedIndex, n.exit); err != nil {
		return err
	}
	n.chooseAddress(ctx)
	if err := n.ensureCluster(ctx); err != nil {
		return err
	}
	return n.startRaft()
}

func (n *Node) startRaft() error {
	if err := n.dir.removeUnfinishedSnapshots(); err != nil {
		n.logger.Warn("an unfinished snapshot could not be removed", "err", err)
	}
	snaps, err := raft.NewFileSnapshotStoreWithLogger(n.dir.path, retainedSnapshots, newHclog(n.logger))
	if err != nil {
		return fmt.Errorf("raftstore: open snapshots in %s: %w", n.dir.file(snapshotsDir), err)
	}
	n.snaps, n.transport = snaps, newTransport(n.port, n.cfg, &n.lull, &n.silence)
	watched := n.cfg
	watched.Logger = slog.New(watchedHandler{n.cfg.Logger.Handler(), &n.store.dog})
	rc := watched.raftConfig(n.ID())
	if err := n.ensureBootstrap(rc, snaps); err != nil {
		return fmt.Errorf("raftstore: bootstrap: %w", err)
	}
	if n.raft, err = newRaft(rc, n.shell, n.log, n.store, snaps, n.transport); err != nil {
		if n.shell.unsupported != nil {
			return n.shell.unsupported
		}
		return damaged(explainStart(n.dir.path, n.ClusterID(), n.shell.refused, err))
	}
	n.shell.running.Store(true)
	n.changes.observe(n.raft, func(leader raft.ServerID) {
		n.lull.end() // this also fires just before a leader steps down or shuts down
		n.metrics.sawLeader(leader)
	})
	go n.watchLeader()
	go n.watchDisk()
	go n.followAddresses()
	n.proposals = newProposer(n.cfg, n.metrics, func(data []byte) raft.ApplyFuture { return n.raft.Apply(data, 0) })
	return nil
}

// newRaft starts Raft, and turns the library's panic about a log with a hole into an error. Such a hole exists when the newest
// snapshot is refused and the log does not reach back to the previous snapshot.
func newRaft(rc *raft.Config, fsm raft.FSM, logs raft.LogStore, stable raft.StableStore, snaps raft.SnapshotStore, trans raft.Transport) (r *raft.Raft, err error) {
	defer func() {
		if p := recover(); p != nil {
			r, err = nil, fmt.Errorf("the log does not continue from any usable snapshot: %v", p)
		}
	}()
	r, err = raft.NewRaft(rc, fsm, logs, stable, snaps, trans)
	if err != nil {
		return nil, fmt.Errorf("start raft: %w", err)
	}
	return r, nil
}

// `exit` calls Config.Exit once.
func (n *Node) exit(reason string) {
	exit := n.cfg.Exit
	if n.shell.damaged.Load() {
		exit = n.cfg.exitDamaged
	}
	n.exitOnce.Do(func() { exit(reason) })
}

// Close stops the node gracefully. It refuses new proposals, hands leadership to another voter, settles open proposals, stops Raft,
// and closes the files. A step that hangs for DrainTimeout calls Exit. Further calls return the same result.
func (n *Node) Close() error {
	n.stopOnce.Do(func() {
		ctx, cancel := context.WithTimeout(context.Background(), n.cfg.DrainTimeout)
		defer cancel()
		n.HandOff(ctx)
		n.proposals.drain(ctx)
		n.stopErr = n.stop()
	})
	return n.stopErr
}

// HandOff hands over leadership, as [Node.Close] does, if this node leads and another voter can take over. Call HandOff before
// stopping other components, so that nothing waits for a leader that is about to go.
func (n *Node) HandOff(ctx context.Context) {
	if !n.IsLeader() || len(n.voters()) < 2 || n.shell.halted.Load() {
		return
	}
	if err := n.TransferLeadership(ctx, ""); err != nil && !errors.Is(err, ErrNotLeader) {
		n.logger.Warn("leadership was not handed over; the other nodes will hold an election", "err", err)
	}
}

// Kill stops the node abruptly, as much like a process crash as is possible within a process: connections are cut, leadership is
// not handed over, and open proposals end as unknown. Kill is meant for tests.
func (n *Node) Kill() {
	n.stopOnce.Do(func() {
		n.port.close()
		n.stopErr = n.stop()
	})
}

// `stop` ends everything that the method `open` started, in reverse order.
func (n *Node) stop() error {
	close(n.stopped)
	ctx, cancel := context.WithTimeout(context.Background(), n.cfg.DrainTimeout)
	defer cancel()
	done := make(chan error, 1)
	go func() { done <- n.raft.Shutdown().Error() }()
	select {
	case err := <-done:
		n.proposals.abandon()
		return errors.Join(err, n.release())
	case <-ctx.Done():
		n.proposals.abandon()
		n.exit(fmt.Sprintf("stopping has hung for %v", n.cfg.DrainTimeout))
		// The files are still in use: keep the directory locked.
		n.port.close()
		return fmt.Errorf("%w: stopping hangs", ErrTimeout)
	}
}

// `release` closes whatever is open. It also works after a start that failed halfway.
func (n *Node) release() error {
	var errs []error
	if n.transport != nil {
		errs = append(errs, n.transport.Close())
	}
	if n.port != nil {
		n.port.close()
	}
	if n.store != nil {
		errs = append(errs, n.store.close())
	}
	if n.dir != nil {
		errs = append(errs, n.dir.close())
	}
	return errors.Join(errs...)
}

// ID returns the random identity of this node, 32 hex digits.
func (n *Node) ID() string { return n.self.nodeID() }

// Restarted reports whether the data directory belonged to a cluster before this start.
func (n *Node) Restarted() bool { return n.restarted }

// Name returns the configured name, or one made from the id.
func (n *Node) Name() string { return n.self.name }

// Address returns the advertised peer address.
func (n *Node) Address() string { return n.port.addr.String() }

// ClusterID returns the id of the cluster, 32 hex digits, or an empty string
// for a node that has not been added to one yet.
func (n *Node) ClusterID() string { return n.self.clusterID() }

// PeerListener returns the listener for connections of kind rpc on the peer port, for the services between nodes. Each connection
// has passed the handshake, which proves nothing about who dialed. Closing the listener does not close the port.
func (n *Node) PeerListener() net.Listener { return n.port.rpc }

// DialPeer opens a connection of kind rpc to the member with this id, which may
// be this node.
//
// # Errors
//
// It may return ErrUnknownMember, ErrWrongNode, ErrWrongCluster, ErrShutdown, or a network error.
func (n *Node) DialPeer(ctx context.Context, id string) (net.Conn, error) {
	m, ok := n.member(id)
	if !ok {
		return nil, fmt.Errorf("%w: %s", ErrUnknownMember, id)
	}
	conn, _, err := n.port.dialMember(ctx, kindRPC, id, string(m.Address))
	return conn, err
}

// Snapshot takes a snapshot now and truncates the log. It does nothing on a node that has applied nothing yet.
func (n *Node) Snapshot() error {
	err := n.await(context.Background(), "snapshot", func() raft.Future { return n.raft.Snapshot() })
	if err == nil || errors.Is(err, raft.ErrNothingNewToSnapshot) {
		return nil
	}
	return fmt.Errorf("raftstore: take snapshot: %w", err)
}
