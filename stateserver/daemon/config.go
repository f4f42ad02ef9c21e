// Package daemon provides one Holdfast node as a library. cmd/holdfastd wraps this package in a command line, and tests run several
// nodes in one process.
package daemon

import (
	"errors"
	"fmt"
	"log/slog"
	"strconv"
	"strings"
	"time"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/internal/config"
	"github.com/holdfast-io/holdfast/internal/flinkunits"
	"github.com/holdfast-io/holdfast/raftstore"
	"github.com/holdfast-io/holdfast/stateserver/backend"
	"github.com/holdfast-io/holdfast/stateserver/connector"
	"github.com/holdfast-io/holdfast/stateserver/output"
)

// Config holds all settings of a node.
type Config struct {
	// DataDir holds the node's identity, log and snapshots. Each node needs its own directory.
	DataDir string
	// Name is the node's name in InitialCluster and in messages.
	Name string
	// Listen is the host:port on which clients connect. Port 0 picks a free port.
	Listen string
	// ListenSocket is the path of a Unix socket for clients on this machine. If it is empty, there is no socket.
	ListenSocket string
	// Advertise is the address that is announced to clients. The default is the bound address.
	Advertise string
	// PeerListen is the host:port on which other nodes connect.
	PeerListen string
	// PeerAdvertise is the address that is announced to other nodes. The default is the bound address.
	PeerAdvertise string
	// InitialCluster lists the first members as comma-separated name=host:port pairs, using their peer addresses. If it is empty,
	// this node forms a cluster alone.
	InitialCluster string
	// Join makes a node with a new data directory wait until it is added to a running cluster.
	Join bool
	// Agent makes the node a non-voting member. Whenever the node is not a member, it asks to join at JoinAddresses, which are peer
	// addresses of some members. The node leaves the cluster when the node is closed. Agent requires Join.
	Agent         bool
	JoinAddresses []string
	// InsecureListen allows addresses other than loopback for ports without TLS.
	InsecureListen bool
	// MetricsListen is the host:port that serves /metrics, /healthz and /readyz. If it is empty, these endpoints are not served.
	MetricsListen string
	// RESTListen and ConsoleListen are the host:port addresses of the REST API and the web console. An empty address turns that
	// port off.
	RESTListen, ConsoleListen string
	// Tracing says where traces go.
	Tracing config.Tracing
	// Pprof also serves /debug/pprof/ on the metrics port.
	Pprof bool
	// TLS names the files that secure the ports.
	TLS config.TLS
	// Access says how the node authenticates its callers.
	Access config.Access
	// Backup is the schedule of backups.
	Backup config.Backup
	// AllowedRoots are URLs of the directories below which checkpoints and
	// savepoints may live.
	AllowedRoots []string
	// Connector says what the connectors may reach.
	Connector config.Connector
	// BacklogBytes is the maximum number of unpublished bytes in one sink.
	BacklogBytes int64
	// S3 configures the service behind s3:// URLs.
	S3 config.S3

	// HeartbeatInterval and SessionTimeout are sent to workers.
	HeartbeatInterval, SessionTimeout time.Duration
	// ReconnectGrace is how long the process of a broken stream may take to reconnect before the stream's subtask is reassigned.
	ReconnectGrace time.Duration
	// TakeOverTimeout is how long a new version of a program waits for the active version's final checkpoint. StandByTime is how
	// long an older version remains on standby after the last process of the newest version is gone.
	TakeOverTimeout, StandByTime time.Duration
	// DrainTimeout is how long a closing node waits for the checkpoints at which the node's subtasks move to other nodes.
	DrainTimeout time.Duration
	// ScaleUpDelay and ScaleDownDelay are how long a job waits before being rescaled, if the job's parallelism follows the number
	// of available slots.
	ScaleUpDelay, ScaleDownDelay time.Duration
	// AgentTimeout is how long an agent may be silent before the leader removes the agent. AgentTimeout also limits how long an
	// outdated agent delays a higher cluster version.
	AgentTimeout time.Duration
	// StatusInterval is how often a host reports its streams to the leader.
	StatusInterval time.Duration
	// MaxStreams bounds the streams that clients have open on the node at a time.
	MaxStreams uint32

	// StateDir is the directory whose subdirectory holdfast-state holds the state backends' files. The default is the `state`
	// directory in DataDir. The files are removed when the node starts.
	StateDir string
	// CheckpointDir is the URL of the checkpoint directory for jobs that name none; it may be empty.
	CheckpointDir string
	// SavepointDir is the URL of the savepoint directory in the node's configuration; it may be empty.
	SavepointDir string
	// KeepState is how long the state of a cancelled or failed job is kept.
	KeepState time.Duration
	// StateCacheBytes bounds the memory that each backend takes for its caches.
	StateCacheBytes int64
	// StateDiskBytes limits the files of all jobs on this node. With 0, only the reserve for the Raft log limits the files.
	StateDiskBytes int64
	// NoStandbyCopies keeps the node from downloading the files of subtasks that run elsewhere.
	NoStandbyCopies bool
	// NoHardLinks keeps the node from sharing files between its working state and a checkpoint directory.
	NoHardLinks bool
	// NoSQLWorkers keeps the node from running the operators of SQL jobs.
	NoSQLWorkers bool
	// MemoryBudget is the memory that all jobs together may use on this node. Zero means two thirds of the heap.
	MemoryBudget int64
	// SpoolBytes limits a subtask's output since its newest completed checkpoint. 0 means 64 MiB.
	SpoolBytes int64
	// SecretsDir is the directory of secret files that sink properties may refer to. It may be empty.
	SecretsDir string
	// Publish publishes the output of completed checkpoints. If it is nil, the output is published to Kafka.
	Publish output.PublishFunc
	// StateOption looks up configuration values for the backends. It may be nil.
	StateOption func(key string) string
	// Backends are the state backends that jobs may name in addition to memory. Nil means DefaultBackends.
	Backends *backend.Registry
	// Connectors are added to the built-in connectors.
	Connectors []connector.Entry

	// MaxClusterVersion caps the cluster version, so that a downgrade stays possible. Zero means the highest version that the build
	// supports.
	MaxClusterVersion uint64

	// Clock supplies the wall-clock time for display. It is called only once, at startup. The default is time.Now.
	Clock func() time.Time

	// Raft holds the timeouts of the replicated log. Its data directory, names and addresses are set from the fields above.
	Raft raftstore.Config

	Logger *slog.Logger
}

