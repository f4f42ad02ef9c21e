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
	// Storages opens the directories of checkpoints and savepoints; nil: this node has none.
	Storages *storage.Registry
	// Connectors validate sinks, and Publishers read their waiting output.
	Connectors *connector.Table
	Publishers *output.Publishers
	// Limits are those that operators are told.
	Limits *holdfastv1.Limits
	// MetricsAddress is told to who asks for it; empty: there is none.
	MetricsAddress string
	// StandbySlots counts the slots that wait for a job, where this node leads.
	StandbySlots func(m *coordinator.View, job string) int
	// Missing says what a job waits for that its programs have to bring, where this node leads.
	Missing func(m *coordinator.View, job string) string
	// ShortOf counts the slots that the processes of a job lack for other overrides of its parallelism, and those that it needs,
	// where this node leads.
	ShortOf func(m *coordinator.View, job string, overrides []*holdfastv1.ParallelismOverride) (missing, subtasks int)
	// DescribeFlow adds the flow through its subtasks to the description of a job, where this node leads.
	DescribeFlow func(m *coordinator.View, d *holdfastv1.JobDescription)
	// History has the last hour of each job.
	History *history.Store
	// CheckpointDir is the URL of the checkpoint directory for jobs that name none; it may be empty.
	CheckpointDir string
	// KeepState is how long the state of a job can be had that was ended, or has failed.
	KeepState time.Duration
	// FindOffsets asks a process whose stream is on this node where a source continues.
	FindOffsets func(ctx context.Context, r *internalv1.FindOffsetsRequest) (*internalv1.FindOffsetsResponse, error)
	// Inspect returns what programs have reported to this node.
	Inspect func(ctx context.Context, r *internalv1.InspectRequest) *internalv1.InspectResponse
	// SilentAgents returns those of which nothing was heard for too long, where this node leads.
	SilentAgents func(members []string) []string
	// Silence is since when nothing was heard of an agent, where this node leads.
	Silence func(id string) time.Duration
	// ListBackups tells of the schedule of backups, where this node leads.
	ListBackups func(ctx context.Context) *holdfastv1.ListBackupsResponse
	// ProcessExited takes the report that a process of operators is gone.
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

// FindJob asks the leader for the job with a name, and returns an error if there is none.
func (s *Services) FindJob(ctx context.Context, job string) (string, error) {
	return (&jobService{s: s}).find(ctx, job)
}
