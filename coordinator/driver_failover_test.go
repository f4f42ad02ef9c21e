package coordinator_test

import (
	"cmp"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/coordinator/driver"
	"github.com/holdfast-io/holdfast/coordinator/feature"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/proto/traits"
)

// failingOver returns a leader whose job runs on n1, and has a standby on n2.
func failingOver(t *testing.T, change func(*holdfastv1.JobSpec)) *leader {
	t.Helper()
	l := hostLeader(t, change)
	l.SetVersion(feature.Failover.Version())
	l.pass(5 * time.Second)
	return l
}

func asItIs(*holdfastv1.JobSpec) {}

// leavesAfter silences n1, and returns when its subtask has moved, to within a second.
func (l *leader) leavesAfter() time.Duration {
	l.silent["n1"] = true
	for waited := time.Second; waited < time.Minute; waited += time.Second {
		l.pass(time.Second)
		if v, _ := l.M.Subtask(1); v.SessionID != "s1" || v.Status != holdfastv1.SubtaskStatus_SUBTASK_STATUS_RUNNING {
			return waited
		}
	}
	return time.Minute
}

func TestFailover_HowLongASilentHostIsWaitedFor(t *testing.T) {
	inLog := func(s *holdfastv1.JobSpec) { s.StateBackend = coordinator.CounterSpec("").StateBackend }
	for name, c := range map[string]struct {
		spec    func(*holdfastv1.JobSpec)
		prepare func(*leader)
		want    time.Duration
	}{
		"with checkpoints":           {asItIs, func(*leader) {}, 3 * time.Second},
		"an attempt that can resume": {inLog, func(*leader) {}, 6 * time.Second},
		"the only copy of the state": {func(s *holdfastv1.JobSpec) { coordinator.WithoutCheckpoints(s) }, func(*leader) {}, 15 * time.Second},
		"a raised session timeout": {asItIs, func(l *leader) {
			cfg := driver.DefaultConfig()
			cfg.SessionTimeout = 20 * time.Second
			l.d = driver.New(cfg, l.now)
		}, 20 * time.Second},
		"a node that has stalled before": {asItIs, func(l *leader) {
			l.amend = func(r *internalv1.ReportStreamsRequest) { r.FailoverTimeoutMs = 12_000 }
		}, 12 * time.Second},
	} {
		l := failingOver(t, c.spec)
		c.prepare(l)
		l.pass(time.Second)
		if got := l.leavesAfter(); got != c.want {
			t.Errorf("%s: the subtask leaves after %s, want %s", name, got, c.want)
		}
	}
}

// A node that is short of memory or CPU time can lead and still be late with its own reports.
func TestFailover_TheOnlyNodeKeepsItsWork(t *testing.T) {
	l := newLeader(t)
	l.SetVersion(feature.Failover.Version())
	l.incarnations = map[string]string{"n1": "a"}
	l.Node("n1", "a", "rocksdb")
	l.Must(coordinator.Submit(coordinator.OnDisk(coordinator.CounterSpec("count")), "", "job"))
	l.Must(coordinator.Splits("job", 0))
	l.connect("n1", "s1", "i1", "p1")
	l.pass(5 * time.Second)
	l.session("s1")
	if got := l.leavesAfter(); got != 15*time.Second {
		t.Errorf("the subtask leaves after %s, want the session timeout", got)
	}
}

func TestFailover_OnlyADeadHostCountsAgainstTheJob(t *testing.T) {
	for refused, want := range map[bool]time.Duration{true: time.Second, false: 3 * time.Second} {
		l := failingOver(t, asItIs)
		l.silent["n1"] = true
		l.pass(800 * time.Millisecond)
		if overdue, _ := l.d.Overdue(l.now, l.M.View); !slices.Equal(overdue, []string{"n1"}) {
			t.Fatalf("the overdue nodes are %v, want n1", overdue)
		}
		l.d.Dialed("n1", refused)
		l.pass(want - 900*time.Millisecond)
		l.session("s1")
		l.pass(300 * time.Millisecond)
		l.session("s2")
		if counted := l.M.JobRecord("job").LostHosts != nil; counted != refused {
			t.Errorf("a host that refuses connections: %t, but it counts as lost: %t", refused, counted)
		}
	}
}

