package faketest

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfast-io/holdfast/clients/go/sink"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Faults holds the probability of each fault. A probability applies to each message from the client, unless the field says that it
// applies to each tick.
type Faults struct {
	// Lose breaks the stream before a message is handled, and LoseAnswer breaks the stream afterwards.
	Lose, LoseAnswer float64
	// FenceOwn is the probability of sending a Fenced message that names the stream's own attempt.
	FenceOwn float64
	// HoldAck delays an acknowledgement until the next acknowledgement or the next tick.
	HoldAck float64
	// Abort is the probability that a tick aborts the pending checkpoint. Reassign is the probability that a tick moves the subtask
	// to a standby.
	Abort, Reassign float64
}

// framesInFlight is the window size that the cluster announces to clients.
const framesInFlight = 3

// Cluster simulates one job with one subtask. Its nodes follow the rules of docs/internals/protocol.md, but break streams at random.
type Cluster struct {
	holdfastv1.UnimplementedOperatorServiceServer
	holdfastv1.UnimplementedJobServiceServer
	Addresses []string
	Splits    []*holdfastv1.Split
	Faults    Faults
	// Checkpoints is set if the job takes checkpoints.
	Checkpoints bool
	// Interval is the minimum time between two checkpoints.
	Interval time.Duration
	// Forgetful makes the cluster acknowledge changes and discard those changes, for benchmarks of clients.
	Forgetful bool
	// CoPartitioned is the value that is sent in Assign.
	CoPartitioned bool
	// Sinks configures how the cluster receives the output that is to be published.
	Sinks Sinks

	t   testing.TB
	mu  sync.Mutex
	rng *rand.Rand

	spec     *holdfastv1.JobSpec
	index    uint64
	attempt  uint64
	token    uint64
	lastSeq  uint64
	instance string
	owner    *link
	standby  map[*link]bool
	links    map[*link]bool
	state    map[string]string
	versions map[uint64]Version
	pending  uint64
	began    time.Time // the newest checkpoint
	lastID   uint64
	newest   uint64
	sinks    attemptOutput
	// endAfter is the sequence number in the EndOfInput of attempt endAttempt.
	endAttempt, endAfter uint64
	// Event counts, with which a test checks that the faults really happened.
	Resumes, Assigns, Completed, Breaks int
	Final                               *Version
	finished                            bool
}

// Version holds the state and the source positions at one cut.
type Version struct {
	State     map[string]string
	Positions []*holdfastv1.Position
	// Output holds the records that are published with this version, by sink.
	Output map[string][]sink.Record
}

// A `link` represents one client stream.
type link struct {
	stream holdfastv1.OperatorService_RunServer
	hello  *holdfastv1.Hello
	token  uint64
	fenced bool
	// `acked` is the last seq that was acknowledged on this stream.
	acked    uint64
	down     chan *holdfastv1.HostMessage
	broken   chan struct{}
	breaking sync.Once
}

// NewCluster starts nodes that stop when the test ends.
func NewCluster(t testing.TB, nodes int, seed uint64) *Cluster {
	t.Helper()
	c := &Cluster{
		t: t, rng: rand.New(rand.NewPCG(seed, 1)), standby: map[*link]bool{}, links: map[*link]bool{},
		state: map[string]string{}, versions: map[uint64]Version{}, Checkpoints: true,
	}
	for range nodes {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatalf("listen: %v", err)
		}
		s := grpc.NewServer()
		holdfastv1.RegisterOperatorServiceServer(s, c)
		holdfastv1.RegisterJobServiceServer(s, c)
		go func() { _ = s.Serve(l) }()
		t.Cleanup(s.Stop)
		c.Addresses = append(c.Addresses, l.Addr().String())
	}
	stop := make(chan struct{})
	t.Cleanup(func() { close(stop) })
	go c.tick(stop)
	return c
}

// Submit implements JobService.
func (c *Cluster) Submit(_ context.Context, r *holdfastv1.SubmitRequest) (*holdfastv1.SubmitResponse, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.spec = r.GetSpec()
	return &holdfastv1.SubmitResponse{JobId: "job"}, nil
}

// isStranger reports whether a stream belongs to another program. This can happen if the program of an earlier test is still
// stopping and that test's node used the same port.
func (c *Cluster) isStranger(h *holdfastv1.Hello) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.ContainsFunc(h.GetOperatorUids(), func(uid string) bool {
		return !slices.ContainsFunc(c.spec.GetOperators(), func(o *holdfastv1.Operator) bool { return o.GetUid() == uid })
	})
}