// DefaultConfig returns the configuration of a single development node that listens on loopback. docs/reference/configuration.md lists the
// defaults.
func DefaultConfig() Config { return FromSettings(config.Default().Node) }

// FromConfig builds a Config from a node's configuration file, environment and flags.
func FromConfig(c config.Config) Config {
	cfg := FromSettings(c.Node)
	cfg.AllowedRoots, cfg.CheckpointDir, cfg.SavepointDir = c.AllowedRoots(), c.Job.Checkpointing.Dir, c.Job.Checkpointing.SavepointDir
	return cfg
}

// FromSettings is like FromConfig but ignores the settings for jobs, so no checkpoint directory is allowed.
func FromSettings(n config.Node) Config {
	rc := raftstore.DefaultConfig()
	rc.HeartbeatTimeout = n.Raft.HeartbeatTimeout
	// If these two are zero, raftstore derives them from the heartbeat timeout.
	rc.ElectionTimeout, rc.LeaderLease = n.Raft.ElectionTimeout, n.Raft.LeaderLease
	rc.SnapshotThreshold, rc.SnapshotInterval = n.Raft.SnapshotThreshold, n.Raft.SnapshotInterval
	rc.TrailingLogs = n.Raft.TrailingLogs
	rc.NoFsync = n.Debug.NoFsync
	rc.LogStoreDeadline, rc.PeerTimeout = n.Raft.LogStoreDeadline, n.Raft.PeerTimeout
	return Config{
		DataDir: n.DataDir, Name: n.Name, Listen: n.Listen, ListenSocket: n.ListenSocket, Advertise: n.Advertise,
		PeerListen: n.PeerListen, PeerAdvertise: n.PeerAdvertise,
		InitialCluster: n.InitialCluster, Join: n.Joins(), Agent: n.Agent, JoinAddresses: n.JoinAddresses(), AgentTimeout: n.AgentTimeout, InsecureListen: n.InsecureListen, TLS: n.TLS, Access: n.Access, Backup: n.Backup,
		MetricsListen: n.MetricsListen, Pprof: n.Debug.Pprof,
		RESTListen: n.RESTListen, ConsoleListen: n.ConsoleListen, Tracing: n.Tracing,
		HeartbeatInterval: n.HeartbeatInterval, SessionTimeout: n.SessionTimeout,
		ReconnectGrace: n.ReconnectGrace, TakeOverTimeout: n.TakeOverTimeout, StandByTime: n.StandByTime, DrainTimeout: n.DrainTimeout, ScaleUpDelay: n.ScaleUpDelay, ScaleDownDelay: n.ScaleDownDelay, StatusInterval: 500 * time.Millisecond,
		StateDir: n.State.Directory, StateCacheBytes: int64(n.State.CacheSize), StateDiskBytes: int64(n.State.DiskMaxSize), MemoryBudget: int64(n.State.MemoryBudget), StateOption: stateOptions(n.State), KeepState: n.State.KeepEnded,
		NoStandbyCopies: n.State.Copies == 0, NoHardLinks: !n.State.HardLinks, NoSQLWorkers: !n.SQLWorkers,
		SpoolBytes: int64(n.Sink.SpoolMaxSize), SecretsDir: n.Sink.SecretsDirectory, BacklogBytes: int64(n.Sink.BacklogMaxSize), Connector: n.Connector,
		MaxClusterVersion: n.MaxClusterVersion,
		MaxStreams:        n.MaxStreams,
		S3:                n.S3,
		Raft:              rc, Logger: slog.Default(),
	}
}

