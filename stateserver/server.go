package stateserver

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/health"
	healthv1 "google.golang.org/grpc/health/grpc_health_v1"

	"github.com/holdfast-io/holdfast/coordinator/driver"
	"github.com/holdfast-io/holdfast/internal/budget"
	"github.com/holdfast-io/holdfast/internal/config"
	simplev1 "github.com/holdfast-io/holdfast/proto/holdfast/simple/v1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/raftstore"
	"github.com/holdfast-io/holdfast/stateserver/access"
	"github.com/holdfast-io/holdfast/stateserver/admin"
	"github.com/holdfast-io/holdfast/stateserver/backend"
	"github.com/holdfast-io/holdfast/stateserver/backup"
	"github.com/holdfast-io/holdfast/stateserver/connector"
	"github.com/holdfast-io/holdfast/stateserver/exchange"
	"github.com/holdfast-io/holdfast/stateserver/history"
	"github.com/holdfast-io/holdfast/stateserver/hosting"
	"github.com/holdfast-io/holdfast/stateserver/intake"
	"github.com/holdfast-io/holdfast/stateserver/jobfiles"
	"github.com/holdfast-io/holdfast/stateserver/leader"
	"github.com/holdfast-io/holdfast/stateserver/link"
	"github.com/holdfast-io/holdfast/stateserver/output"
	"github.com/holdfast-io/holdfast/stateserver/storage"
	"github.com/holdfast-io/holdfast/stateserver/stream"
	"github.com/holdfast-io/holdfast/stateserver/tracing"
)

// Config holds the settings of a Server.
type Config struct {
	// ClientAddress is the address told to clients, host:port.
	ClientAddress string
	// Credentials secure the port for clients; nil: it has no TLS.
	Credentials credentials.TransportCredentials
	// ClientCertificates: that port has authorities for the certificates of clients.
	ClientCertificates bool
	// Access says by what else the node knows its callers.
	Access config.Access
	// Backup is the schedule of backups.
	Backup config.Backup
	// HeartbeatInterval and SessionTimeout are told to operator processes.
	HeartbeatInterval, SessionTimeout time.Duration
	// ReconnectGrace is how long the process of a broken stream may take.
	ReconnectGrace time.Duration
	// TakeOverTimeout and StandByTime are those of driver.Config.
	TakeOverTimeout, StandByTime time.Duration
	// ScaleUpDelay and ScaleDownDelay are its ScaleUp and ScaleDown.
	ScaleUpDelay, ScaleDownDelay time.Duration
	// AgentTimeout is that of driver.Config.
	AgentTimeout time.Duration
	// JoinAddresses are where an agent asks to be a member: peer addresses of some.
	JoinAddresses []string
	// CheckpointDir is the URL of the checkpoint directory for jobs that name none; it may be empty.
	CheckpointDir string
	// KeepState is how long the state of a job can be had that was ended, or has failed.
	KeepState time.Duration
	// StatusInterval is how often the leader is told of this host's streams.
	StatusInterval time.Duration
	// MaxStreams bounds the streams that clients have open on this node at a
	// time.
	MaxStreams uint32
	// Storages opens the directories of checkpoints and savepoints; nil: the node
	// has none.
	Storages *storage.Registry
	// MetricsAddress is told to who asks for it; empty: there is none.
	MetricsAddress string
	// Metrics is the registry of the node's metrics. nil: they are counted and
	// shown to nobody.
	Metrics prometheus.Registerer
	// Tracing says where traces go; without an endpoint there are none.
	Tracing config.Tracing
	// Backends has the state backends beside memory. nil: none.
	Backends *backend.Registry
	// StateDir is where their working state may be on the node's disk, a directory
	// each. It is theirs alone, and removed first. StateCacheBytes bounds what each may take of memory, 0: no bound.
	StateDir        string
	StateCacheBytes int64
	// StateDiskBytes bounds the files in StateDir. 0: only the reserve for the Raft log does.
	StateDiskBytes int64
	// NoStandbyCopies keeps the node from downloading the files of subtasks that run elsewhere.
	NoStandbyCopies bool
	// Memory is what all jobs together may use here. nil: there is no limit.
	Memory *budget.Budget
	// SpoolBytes is what a subtask may have put out after the newest completed
	// checkpoint before the host holds its answers back. 0: 64 MiB.
	SpoolBytes int64
	// BacklogBytes is how much output may wait in one sink; 0 means no limit.
	BacklogBytes uint64
	// Connectors are the node's sources and sinks. Delivery is the service of the sinks that programs have.
	Connectors *connector.Table
	Delivery   simplev1.DeliveryServiceServer
	// Simple serves programs in the simple mode, with the Server as its node. nil: there is no such mode.
	Simple simplev1.SimpleServiceServer
	// Publish publishes the output of completed checkpoints. nil: into Kafka.
	Publish output.PublishFunc
	// StateOption gives the backends what the node's configuration has for them.
	StateOption func(key string) string
	// Clock is read once, as the wall clock. Default: time.Now.
	Clock  func() time.Time
	Logger *slog.Logger
}