func TestFailover_AStalledLeaderSuspectsNobody(t *testing.T) {
	l := failingOver(t, asItIs)
	l.now = l.now.Add(10 * time.Second)
	if got := l.leavesAfter(); got != 4*time.Second {
		t.Errorf("the subtask leaves %s after the stall, want a whole timeout", got)
	}
}

func TestFailover_ASlotLeavesAHostThatStillReportsIt(t *testing.T) {
	l := failingOver(t, asItIs)
	l.streams["n2"] = nil
	l.connect("n2", "passing", "i1", "p1")
	l.pass(100 * time.Millisecond)
	l.streams["n2"] = nil
	l.pass(2 * time.Second)
	l.session("s1")
	l.connect("n2", "s3", "i1", "p1")
	l.pass(time.Second)
	attempt := l.session("s3").Attempt
	l.pass(20 * time.Second)
	if again := l.session("s3").Attempt; again != attempt {
		t.Errorf("the old stream has ended attempt %d of the new one", attempt)
	}
}

// probing plays the probes of some nodes, which report and hear the leader once a second.
type probing struct {
	*leader
	results map[string]*internalv1.ProbeResult
}

func newProbing(l *leader, nodes ...string) probing {
	p := probing{l, map[string]*internalv1.ProbeResult{}}
	for _, node := range nodes {
		l.streams[node] = slices.Clone(l.streams[node])
		p.results[node] = &internalv1.ProbeResult{Resource: "tcp://broker:1"}
	}
	l.amend = func(r *internalv1.ReportStreamsRequest) {
		x := p.results[r.NodeId]
		r.Probes = []*internalv1.ProbeResult{{Resource: x.Resource, Failing: x.Failing, Count: x.Count, AtFault: x.AtFault, JobIds: []string{"job"}, Message: "no route"}}
	}
	return p
}

// round lets every node probe once, and returns those that are at fault afterwards.
func (p probing) round(failing ...string) (atFault []string) {
	for node, x := range p.results {
		if fails := slices.Contains(failing, node); fails != x.Failing {
			x.Failing, x.Count, x.AtFault = fails, 0, false
		}
		x.Count++
	}
	p.pass(time.Second)
	for node, x := range p.results {
		for _, s := range p.d.Suspects(p.now, p.M.View, node) {
			if s.Verdict != internalv1.Verdict_VERDICT_UNSPECIFIED {
				x.AtFault = s.Verdict == internalv1.Verdict_VERDICT_NODE
			}
		}
		if x.AtFault {
			atFault = append(atFault, node)
		}
	}
	slices.Sort(atFault)
	return atFault
}

func TestProbes_OnlyALastingDifferenceBlamesANode(t *testing.T) {
	for name, c := range map[string]struct {
		rounds []string
		want   string
	}{
		"one node":                    {[]string{"n1", "n1", "n1"}, "--1"},
		"an outage begins":            {[]string{"n1", "n1", "n1 n2", "n1 n2", "n1 n2"}, "-----"},
		"an outage ends":              {[]string{"n1 n2", "n1 n2", "n1 n2", "n1", "n1", ""}, "------"},
		"a repair":                    {[]string{"n2", "n2", "n2", "n2", ""}, "--22-"},
		"an outage beside a sick one": {[]string{"n1", "n1", "n1", "n1 n2", "n1", "n1", "n1"}, "--1---1"},
	} {
		p, got := newProbing(failingOver(t, asItIs), "n1", "n2"), ""
		for _, failing := range c.rounds {
			got += strings.TrimPrefix(append(p.round(strings.Fields(failing)...), "-")[0], "n")
		}
		if got != c.want {
			t.Errorf("%s: the node at fault after each round is %s, want %s", name, got, c.want)
		}
	}
}