// Run implements OperatorService.
func (c *Cluster) Run(s holdfastv1.OperatorService_RunServer) error {
	first, err := s.Recv()
	if err != nil {
		return err
	}
	if c.isStranger(first.GetHello()) {
		return status.Error(codes.Unavailable, "this port belongs to another test now")
	}
	l := &link{stream: s, hello: first.GetHello(), down: make(chan *holdfastv1.HostMessage, 1<<16), broken: make(chan struct{})}
	defer c.leave(l)
	go l.write()
	l.send(&holdfastv1.HostMessage_Welcome{Welcome: &holdfastv1.Welcome{
		HeartbeatIntervalMs: 1000, SessionTimeoutMs: 10000, Addresses: c.Addresses, Divides: true, TakesReports: true,
		Limits: &holdfastv1.Limits{
			KeyBytes: 4 << 10, ValueBytes: 128 << 10, OperatorStateBytes: 128 << 10,
			FlushBytes: 256, FlushesInFlight: framesInFlight, FlushBytesInFlight: 1024, GetKeys: 20,
			MessageBytes: cmp.Or(c.Sinks.MessageBytes, 4<<20), OutputsInFlight: cmp.Or(c.Sinks.InFlight, 32),
		},
	}})
	c.hello(l)
	up := make(chan *holdfastv1.OperatorMessage)
	go func() {
		defer close(up)
		for {
			m, err := s.Recv()
			if err != nil {
				return
			}
			select {
			case up <- m:
			case <-l.broken:
				return
			}
		}
	}()
	for {
		select {
		case <-l.broken:
			return status.Error(codes.Unavailable, "broken")
		case m, ok := <-up:
			if !ok {
				return nil
			}
			c.handle(l, m)
		}
	}
}

func (l *link) write() {
	for {
		select {
		case m := <-l.down:
			if l.stream.Send(m) != nil {
				return
			}
		case <-l.broken:
			return
		case <-l.stream.Context().Done():
			return
		}
	}
}

func (l *link) send(m any) {
	msg := &holdfastv1.HostMessage{}
	switch m := m.(type) {
	case *holdfastv1.HostMessage_Welcome:
		msg.Message = m
	case *holdfastv1.HostMessage_Assign:
		msg.Message = m
	case *holdfastv1.HostMessage_Resume:
		msg.Message = m
	case *holdfastv1.HostMessage_Fenced:
		msg.Message = m
	case *holdfastv1.HostMessage_Values:
		msg.Message = m
	case *holdfastv1.HostMessage_FlushAck:
		msg.Message = m
	case *holdfastv1.HostMessage_SinkAck:
		msg.Message = m
	case *holdfastv1.HostMessage_Barrier:
		msg.Message = m
	case *holdfastv1.HostMessage_CheckpointAborted:
		msg.Message = m
	case *holdfastv1.HostMessage_CheckpointComplete:
		msg.Message = m
	case *holdfastv1.HostMessage_Revoke:
		msg.Message = m
	case *holdfastv1.HostMessage_JobEnded:
		msg.Message = m
	case *holdfastv1.HostMessage_HeartbeatEcho:
		msg.Message = m
	}
	select {
	case l.down <- msg:
	default:
	}
}

func (l *link) cut() { l.breaking.Do(func() { close(l.broken) }) }

// `leave` forgets a stream. The stream's subtask then waits for a resume or for another stream.
func (c *Cluster) leave(l *link) {
	l.cut()
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.standby, l)
	delete(c.links, l)
	if c.owner == l {
		c.owner = nil
		if c.publishes() { // the attempt ends with its stream (rule 12.4)
			c.instance = ""
			c.place()
		}
	}
}

func (c *Cluster) hello(l *link) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.links[l] = true
	for other := range c.links {
		if other != l && other.hello.GetInstanceId() == l.hello.GetInstanceId() {
			other.cut()
		}
	}
	resume := l.hello.GetResume()
	switch {
	case c.finished:
		c.end(l)
	case resume == nil:
		c.standby[l] = true
		c.loseAttemptOf(l)
	case c.publishes():
		c.t.Errorf("an attempt whose output the host publishes is to be resumed: %v (rule 12.4)", l.hello)
	case resume.GetAttempt() == c.attempt && c.instance == l.hello.GetInstanceId():
		c.index++
		c.token, c.owner, l.token, l.acked = c.index, l, c.index, c.lastSeq
		c.Resumes++
		l.send(&holdfastv1.HostMessage_Resume{Resume: &holdfastv1.Resume{
			FencingToken: c.token, Attempt: c.attempt, LastSeq: c.lastSeq, LatestCompletedId: c.newest,
		}})
		c.sendBarrier()
	default:
		c.standby[l] = true
		c.loseAttemptOf(l)
		l.send(&holdfastv1.HostMessage_Fenced{Fenced: &holdfastv1.Fenced{}})
	}
	c.place()
}

// loseAttemptOf abandons the current attempt if the slot that should be running the attempt sends a Hello that does not mention the
// attempt. This happens when the attempt was assigned to a stream that had already broken.
func (c *Cluster) loseAttemptOf(l *link) {
	if c.instance == l.hello.GetInstanceId() {
		c.instance, c.owner = "", nil
	}
}