// Server serves the clients and peers of one node. It creates the node's components and connects them.
type Server struct {
	cfg  Config
	node *link.Node
	log  *slog.Logger
	// incarnation is random: what this process has in its memory is gone when another
	// one registers.
	incarnation string

	// sessions are the operator streams of this node, which operators serves.
	sessions  *stream.Sessions
	operators *stream.Service
	// directories are those of jobs in checkpoint storage, states the working states of backends on hosts.
	directories *jobfiles.Directories
	states      *hosting.States
	// spools keep output until a checkpoint has it, publishers put it into Kafka then.
	spools     *output.Spools
	publishers *output.Publishers
	// exchange moves records between subtasks.
	exchange *exchange.Exchange
	lead     *leader.Leadership
	exporter *leader.Exporter
	admin    *admin.Services
	access   *access.Guard
	backups  *backup.Schedule
	history  history.Store

	metrics  *metrics
	progress progress
	memory   memoryWatch
	disk     diskWatch
	// tracer is nil where there are no traces.
	tracer *tracing.Tracer

	// local serves what public does, to localConn.
	public, internal, local *grpc.Server
	localConn               *access.Local
	gate                    *intake.Gate
	health                  *health.Server
	ctx                     context.Context
	cancel                  context.CancelFunc
	// stopJoining ends keepJoined, for an agent that leaves.
	stopJoining context.CancelFunc
	// leaderless is since when this node has heard of no leader; nil while it
	// knows one.
	leaderless atomic.Pointer[time.Time]
	// led: it has known one since its start.
	led atomic.Bool
	// streams counts those that clients have open.
	streams atomic.Int64
	// caughtUp is closed once this node has caught up with a leader since it started.
	caughtUp chan struct{}
}

