package job

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"

	"google.golang.org/grpc"

	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/internal/budget"
	"github.com/holdfast-io/holdfast/internal/config"
	"github.com/holdfast-io/holdfast/internal/engine/chain"
	"github.com/holdfast-io/holdfast/internal/engine/slot"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Limits on the work that one program in the simple mode can give a node.
const (
	// maxSlots is the maximum number of subtasks that a node runs for the program.
	maxSlots = 256
	// maxWorkingCopy is the largest working copy of a subtask, in bytes.
	maxWorkingCopy = 1 << 30
)

// ThisNode is the address that is passed to Embedder.Dial to connect to the local node.
const ThisNode = "this node"

// Embedder is the part of a node that runs a job for a program in the simple mode.
type Embedder interface {
	slot.Embedder
	// Dial connects to a node on behalf of the program, with DialOptions.
	Dial(address string) (*grpc.ClientConn, error)
	// Submitted is called with the outcome of each Submit call: nil, or a gRPC status.
	Submitted(err error)
	// AttachFailed is called with the status of each failed Attach call.
	AttachFailed(err error)
}

// NodeOptions replace the settings that a Go program reads from its own process.
type NodeOptions struct {
	// JobName and Release apply unless a variable overrides them.
	JobName, Release string
	// Getenv returns the variables of the program, and Configuration holds the program's job settings.
	Getenv        func(name string) string
	Configuration *config.Result
	// OwnParallelism is set if the program itself has set parallelism.default, which then overrides HOLDFAST_PARALLELISM.
	OwnParallelism bool
	// ProcessID applies unless a variable overrides it.
	ProcessID, ClientName, ClientVersion string
	// Reports is set if records are sampled, by the program or by the node on the program's behalf. Host and PID are described in
	// simple.proto.
	Reports bool
	Host    string
	PID     uint32
	// Admitted is set if the process has run the job before. StandsBy is set as well if the process has found another release
	// running the job.
	Admitted, StandsBy bool
	Embedder           Embedder
	Logger             *slog.Logger
	// Memory is the node's memory budget.
	Memory *budget.Budget
}

// instanceID returns the id of a program's slot, or "" outside a node. The id is the same on every node that the program connects to,
// so the leader sees that the slot has left a silent host, and does not wait for the session timeout.
func (o *NodeOptions) instanceID(jobID string, index int) string {
	if o == nil {
		return ""
	}
	sum := sha256.Sum256(fmt.Appendf(nil, "%s/%s/%d", o.ProcessID, jobID, index))
	return hex.EncodeToString(sum[:16])
}

// OnNode returns the environment in which a node runs the job of a program in the simple mode. It uses no variable, file or signal
// of the node's process.
func OnNode(o *NodeOptions) *Environment {
	e := &Environment{Graph: newGraph(), Addresses: []string{ThisNode}, onNode: o}
	e.Log = o.Logger
	e.Unresolved = map[string]source.Source{}
	e.readSettings(o.Getenv, o.Configuration)
	e.JobName, e.ProcessID, e.submission.release = cmp.Or(e.JobName, o.JobName), cmp.Or(e.ProcessID, o.ProcessID), cmp.Or(e.submission.release, o.Release)
	if o.OwnParallelism {
		e.Parallelism = cmp.Or(int(e.defaults.job.Parallelism), chain.AutoParallelism)
	}
	if o.Admitted {
		e.submission.fresh, e.submission.replaces = false, 0 // these apply only to the first generation, which has run
		e.health.standsBy(false)                             // the program stays ready, because it did not cause the loss of the node
	}
	e.Problem(chain.CheckRange("state.working-copy.size in the simple mode", e.CopyBytes, 0, maxWorkingCopy))
	e.forwardLogs()
	e.logNotes()
	return e
}

// Ready reports whether the program should pass readiness probes. It is safe for concurrent use.
func (e *Environment) Ready() bool { return e.health.ready() }

// ExecuteOnNode is like Execute, for an environment created by OnNode.
func (e *Environment) ExecuteOnNode(ctx context.Context) error {
	if err := e.findRunning(ctx); err != nil {
		return err
	}
	spec, err := e.Spec(e.JobName)
	if err != nil {
		return &programError{err}
	}
	return e.execute(ctx, spec, e.onNode.StandsBy)
}

// ExecuteOnNode is like Execute, for an environment created by OnNode.
func (a *Attached) ExecuteOnNode(ctx context.Context) error {
	if err := a.check(); err != nil {
		return err
	}
	return a.serve(ctx)
}

// ExecuteSources runs the sources of a job that was submitted directly by the job's program. boundedFiles is set if any of the
// sources reads a bounded set of files.
func (e *Environment) ExecuteSources(ctx context.Context, jobID string, slots int, boundedFiles bool) error {
	if err := errors.Join(e.Problems...); err != nil {
		return &programError{err}
	}
	e.LogLines = nil // the program logs these lines, and forwards them itself
	e.Slots = 0      // the variable applies only to the program's own slots
	e.health.admitted()
	r := &reporter{env: e, addresses: slot.NewAddresses(e.Addresses), jobID: jobID, busy: new(atomic.Int32)}
	work := func(ctx context.Context) error {
		return e.runSlots(ctx, &holdfastv1.JobSpec{Name: e.JobName}, e.Nodes, r, slots)
	}
	if !boundedFiles {
		return work(ctx)
	}
	r.boundedFiles, r.quiet = true, true
	return r.beside(ctx, work)
}