// `place` assigns the subtask to a slot if no slot is running the subtask.
func (c *Cluster) place() {
	if c.instance != "" || c.finished || c.spec == nil {
		return
	}
	for l := range c.standby {
		c.assign(l)
		return
	}
}

// `assign` begins a new attempt from the newest completed checkpoint.
func (c *Cluster) assign(l *link) {
	delete(c.standby, l)
	c.index++
	c.attempt, c.token, c.lastSeq = c.index, c.index, 0
	c.instance, c.owner, l.token, l.acked = l.hello.GetInstanceId(), l, c.index, 0
	c.pending = 0
	c.Assigns++
	a := &holdfastv1.Assign{
		FencingToken: c.token, Attempt: c.attempt, OperatorUid: c.spec.GetOperators()[0].GetUid(),
		Parallelism: 1, MaxParallelism: 128, KeyGroupEnd: 128, Splits: c.Splits,
		RestoredCheckpointId: c.newest, LatestCompletedId: c.newest, CheckpointsEnabled: c.Checkpoints,
		CoPartitioned: c.CoPartitioned,
	}
	for _, op := range c.spec.GetOperators() {
		for _, st := range op.GetStates() {
			a.StateIds = append(a.StateIds, &holdfastv1.StateId{OperatorUid: op.GetUid(), StateName: st.GetName(), Id: uint32(len(a.StateIds) + 1)})
		}
	}
	if c.Checkpoints {
		v := c.versions[c.newest]
		c.state = maps.Clone(v.State)
		if c.state == nil {
			c.state = map[string]string{}
		}
		if v.Positions != nil {
			a.Splits = nil
			for _, p := range v.Positions {
				sp := &holdfastv1.Split{Topic: p.GetTopic(), Partition: p.GetPartition(), StartOffset: new(p.GetNextOffset())}
				for _, first := range c.Splits {
					if first.GetTopic() == sp.GetTopic() && first.GetPartition() == sp.GetPartition() {
						sp.StopOffset = first.StopOffset
					}
				}
				a.Splits = append(a.Splits, sp)
			}
		}
	}
	c.assignSinks(a)
	l.send(&holdfastv1.HostMessage_Assign{Assign: a})
}

func (c *Cluster) end(l *link) {
	l.send(&holdfastv1.HostMessage_JobEnded{JobEnded: &holdfastv1.JobEnded{Status: holdfastv1.JobStatus_JOB_STATUS_FINISHED}})
}

func (c *Cluster) chance(p float64) bool { return p > 0 && c.rng.Float64() < p }

// Fingerprint returns a string that identifies one cell of state.
func Fingerprint(state uint32, group *uint32, key string) string {
	if group == nil {
		return fmt.Sprintf("%d/%s", state, key)
	}
	return fmt.Sprintf("%d/%d/%s", state, *group, key)
}

// Versions returns the completed checkpoints.
func (c *Cluster) Versions() map[uint64]Version {
	c.mu.Lock()
	defer c.mu.Unlock()
	return maps.Clone(c.versions)
}

// `tick` periodically begins checkpoints, aborts checkpoints, and moves the subtask.
func (c *Cluster) tick(stop chan struct{}) {
	for {
		select {
		case <-stop:
			return
		case <-time.After(3 * time.Millisecond):
		}
		c.mu.Lock()
		c.tickLocked()
		c.mu.Unlock()
	}
}

func (c *Cluster) tickLocked() {
	if c.owner == nil || c.finished {
		return
	}
	if l := c.owner; l.acked < c.lastSeq && l.token == c.token {
		c.ack(l, l.send)
	}
	c.ackOutput(c.owner.send)
	switch {
	case c.chance(c.Faults.Reassign) && len(c.standby) > 0:
		old := c.owner
		for l := range c.standby {
			c.assign(l)
			break
		}
		// The old owner may learn of the move late, or only from a Fenced message.
		if c.chance(0.5) {
			c.standby[old] = true
			old.send(&holdfastv1.HostMessage_Revoke{Revoke: &holdfastv1.Revoke{FencingToken: old.token}})
		}
	case !c.Checkpoints:
	case c.pending != 0 && c.chance(c.Faults.Abort):
		c.owner.send(&holdfastv1.HostMessage_CheckpointAborted{CheckpointAborted: &holdfastv1.CheckpointAborted{
			FencingToken: c.token, CheckpointId: c.pending,
		}})
		c.pending = 0
	case c.pending == 0 && time.Since(c.began) >= c.Interval:
		c.began = time.Now()
		c.lastID++
		c.pending = c.lastID
		c.sendBarrier()
	}
}

func (c *Cluster) sendBarrier() {
	if c.pending != 0 && c.owner != nil {
		c.owner.send(&holdfastv1.HostMessage_Barrier{Barrier: &holdfastv1.Barrier{FencingToken: c.token, CheckpointId: c.pending}})
	}
}