// New builds a server over a store; Serve starts it. New fails if metrics cannot be registered or StateDir cannot be used.
func New(store *raftstore.Store, cfg Config) (*Server, error) {
	ctx, cancel := context.WithCancel(context.Background())
	s := &Server{
		cfg: cfg, log: cfg.Logger, ctx: ctx, cancel: cancel,
		health: health.NewServer(), sessions: stream.NewSessions(), incarnation: link.RandomID(), metrics: newMetrics(), caughtUp: make(chan struct{}),
	}
	s.node = link.NewNode(ctx, store, link.Config{
		Clock: cfg.Clock, Resent: s.metrics.resent, Refused: func(e *holdfastv1.Error) { s.lead.Refused(e) },
	})
	s.disk.guard = s.newDiskGuard()
	err := s.openBackends()
	if err != nil {
		cancel()
		return nil, err
	}
	s.directories = jobfiles.NewDirectories(cfg.Storages)
	s.states = hosting.New(s.node, s.incarnation, s.disk.backends, s.directories, s.disk.guard, s.log)
	s.states.Within(cfg.Memory, cfg.StateCacheBytes)
	if s.spools, err = output.NewSpools(s.node, s.directories, s.log, output.SpoolConfig{StateDir: cfg.StateDir, Bytes: cfg.SpoolBytes, Changed: s.sessions.Notify, Disk: s.disk.guard}); err != nil {
		cancel()
		return nil, err
	}
	if s.tracer, err = tracing.New(cfg.Tracing, s.node.Name(), s.log); err != nil {
		cancel()
		return nil, err
	}
	s.publishers = output.NewPublishers(s.node, s.incarnation, s.directories, s.log, cfg.Publish, cfg.Connectors, s.tracer.Committed, cfg.Memory)
	s.exchange = exchange.New(exchange.Config{Context: ctx, NodeID: s.node.ID(), Connect: s.node.RecordsConn, Memory: cfg.Memory, Logger: s.log})
	s.lead = leader.NewLeadership(store, driver.Config{
		SessionTimeout: cfg.SessionTimeout, ReconnectGrace: cfg.ReconnectGrace, NodeSilence: 4 * cfg.StatusInterval, KeepState: cfg.KeepState,
		TakeOver: cfg.TakeOverTimeout, Unattended: cfg.StandByTime, ScaleUp: cfg.ScaleUpDelay, ScaleDown: cfg.ScaleDownDelay, AgentTimeout: cfg.AgentTimeout,
		MaxBacklogBytes: cfg.BacklogBytes,
	}, cfg.Logger, s.node.Now)
	s.exporter = leader.NewExporter(s.node, s.lead, s.directories, s.states.Source, s.publishers.DeleteTopics, s.log)
	s.admin = admin.New(s.node, admin.Config{
		States: s.states, Storages: cfg.Storages, Connectors: cfg.Connectors, Publishers: s.publishers, Limits: stream.Limits(), MetricsAddress: cfg.MetricsAddress,
		StandbySlots: s.lead.StandbySlots, Missing: s.lead.Missing, ShortOf: s.lead.ShortOf, DescribeFlow: s.lead.DescribeFlow, ProcessExited: s.sessions.ProcessExited, FindOffsets: s.sessions.FindOffsets, Inspect: s.sessions.Inspect,
		SilentAgents: s.lead.SilentAgents, Silence: s.lead.Silence,
		ListBackups: func(ctx context.Context) *holdfastv1.ListBackupsResponse { return s.backups.List(ctx) },
		KeepState:   cfg.KeepState, CheckpointDir: cfg.CheckpointDir, History: &s.history, Logger: cfg.Logger,
	})
	s.backups = backup.New(s.node, backup.Config{Settings: cfg.Backup, Storages: cfg.Storages, Jobs: s.admin.Jobs(), Leads: s.lead.Leads, Logger: cfg.Logger})
	s.operators = stream.New(s.node, s.sessions, stream.Config{
		HeartbeatInterval: cfg.HeartbeatInterval, SessionTimeout: cfg.SessionTimeout, States: s.states, Spools: s.spools, Exchange: s.exchange,
		Unfit: s.unfit, AwaitCaughtUp: s.awaitCaughtUp, FindJob: s.admin.FindJob, Logger: cfg.Logger,
	})
	if err := s.makePorts(); err != nil {
		cancel()
		return nil, err
	}
	s.health.SetServingStatus("", healthv1.HealthCheckResponse_NOT_SERVING)
	if err := s.registerMetrics(); err != nil {
		cancel()
		return nil, err
	}
	return s, nil
}

// registerMetrics shows the metrics, if there is a registry for them.
func (s *Server) registerMetrics() error {
	if s.cfg.Metrics == nil {
		return nil
	}
	for _, c := range slices.Concat(s.metrics.all, s.operators.Collectors(), s.exporter.Collectors(), s.publishers.Collectors(), s.backups.Collectors(), s.diskCollectors(), []prometheus.Collector{serverCollector{s}, flowCollector{s}, totalsCollector{s}, limitsCollector{s}, s.exchange}) {
		if err := s.cfg.Metrics.Register(c); err != nil {
			return fmt.Errorf("register metrics: %w", err)
		}
	}
	return nil
}

