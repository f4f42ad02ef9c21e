package access

import (
	"context"
	"fmt"
	"regexp"
	"sync"
	"time"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/internal/shell"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/raftstore/keyed"
	"github.com/holdfast-io/holdfast/stateserver/access/rules"
	"github.com/holdfast-io/holdfast/stateserver/failure"
	"github.com/holdfast-io/holdfast/stateserver/link"
)

// secondLook is how long a node may spend catching up with the log before it refuses a call. A rule that allows the call may have
// been committed a moment ago.
const secondLook = time.Second

// caller holds one call and its caller's identity.
type caller struct {
	guard       *Guard
	credentials Credentials
	// `vouched` is set if another node forwarded the call, and that node's configuration lists the caller as an administrator.
	vouched bool

	mu sync.Mutex
	id Identity
	// `relied` lists the roles that allowed the call. A stream ends when its caller loses one of them.
	relied []need
	// `detail` replaces the description of the request in the audit log.
	detail string
}

// need is a role that a call depends on.
type need struct {
	role Role
	// The field `job` is a job's name or, if byID is set, possibly its id. If the field `some` is set, the role for any job will do.
	job        string
	byID, some bool
}

type callerKey struct{}

// callerOf returns the caller of ctx, or nil for a node's own call.
func callerOf(ctx context.Context) *caller {
	c, _ := ctx.Value(callerKey{}).(*caller)
	return c
}

// Require refuses the RPC unless the caller has the given role for the named job. A handler calls Require when only the handler can
// tell which job is concerned, such as the owner of the savepoint at a path. A node's own calls need no role.
func Require(ctx context.Context, role Role, job string) *holdfastv1.Error {
	if c := callerOf(ctx); c != nil {
		return c.require(ctx, need{role: role, job: job})
	}
	return nil
}

// RequireAdministrator refuses the RPC unless the caller is an administrator under the rules `r`, which this node has not applied yet.
func RequireAdministrator(ctx context.Context, r *holdfastv1.Rules) *holdfastv1.Error {
	c := callerOf(ctx)
	switch {
	case c == nil || c.vouched || !c.guard.restricts(r) || rules.Give(c.guard.grantsBy(r, c.identity()), Administer, ""):
		return nil
	case c.identity().Anonymous:
		return c.guard.nobody()
	}
	return denied(c.identity(), need{role: Administer})
}

// User returns the name of the RPC's caller, or "" if nobody has signed in.
func User(ctx context.Context) string {
	if c := callerOf(ctx); c != nil && !c.identity().Anonymous {
		return c.identity().Name
	}
	return ""
}

// NoTakeOver returns nil if the RPC's caller may replace the named job with a new version. Otherwise it returns the error to report
// if the submission turns out to be a new version.
func NoTakeOver(ctx context.Context, job string) *holdfastv1.Error {
	c := callerOf(ctx)
	if c == nil {
		return nil
	}
	e := c.judge(need{role: Operate, job: job})
	if e != nil {
		e.Message = "this program is a different version from the running one, and would take the job over: " + e.Message
	}
	return e
}

func (c *caller) identity() Identity {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.id
}

func (c *caller) grants() []*holdfastv1.Grant {
	if c.vouched {
		return everything
	}
	return c.guard.grantsOf(c.identity())
}

// require checks that the caller has the role that a call needs. Before it refuses, it catches up with the log and checks again,
// because a refusal is final and the grant or the job may be very recent.
func (c *caller) require(ctx context.Context, n need) *holdfastv1.Error {
	c.mu.Lock()
	c.relied = append(c.relied, n)
	c.mu.Unlock()
	if n.byID && !rules.Give(c.grants(), n.role, "") { // only a grant for all jobs matches the empty name
		// An id that this node does not know yet must not be treated as a name.
		if _, _, e := c.guard.find(ctx, n.job); e != nil {
			return e
		}
	}
	if c.judge(n) == nil {
		return nil
	}
	c.guard.lookAgain(ctx)
	return c.judge(n)
}

// lookAgain catches up with the log if that can be done quickly. Otherwise the call is authorized against this node's current
// state.
func (g *Guard) lookAgain(ctx context.Context) {
	if g.node.LeaderID() != "" {
		ctx, cancel := link.WithReserve(ctx, secondLook)
		defer cancel()
		g.catchUp(ctx)
	}
}

// find returns the name of the job with this id or name. It catches up with the log if necessary.
func (g *Guard) find(ctx context.Context, job string) (name string, known bool, e *holdfastv1.Error) {
	if name, known = g.nameOf(job); known || !jobID.MatchString(job) {
		return name, known, nil
	}
	if e := g.catchUp(ctx); e != nil {
		return "", false, e
	}
	name, known = g.nameOf(job)
	return name, known, nil
}

func (g *Guard) nameOf(job string) (name string, known bool) {
	g.node.Read(func(view *coordinator.View, _ *keyed.Store) { name, known = view.NameOf(job) })
	return name, known
}

var jobID = regexp.MustCompile(`^[0-9a-f]{32}$`)

// judge checks that the caller has a needed role, according to the state that this node has applied.
func (c *caller) judge(n need) *holdfastv1.Error {
	own, known := c.grants(), true
	if n.byID {
		n.job, known = c.guard.nameOf(n.job)
	}
	some := rules.GiveSome(own, n.role)
	switch {
	case some && n.some, rules.Give(own, n.role, n.job):
		return nil
	case some && !known && jobID.MatchString(n.job):
		// If the job no longer exists, report that instead of a missing role.
		return coordinator.Failure(holdfastv1.ErrorReason_ERROR_REASON_JOB_NOT_FOUND, "no job "+coordinator.Quote(n.job)+"; `holdfast list` shows the jobs")
	}
	id := c.identity()
	if id.Anonymous {
		return c.guard.nobody()
	}
	return denied(id, n)
}

// `denied` returns an error that names the missing role and explains how to grant it.
func denied(id Identity, n need) *holdfastv1.Error {
	role, job := rules.RoleName(n.role), failure.Cut(n.job, failure.MaxShownBytes)
	what, jobs := fmt.Sprintf(" for job %q", job), " --jobs "+shell.Word(job)
	switch {
	case n.role == Administer:
		what, jobs = "", ""
	case n.some:
		what, jobs = " for at least one job", " --jobs JOB"
	case job == "":
		what, jobs = " for all jobs, since no job is named", " --jobs '*'"
	}
	text := fmt.Sprintf("%s needs the role %s%s; an administrator gives it with `holdfast rules grant --user %s --role %s%s`", id, role, what, shell.Word(id.Name), role, jobs)
	if id.Remark != "" {
		text += ". " + id.Remark
	}
	return coordinator.Failure(holdfastv1.ErrorReason_ERROR_REASON_PERMISSION_DENIED, text, "role", role, "job", job)
}
