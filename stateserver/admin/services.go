package admin

import (
	"context"
	"log/slog"
	"time"

	"google.golang.org/grpc"

	"github.com/holdfast-io/holdfast/coordinator"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	simplev1 "github.com/holdfast-io/holdfast/proto/holdfast/simple/v1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/connector"
	"github.com/holdfast-io/holdfast/stateserver/history"
	"github.com/holdfast-io/holdfast/stateserver/hosting"
	"github.com/holdfast-io/holdfast/stateserver/link"
	"github.com/holdfast-io/holdfast/stateserver/output"
	"github.com/holdfast-io/holdfast/stateserver/query"
	"github.com/holdfast-io/holdfast/stateserver/storage"
)

// Config holds the settings and dependencies of the services.
type Config struct {
	// States are the working states of this node.
	States *hosting.States
	// Storages opens the directories of checkpoints and savepoints. It is nil if this node has no checkpoint storage.
	Storages *storage.Registry
	// Connectors validate sinks, and Publishers read the sinks' pending output.
	Connectors *connector.Table
	Publishers *output.Publishers
	// Limits holds the limits that are announced to workers.
	Limits *holdfastv1.Limits
	// MetricsAddress is the address of this node's metrics, or empty.
	MetricsAddress string
	// StandbySlots counts the free slots of a job. It works only on the leader.
	StandbySlots func(m *coordinator.View, job string) int
	// Missing describes what a job is still waiting for from its programs before it can run. It works only on the leader.
	Missing func(m *coordinator.View, job string) string
	// ShortOf returns how many slots a job's processes lack for the given parallelism overrides, and how many the job needs. It
	// works only on the leader.
	ShortOf func(m *coordinator.View, job string, overrides []*holdfastv1.ParallelismOverride) (missing, subtasks int)
	// DescribeFlow adds the throughput of subtasks to the description of a job. It works only on the leader.
	DescribeFlow func(m *coordinator.View, d *holdfastv1.JobDescription)
	// Problems returns the problems of a member, as far as this node knows them.
	Problems func(node string) []*holdfastv1.NodeProblem
	// History holds the last hour of each job's history.
	History *history.Store
	// CheckpointDir is the URL of the checkpoint directory for jobs that name none; it may be empty.
	CheckpointDir string
	// KeepState is how long the state of a cancelled or failed job is kept.
	KeepState time.Duration
	// FindOffsets looks up the offsets at which a source should continue. It asks a process that is connected to this node.
	FindOffsets func(ctx context.Context, r *internalv1.FindOffsetsRequest) (*internalv1.FindOffsetsResponse, error)
	// Inspect returns what programs have reported to this node.
	Inspect func(ctx context.Context, r *internalv1.InspectRequest) *internalv1.InspectResponse
	// SilentAgents returns the agents that have been silent for too long. It works only on the leader.
	SilentAgents func(members []string) []string
	// Silence returns how long an agent has been silent. It works only on the leader.
	Silence func(id string) time.Duration
	// ListBackups describes the scheduled backups. It works only on the leader.
	ListBackups func(ctx context.Context) *holdfastv1.ListBackupsResponse
	// SQL answers the calls that need the planner.
	SQL SQL
	// ProcessExited records that a worker process has exited.
	ProcessExited func(id string)
	Logger        *slog.Logger
}

// Services answer calls on any node. link.Node.ToLeader forwards the calls that only the leader may answer.
type Services struct {
	cfg     Config
	node    *link.Node
	states  *hosting.States
	queries *query.Service
	log     *slog.Logger
}

// New makes the services of a node.
func New(node *link.Node, cfg Config) *Services {
	return &Services{cfg: cfg, node: node, states: cfg.States, queries: query.New(node, cfg.States), log: cfg.Logger}
}

// Register adds the services to a server.
func (s *Services) Register(g grpc.ServiceRegistrar) {
	holdfastv1.RegisterJobServiceServer(g, &jobService{s: s})
	holdfastv1.RegisterStateServiceServer(g, &stateService{s: s})
	simplev1.RegisterQueryServiceServer(g, query.Typed{Service: s.queries})
	holdfastv1.RegisterClusterServiceServer(g, &clusterService{s: s})
}

// Jobs returns the job service, for calls that the leader makes itself.
func (s *Services) Jobs() holdfastv1.JobServiceServer { return &jobService{s: s} }

// FindJob asks the leader for the job with the given name, and returns an error if there is none.
func (s *Services) FindJob(ctx context.Context, job string) (string, error) {
	return (&jobService{s: s}).find(ctx, job)
}