// Serve answers clients on the listeners and other nodes on the peer port until Close.
func (s *Server) Serve(clients ...net.Listener) {
	s.node.Go(s.node.Forward)
	s.node.Go(s.node.ForgetStrangers)
	s.node.Go(func() { s.access.Run(s.ctx) })
	s.node.Go(func() { s.lead.Run(s.ctx) })
	s.node.Go(func() { s.reportStreams(s.ctx) })
	s.node.Go(func() { s.catchUp(s.ctx) })
	s.node.Go(func() { s.register(s.ctx) })
	s.node.Go(func() { s.watchHealth(s.ctx) })
	joining, stop := context.WithCancel(s.ctx)
	s.stopJoining = stop
	if s.node.IsAgent() {
		s.node.Go(func() { s.keepJoined(joining) })
	} else {
		s.node.Go(func() { s.watchMembership(s.ctx) })
		s.node.Go(func() { s.history.Record(s.ctx, s.node, s.lead) })
		s.node.Go(func() { s.history.Follow(s.ctx, s.node) })
	}
	s.node.Go(func() { s.admin.ForgetStrangers(s.ctx) })
	s.node.Go(func() { s.states.Sweep(s.ctx) })
	if s.disk.copies != nil {
		s.node.Go(func() { s.states.KeepCopies(s.ctx, s.disk.copies, s.caughtUp, !s.cfg.NoStandbyCopies) })
	}
	s.node.Go(func() { s.sweepExchange(s.ctx) })
	s.node.Go(func() { s.watchMemory(s.ctx) })
	s.node.Go(func() { s.watchDisk(s.ctx) })
	s.node.Go(func() { s.exporter.Run(s.ctx) })
	s.node.Go(func() { s.publishers.Run(s.ctx) })
	s.node.Go(func() { s.tracer.Follow(s.ctx, s.node) })
	s.node.Go(func() { s.backups.Run(s.ctx) })
	s.node.Go(func() { s.serve(s.internal, s.node.PeerListener(), "peer") })
	s.node.Go(func() { s.serve(s.local, s.localConn.Listener, "local") })
	for _, lis := range clients {
		s.node.Go(func() { s.serve(s.public, lis, "client") })
	}
}

func (s *Server) serve(g *grpc.Server, lis net.Listener, port string) {
	if err := g.Serve(lis); err != nil && s.ctx.Err() == nil {
		s.log.Error("a port stopped serving", "port", port, "err", err)
	}
}

// drainLeaderless is how long a node that stops waits for a checkpoint while it knows no leader.
const drainLeaderless = 500 * time.Millisecond

// MoveAtCheckpoints asks every operator stream to move to another node, and waits until all have. A stream whose attempt would end with it
// leaves at a checkpoint, so that no record is processed again. The wait ends early when ctx ends or there is no leader.
func (s *Server) MoveAtCheckpoints(ctx context.Context) {
	s.sessions.Drain()
	tick := time.NewTicker(10 * time.Millisecond)
	defer tick.Stop()
	for s.sessions.Count() > 0 {
		if since := s.leaderless.Load(); since != nil && time.Since(*since) > drainLeaderless {
			return
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			s.log.Warn("streams have not left within drain-timeout; their subtasks continue from the newest completed checkpoint", "streams", s.sessions.Count())
			return
		}
	}
}

// Drain asks every operator stream to move to another node at once, and waits until they
// have, or until ctx ends.
func (s *Server) Drain(ctx context.Context) {
	s.sessions.GoAway()
	tick := time.NewTicker(10 * time.Millisecond)
	defer tick.Stop()
	for s.sessions.Count() > 0 {
		select {
		case <-tick.C:
		case <-ctx.Done():
			s.log.Warn("some streams remain after draining", "streams", s.sessions.Count())
			return
		}
	}
}

// Close stops serving at once.
func (s *Server) Close() {
	s.cancel()
	s.health.Shutdown()
	s.public.Stop()
	_ = s.localConn.Close() // fails only if it is closed already
	s.local.Stop()
	s.internal.Stop()
	s.node.Close()
	s.tracer.Close()
	s.states.CloseAll()
	if s.disk.copies != nil {
		s.disk.copies.Close()
	}
	s.directories.Close()
}
