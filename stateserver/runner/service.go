// Package runner is the node's side of the simple mode (docs/internals/simple-mode.md). The runner builds a job from a plan with the Go
// engine, runs the job inside the node, and calls the program to run the program's functions. DESIGN.md explains the design.
package runner

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"runtime/debug"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/internal/budget"
	"github.com/holdfast-io/holdfast/internal/engine/job"
	"github.com/holdfast-io/holdfast/internal/engine/slot"
	"github.com/holdfast-io/holdfast/internal/printable"
	simplev1 "github.com/holdfast-io/holdfast/proto/holdfast/simple/v1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/connector"
)

// Node is the runner's view of its node. Each ctx derives from the context of a program's stream, and the node acts with that
// program's permissions.
type Node interface {
	// DialFor connects to the node itself if `address` is empty, and otherwise to the operator service of the node with that client
	// address. The connection breaks when ctx ends.
	DialFor(ctx context.Context, address string, opts ...grpc.DialOption) (*grpc.ClientConn, error)
	// MayRun returns a gRPC error unless the caller may run the named job. The stream ends if the caller later loses that
	// permission.
	MayRun(ctx context.Context, job string) error
	// Source returns a source of one of the node's connectors. It returns a gRPC error if the job may not use the source's
	// locations, and an ordinary error if the specification is invalid.
	Source(ctx context.Context, job string, spec connector.Spec) (source.Source, error)
	// MayUse returns a gRPC error unless the job may use the locations in `places` and the secrets that `properties` refers to.
	MayUse(ctx context.Context, job string, properties map[string]string, places ...connector.Place) error
	// Connectors returns the node's connectors.
	Connectors() *connector.Table
}

// Config holds the runner's settings.
type Config struct {
	// Node returns the node. The function is called for each stream, because the service is created before its node.
	Node func() Node
	// Memory is the budget that is charged for working copies and answers. If it is nil, there is no limit.
	Memory *budget.Budget
	// HeartbeatInterval and SessionTimeout have the same meaning as in the full protocol.
	HeartbeatInterval, SessionTimeout time.Duration
	// FailoverTimeout returns how long a program of the named job should wait for a message, or 0 for the session timeout. It may be nil.
	FailoverTimeout func(job string) time.Duration
	// RunningSink returns the properties with which a sink runs in the named job's version of the given release. It may be nil.
	RunningSink func(job, release string, sink connector.Spec) map[string]string
	// Logger is the node's logger. Messages about a job go to the job's program instead.
	Logger *slog.Logger
}

// Service implements [simplev1.SimpleServiceServer].
type Service struct {
	simplev1.UnimplementedSimpleServiceServer
	cfg Config
}

// New creates the service.
func New(cfg Config) *Service { return &Service{cfg: cfg} }

// planTimeout is how long a stream may take to send its plan. endTimeout is how long the program may take to accept the stream's
// last message.
const planTimeout, endTimeout = 10 * time.Second, 5 * time.Second

// Run implements [simplev1.SimpleServiceServer].
func (s *Service) Run(stream grpc.BidiStreamingServer[simplev1.RunRequest, simplev1.RunResponse]) error {
	x := newSession(s.cfg, stream)
	defer x.end(errGone)
	plans, unsent := make(chan *simplev1.Plan, 1), make(chan *simplev1.Log, 1)
	go x.read(plans)
	select {
	case plan := <-plans:
		go func() { unsent <- x.speak() }()
		go s.execute(x, plan)
	case <-x.ctx.Done():
		unsent <- nil
	}
	<-x.ctx.Done()
	last, ok := errors.AsType[ending](context.Cause(x.ctx))
	if !ok {
		return statusOf(context.Cause(x.ctx))
	}
	sent := make(chan error, 1)
	go func() { sent <- x.sendLast(<-unsent, last.End) }()
	select {
	case err := <-sent:
		return err
	case <-time.After(endTimeout):
		return status.Error(codes.Unavailable, "the program does not read its stream")
	}
}

// execute runs a plan, and ends the session with the result.
func (s *Service) execute(x *session, plan *simplev1.Plan) {
	defer func() {
		if r := recover(); r != nil {
			s.cfg.Logger.Error("a plan of the simple mode made the runner panic", "panic", r, "stack", string(debug.Stack()))
			x.end(ending{&simplev1.End{ExitStatus: 1, Reason: "INTERNAL", Message: text(fmt.Sprintf("the node has hit an internal error; "+
				"its log has the details: %v", r))}})
		}
	}()
	err := run(x.working, x, plan)
	if x.working.Err() != nil && errors.Is(err, context.Canceled) {
		x.end(ending{&simplev1.End{ExitStatus: 1, Reason: "STOPPED", Message: "the program was told to stop; the job waits for another process"}})
		return
	}
	x.end(ending{endOf(err)})
}

// `ending` is the cause for ending a session with an End message. Any other cause becomes the status of the stream, and the program
// reconnects to another node.
type ending struct{ *simplev1.End }

// Error implements error.
func (e ending) Error() string { return e.GetMessage() }

// errGone ends a session whose stream has ended.
var errGone = status.Error(codes.Unavailable, "the stream of the program has ended")

func statusOf(cause error) error {
	if _, ok := status.FromError(cause); ok {
		return cause
	}
	return errGone
}

// violation returns the ending for a program that has broken a rule.
func violation(rule, format string, args ...any) ending {
	return ending{&simplev1.End{
		ExitStatus: 1, Reason: "PROTOCOL_VIOLATION", Message: text(fmt.Sprintf("the client breaks rule %s of docs/internals/simple-mode.md: %s", rule, fmt.Sprintf(format, args...))),
	}}
}

// `refusal` is the error for a plan that can never run.
type refusal struct{ error }

// Unwrap returns the underlying error, for errors.Is and errors.As.
func (r refusal) Unwrap() error { return r.error }

// endOf converts the error that a job returned into the End message for the job's program.
func endOf(err error) *simplev1.End {
	if err == nil {
		return &simplev1.End{JobStatus: "FINISHED"}
	}
	end := &simplev1.End{ExitStatus: uint32(job.ExitCode(err)), Message: text(printable.Escape(err.Error(), printable.Layout))} // programs print it
	reason, _ := slot.ReasonOf(err)
	if ended, ok := errors.AsType[*job.EndedError](err); ok {
		reason, end.JobStatus = ended.Reason.GetReason(), strings.TrimPrefix(ended.Status.String(), "JOB_STATUS_")
	} else if refused, ok := errors.AsType[*slot.FatalError](err); ok {
		reason = refused.Reason
	} else if errors.As(err, &refusal{}) {
		end.ExitStatus = job.ExitRefused
	}
	switch {
	case reason != holdfastv1.ErrorReason_ERROR_REASON_UNSPECIFIED:
		end.Reason = slot.ReasonName(reason)
	case end.ExitStatus == job.ExitRefused:
		end.Reason = "INVALID_JOB_SPEC"
	}
	return end
}

// maxText limits the length of a text in one message.
const maxText = 16 << 10

// `text` returns s in a form that a message can carry: valid UTF-8 of limited length.
func text(s string) string {
	if len(s) > maxText {
		s = s[:maxText] + " ..."
	}
	return strings.ToValidUTF8(s, "?")
}
