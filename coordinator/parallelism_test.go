package coordinator

import (
	"strings"
	"testing"
	"time"

	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// startOf is a submission of a run of release v1, which declares a parallelism for the counter.
func (l *log) startOf(run, id string, counter uint32) *internalv1.Command {
	c := submitNormalized(graphSpec(l.t, "count", source("source", 2), step("counter", counter, "source", byKey)), id)
	s := c.GetSubmitJob()
	s.Release, s.SubmissionId = "v1", run
	if cur := l.m.byName["count"]; cur != nil && !ended(cur.Status) {
		s.ComparedJobId = cur.JobId
	}
	return c
}

func rescale(job, id string, to ...*holdfastv1.ParallelismOverride) *internalv1.Command {
	return &internalv1.Command{Command: &internalv1.Command_RescaleJob{RescaleJob: &internalv1.RescaleJob{JobId: job, NewJobId: id, Overrides: to}}}
}

func counterAt(parallelism, declared uint32) *holdfastv1.ParallelismOverride {
	return &holdfastv1.ParallelismOverride{OperatorUid: "counter", Parallelism: parallelism, Declared: declared}
}

func (l *log) parallelism(want string) jobState {
	l.t.Helper()
	j := l.m.byName["count"]
	if got := strings.Join([]string{string(rune('0' + j.Spec.Operators[0].Parallelism)), string(rune('0' + j.Spec.Operators[1].Parallelism))}, " "); got != want {
		l.t.Fatalf("index %d: the job has the parallelism %s, want %s", l.index, got, want)
	}
	return j
}

func newLog6(t *testing.T) *log {
	l := newLog(t)
	l.m.clusterVersion = 6
	return l
}

// begun is the job "one" of run a with two sources and two counters.
func begun(t *testing.T) (*log, uint64) {
	l := newLog6(t)
	l.must(l.startOf("a", "one", 2))
	l.must(splits("one", 100, 200))
	return l, l.must(assign("one", l.all(4)...)).FencingToken
}

// A rescaled job is the same generation with the state and the positions of the cut. Its program joins it, whoever starts it.
func TestRescale_IsTheSameGeneration(t *testing.T) {
	l, token := begun(t)
	if r := l.must(rescale("one", "two", counterAt(3, 2))); r.JobId != "two" {
		t.Fatalf("the answer is %v", r)
	}
	l.working("one")
	n := l.cuts("one", token)
	l.parallelism("2 3")
	token = l.beginsFrom("two", n, 110, 210)
	j := l.working("two")
	if numberOf(j) != 1 || j.ReplacesJobId != "" || len(l.m.generationsOf(j)) != 1 {
		t.Fatalf("it is generation %d after %q", numberOf(j), j.ReplacesJobId)
	}
	for _, run := range []string{"a", "b", ""} {
		if r := l.must(l.startOf(run, "again"+run, 2)); !r.Joined || r.JobId != "two" {
			t.Errorf("run %q of the program: %v", run, r)
		}
	}
	if d := l.m.Describe("two"); len(d.Generations) != 1 || len(d.ParallelismOverrides) != 1 || d.ParallelismOverrides[0].Declared != 2 {
		t.Errorf("it is described as %v", d)
	}
	e, _, _ := l.m.StandsBy("one")
	if e.GetReason() != supersededReason || strings.Contains(e.Message, "stands by") {
		t.Errorf("the processes are told %v", e)
	}
	l.must(rescale("two", "three"))
	l.cuts("two", token)
	l.parallelism("2 2")
	if len(l.working("three").Overrides) != 0 {
		t.Error("the declared parallelism is an override")
	}
	if _, err := RestoreMachine(l.keyed, l.m.Records()); err != nil {
		t.Fatal(err)
	}
}

// A start of the program with another parallelism rescales the job, back and forth. Processes of earlier starts change nothing.
func TestRescale_ByStartingTheProgram(t *testing.T) {
	l, token := begun(t)
	l.must(l.startOf("b", "two", 3))
	if r := l.must(l.startOf("b", "other", 3)); !r.Joined || r.JobId != "two" {
		t.Errorf("the second process of the new run: %v", r)
	}
	n := l.cuts("one", token)
	l.parallelism("2 3")
	token = l.beginsFrom("two", n, 110, 210)
	if r := l.must(l.startOf("a", "died", 2)); !r.Joined || r.JobId != "two" {
		t.Errorf("an old process that starts again: %v", r)
	}
	back := l.startOf("", "back", 2)
	back.GetSubmitJob().StandsBy = true
	if r := l.must(back); !r.Joined || r.JobId != "two" {
		t.Errorf("an old process whose stream has ended: %v", r)
	}
	l.must(l.startOf("c", "three", 2))
	l.cuts("two", token)
	l.parallelism("2 2")
	if j := l.working("three"); numberOf(j) != 1 {
		t.Errorf("it is generation %d", numberOf(j))
	}
}

// A new version keeps an override where it declares what the version before it did.
func TestRescale_NewVersions(t *testing.T) {
	for declared, want := range map[uint32]string{2: "2 3", 4: "2 4"} {
		l, token := begun(t)
		l.must(rescale("one", "two", counterAt(3, 2)))
		token = l.beginsFrom("two", l.cuts("one", token), 110, 210)
		c := l.startOf("b", "three", declared)
		c.GetSubmitJob().Release = "v2"
		l.must(c)
		l.refused(rescale("two", "four", counterAt(5, 2)), holdfastv1.ErrorReason_ERROR_REASON_JOB_STATE)
		l.cuts("two", token)
		if j := l.parallelism(want); numberOf(j) != 2 || len(l.m.generationsOf(j)) != 2 {
			t.Errorf("it is generation %d of %d", numberOf(j), len(l.m.generationsOf(j)))
		}
	}
}

func TestRescale_IsRefused(t *testing.T) {
	l, _ := begun(t)
	l.refused(rescale("one", "two", counterAt(200, 2)), holdfastv1.ErrorReason_ERROR_REASON_INVALID_JOB_SPEC)
	l.must(&internalv1.Command{Command: &internalv1.Command_LockJob{LockJob: &internalv1.LockJob{JobId: "one"}}})
	l.refused(rescale("one", "two", counterAt(3, 2)), lockedReason)
	l.must(&internalv1.Command{Command: &internalv1.Command_LockJob{LockJob: &internalv1.LockJob{JobId: "one", Unlock: true}}})
	l.must(rescale("one", "two", counterAt(3, 2)))
	l.must(cut("one"))
	l.refused(rescale("one", "three", counterAt(4, 2)), holdfastv1.ErrorReason_ERROR_REASON_JOB_STATE)
	l.must(&internalv1.Command{Command: &internalv1.Command_CancelJob{CancelJob: &internalv1.CancelJob{JobId: "one"}}})
	l.refused(rescale("one", "three", counterAt(4, 2)), holdfastv1.ErrorReason_ERROR_REASON_JOB_STATE)
	old := newLog(t)
	old.refused(rescale("one", "two", counterAt(3, 2)), holdfastv1.ErrorReason_ERROR_REASON_VERSION_NOT_SUPPORTED)
}

// A process with a number of its own slots keeps it; others have as many as the job needs.
func TestDriver_RescalesWithTheProcessesThatAreThere(t *testing.T) {
	l := newLeader(t)
	l.m.clusterVersion = 6
	l.must(l.startOf("a", "one", 2))
	l.must(splits("one", 100, 200))
	l.m.byID["one"].Spec.Checkpoint.IntervalMs = uint64(time.Hour.Milliseconds())
	slots := uint32(4)
	for i := range 4 {
		s := string(rune('a' + i))
		l.streams["node"] = append(l.streams["node"], &internalv1.OperatorStream{
			SessionId: s, JobId: "one", OperatorUids: []string{"source", "counter"}, InstanceId: "i" + s, ProcessId: "p", AcceptsEdges: true, TaskSlots: &slots,
		})
	}
	l.pass(time.Second)
	to := []*holdfastv1.ParallelismOverride{counterAt(5, 2)}
	if missing, all := l.d.ShortOf(l.now, l.m, "one", to); missing != 3 || all != 7 {
		t.Errorf("%d of %d slots are missing", missing, all)
	}
	l.must(rescale("one", "two", to...))
	l.pass(time.Minute)
	if isCut(l.working("one").Pending) {
		t.Fatal("the job is cut for a parallelism that it cannot have")
	}
	slots = 0
	l.pass(time.Second)
	if !isCut(l.working("one").Pending) {
		t.Fatal("the job is not rescaled")
	}
}

// Records that were in flight to an operator get an edge in a job that would have it in the chain of its input.
func TestTakeOver_KeepsTheEdgesOfWhatIsInFlight(t *testing.T) {
	for _, flying := range []bool{true, false} {
		l, token := begun(t)
		n := l.must(begin("one")).CheckpointId
		for id := uint64(1); id <= 4; id++ {
			r := ready(id, token, 1, n, 110)
			if id > 2 {
				r.GetReady().Positions = nil
				if flying {
					r.GetReady().Handles = []*holdfastv1.StateHandle{InlineInFlight([]byte("records"))}
				}
			}
			l.must(r)
		}
		c := submitNormalized(graphSpec(t, "count", source("source", 1), step("counter", 1, "source", byKey)), "two")
		c.GetSubmitJob().Release, c.GetSubmitJob().ComparedJobId = "v2", "one"
		l.must(c)
		if got := l.m.StreamsOf("two"); got != 2 {
			t.Errorf("the candidate is to open %d streams", got)
		}
		l.must(takeOver("one", "two", n))
		j := l.working("two")
		if want := map[bool]int{true: 2, false: 1}[flying]; len(j.Vertices) != want || len(l.m.SubtasksOf("two")) != want {
			t.Errorf("in flight: %v: the job has the vertices %v", flying, j.Vertices)
		}
		l.beginsFrom("two", n, 110, 200)
		if _, err := RestoreMachine(l.keyed, l.m.Records()); err != nil {
			t.Fatal(err)
		}
		c.GetSubmitJob().ComparedJobId = "two"
		if r := l.must(c); r.JobId != "two" {
			t.Errorf("the same version again: %v", r)
		}
	}
}

// A job that leaves its parallelism to the cluster follows its processes, once their number has been another one for a while.
func TestDriver_AutoParallelism(t *testing.T) {
	l := newLeader(t)
	l.m.clusterVersion = 6
	c := l.startOf("a", "one", 1)
	for _, o := range c.GetSubmitJob().Spec.Operators {
		o.Parallelism, o.AutoParallelism = 1, true
	}
	l.must(c)
	l.must(splits("one", 100, 200))
	l.m.byID["one"].Spec.Checkpoint.IntervalMs = uint64(time.Hour.Milliseconds())
	processes := func(job string, n int) {
		l.streams["node"] = nil
		for i := range 4 * n {
			s := job + string(rune('a'+i))
			l.streams["node"] = append(l.streams["node"], &internalv1.OperatorStream{
				SessionId: s, JobId: job, OperatorUids: []string{"source", "counter"}, InstanceId: "i" + s, ProcessId: string(rune('a' + i%n)), AcceptsEdges: true, TaskSlots: new(uint32),
			})
		}
	}
	processes("one", 1)
	l.pass(30 * time.Second)
	processes("one", 2)
	l.pass(5 * time.Second)
	processes("one", 3)
	l.pass(9 * time.Second)
	if l.m.candidateOf(l.working("one")) != nil {
		t.Fatal("the job is rescaled before its processes are all there")
	}
	l.pass(2 * time.Second)
	next := l.m.candidateOf(l.working("one"))
	if next == nil || next.Spec.Operators[0].Parallelism != 3 || next.Spec.Operators[1].Parallelism != 3 {
		t.Fatalf("with three processes the job gets %v", next.GetSpec())
	}
	l.must(takeOver("one", next.JobId, 0))
	processes(next.JobId, 3)
	l.pass(time.Second)
	processes(next.JobId, 2)
	l.pass(50 * time.Second)
	if l.m.candidateOf(l.m.byName["count"]) != nil {
		t.Fatal("the job shrinks at once")
	}
	l.pass(12 * time.Second)
	if j := l.m.byName["count"]; j.Spec.Operators[1].Parallelism != 2 && l.m.candidateOf(j).GetSpec().GetOperators()[1].Parallelism != 2 {
		t.Fatalf("the job does not shrink: %v", j.Spec)
	}
}
