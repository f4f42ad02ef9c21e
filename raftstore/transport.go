package raftstore

import (
	"context"
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// raftStream is the stream layer of Raft's network transport over the peer
// port.
type raftStream struct {
	*connQueue
	port *peerPort
}

// Dial implements raft.StreamLayer. The address is a result of joinTarget.
func (s raftStream) Dial(address raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	id, addr, ok := strings.Cut(string(address), "@")
	if !ok {
		return nil, fmt.Errorf("raftstore: address %q names no node", address)
	}
	conn, _, err := s.port.dialMember(ctx, kindRaft, id, addr)
	return conn, err
}

// dialOnly is the stream layer of a transport that only sends.
type dialOnly struct {
	raftStream
	done chan struct{}
}

// Accept implements net.Listener. It never returns a connection.
func (s dialOnly) Accept() (net.Conn, error) {
	<-s.done
	return nil, net.ErrClosed
}

// Close implements net.Listener. The library calls Close once.
func (s dialOnly) Close() error {
	close(s.done)
	return nil
}

// `transport` wraps Raft's network transport, and changes its behavior in nine ways.
//
// The transport drops the heartbeat handler. The library would call that handler concurrently with the main loop, so the term could
// change while entries are written (hashicorp/raft issue 695). Heartbeats wait for disk writes instead.
//
// It embeds the target's id in the address, because the address is all that dialing receives. The handshake can then name the
// intended node. The connection pool is keyed by that address, and hence also by id.
//
// It notes when answered heartbeats were sent, for linearizable reads.
//
// It keeps pipelines from deadlocking; see the `pipeline` type.
//
// It keeps a message from committing entries that the message does not prove to match the leader's log; see boundCommit.
//
// It limits the size of messages, so that heartbeats do not have to wait for a large message; see boundEntries.
//
// It sends agents few heartbeats, and voters fewer while the cluster is at rest; see skipBeat and holdBeat.
//
// It holds back a leader's messages while the disk stalls; see watchDisk.
//
// It uses a separate transport for each member, because the library never releases the connections and buffers of a member that is
// gone.
type transport struct {
	net  *raft.NetworkTransport // what comes
	open func(raft.StreamLayer) *raft.NetworkTransport
	port *peerPort
	acks *ackClock
	// `quiet` is the time between two heartbeats to an agent.
	quiet time.Duration
	// `resting` is the time between two heartbeats to a voter while the cluster is at rest; see restingBeat.
	resting time.Duration
	lull    *lull
	silence *silence
	// `epoch` is the time from which holdBeat counts its intervals.
	epoch time.Time

	mu     sync.Mutex
	out    map[raft.ServerID]*raft.NetworkTransport // nil once closed
	beaten map[raft.ServerID]time.Time              // when each member was last sent a heartbeat
}

var (
	_ raft.Transport   = (*transport)(nil)
	_ raft.WithPreVote = (*transport)(nil)
	_ raft.WithClose   = (*transport)(nil)
)

// maxPooledConns is the number of idle connections kept for each peer: one for
// heartbeats, one for replication, one for votes.
const maxPooledConns = 3

func newTransport(port *peerPort, cfg Config, lull *lull, silence *silence) *transport {
	t := &transport{
		port: port, acks: newAckClock(), quiet: agentBeat * cfg.HeartbeatTimeout, resting: restingBeat(cfg), lull: lull, silence: silence, epoch: time.Now(),
		out: map[raft.ServerID]*raft.NetworkTransport{}, beaten: map[raft.ServerID]time.Time{},
		open: func(stream raft.StreamLayer) *raft.NetworkTransport {
			return raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
				Stream:  stream,
				MaxPool: maxPooledConns,
				Timeout: cfg.PeerTimeout,
				Logger:  newHclog(cfg.Logger.With("component", "raft-transport")),
			})
		},
	}
	t.net = t.open(raftStream{connQueue: port.raft, port: port})
	return t
}

// `to` returns the transport for messages to one member.
func (t *transport) to(id raft.ServerID) *raft.NetworkTransport {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.out == nil {
		return t.net // which is closed, too
	}
	out := t.out[id]
	if out == nil {
		out = t.open(dialOnly{raftStream{connQueue: t.port.raft, port: t.port}, make(chan struct{})})
		t.out[id] = out
	}
	return out
}

// `forget` closes the transports of nodes that are not in `listed`.
func (t *transport) forget(listed map[string]bool) {
	t.acks.forget(listed)
	t.mu.Lock()
	defer t.mu.Unlock()
	for id, out := range t.out {
		if !listed[string(id)] {
			closeTransport(out)
			delete(t.out, id)
			delete(t.beaten, id)
		}
	}
}

// `each` calls f with the id of every node for which the transport holds resources.
func (t *transport) each(f func(id string)) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for id := range t.out {
		f(string(id))
	}
}

func closeTransport(out *raft.NetworkTransport) {
	_ = out.Close() // never fails
	out.CloseStreams()
}

