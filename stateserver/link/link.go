package link

import (
	"context"
	"errors"
	"sync"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/internal/crashpoint"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/raftstore"
	"github.com/holdfast-io/holdfast/stateserver/failure"
)

// maxUnanswered limits the number of unanswered commands that the leader accepts from one node. Beyond that limit, the stream's
// flow control holds further commands back.
const maxUnanswered = 1024

// localLink submits proposals directly to the log. It is used while this node leads.
type localLink struct {
	store  *raftstore.Store
	ctx    context.Context
	cancel context.CancelFunc
	queue  chan waiting
}

type waiting struct {
	id uint64
	p  raftstore.Pending
	// `refused` is the reason why the command was not submitted.
	refused *holdfastv1.Error
	// `ack` is set if the command is a subtask's part of a checkpoint.
	ack bool
}

func newLocalLink(ctx context.Context, store *raftstore.Store, settle func(uint64, Answer)) *localLink {
	ctx, cancel := context.WithCancel(ctx)
	l := &localLink{store: store, ctx: ctx, cancel: cancel, queue: make(chan waiting, maxUnanswered)}
	go l.wait(settle)
	return l
}

func (l *localLink) send(id uint64, command []byte) error {
	w := waiting{id: id, refused: l.admit(command)}
	if w.refused == nil {
		w.p = l.store.Submit(l.ctx, command)
	}
	select {
	case l.queue <- w:
		return nil
	case <-l.ctx.Done():
		return l.ctx.Err()
	}
}

// admit is [coordinator.Admit] for this node's own commands. It parses them only while the cluster serves nobody.
func (l *localLink) admit(command []byte) *holdfastv1.Error {
	version := l.store.ClusterVersion()
	if version >= coordinator.ServedVersion {
		return nil
	}
	var c internalv1.Command
	if err := proto.Unmarshal(command, &c); err != nil {
		return failure.FromStore(err)
	}
	return coordinator.Admit(&c, version)
}

func (l *localLink) wait(settle func(uint64, Answer)) {
	for {
		select {
		case w := <-l.queue:
			a := Answer{Err: w.refused}
			if w.refused == nil {
				a = waitAnswer(l.ctx, w.p)
			}
			if l.ctx.Err() != nil {
				return
			}
			settle(w.id, a)
		case <-l.ctx.Done():
			return
		}
	}
}

func (l *localLink) broken() <-chan struct{} { return l.ctx.Done() }
func (l *localLink) close()                  { l.cancel() }

// waitAnswer waits for the log's answer to a submitted command.
func waitAnswer(ctx context.Context, p raftstore.Pending) Answer {
	r, index, err := p.Wait(ctx)
	if err != nil {
		return Answer{Err: failure.FromStore(err)}
	}
	return Answer{Result: r, Index: index}
}

// remoteLink sends proposals to the leader when the leader is another node.
type remoteLink struct {
	stream internalv1.PeerService_ProposeClient
	cancel context.CancelFunc
	done   chan struct{}
	once   sync.Once
}

func newRemoteLink(ctx context.Context, client internalv1.PeerServiceClient, settle func(uint64, Answer)) (*remoteLink, error) {
	ctx, cancel := context.WithCancel(ctx)
	stream, err := client.Propose(ctx)
	if err != nil {
		cancel()
		return nil, err
	}
	l := &remoteLink{stream: stream, cancel: cancel, done: make(chan struct{})}
	go l.receive(settle)
	return l, nil
}

func (l *remoteLink) send(id uint64, command []byte) error {
	return l.stream.Send(&internalv1.ProposeRequest{Id: id, Command: command})
}

func (l *remoteLink) receive(settle func(uint64, Answer)) {
	defer close(l.done)
	for {
		m, err := l.stream.Recv()
		if err != nil {
			return
		}
		settle(m.Id, Answer{Result: m.Result, Index: m.Index, Err: m.Error})
	}
}

func (l *remoteLink) broken() <-chan struct{} { return l.done }
func (l *remoteLink) close()                  { l.once.Do(l.cancel) }

// PeerService answers other nodes' requests about the log.
type PeerService struct {
	internalv1.UnimplementedPeerServiceServer
	Node *Node
}

// Propose implements internalv1.PeerService.
func (p *PeerService) Propose(stream internalv1.PeerService_ProposeServer) error {
	ctx, cancel := context.WithCancel(stream.Context())
	defer cancel()
	queue := make(chan waiting, maxUnanswered)
	sent := make(chan error, 1)
	go func() {
		defer cancel()
		sent <- answerAll(ctx, stream, queue, p.Node.refused)
	}()
	for {
		m, err := stream.Recv()
		if err != nil {
			cancel()
			return <-sent
		}
		var cmd internalv1.Command
		if err := proto.Unmarshal(m.Command, &cmd); err != nil {
			cancel() // a peer that sends garbage must not reach the log
			return errors.Join(failure.Status(failure.Invalid("command", "Propose: the command is not a valid protocol buffer: "+err.Error())), <-sent)
		}
		w := waiting{id: m.Id, refused: coordinator.Admit(&cmd, p.Node.ClusterVersion()), ack: cmd.GetReady() != nil || cmd.GetAckCheckpoint() != nil}
		if w.refused == nil {
			w.p = p.Node.Store.Submit(ctx, m.Command)
		}
		select {
		case queue <- w:
		case <-ctx.Done():
			return <-sent
		}
	}
}

func answerAll(ctx context.Context, stream internalv1.PeerService_ProposeServer, queue <-chan waiting, answered func(*holdfastv1.Error)) error {
	for {
		select {
		case w := <-queue:
			a := Answer{Err: w.refused}
			if w.refused == nil {
				a = waitAnswer(ctx, w.p)
				answered(a.Result.GetError())
			}
			if w.ack && a.Err == nil {
				crashpoint.Hit(crashpoint.AckApplied)
			}
			if ctx.Err() != nil {
				return ctx.Err()
			}
			if err := stream.Send(&internalv1.ProposeResponse{Id: w.id, Index: a.Index, Result: a.Result, Error: a.Err}); err != nil {
				return err
			}
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// StateHash implements internalv1.PeerService.
func (p *PeerService) StateHash(ctx context.Context, r *internalv1.StateHashRequest) (*internalv1.StateHashResponse, error) {
	h, err := p.Node.StateHash(ctx, r.Index)
	if err != nil {
		return nil, failure.Status(failure.FromStore(err))
	}
	return &internalv1.StateHashResponse{Hash: h, RestoredSnapshotIndex: p.Node.RestoredIndex()}, nil
}

// ReadIndex implements internalv1.PeerService.
func (p *PeerService) ReadIndex(ctx context.Context, r *internalv1.ReadIndexRequest) (*internalv1.ReadIndexResponse, error) {
	if err := p.Node.Barrier(ctx); err != nil {
		return nil, failure.Status(failure.NoLeader())
	}
	out := &internalv1.ReadIndexResponse{Index: p.Node.AppliedIndex()}
	for _, m := range p.Node.Members() {
		out.Member = out.Member || m.ID == r.NodeId
	}
	return out, nil
}
