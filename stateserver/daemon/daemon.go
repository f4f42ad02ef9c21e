package daemon

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/holdfast-io/holdfast/internal/budget"
	"github.com/holdfast-io/holdfast/raftstore"
	"github.com/holdfast-io/holdfast/stateserver"
	"github.com/holdfast-io/holdfast/stateserver/connector"
	"github.com/holdfast-io/holdfast/stateserver/connector/program"
	"github.com/holdfast-io/holdfast/stateserver/runner"
	"github.com/holdfast-io/holdfast/stateserver/sqljob"
	"github.com/holdfast-io/holdfast/stateserver/storage"
	"github.com/holdfast-io/holdfast/stateserver/storage/schemes"
)

// stopStep is the timeout of each shutdown step that only waits for other nodes to answer.
const stopStep = 5 * time.Second

// answerTime is how long a node keeps serving after it has agreed to a recovery, so that its answer reaches the caller.
const answerTime = 200 * time.Millisecond

// Daemon is a running node.
type Daemon struct {
	cfg    Config
	store  *raftstore.Store
	server *stateserver.Server
	client net.Addr
	// `metrics` is nil if the node has no metrics port.
	metrics  *httpPort
	registry *prometheus.Registry
	web      *webPorts
	// stateLock keeps other nodes out of the directory for working state.
	stateLock *os.File
	notices   notices
}

// daemonFile is the file that tells tools which node is running on a data directory. It is separate from node.json, the identity
// file, which only raftstore may change.
const daemonFile = "daemon.json"

// nodeFile is the content of daemonFile.
type nodeFile struct {
	NodeID        string `json:"node_id"`
	Name          string `json:"name"`
	PID           int    `json:"pid"`
	ClientAddress string `json:"client_address"`
	PeerAddress   string `json:"peer_address"`
	// MetricsAddress is empty if the node has no metrics port.
	MetricsAddress string `json:"metrics_address,omitempty"`
	// RESTAddress and ConsoleAddress are empty if those ports are off.
	RESTAddress    string `json:"rest_address,omitempty"`
	ConsoleAddress string `json:"console_address,omitempty"`
}

// Start starts a node. It binds the ports first, so that a port in use is reported before the log is touched. It returns when the node belongs
// to a cluster and answers calls; a leader need not be known yet.
func Start(ctx context.Context, cfg Config) (*Daemon, error) {
	if err := cfg.validate(); err != nil {
		return nil, err
	}
	storages, err := schemes.New(schemes.Config{AllowedRoots: cfg.AllowedRoots, S3: cfg.S3, NoFsync: cfg.Raft.NoFsync})
	if err != nil {
		return nil, err
	}
	clients, err := listenClients(cfg)
	if err != nil {
		return nil, err
	}
	web, err := listenWeb(cfg)
	if err != nil {
		return nil, errors.Join(err, closeAll(clients))
	}
	registry := newRegistry()
	metrics, err := listenHTTP(cfg, registry)
	if err != nil {
		web.close()
		return nil, errors.Join(err, closeAll(clients))
	}
	d, err := start(ctx, cfg, clients, web, metrics, registry, storages)
	if err != nil {
		web.close()
		metrics.close()
		return nil, errors.Join(err, closeAll(clients))
	}
	return d, nil
}

