package access

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"github.com/holdfast-io/holdfast/coordinator"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/failure"
)

// Intercept returns the server options that authorize every call of a client. The `credentials` argument is FromConnection or
// FromLocal, and reads the credentials of a call.
func (g *Guard) Intercept(credentials func(context.Context) Credentials) []grpc.ServerOption {
	return []grpc.ServerOption{
		grpc.ChainUnaryInterceptor(func(ctx context.Context, request any, info *grpc.UnaryServerInfo, handler grpc.UnaryHandler) (any, error) {
			if IsOpen(info.FullMethod) {
				return handler(ctx, request)
			}
			return g.unary(ctx, credentials(ctx), request, info.FullMethod, handler)
		}),
		grpc.ChainStreamInterceptor(func(server any, stream grpc.ServerStream, info *grpc.StreamServerInfo, handler grpc.StreamHandler) error {
			if IsOpen(info.FullMethod) || server == nil { // an unknown method is answered with an error anyway
				return handler(server, stream)
			}
			return g.stream(server, credentials(stream.Context()), stream, info.FullMethod, handler)
		}),
	}
}

func (g *Guard) unary(ctx context.Context, credentials Credentials, request any, name string, handler grpc.UnaryHandler) (response any, err error) {
	ctx, c, m, err := g.begin(ctx, credentials, name)
	if err != nil {
		return nil, err
	}
	if m.audited {
		defer func() { g.audit.write(c, name, request, response, err) }()
	}
	if e := g.awaitRules(ctx, name, m); e != nil {
		return nil, failure.Status(e)
	}
	if e := c.admit(ctx, m, request); e != nil {
		return nil, failure.Status(e)
	}
	response, err = handler(ctx, request)
	return c.shown(m, request, response), err
}

// begin identifies the caller. The returned context carries the identity to the handler, and to other nodes that the handler calls.
func (g *Guard) begin(ctx context.Context, credentials Credentials, name string) (context.Context, *caller, method, error) {
	m, ok := methods[name]
	if !ok {
		return nil, nil, m, failure.Status(coordinator.Failure(holdfastv1.ErrorReason_ERROR_REASON_INTERNAL, "no permission is defined for the method "+name))
	}
	credentials.Token = strings.TrimSpace(credentials.Token)
	id, err := g.Identify(ctx, credentials)
	if err != nil {
		g.cfg.Logger.Debug("a caller is not known", "method", name, "remote", credentials.Address, "err", err)
		return nil, nil, m, err
	}
	c := &caller{guard: g, credentials: credentials, id: id}
	told, err := json.Marshal(forwarded{Name: id.Name, Groups: id.Groups, Anonymous: id.Anonymous, Administers: len(g.grantsBy(nil, id)) > 0})
	if err != nil {
		return nil, nil, m, fmt.Errorf("write the identity of a caller: %w", err)
	}
	return metadata.AppendToOutgoingContext(context.WithValue(ctx, callerKey{}, c), callerHeader, string(told)), c, m, nil
}

// awaitRules waits until this node's access rules are recent enough to authorize a call. A node that has just started may not know
// the rules, or even that any exist. For a call that changes something, the node must have all rules that were committed before the
// call.
func (g *Guard) awaitRules(ctx context.Context, name string, m method) *holdfastv1.Error {
	for attempt := 0; !g.caughtUp() && m.alone != always; attempt++ {
		switch e := g.node.NotMember(); {
		case e != nil:
			return e
		case IsWorker(name):
			return g.cfg.AwaitCaughtUp(ctx)
		case m.alone == withoutLeader && g.node.LeaderID() == "":
			return nil
		case g.node.AwaitLeader(ctx, attempt) != nil:
			return failure.NoLeader()
		}
	}
	if m.audited && m.alone == never && g.restricts(g.rules()) {
		return g.catchUp(ctx)
	}
	return nil
}

func (g *Guard) caughtUp() bool {
	select {
	case <-g.cfg.CaughtUp:
		return true
	default:
		return false
	}
}

// callerHeader carries the caller of a forwarded call, as JSON. It is read only on the port that nodes use to call each other.
const callerHeader = "holdfast-caller-bin"

type forwarded struct {
	Name      string   `json:"name"`
	Groups    []string `json:"groups,omitempty"`
	Anonymous bool     `json:"anonymous,omitempty"`
	// Administers is set if the configuration of the node that was called makes the caller an administrator.
	Administers bool `json:"administers,omitempty"`
}

// Forwarded reauthorizes the calls that another node forwards for a client, because the leader has the newest rules. A call without
// a caller is the node's own.
func (g *Guard) Forwarded(ctx context.Context, request any, info *grpc.UnaryServerInfo, handler grpc.UnaryHandler) (any, error) {
	m, public := methods[info.FullMethod]
	if !public {
		return handler(ctx, request)
	}
	told := header(ctx, callerHeader)
	if told == "" {
		return handler(ctx, request)
	}
	var f forwarded
	if err := json.Unmarshal([]byte(told), &f); err != nil {
		return nil, failure.InvalidRequest(callerHeader, "the caller of a forwarded call cannot be read: "+err.Error())
	}
	c := &caller{guard: g, vouched: f.Administers, id: Identity{Name: f.Name, Groups: f.Groups, Anonymous: f.Anonymous}}
	ctx = context.WithValue(ctx, callerKey{}, c)
	if e := c.admit(ctx, m, request); e != nil {
		return nil, failure.Status(e)
	}
	response, err := handler(ctx, request)
	return c.shown(m, request, response), err
}
