// Package sqljob turns scripts into jobs, and runs their operators on the nodes. internal/sql/DESIGN.md has the rules.
package sqljob

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"runtime/debug"
	"strings"
	"sync"

	"google.golang.org/grpc"
	"google.golang.org/grpc/status"

	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/internal/budget"
	"github.com/holdfast-io/holdfast/internal/sql/refusal"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/raftstore/keyed"
	"github.com/holdfast-io/holdfast/stateserver/access"
	"github.com/holdfast-io/holdfast/stateserver/admin"
	"github.com/holdfast-io/holdfast/stateserver/connector"
	"github.com/holdfast-io/holdfast/stateserver/failure"
	"github.com/holdfast-io/holdfast/stateserver/link"
)

// Node is the service's view of its node. A method acts with the permissions of the caller in ctx, if there is one.
type Node interface {
	Link() *link.Node
	Access() *access.Guard
	Memory() *budget.Budget
	Connectors() *connector.Table
	Planned() admin.Planned
	// DialFor connects to the node itself if `address` is empty, and otherwise to the node with that client address.
	DialFor(ctx context.Context, address string, opts ...grpc.DialOption) (*grpc.ClientConn, error)
	// Source returns a source of the named job, if the job may use it.
	Source(ctx context.Context, job string, spec connector.Spec) (source.Source, error)
}

// fromView answers a question about the node's present view of the cluster.
func fromView[T any](node Node, ask func(*coordinator.View) T) (answer T) {
	node.Link().Read(func(view *coordinator.View, _ *keyed.Store) { answer = ask(view) })
	return answer
}

// Config holds the service's settings.
type Config struct {
	// Node returns the node, which is created after the service.
	Node func() Node
	// NoWorkers leaves the operators to other nodes.
	NoWorkers bool
	Logger    *slog.Logger
}

// Service is the SQL of one node.
type Service struct {
	cfg Config
	// `statuses` has the *holdfastv1.ResultStatus of each supervised job, by its id.
	statuses sync.Map
	// `slots` has the visitedSlot of each served job, by its name.
	slots sync.Map
}

// New creates the service.
func New(cfg Config) *Service { return &Service{cfg: cfg} }

// refuse returns the status for an error of a script. A status stays as it is.
func refuse(err error, script string) error {
	if _, isStatus := status.FromError(err); isStatus {
		return err
	}
	text := err.Error()
	if located, ok := errors.AsType[*refusal.Error](err); ok {
		text = located.Render(script)
	}
	return failure.Status(coordinator.Failure(holdfastv1.ErrorReason_ERROR_REASON_INVALID_JOB_SPEC, strings.ToValidUTF8(text, "?"), "field", "text"))
}

// contain turns a panic into a status, if it is deferred, so that one script cannot end its node. A status has no room for the stack.
func (s *Service) contain(err *error) {
	r := recover()
	if r == nil {
		return
	}
	cmp.Or(s.cfg.Logger, slog.Default()).Error("the submission of a script has panicked", "panic", r, "stack", string(debug.Stack()))
	text := fmt.Sprintf("the script has hit a bug in Holdfast; please report it with the stack in the node's log: %v", r)
	*err = failure.Status(coordinator.Failure(holdfastv1.ErrorReason_ERROR_REASON_INTERNAL, strings.ToValidUTF8(text, "?")))
}