// cutRounds plays the probes of three nodes between n1 and n2, once a second. Each round names the nodes that cannot reach the other one.
// The result has the node at fault after each round.
func cutRounds(t *testing.T, silent string, rounds ...string) (got string) {
	t.Helper()
	l := failingOver(t, asItIs)
	l.Node("n3", "c", "rocksdb")
	l.streams["n3"] = nil
	l.silent[silent] = true
	toward := func(node string) *internalv1.ProbeResult {
		return &internalv1.ProbeResult{Resource: driver.PeerResource + node, JobIds: []string{"job"}}
	}
	probes := map[string][]*internalv1.ProbeResult{"n1": {toward("n2")}, "n2": {toward("n1")}, "n3": {toward("n1"), toward("n2")}}
	l.amend = func(r *internalv1.ReportStreamsRequest) {
		for _, p := range probes[r.NodeId] {
			r.Probes = append(r.Probes, proto.CloneOf(p))
		}
	}
	for _, failing := range rounds {
		for node, own := range probes {
			for _, p := range own {
				if fails := strings.Contains(failing, node); fails != p.Failing {
					p.Failing, p.Count, p.AtFault = fails, 0, false
				}
				p.Count++
			}
		}
		l.pass(time.Second)
		atFault := ""
		for _, node := range []string{"n1", "n2"} {
			own := probes[node][0]
			for _, s := range l.d.Suspects(l.now, l.M.View, node) {
				if s.Resource == own.Resource && s.Verdict != internalv1.Verdict_VERDICT_UNSPECIFIED {
					own.AtFault = s.Verdict == internalv1.Verdict_VERDICT_NODE
				}
			}
			if own.AtFault {
				atFault += node[1:]
			}
		}
		got += cmp.Or(atFault, "-")
	}
	return got
}

func TestProbes_ACutBetweenTwoNodesMovesTheWorkOfOne(t *testing.T) {
	const both = "n1 n2"
	for name, c := range map[string]struct {
		silent string
		rounds []string
		want   string
	}{
		"both notice at once":     {"", []string{both, both, both, both, both}, "--111"},
		"n1 notices later":        {"", []string{"n2", both, both, both, both, both}, "--2222"},
		"n2 notices later":        {"", []string{"n1", "n1", both, both, both, both}, "--1111"},
		"the witness is late":     {"", []string{"n1 n3", "n1", "n1", "n1"}, "--11"},
		"a short cut":             {"", []string{both, both, "", both, both, ""}, "------"},
		"the other node is quiet": {"n2", []string{"n1", "n1", "n1", "n1"}, "----"},
		"a stall ends":            {"", []string{"n1 n3", "n1 n3", "n1 n3", "n1", "n1", ""}, "------"},
	} {
		if got := cutRounds(t, c.silent, c.rounds...); got != c.want {
			t.Errorf("%s: the node at fault after each round is %s, want %s", name, got, c.want)
		}
	}
}

func TestProbes_ASilentNodeIsProbedBeforeItsWorkMoves(t *testing.T) {
	l := failingOver(t, asItIs)
	l.silent["n1"] = true
	for _, step := range []struct {
		after time.Duration
		asked bool
	}{{500 * time.Millisecond, false}, {time.Second, true}, {time.Minute, false}} {
		l.pass(step.after)
		suspects := l.d.Suspects(l.now, l.M.View, "n2")
		if asked := len(suspects) == 1 && suspects[0].Resource == driver.PeerResource+"n1"; asked != step.asked {
			t.Errorf("after another %s, n2 should probe %v", step.after, suspects)
		}
	}
}

func TestProbes_BothEndsOfACutAreProbed(t *testing.T) {
	p := newProbing(failingOver(t, asItIs), "n1", "n2")
	p.results["n1"].Resource = driver.PeerResource + "n2"
	p.round("n1")
	if suspects := p.d.Suspects(p.now, p.M.View, "n2"); len(suspects) != 1 || suspects[0].Resource != driver.PeerResource+"n1" {
		t.Errorf("n2 should probe %v, want n1", suspects)
	}
}

func TestProbes_ABlamedNodeGetsNoWorkBeforeItHasReportedItsStreamsAgain(t *testing.T) {
	p := newProbing(failingOver(t, asItIs), "n1", "n2")
	for i, want := range []int{1, 1, 0, 1} { // the third round ends with the verdict
		p.round("n2")
		if got := p.d.StandbySlots(p.now, p.M.View, "job"); got != want {
			t.Errorf("after round %d the job has %d standbys, want %d", i+1, got, want)
		}
	}
}