func start(ctx context.Context, cfg Config, clients []net.Listener, web *webPorts, metrics *httpPort, registry *prometheus.Registry, storages *storage.Registry) (*Daemon, error) {
	creds, clientTLS, err := clientCredentials(cfg)
	if err != nil {
		return nil, err
	}
	env, err := cfg.connectorEnv(storages)
	if err != nil {
		return nil, err
	}
	rc := cfg.Raft
	rc.PeerTLS, rc.GuardPeers = peerFiles(cfg.TLS.Peer), cfg.guardPeers
	rc.DataDir, rc.NodeName, rc.InitialCluster = cfg.DataDir, cfg.Name, cfg.initialMembers()
	rc.Join, rc.Agent = cfg.Join, cfg.Agent
	rc.OnWait = metrics.waits
	rc.PeerListen, rc.PeerAdvertise, rc.Logger = cfg.PeerListen, agentAddress(cfg), cfg.Logger
	rc.Versions = cfg.versions()
	rc.Metrics = registry
	store, err := raftstore.OpenStore(ctx, rc)
	if err != nil {
		return nil, cfg.explain(err)
	}
	d := &Daemon{cfg: cfg, store: store, client: clients[0].Addr(), metrics: metrics, registry: registry, web: web}
	d.notices = notices{store: store, storages: storages, defaultDir: cfg.CheckpointDir, log: cfg.Logger}
	if err := d.notices.atStart(ctx); err != nil {
		return nil, errors.Join(err, store.Close())
	}
	if cfg.Backends == nil {
		if cfg.Backends, err = DefaultBackends(); err != nil {
			return nil, errors.Join(err, store.Close())
		}
	}
	delivery := program.NewSink(func(ctx context.Context, job, uid string) { d.server.ClaimSinks(ctx, job, uid) })
	connectors, err := newConnectors(env, delivery, cfg.Connectors...)
	if err != nil {
		return nil, errors.Join(err, store.Close())
	}
	memory := budget.New(cfg.Name, cfg.memoryBudget())
	if d.stateLock, err = lockStateDir(cfg.stateDir()); err != nil {
		return nil, errors.Join(err, store.Close())
	}
	d.server, err = stateserver.New(store, stateserver.Config{
		Memory:        memory,
		ClientAddress: d.ClientAddress(), Credentials: creds, HeartbeatInterval: cfg.HeartbeatInterval, SessionTimeout: cfg.SessionTimeout,
		ReconnectGrace: cfg.ReconnectGrace, TakeOverTimeout: cfg.TakeOverTimeout, StandByTime: cfg.StandByTime, ScaleUpDelay: cfg.ScaleUpDelay, ScaleDownDelay: cfg.ScaleDownDelay, AgentTimeout: cfg.AgentTimeout, JoinAddresses: cfg.JoinAddresses, Clock: cfg.Clock, StatusInterval: cfg.StatusInterval, MaxStreams: cfg.MaxStreams, Logger: cfg.Logger,
		MetricsAddress: d.MetricsAddress(), Metrics: registry, Tracing: cfg.Tracing,
		Backends: cfg.Backends, StateDir: cfg.stateDir(), StateCacheBytes: cfg.StateCacheBytes, StateDiskBytes: cfg.StateDiskBytes, StateOption: cfg.StateOption, Storages: storages, KeepState: cfg.KeepState,
		NoStandbyCopies: cfg.NoStandbyCopies, NoHardLinks: cfg.NoHardLinks, CheckpointDir: cfg.CheckpointDir, SavepointDir: cfg.SavepointDir,
		Backup: cfg.Backup, Access: cfg.Access, ClientCertificates: cfg.TLS.Client.CAFile != "", Certificates: inUse(clientTLS, store.PeerTLS()),
		SpoolBytes: cfg.SpoolBytes, BacklogBytes: uint64(cfg.BacklogBytes), Connectors: connectors, Delivery: delivery, Publish: cfg.Publish,
		SQL: sqljob.New(sqljob.Config{Node: func() sqljob.Node { return d.server }, NoWorkers: cfg.NoSQLWorkers, Logger: cfg.Logger}),
		Simple: runner.New(runner.Config{
			Node: func() runner.Node { return d.server }, Memory: memory, HeartbeatInterval: cfg.HeartbeatInterval, SessionTimeout: cfg.SessionTimeout, Logger: cfg.Logger,
			FailoverTimeout: func(job string) time.Duration { return d.server.FailoverTimeout(job, false) },
			RunningSink: func(job, release string, sink connector.Spec) map[string]string {
				return d.server.RunningSink(job, release, sink)
			},
		}),
	})
	if err != nil {
		return nil, errors.Join(err, d.stateLock.Close(), store.Close())
	}
	d.server.Serve(clients...)
	if metrics != nil {
		metrics.edge.Store(d.server)
	}
	if err := d.writeNodeFile(); err != nil {
		return nil, errors.Join(err, d.Close())
	}
	if err := web.serve(cfg, d.server); err != nil {
		return nil, errors.Join(err, d.Close())
	}
	return d, nil
}

// ClientAddress returns the address that clients are sent to.
func (d *Daemon) ClientAddress() string {
	if d.cfg.Advertise != "" {
		return d.cfg.Advertise
	}
	return reachable(raftstore.BoundAddress(d.cfg.Listen, d.client), d.PeerAddress)
}

// PeerAddress returns the address that this node advertises to other nodes.
func (d *Daemon) PeerAddress() string { return d.store.Address() }

// MetricsAddress returns the address that serves metrics and health, or "" if there is none.
func (d *Daemon) MetricsAddress() string { return reachable(d.metrics.address(), d.PeerAddress) }

// NodeID returns the node's identity.
func (d *Daemon) NodeID() string { return d.store.ID() }

// IsLeader reports whether the node is currently the leader.
func (d *Daemon) IsLeader() bool { return d.store.IsLeader() }

// Snapshot takes a snapshot of the log now.
func (d *Daemon) Snapshot() error { return d.store.Snapshot() }