// settings returns the settings that config.CheckNode validates.
func (c Config) settings() config.Node {
	return config.Node{
		DataDir: c.DataDir, Name: c.Name, Listen: c.Listen, ListenSocket: c.ListenSocket, Advertise: c.Advertise,
		PeerListen: c.PeerListen, PeerAdvertise: c.PeerAdvertise,
		InitialCluster: c.InitialCluster, Join: c.join(), Agent: c.Agent, AgentTimeout: c.AgentTimeout, InsecureListen: c.InsecureListen, TLS: c.TLS, Access: c.Access,
		RESTListen: c.RESTListen, ConsoleListen: c.ConsoleListen, Tracing: c.Tracing,
		MetricsListen:     c.MetricsListen,
		State:             c.stateSettings(),
		Sink:              config.Sink{SpoolMaxSize: flinkunits.Size(c.SpoolBytes), BacklogMaxSize: flinkunits.Size(c.BacklogBytes), SecretsDirectory: c.SecretsDir},
		Connector:         c.Connector,
		MaxClusterVersion: c.MaxClusterVersion,
		Storage:           config.Storage{AllowedRoots: strings.Join(c.AllowedRoots, ",")}, S3: c.S3,
		HeartbeatInterval: c.HeartbeatInterval, SessionTimeout: c.SessionTimeout, ReconnectGrace: c.ReconnectGrace, TakeOverTimeout: c.TakeOverTimeout, StandByTime: c.StandByTime, DrainTimeout: c.DrainTimeout, ScaleUpDelay: c.ScaleUpDelay, ScaleDownDelay: c.ScaleDownDelay, MaxStreams: c.MaxStreams,
		Raft: config.Raft{
			HeartbeatTimeout: c.Raft.HeartbeatTimeout, ElectionTimeout: c.Raft.ElectionTimeout, LeaderLease: c.Raft.LeaderLease,
		},
		Debug: config.Debug{Pprof: c.Pprof, NoFsync: c.Raft.NoFsync},
	}
}

// `join` returns the value of the `join` configuration key.
func (c Config) join() string {
	if len(c.JoinAddresses) > 0 {
		return strings.Join(c.JoinAddresses, ",")
	}
	return strconv.FormatBool(c.Join)
}

// validate checks everything that can be checked before anything is opened. It also protects callers that use this package without
// a file or flags.
func (c Config) validate() error {
	var errs []error
	for _, conflict := range config.CheckNode(c.settings()) {
		errs = append(errs, conflict)
	}
	if c.MaxClusterVersion != 0 && c.MaxClusterVersion < uint64(coordinator.ServedVersion) {
		errs = append(errs, fmt.Errorf("max-cluster-version must be at least %d, got %d", coordinator.ServedVersion, c.MaxClusterVersion))
	}
	if c.HeartbeatInterval <= 0 {
		errs = append(errs, errors.New("heartbeat-interval must be greater than 0"))
	}
	if c.Backup.Directory != "" && c.Backup.Interval <= 0 {
		errs = append(errs, errors.New("backup.interval must be greater than 0"))
	}
	return errors.Join(errs...)
}

// versions returns the cluster versions that the node says it supports.
func (c Config) versions() coordinator.Versions {
	v := coordinator.Supported()
	if c.MaxClusterVersion != 0 && c.MaxClusterVersion < uint64(v.Max) {
		v.Max = uint32(c.MaxClusterVersion)
	}
	return v
}

// explain adds the relevant configuration keys to an error from starting the node.
func (c Config) explain(err error) error {
	if errors.Is(err, raftstore.ErrClusterVersion) && c.versions() != coordinator.Supported() {
		return fmt.Errorf("max-cluster-version is set to %d, which may be too low for this cluster: %w", c.MaxClusterVersion, err)
	}
	return err
}

// initialMembers parses InitialCluster, which `validate` has checked.
func (c Config) initialMembers() []raftstore.InitialMember {
	members, _ := c.settings().Members()
	var out []raftstore.InitialMember
	for _, m := range members {
		out = append(out, raftstore.InitialMember{Name: m.Name, Address: m.Address})
	}
	return out
}
