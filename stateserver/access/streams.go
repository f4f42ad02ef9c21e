package access

import (
	"context"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/failure"
)

// reviewEvery is how often open streams are authorized again. A stream can therefore outlive the rule or the token that allowed it
// by this long.
const reviewEvery = 500 * time.Millisecond

// stream wraps a server stream. The stream is authorized when its first message arrives, and again whenever rules or tokens change.
// Checking each later message costs only one atomic load.
type stream struct {
	grpc.ServerStream
	caller *caller
	name   string
	method method
	ctx    context.Context
	cancel context.CancelCauseFunc
	// The field `first` is the first message, once it has arrived. The field `refusal` is the error that ends the stream.
	first   atomic.Pointer[any]
	refusal atomic.Pointer[holdfastv1.Error]
	// `answer` is the last message of an audited stream.
	answer any
}

func (g *Guard) stream(server any, credentials Credentials, inner grpc.ServerStream, name string, handler grpc.StreamHandler) (err error) {
	ctx, c, m, err := g.begin(inner.Context(), credentials, name)
	if err != nil {
		return err
	}
	s := &stream{ServerStream: inner, caller: c, name: name, method: m}
	s.ctx, s.cancel = context.WithCancelCause(ctx)
	defer s.cancel(nil)
	defer g.open.add(s)()
	err = handler(server, s)
	if e := s.refusal.Load(); e != nil {
		err = failure.Status(e)
	}
	if first := s.first.Load(); m.audited && first != nil {
		g.audit.write(c, name, *first, s.answer, err)
	}
	return err
}

// Context implements grpc.ServerStream.
func (s *stream) Context() context.Context { return s.ctx }

// RecvMsg implements grpc.ServerStream. No handler sends anything before it has received its first message.
func (s *stream) RecvMsg(m any) error {
	if err := s.ServerStream.RecvMsg(m); err != nil {
		return err
	}
	if s.first.Load() == nil {
		first := m
		s.first.Store(&first)
		e := s.caller.guard.awaitRules(s.ctx, s.name, s.method)
		if e == nil {
			e = s.caller.admit(s.ctx, s.method, m)
		}
		if e != nil {
			s.end(e)
		}
	}
	return failure.Status(s.refusal.Load())
}

// SendMsg implements grpc.ServerStream.
func (s *stream) SendMsg(m any) error {
	if e := s.refusal.Load(); e != nil {
		return failure.Status(e)
	}
	if s.method.audited {
		s.answer = m
	}
	if first := s.first.Load(); first != nil {
		m = s.caller.shown(s.method, *first, m)
	}
	return s.ServerStream.SendMsg(m)
}

func (s *stream) end(e *holdfastv1.Error) {
	s.refusal.CompareAndSwap(nil, e)
	s.cancel(failure.Status(e))
}

// review returns the error that must end the stream, or nil if the stream is still allowed. A worker's stream continues after its
// token or certificate expires, because workload tokens last only minutes and ending the stream would end the worker's attempt.
func (s *stream) review(changed bool) *holdfastv1.Error {
	c := s.caller
	c.mu.Lock()
	id, relied := c.id, slices.Clone(c.relied)
	c.mu.Unlock()
	if changed && id.Source == ByToken {
		e, known := c.guard.tokens.find(c.credentials.Token)
		if !known || e.Name != id.Name {
			return unauthenticated("the token of %s was revoked", id)
		}
		id.Groups, id.Expires = e.Groups, e.Expires
		c.mu.Lock()
		c.id = id
		c.mu.Unlock()
	}
	expires := id.Source != ByCertificate && !id.Expires.IsZero() && !IsWorker(s.name)
	if expires && time.Now().After(id.Expires) {
		return hasExpired(id.Expires)
	}
	for _, n := range relied {
		if !changed {
			break
		}
		// If this node does not know the job, the handler reports that.
		if e := c.judge(n); e != nil && e.Reason != holdfastv1.ErrorReason_ERROR_REASON_JOB_NOT_FOUND {
			e.Message = "the rules have changed: " + e.Message
			return e
		}
	}
	return nil
}

// openStreams holds the streams that clients have open on this node.
type openStreams struct {
	mu  sync.Mutex
	all map[*stream]struct{}
}

func (o *openStreams) add(s *stream) (remove func()) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.all == nil {
		o.all = map[*stream]struct{}{}
	}
	o.all[s] = struct{}{}
	return func() {
		o.mu.Lock()
		defer o.mu.Unlock()
		delete(o.all, s)
	}
}

func (o *openStreams) list() []*stream {
	o.mu.Lock()
	defer o.mu.Unlock()
	return slices.Collect(maps.Keys(o.all))
}

// Run runs until ctx ends. It closes the streams that are no longer allowed, and keeps the rules and keys up to date.
func (g *Guard) Run(ctx context.Context) {
	if g.issuer != nil {
		g.node.Go(func() { g.issuer.keepFresh(ctx) })
	}
	g.node.Go(func() { g.keepOnDisk(ctx) })
	var seen [2]uint64
	every(ctx, reviewEvery, func() {
		now := [2]uint64{g.rules().GetRevision(), g.tokens.refresh()}
		if now == seen && !g.takesTokens() {
			return
		}
		for _, s := range g.open.list() {
			if e := s.review(now != seen); e != nil && s.refusal.Load() == nil {
				g.cfg.Logger.Info("a stream is no longer allowed", "method", s.name, "remote", s.caller.credentials.Address, "reason", e.Message)
				s.end(e)
			}
		}
		seen = now
	})
}

// keepOnDisk takes a log snapshot whenever the rules have changed. A starting node loads its snapshot at once, but applies later
// entries only once there is a leader. Without a fresh snapshot, the node could authorize calls by older rules, or by none.
func (g *Guard) keepOnDisk(ctx context.Context) {
	var saved uint64
	var last error
	every(ctx, reviewEvery, func() {
		revision := g.rules().GetRevision()
		if revision == saved {
			return
		}
		err := g.node.Snapshot()
		switch {
		case err == nil:
			saved = revision
		case last == nil && ctx.Err() == nil:
			g.cfg.Logger.Warn("the snapshot with the changed rules failed; trying again", "err", err)
		}
		last = err
	})
}

func every(ctx context.Context, d time.Duration, f func()) {
	tick := time.NewTicker(d)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
			f()
		case <-ctx.Done():
			return
		}
	}
}