// Close drains the node: it hands over leadership, moves the workers away, and then stops. Leadership is handed over first so that
// other nodes can reach the next leader while this node still answers, and so that workers resume under a leader that is not about
// to stop.
func (d *Daemon) Close() error {
	within := func(limit time.Duration, step func(context.Context)) {
		ctx, cancel := context.WithTimeout(context.Background(), limit)
		defer cancel()
		step(ctx)
	}
	if len(d.store.Members()) > 1 {
		within(stopStep, d.store.HandOff)
		within(d.cfg.DrainTimeout, d.server.MoveAtCheckpoints)
		within(stopStep, d.server.Drain)
	}
	if d.cfg.Agent {
		within(stopStep, d.server.Leave)
	}
	d.web.close()
	d.server.Close()
	_ = d.stateLock.Close()
	d.metrics.close()
	return d.store.Close()
}

// Kill stops the node abruptly, as a crash would, but leaves the process running.
func (d *Daemon) Kill() {
	d.store.Kill()
	d.web.close()
	d.server.Close()
	_ = d.stateLock.Close()
	d.metrics.close()
}

func (d *Daemon) writeNodeFile() error {
	b, err := json.Marshal(nodeFile{
		NodeID: d.NodeID(), Name: d.cfg.Name, PID: os.Getpid(), ClientAddress: d.ClientAddress(), PeerAddress: d.PeerAddress(),
		MetricsAddress: d.MetricsAddress(), RESTAddress: d.RESTAddress(), ConsoleAddress: d.ConsoleAddress(),
	})
	if err != nil {
		return err
	}
	path := filepath.Join(d.cfg.DataDir, daemonFile)
	tmp := path + ".tmp"
	if err := os.WriteFile(tmp, append(b, '\n'), 0o644); err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}
	if err := os.Rename(tmp, path); err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}
	return nil
}

// Run runs a node until ctx ends, then drains the node. A node that has agreed to recover its cluster is restarted in this process.
func Run(ctx context.Context, cfg Config) error {
	for {
		d, err := Start(ctx, cfg)
		if err != nil {
			return err
		}
		d.announce()
		d.wait(ctx)
		if err := d.Close(); err != nil || ctx.Err() != nil {
			return err
		}
	}
}

// wait returns when ctx has ended, or when the node must restart for a recovery.
func (d *Daemon) wait(ctx context.Context) {
	watching, stop := context.WithCancel(ctx)
	defer stop()
	go d.notices.watch(watching)
	select {
	case <-ctx.Done():
		d.cfg.Logger.Info("draining")
	case <-d.store.Recovering():
		d.cfg.Logger.Warn("this node restarts to recover its cluster", "cluster", d.store.ClusterID())
		time.Sleep(answerTime)
	}
}

// announce logs how the node can be reached, and what is unusual about it.
func (d *Daemon) announce() {
	cfg := d.cfg
	d.warnOfAddress()
	d.warnOfLoopback()
	membership := d.store.Membership()
	if membership != raftstore.WasRemoved { // the server itself logs that a removed node serves nobody
		cfg.Logger.Info("node is up", "name", cfg.Name, "node", d.NodeID(), "peer", d.PeerAddress(), "data_dir", cfg.DataDir)
	}
	if a := d.MetricsAddress(); a != "" {
		cfg.Logger.Info("metrics are at http://" + a + "/metrics")
	}
	d.tellWeb()
	if cfg.Raft.NoFsync {
		cfg.Logger.Warn("debug.no-fsync is set: what is acknowledged can be lost when the machine crashes; for tests and benchmarks only")
	}
	switch membership {
	case raftstore.IsWaiting:
		if cfg.Agent {
			cfg.Logger.Info("this agent joins a cluster", "at", strings.Join(cfg.JoinAddresses, ","), "connect", "HOLDFAST_ADDRESS="+d.ClientAddress())
			break
		}
		cfg.Logger.Info("this node waits to be added; on a member of the cluster: holdfast cluster add " + d.PeerAddress())
	case raftstore.IsMember:
		cfg.Logger.Info("connect with HOLDFAST_ADDRESS=" + d.ClientAddress())
	}
}

// NewLogger makes the logger of a node.
func NewLogger(w *os.File, level, format string) (*slog.Logger, error) {
	var l slog.Level
	if err := l.UnmarshalText([]byte(level)); err != nil {
		return nil, fmt.Errorf("unknown log level %q: use debug, info, warn or error", level)
	}
	opts := &slog.HandlerOptions{Level: l}
	switch format {
	case "text":
		return slog.New(slog.NewTextHandler(w, opts)), nil
	case "json":
		return slog.New(slog.NewJSONHandler(w, opts)), nil
	}
	return nil, fmt.Errorf("unknown log format %q: use text or json", format)
}
