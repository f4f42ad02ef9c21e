package access

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/coordinator"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/raftstore/keyed"
	"github.com/holdfast-io/holdfast/stateserver/access/rules"
	"github.com/holdfast-io/holdfast/stateserver/failure"
	"github.com/holdfast-io/holdfast/stateserver/link"
)

// proposalWait is the timeout for a rule change whose request has no deadline.
const proposalWait = 30 * time.Second

type service struct {
	holdfastv1.UnimplementedAccessServiceServer
	g *Guard
}

// Register adds AccessService to a server that was created with the options from Intercept.
func (g *Guard) Register(server grpc.ServiceRegistrar) {
	holdfastv1.RegisterAccessServiceServer(server, &service{g: g})
}

// WhoAmI implements holdfastv1.AccessService.
func (s *service) WhoAmI(ctx context.Context, _ *holdfastv1.WhoAmIRequest) (*holdfastv1.WhoAmIResponse, error) {
	s.g.lookAgain(ctx)
	id, r := callerOf(ctx).identity(), s.g.rules()
	out := &holdfastv1.WhoAmIResponse{Name: id.Name, Groups: id.Groups, Source: id.Source, Unrestricted: !s.g.restricts(r)}
	for _, g := range s.g.grantsBy(r, id) { // a rule may repeat the node's configuration
		if !slices.ContainsFunc(out.Grants, func(x *holdfastv1.Grant) bool { return proto.Equal(x, g) }) {
			out.Grants = append(out.Grants, g)
		}
	}
	if !id.Expires.IsZero() {
		out.ExpiresMs = id.Expires.UnixMilli()
	}
	return out, nil
}

// GetRules implements holdfastv1.AccessService.
func (s *service) GetRules(ctx context.Context, _ *holdfastv1.GetRulesRequest) (*holdfastv1.GetRulesResponse, error) {
	r, e := s.committed(ctx)
	if e != nil {
		return nil, failure.Status(e)
	}
	return &holdfastv1.GetRulesResponse{Rules: r, NodeGrants: s.g.administrators}, nil
}

// `committed` returns the newest rules, provided that those rules make the caller an administrator.
func (s *service) committed(ctx context.Context) (*holdfastv1.Rules, *holdfastv1.Error) {
	if e := s.g.catchUp(ctx); e != nil {
		return nil, e
	}
	r := s.g.rules()
	if r == nil {
		r = &holdfastv1.Rules{}
	}
	return r, callerOf(ctx).judge(need{role: Administer, some: true})
}

// SetRules implements holdfastv1.AccessService.
func (s *service) SetRules(ctx context.Context, r *holdfastv1.SetRulesRequest) (*holdfastv1.SetRulesResponse, error) {
	ctx, cancel := link.WithReserve(ctx, proposalWait)
	defer cancel()
	next, err := rules.Normalize(r.Rules)
	if err != nil {
		return nil, failure.InvalidRequest("rules", err.Error())
	}
	before, e := s.committed(ctx)
	if e != nil {
		return nil, failure.Status(e)
	}
	c := callerOf(ctx)
	if next.Revision != before.Revision { // the caller was not authorized against any later revision
		e := coordinator.Failure(holdfastv1.ErrorReason_ERROR_REASON_RULES_CHANGED,
			fmt.Sprintf("the request replaces revision %d of the rules, but the cluster has revision %d; read them again", next.Revision, before.Revision))
		e.Outcome = holdfastv1.Outcome_OUTCOME_NOT_APPLIED
		return nil, failure.Status(e)
	}
	c.detail = strings.Join(rules.Changes(before, next), "; ")
	if why := s.locksOut(c.identity(), before, next, r.Force); why != "" {
		return nil, failure.InvalidRequest("rules", why)
	}
	_, index, e := s.g.node.Do(ctx, &internalv1.Command{Command: &internalv1.Command_SetRules{SetRules: &internalv1.SetRules{Rules: next, RequestId: link.RandomID()}}})
	if e == nil {
		e = failure.FromStore(s.g.node.WaitApplied(ctx, index))
	}
	if e != nil {
		return nil, failure.Status(e)
	}
	set := &holdfastv1.Rules{Revision: next.Revision + 1, Grants: next.Grants, Secrets: next.Secrets, Places: next.Places}
	return &holdfastv1.SetRulesResponse{Rules: set, Warnings: s.secretsInUse(set)}, nil
}

// locksOut returns the reason for refusing otherwise valid rules that would lock users out, or "" if there is no such reason.
func (s *service) locksOut(id Identity, before, next *holdfastv1.Rules, force bool) string {
	switch {
	case !s.g.restricts(next) && !rules.Empty(before) && !force:
		return "without any rule every client may do everything; --force accepts that"
	case !s.g.restricts(next):
		return ""
	case !rules.GiveSome(next.Grants, Administer) && len(s.g.administrators) == 0:
		return "these rules leave the cluster without an administrator, because only what a rule grants is allowed; grant the role administer first"
	case !rules.GiveSome(s.g.grantsBy(next, id), Administer) && !force:
		return fmt.Sprintf("these rules do not give %s the role administer, so that user could not undo them; let another administrator set them, or use --force", id)
	}
	return ""
}

// secretsInUse warns of jobs whose programs will be refused when they start next.
func (s *service) secretsInUse(r *holdfastv1.Rules) (warnings []string) {
	var specs []*holdfastv1.JobSpec
	s.g.node.Read(func(view *coordinator.View, _ *keyed.Store) {
		for _, j := range view.Summaries() {
			if !coordinator.Ended(j.Status) {
				specs = append(specs, view.SpecOf(j.JobId))
			}
		}
	})
	for _, spec := range specs {
		for _, o := range spec.GetOperators() {
			if e := s.g.forbidden(r, spec.Name, s.g.cfg.NeedsOf(o.GetSink())); e != nil {
				warnings = append(warnings, e.Message+". It keeps publishing until it ends, but no process of its program can start")
			}
		}
	}
	return warnings
}
