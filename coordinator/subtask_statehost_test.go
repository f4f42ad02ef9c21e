package coordinator

import (
	"testing"

	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

const (
	lostReason = holdfastv1.ErrorReason_ERROR_REASON_STATE_LOST
	Suspended  = holdfastv1.JobStatus_JOB_STATUS_SUSPENDED
)

func atHome(t *testing.T) (l *Log, token uint64) {
	t.Helper()
	return onHosts(t, func(s *holdfastv1.JobSpec) { WithoutCheckpoints(s) })
}

func loseHost(node, incarnation string, through uint64) *internalv1.Command {
	return &internalv1.Command{Command: &internalv1.Command_LoseHost{LoseHost: &internalv1.LoseHost{
		NodeId: node, Incarnation: incarnation, Through: through, Error: Failure(lostReason, "silent")}}}
}

func ResumeJob(accept bool) *internalv1.Command {
	return &internalv1.Command{Command: &internalv1.Command_ResumeJob{ResumeJob: &internalv1.ResumeJob{JobId: "job", AcceptGap: accept}}}
}

// Without checkpoints state on a host belongs to the subtask: it goes on where its
// state is, and nowhere else.
func TestHome_AssignmentStaysThere(t *testing.T) {
	l, tok := atHome(t)
	v, _ := l.M.Subtask(1)
	if v.Home != (Home{NodeID: "node", Incarnation: "inc", Origin: tok}) {
		t.Fatalf("home: %+v", v.Home)
	}
	r := l.Refused(Assign("job", targetOn(1, tok, "c", "other", "inc2")), fencedReason)
	if r.Error.Outcome != holdfastv1.Outcome_OUTCOME_NOT_APPLIED || r.Error.Message != `the state of subtask 0 of "source" is on node name-node` {
		t.Fatalf("refusal: %v", r.Error)
	}
	l.Refused(Assign("job", targetOn(1, tok, "c", "node", "inc0")), fencedReason)
	l.Must(Lose(1, tok))
	next := l.Must(Assign("job", targetOn(1, tok, "c", "node", "inc"))).FencingToken
	l.Must(Fail(1, next, holdfastv1.ErrorReason_ERROR_REASON_USER_CODE, 5))
	v, _ = l.M.Subtask(1)
	l.Must(Assign("job", targetOn(1, v.Token, "d", "node", "inc")))
	if v, _ = l.M.Subtask(1); v.Home.Origin != tok {
		t.Fatalf("the home moved: %+v", v.Home)
	}
}

// With checkpoints any process that is registered may have a subtask, and only that.
func TestHome_NoneWithCheckpoints(t *testing.T) {
	l, tok := onHosts(t, nil)
	l.Refused(Assign("job", targetOn(1, tok, "c", "node", "inc0")), fencedReason)
	l.Refused(Assign("job", targetOn(1, tok, "c", "stranger", "")), fencedReason)
	l.Must(Assign("job", targetOn(1, tok, "c", "other", "inc2")))
	l.Node("other", "inc3", "rocksdb")
	l.Status(holdfastv1.JobStatus_JOB_STATUS_RUNNING)
	l.Refused(loseHost("other", "inc2", 1<<60), fencedReason)
}

// Whatever ends the process of a home, the job is suspended and never silently goes
// on from zero.
func TestHome_LostSuspends(t *testing.T) {
	for name, end := range map[string]func(*Log, uint64){
		"another process":    func(l *Log, _ uint64) { l.Node("node", "new", "rocksdb") },
		"forgotten node":     func(l *Log, _ uint64) { l.Must(forgetNode("node")) },
		"silence":            func(l *Log, tok uint64) { l.Must(loseHost("node", "inc", tok)) },
		"a broken backend":   func(l *Log, tok uint64) { l.Must(Fail(1, tok, lostReason, 5)) },
		"a cluster from old": func(l *Log, _ uint64) { l.M.Refound(l.index) },
		"while suspended": func(l *Log, tok uint64) {
			l.Must(Fail(2, tok, holdfastv1.ErrorReason_ERROR_REASON_STATE_INCOMPATIBLE, 5))
			l.Status(Suspended)
			l.Must(loseHost("node", "inc", tok))
		},
	} {
		t.Run(name, func(t *testing.T) {
			l, tok := atHome(t)
			end(l, tok)
			l.Status(Suspended)
			r := l.Refused(ResumeJob(false), lostReason)
			if want := "the state of subtask 0 of \"source\" is lost; `holdfast resume --accept-gap` resumes job \"count\" with that state empty"; r.Error.Message != want {
				t.Fatalf("got  %s\nwant %s", r.Error.Message, want)
			}
			l.Status(Suspended)
			l.Must(ResumeJob(true))
			if v, _ := l.M.Subtask(1); v.Home != (Home{}) {
				t.Fatalf("home: %+v", v.Home)
			}
		})
	}
}

func forgetNode(node string) *internalv1.Command {
	return &internalv1.Command{Command: &internalv1.Command_ForgetNode{ForgetNode: &internalv1.ForgetNode{NodeId: node}}}
}

// What is told names the node by its id, as other errors do.
func TestHome_LostNamesTheNode(t *testing.T) {
	l, _ := atHome(t)
	l.Node("node", "new", "rocksdb")
	if e := l.M.Describe("job").Reason; e.GetMetadata()["node"] != "node" || e.GetMetadata()["incarnation"] != "inc" {
		t.Fatalf("the job is suspended with %v", e)
	}
}

// What begins anew has another origin, also on the process that was given up; the
// subtask that was not lost keeps its own.
func TestHome_AcceptedGapBeginsAnew(t *testing.T) {
	l, tok := atHome(t)
	l.Must(loseHost("node", "inc", tok))
	l.Must(ResumeJob(true))
	v, _ := l.M.Subtask(1)
	w, _ := l.M.Subtask(2)
	l.Refused(Assign("job", targetOn(2, w.Token, "d", "node", "inc")), fencedReason)
	next := l.Must(Assign("job", targetOn(1, v.Token, "c", "node", "inc"), targetOn(2, w.Token, "d", "other", "inc2"))).FencingToken
	if v, _ = l.M.Subtask(1); v.Home.Origin != next {
		t.Fatalf("home: %+v", v.Home)
	}
	if w, _ = l.M.Subtask(2); w.Home.Origin != tok {
		t.Fatalf("home: %+v", w.Home)
	}
	// Late entries of the time before reach nothing.
	l.Refused(loseHost("node", "inc", tok), fencedReason)
	l.Refused(RegisterHost("node", "inc0", "before"), fencedReason)
	l.Status(holdfastv1.JobStatus_JOB_STATUS_RUNNING)
}

// A new process of a node must name the process that it replaces, so a replaced one cannot register again.
func TestRegisterNode_NamesTheProcessBefore(t *testing.T) {
	l := NewLog(t)
	l.Refused(RegisterHost("n", "a", "x"), fencedReason)
	l.Must(RegisterHost("n", "a", ""))
	l.Must(RegisterHost("n", "a", ""))
	l.Must(RegisterHost("n", "b", "a"))
	if r := l.Refused(RegisterHost("n", "a", ""), fencedReason); r.Error.Outcome != holdfastv1.Outcome_OUTCOME_NOT_APPLIED || r.Error.Metadata["incarnation"] != "b" {
		t.Fatalf("refusal: %v", r.Error)
	}
	if n := l.M.NodeOf("n"); n.Incarnation != "b" {
		t.Fatalf("node: %v", n)
	}
}

// A stream elsewhere is told where the state is.
func TestHomeElsewhere(t *testing.T) {
	l, tok := atHome(t)
	uids := []string{"source", "counter"}
	if a, ok := l.M.HomeElsewhere("job", "other", uids); ok {
		t.Fatalf("nothing waits, and %q is named", a)
	}
	l.Must(Lose(1, tok))
	if a, ok := l.M.HomeElsewhere("job", "other", uids); !ok || a != "node:7070" {
		t.Fatalf("%q, %v", a, ok)
	}
	for _, c := range []struct {
		job, node string
		uids      []string
	}{{"job", "node", uids}, {"job", "other", uids[:1]}, {"unknown", "other", uids}} {
		if a, ok := l.M.HomeElsewhere(c.job, c.node, c.uids); ok {
			t.Fatalf("%v: %q is named", c, a)
		}
	}
	l.Must(loseHost("node", "inc", tok))
	if _, ok := l.M.HomeElsewhere("job", "other", uids); ok {
		t.Fatal("a lost home is named")
	}
}

// A job ends whose state was on its hosts alone. The new version that waits for it begins empty only if it was told to.
func TestHome_OfAJobThatFailsWhileAnotherVersionWaits(t *testing.T) {
	for _, fresh := range []bool{false, true} {
		l, tok := onHosts(t, func(s *holdfastv1.JobSpec) { WithoutCheckpoints(s).RestartStrategy = NoRestart() })
		next := l.Deploy(OnDisk(WithoutCheckpoints(CoPartitioned(CounterSpec("count"), 2))), "v2", "two")
		next.GetSubmitJob().Fresh = fresh
		l.Must(next)
		l.Must(Fail(1, tok, holdfastv1.ErrorReason_ERROR_REASON_USER_CODE, 5))
		l.Status(holdfastv1.JobStatus_JOB_STATUS_FAILED)
		if two := l.M.byID["two"]; Ended(two.Status) == fresh || (l.M.byName["count"] == two) != fresh {
			t.Errorf("fresh: %v; the new version is %v: %v", fresh, two.Status, two.Reason)
		}
	}
}