func TestProbes_ARepairEndsOnlyTheDefaultBackOff(t *testing.T) {
	own := func(s *holdfastv1.JobSpec) {
		delay := &holdfastv1.FixedDelay{Attempts: 100, DelayMs: 60_000}
		s.RestartStrategy = &holdfastv1.RestartStrategy{Strategy: &holdfastv1.RestartStrategy_FixedDelay{FixedDelay: delay}}
	}
	for want, spec := range map[holdfastv1.JobStatus]func(*holdfastv1.JobSpec){
		holdfastv1.JobStatus_JOB_STATUS_RUNNING: asItIs, holdfastv1.JobStatus_JOB_STATUS_RESTARTING: own,
	} {
		p := newProbing(failingOver(t, spec), "n1", "n2")
		for failures := 0; failures < 12; p.round("n1", "n2") {
			if v, _ := p.M.Subtask(1); v.Status == holdfastv1.SubtaskStatus_SUBTASK_STATUS_RUNNING {
				failures++
				p.Must(&internalv1.Command{Command: &internalv1.Command_FailSubtask{FailSubtask: &internalv1.FailSubtask{
					SubtaskId: 1, FencingToken: v.Token, TimeMs: p.now.UnixMilli(), Error: coordinator.Failure(holdfastv1.ErrorReason_ERROR_REASON_EXTERNAL, "no route"),
				}}})
			}
		}
		p.round()
		p.Status(want)
	}
}

// publishingLeader returns a leader whose job publishes on "node". The node "other" could too.
func publishingLeader(t *testing.T) *leader {
	t.Helper()
	l := newLeader(t)
	l.Log, _, _ = coordinator.Publishing(t, nil)
	l.SetVersion(feature.Failover.Version())
	l.incarnations = map[string]string{"node": "inc", "other": "inc2"}
	l.streams["node"], l.streams["other"] = nil, nil
	return l
}

func (l *leader) sink() *internalv1.Sink { return l.M.JobRecord("job").Sinks[0] }

func TestProbes_ASinkLeavesOnlyASickNode(t *testing.T) {
	p := newProbing(publishingLeader(t), "node", "other")
	for range 10 {
		p.round("node", "other")
	}
	d := p.M.Describe("job")
	p.d.DescribeFlow(p.now, p.M.View, d)
	if p.sink().NodeId != "node" || d.Summary.Problem != "no route" {
		t.Fatalf("in an outage, the sink is on %s, and the job's problem is %q", p.sink().NodeId, d.Summary.Problem)
	}
	for range 4 {
		p.round("node")
	}
	if p.sink().NodeId != "other" {
		t.Errorf("the sink stays on the sick node")
	}
}

func TestPublishers_EachNodeTriesALoginOnce(t *testing.T) {
	l := publishingLeader(t)
	var tried []string
	for range 4 {
		tried = append(tried, l.sink().NodeId)
		l.Must(&internalv1.Command{Command: &internalv1.Command_RecordSink{RecordSink: &internalv1.RecordSink{
			JobId: "job", SinkId: l.sink().Id, Token: l.sink().Token, What: &internalv1.RecordSink_Problem{
				Problem: coordinator.Failure(holdfastv1.ErrorReason_ERROR_REASON_EXTERNAL, "wrong password", traits.ConnectionFailed, "true"),
			},
		}}})
		l.pass(4 * time.Second)
	}
	if want := []string{"node", "other", "other", "other"}; !slices.Equal(tried, want) || l.sink().Problem == nil {
		t.Errorf("the publishers are %v, want %v; the problem is %v", tried, want, l.sink().Problem)
	}
}

// A server opens its port before it answers, and until then its publishers still report the outage.
func TestPublishers_WaitForAServerThatStarts(t *testing.T) {
	p := newProbing(publishingLeader(t), "node", "other")
	p.round("node", "other")
	p.Must(&internalv1.Command{Command: &internalv1.Command_RecordSink{RecordSink: &internalv1.RecordSink{
		JobId: "job", SinkId: p.sink().Id, Token: p.sink().Token, What: &internalv1.RecordSink_Problem{
			Problem: coordinator.Failure(holdfastv1.ErrorReason_ERROR_REASON_EXTERNAL, "connection refused", traits.ConnectionFailed, "true"),
		},
	}}})
	for range 5 {
		p.round("node", "other")
	}
	p.round()
	p.pass(20 * time.Second)
	if p.sink().NodeId != "node" {
		t.Errorf("the sink has moved while its server was starting")
	}
	p.pass(20 * time.Second)
	if p.sink().NodeId != "other" {
		t.Errorf("no other node tries, although the server has had time to start")
	}
}
