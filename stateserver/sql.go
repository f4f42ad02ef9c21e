package stateserver

import (
	"context"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfast-io/holdfast/coordinator"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/admin"
	"github.com/holdfast-io/holdfast/stateserver/connector"
	"github.com/holdfast-io/holdfast/stateserver/link"
)

// SQL is the part of a node that plans and runs SQL jobs.
type SQL interface {
	admin.SQL
	// Run runs this node's part of the jobs until ctx ends.
	Run(ctx context.Context)
	// Status returns the state of a job's results, or nil. It must not be changed.
	Status(view *coordinator.View, jobID string) *holdfastv1.ResultStatus
	// Slot returns the replication slot of a served job, if this node has lately visited it.
	Slot(job string) (connector.Slot, bool)
	// IsDisposable reports whether the leader rebuilds a job from its database when the job's state cannot be restored.
	IsDisposable(spec *holdfastv1.JobSpec) bool
}

// Link returns the node's access to the log.
func (s *Server) Link() *link.Node { return s.node }

// Planned returns the administration of jobs whose plans this node has made.
func (s *Server) Planned() admin.Planned { return s.admin.Planned() }

func (s *Server) planner() admin.SQL {
	if s.cfg.SQL == nil {
		return withoutSQL{}
	}
	return s.cfg.SQL
}

// withoutSQL implements admin.SQL for a node without a planner.
type withoutSQL struct{}

var errWithoutSQL = status.Error(codes.Unimplemented, "this node was built without SQL")

func (withoutSQL) Submit(context.Context, *holdfastv1.SubmitSqlRequest) (*holdfastv1.SubmitSqlResponse, error) {
	return nil, errWithoutSQL
}

func (withoutSQL) SubmitProgram(context.Context, *holdfastv1.SubmitRequest) (*holdfastv1.SubmitResponse, error) {
	return nil, errWithoutSQL
}

func (withoutSQL) CheckRollback(_, _ *holdfastv1.JobSpec) error { return nil }

func (withoutSQL) Verify(context.Context, *holdfastv1.VerifySqlRequest) (*holdfastv1.VerifySqlResponse, error) {
	return nil, errWithoutSQL
}

// runSQL waits until the node has caught up, so that it starts no job that has long ended.
func (s *Server) runSQL() {
	if s.cfg.SQL == nil {
		return
	}
	select {
	case <-s.caughtUp:
		s.cfg.SQL.Run(s.ctx)
	case <-s.ctx.Done():
	}
}
