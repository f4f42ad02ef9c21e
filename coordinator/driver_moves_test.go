package coordinator_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/coordinator"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// crowd is a cluster of three nodes whose streams are all on the first one. Clients go where they are asked to.
type crowd struct {
	*leader
	asked int
	// behind is a node that clients cannot reach.
	behind string
	// deaf, if not nil, has the streams whose first request to move was lost.
	deaf map[string]bool
	// stateBytes is the size that each subtask with state on its host reports at a checkpoint.
	stateBytes uint64
}

func newCrowd(t testing.TB, jobs int, change func(*holdfastv1.JobSpec) *holdfastv1.JobSpec) *crowd {
	t.Helper()
	c := &crowd{leader: newLeader(t)}
	c.incarnations = map[string]string{}
	for _, n := range []string{"n1", "n2", "n3"} {
		c.start(n, "1", "")
	}
	for i := range jobs {
		job := fmt.Sprintf("job-%d", i)
		c.Must(coordinator.Submit(change(coordinator.CounterSpec(job)), "", job))
		c.Must(coordinator.Splits(job, 0))
		c.connect("n1", "s-"+job, "i-"+job, "p-"+job)
		s := c.streams["n1"][i]
		s.JobId, s.AcceptsMoves = job, true
	}
	return c
}

// start starts a process of a node.
func (c *crowd) start(node, incarnation, before string) {
	c.T.Helper()
	r := coordinator.RegisterHost(node, incarnation, before, "filesystem", "rocksdb")
	r.GetRegisterNode().ClientAddress = node
	c.Must(r)
	c.incarnations[node] = incarnation
	c.streams[node] = append([]*internalv1.OperatorStream{}, c.streams[node]...)
}

// passMoving is pass with clients that follow.
func (c *crowd) passMoving(d time.Duration) {
	c.T.Helper()
	for end := c.now.Add(d); c.now.Before(end); {
		c.pass(100 * time.Millisecond)
		for node := range c.streams {
			if c.silent[node] {
				continue
			}
			moves := append(c.d.Returns(c.now, c.M.View, node), c.d.Moves(c.now, c.M.View, node)...)
			for _, a := range c.d.Agents(node) {
				i := slices.IndexFunc(c.streams[node], func(s *internalv1.OperatorStream) bool { return s.SessionId == a.SessionId })
				c.streams[node][i].Agent = a.Agent
			}
			for _, m := range moves {
				c.asked++
				if c.deaf != nil && !c.deaf[m.SessionId] {
					c.deaf[m.SessionId] = true
				} else if m.Address != c.behind {
					c.move(node, m)
				}
			}
		}
	}
}

// move opens a new stream of a slot on another node. What holds an attempt that ends with its stream loses it.
func (c *crowd) move(from string, m *internalv1.StreamMove) {
	c.T.Helper()
	for i, s := range c.streams[from] {
		if s.SessionId != m.SessionId {
			continue
		}
		c.streams[from] = append(append([]*internalv1.OperatorStream{}, c.streams[from][:i]...), c.streams[from][i+1:]...)
		v, holds := c.M.SubtaskOfSession(s.SessionId)
		s = proto.CloneOf(s) // the driver still has the old stream in a report
		s.SessionId += "'"
		// The leader hears of the new stream once it is settled what becomes of the attempt.
		defer func() { c.streams[m.Address] = append(c.streams[m.Address], s) }()
		switch {
		case holds && v.Resumable:
			c.Must(&internalv1.Command{Command: &internalv1.Command_ResumeSubtask{ResumeSubtask: &internalv1.ResumeSubtask{
				SubtaskId: v.ID, Attempt: v.Attempt, ExpectedToken: v.Token, InstanceId: v.InstanceID, NodeId: m.Address, SessionId: s.SessionId}}})
		case holds:
			c.Must(&internalv1.Command{Command: &internalv1.Command_LoseSubtask{LoseSubtask: &internalv1.LoseSubtask{
				SubtaskId: v.ID, FencingToken: v.Token, GivenUp: true, Error: coordinator.Failure(holdfastv1.ErrorReason_ERROR_REASON_OPERATOR_LOST, "moved")}}})
			c.pass(100 * time.Millisecond)
		}
		return
	}
	c.T.Fatalf("%s is asked to move %s, which it does not have", from, m.SessionId)
}

// kill ends a node, whose slots connect to another one.
func (c *crowd) kill(node, other string) {
	for _, old := range c.streams[node] {
		s := proto.CloneOf(old)
		s.SessionId, s.AcceptsMoves = s.SessionId+"-"+other, true
		c.streams[other] = append(c.streams[other], s)
	}
	c.streams[node], c.silent[node], c.behind = nil, true, node
}

func (c *crowd) most(want int) {
	c.T.Helper()
	for node, streams := range c.streams {
		if len(streams) > want {
			c.T.Errorf("%s has %d streams, want at most %d", node, len(streams), want)
		}
	}
}

func asIs(s *holdfastv1.JobSpec) *holdfastv1.JobSpec { return s }

func TestMoves_StreamsAreSpreadAndThenStay(t *testing.T) {
	c := newCrowd(t, 60, asIs)
	c.passMoving(14 * time.Second)
	if c.asked != 0 {
		t.Fatalf("%d streams were moved before all nodes had time to show up", c.asked)
	}
	c.passMoving(10 * time.Second)
	c.most(25)
	asked := c.asked
	c.passMoving(30 * time.Second)
	if c.asked != asked || asked > 45 {
		t.Errorf("%d streams were moved, and %d later", asked, c.asked-asked)
	}
}