// skipBeat reports whether a message can be dropped because the message is a heartbeat to an agent that has recently had a
// heartbeat. The library sends all followers a heartbeat ten times in a heartbeat timeout, and one more for each linearizable read.
// Nothing depends on an agent's answer.
func (t *transport) skipBeat(id raft.ServerID, args *raft.AppendEntriesRequest) bool {
	if !isHeartbeat(args) || !t.port.book.isAgent(string(id)) {
		return false
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if now := time.Now(); now.Sub(t.beaten[id]) >= t.quiet {
		t.beaten[id] = now
		return false
	}
	return true
}

// holdBeat delays a heartbeat while the cluster is idle, so that only one heartbeat is sent per t.resting interval. The intervals
// are aligned for all followers, so the leader wakes up only once for all followers.
func (t *transport) holdBeat(id raft.ServerID) {
	t.mu.Lock()
	previous := t.beaten[id]
	t.mu.Unlock()
	if t.resting > 0 && !previous.IsZero() {
		ended, _ := t.lull.after(restAfter)
		sleepUntil(ended, previous.Add(t.resting-previous.Sub(t.epoch)%t.resting))
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.beaten[id] = time.Now()
}

func isHeartbeat(args *raft.AppendEntriesRequest) bool {
	return args.PrevLogEntry == 0 && args.LeaderCommitIndex == 0 && len(args.Entries) == 0
}

// joinTarget combines a node's id and address into one address, which raftStream.Dial splits again.
func joinTarget(id raft.ServerID, addr raft.ServerAddress) raft.ServerAddress {
	return raft.ServerAddress(id) + "@" + addr
}

// SetHeartbeatHandler implements raft.Transport and does nothing on purpose.
func (t *transport) SetHeartbeatHandler(func(raft.RPC)) {}

// Consumer implements raft.Transport.
func (t *transport) Consumer() <-chan raft.RPC { return t.net.Consumer() }

// LocalAddr implements raft.Transport with the advertised address.
func (t *transport) LocalAddr() raft.ServerAddress { return t.net.LocalAddr() }

// EncodePeer implements raft.Transport with the plain address.
func (t *transport) EncodePeer(_ raft.ServerID, addr raft.ServerAddress) []byte { return []byte(addr) }

// DecodePeer implements raft.Transport.
func (t *transport) DecodePeer(b []byte) raft.ServerAddress { return raft.ServerAddress(b) }

// AppendEntriesPipeline implements raft.Transport.
func (t *transport) AppendEntriesPipeline(id raft.ServerID, target raft.ServerAddress) (raft.AppendPipeline, error) {
	p, err := t.to(id).AppendEntriesPipeline(id, joinTarget(id, target))
	if err != nil {
		return nil, err
	}
	repeat := repeatAppends
	if t.port.book.isAgent(string(id)) {
		repeat = t.quiet
	}
	return newPipeline(p, repeat, t.lull, t.silence), nil
}

// boundCommit limits a message's commit index to the last entry that the message proves to match (the Raft paper, figure 2: the
// index of the last new entry). A follower in the library instead limits the commit index to the end of the follower's own log.
// That is unsafe for a former leader, whose log ends in uncommitted entries. If a message matches that log only up to a point
// before those entries, and the new leader's commit index is past them, the former leader would apply entries that were never
// committed.
func boundCommit(args *raft.AppendEntriesRequest) {
	args.LeaderCommitIndex = min(args.LeaderCommitIndex, args.PrevLogEntry+uint64(len(args.Entries)))
}

// boundEntries shortens a message that is larger than maxAppendBytes. After sending, the library checks which entries the message
// held, and sends the rest in later messages.
func boundEntries(args *raft.AppendEntriesRequest) {
	bytes := 0
	for i, l := range args.Entries {
		bytes += len(l.Data)
		if i > 0 && bytes > maxAppendBytes {
			args.Entries = args.Entries[:i]
			return
		}
	}
}

// AppendEntries implements raft.Transport.
func (t *transport) AppendEntries(id raft.ServerID, target raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	if t.skipBeat(id, args) {
		// The library reuses both the request and the response, and decodes the next answer into the memory that this response
		// refers to.
		*resp = raft.AppendEntriesResponse{RPCHeader: raft.RPCHeader{ProtocolVersion: args.ProtocolVersion}, Term: args.Term, Success: true}
		return nil
	}
	if isHeartbeat(args) && !t.port.book.isAgent(string(id)) {
		t.holdBeat(id)
	}
	t.silence.wait()
	sent := time.Now()
	boundEntries(args)
	boundCommit(args)
	err := t.to(id).AppendEntries(id, joinTarget(id, target), args, resp)
	if err == nil && resp.Success && resp.Term == args.Term {
		t.acks.record(id, args.Term, sent)
	} else {
		t.lull.end() // the follower may have restarted, and then the pipeline to that follower is dead too
	}
	return err
}

// RequestVote implements raft.Transport.
func (t *transport) RequestVote(id raft.ServerID, target raft.ServerAddress, args *raft.RequestVoteRequest, resp *raft.RequestVoteResponse) error {
	return t.to(id).RequestVote(id, joinTarget(id, target), args, resp)
}

// RequestPreVote implements raft.WithPreVote.
func (t *transport) RequestPreVote(id raft.ServerID, target raft.ServerAddress, args *raft.RequestPreVoteRequest, resp *raft.RequestPreVoteResponse) error {
	return t.to(id).RequestPreVote(id, joinTarget(id, target), args, resp)
}

// InstallSnapshot implements raft.Transport.
func (t *transport) InstallSnapshot(id raft.ServerID, target raft.ServerAddress, args *raft.InstallSnapshotRequest, resp *raft.InstallSnapshotResponse, data io.Reader) error {
	t.silence.wait()
	return t.to(id).InstallSnapshot(id, joinTarget(id, target), args, resp, data)
}

// TimeoutNow implements raft.Transport.
func (t *transport) TimeoutNow(id raft.ServerID, target raft.ServerAddress, args *raft.TimeoutNowRequest, resp *raft.TimeoutNowResponse) error {
	return t.to(id).TimeoutNow(id, joinTarget(id, target), args, resp)
}

// Close implements raft.WithClose.
func (t *transport) Close() error {
	t.mu.Lock()
	out := t.out
	t.out = nil
	t.mu.Unlock()
	for _, o := range out {
		closeTransport(o)
	}
	err := t.net.Close()
	t.net.CloseStreams()
	return err
}