// A node that comes back gets its share again.
func TestMoves_ANodeThatComesBackGetsItsShare(t *testing.T) {
	c := newCrowd(t, 30, asIs)
	c.passMoving(25 * time.Second)
	for _, s := range c.streams["n3"] {
		s.SessionId += "-n1"
		c.streams["n1"] = append(c.streams["n1"], s)
	}
	c.streams["n3"], c.silent["n3"] = nil, true
	c.passMoving(20 * time.Second)
	c.silent["n3"] = false
	c.start("n3", "2", "1")
	c.passMoving(30 * time.Second)
	c.most(13)
}

// A node that has just died has the fewest standbys, so its slots may be asked to go back to it.
func TestMoves_NobodyWaitsForAMoveToADeadNode(t *testing.T) {
	c := newCrowd(t, 6, coordinator.OnDisk)
	c.passMoving(20 * time.Second)
	c.kill("n1", "n2")
	c.passMoving(3 * time.Second)
	for _, j := range c.M.JobRecords() {
		if st := j.Vertices[0].Subtasks[0]; st.Status != holdfastv1.SubtaskStatus_SUBTASK_STATUS_RUNNING || st.NodeId == "n1" {
			t.Errorf("%s is %s on %q", j.JobId, st.Status, st.NodeId)
		}
	}
}

// Whoever cannot go is not asked again and again.
func TestMoves_WhoCannotGoIsLeftAlone(t *testing.T) {
	c := newCrowd(t, 3, asIs)
	c.behind = "n2"
	c.passMoving(5 * time.Minute)
	if c.asked > 3 {
		t.Errorf("3 streams were asked %d times", c.asked)
	}
	old := newCrowd(t, 6, asIs)
	for _, s := range old.streams["n1"] {
		s.AcceptsMoves = false
	}
	old.passMoving(time.Minute)
	if old.asked != 0 {
		t.Errorf("clients that know nothing of it were asked %d times", old.asked)
	}
}

// State on a host moves at a checkpoint; without checkpoints it stays.
func TestMoves_StateOnHosts(t *testing.T) {
	c := newCrowd(t, 6, coordinator.OnDisk)
	c.SetVersion(8)
	c.passMoving(20 * time.Second)
	if c.asked != 0 {
		t.Fatalf("%d attempts were moved without a checkpoint", c.asked)
	}
	c.work(10 * time.Second)
	if c.asked != 4 {
		t.Errorf("%d of 6 attempts were moved after a checkpoint, want 4", c.asked)
	}
	c.unharmed()
	home := newCrowd(t, 6, func(s *holdfastv1.JobSpec) *holdfastv1.JobSpec {
		return coordinator.OnDisk(coordinator.WithoutCheckpoints(s))
	})
	home.passMoving(30 * time.Second)
	if home.asked != 0 {
		t.Errorf("%d attempts were moved whose state is on their host alone", home.asked)
	}
}

// A subtask whose state is on its host waits for its stream: standbys on the node that it leaves would take it, and be asked
// to go after the next checkpoint, for ever.
func TestMoves_StateOnHostsFollowsTheStream(t *testing.T) {
	const jobs = 4
	c := newCrowd(t, jobs, coordinator.OnDisk)
	for i := range 3 * jobs {
		c.connect("n1", fmt.Sprint("standby-", i), fmt.Sprint("i-", i), fmt.Sprint("p-", i))
		s := c.streams["n1"][jobs+i]
		s.JobId, s.AcceptsMoves = fmt.Sprint("job-", i%jobs), true
	}
	c.SetVersion(8)
	c.work(time.Minute)
	c.unharmed()
	if running := c.subtasksBy(byNode); running["n1"] > 2 {
		t.Errorf("the subtasks are on %v", running)
	}
	c.staysPut(time.Minute)
}

// What the leader does each time that anything has changed, with nothing to do.
func BenchmarkDriver_StepOf500Jobs(b *testing.B) {
	l := newCrowd(b, 500, coordinator.WithoutCheckpoints)
	l.pass(time.Second)
	b.ReportAllocs()
	for b.Loop() {
		if cmds := l.d.Step(l.now, l.M.View); len(cmds) > 0 {
			b.Fatalf("%d commands are due", len(cmds))
		}
	}
}

// A move would pause a healthy job for little gain.
func TestMoves_AFewJobsWithOutputOnTheirHostStay(t *testing.T) {
	c := newCrowd(t, 4, coordinator.WithSink)
	c.SetVersion(8)
	for _, s := range c.streams["n1"] {
		s.OperatorUids = append(s.OperatorUids, "sink")
	}
	for range 400 {
		c.passMoving(100 * time.Millisecond)
		for _, j := range c.M.JobRecords() {
			if v, _ := c.M.Subtask(j.Vertices[0].Subtasks[0].Id); v.Pending != nil {
				c.Must(coordinator.Ready(v.ID, v.Token, v.LastSeq+1, v.Pending.ID, 100))
				c.Must(coordinator.AckOutput(v.ID, v.Token, v.Pending.ID, coordinator.InlineOutput("sink", 0, "")))
			}
		}
	}
	if done := c.M.JobRecords()[0].LatestCompleted; c.asked != 0 || done < 2 {
		t.Errorf("%d attempts were moved in %d checkpoints", c.asked, done)
	}
}
