package coordinator

import (
	"strings"
	"testing"

	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// StartOf returns a submission of a run of release v1, which declares a parallelism for the counter.
func (l *Log) StartOf(run, id string, counter uint32) *internalv1.Command {
	c := SubmitNormalized(graphSpec(l.T, "count", source("source", 2), step("counter", counter, "source", byKey)), id)
	s := c.GetSubmitJob()
	s.Release, s.SubmissionId = "v1", run
	if cur := l.M.byName["count"]; cur != nil && !Ended(cur.Status) {
		s.ComparedJobId = cur.JobId
	}
	return c
}

func RescaleJob(job, id string, to ...*holdfastv1.ParallelismOverride) *internalv1.Command {
	return &internalv1.Command{Command: &internalv1.Command_RescaleJob{RescaleJob: &internalv1.RescaleJob{JobId: job, NewJobId: id, Overrides: to}}}
}

func CounterAt(parallelism, declared uint32) *holdfastv1.ParallelismOverride {
	return &holdfastv1.ParallelismOverride{OperatorUid: "counter", Parallelism: parallelism, Declared: declared}
}

func (l *Log) parallelism(want string) jobState {
	l.T.Helper()
	j := l.M.byName["count"]
	if got := strings.Join([]string{string(rune('0' + j.Spec.Operators[0].Parallelism)), string(rune('0' + j.Spec.Operators[1].Parallelism))}, " "); got != want {
		l.T.Fatalf("index %d: the job has the parallelism %s, want %s", l.index, got, want)
	}
	return j
}

func newLog6(t *testing.T) *Log {
	l := NewLog(t)
	l.M.clusterVersion = 6
	return l
}

// begun returns the job "one" of run a with two sources and two counters.
func begun(t *testing.T) (*Log, uint64) {
	l := newLog6(t)
	l.Must(l.StartOf("a", "one", 2))
	l.Must(Splits("one", 100, 200))
	return l, l.Must(Assign("one", l.All(4)...)).FencingToken
}

// A rescaled job is the same generation with the state and the positions of the cut. Its program joins it, whoever starts it.
func TestRescale_IsTheSameGeneration(t *testing.T) {
	l, token := begun(t)
	if r := l.Must(RescaleJob("one", "two", CounterAt(3, 2))); r.JobId != "two" {
		t.Fatalf("the answer is %v", r)
	}
	l.Working("one")
	n := l.cuts("one", token)
	l.parallelism("2 3")
	token = l.beginsFrom("two", n, 110, 210)
	j := l.Working("two")
	if GenerationOf(j) != 1 || j.ReplacesJobId != "" || len(l.M.generationsOf(j)) != 1 {
		t.Fatalf("it is generation %d after %q", GenerationOf(j), j.ReplacesJobId)
	}
	for _, run := range []string{"a", "b", ""} {
		if r := l.Must(l.StartOf(run, "again"+run, 2)); !r.Joined || r.JobId != "two" {
			t.Errorf("run %q of the program: %v", run, r)
		}
	}
	if d := l.M.Describe("two"); len(d.Generations) != 1 || len(d.ParallelismOverrides) != 1 || d.ParallelismOverrides[0].Declared != 2 {
		t.Errorf("it is described as %v", d)
	}
	e, _, _ := l.M.StandsBy("one")
	if e.GetReason() != SupersededReason || strings.Contains(e.Message, "stands by") {
		t.Errorf("the processes are told %v", e)
	}
	l.Must(RescaleJob("two", "three"))
	l.cuts("two", token)
	l.parallelism("2 2")
	if len(l.Working("three").Overrides) != 0 {
		t.Error("the declared parallelism is an override")
	}
	if _, err := RestoreMachine(l.Keyed, l.M.Records()); err != nil {
		t.Fatal(err)
	}
}

// A start of the program with another parallelism rescales the job, back and forth. Processes of earlier starts change nothing.
func TestRescale_ByStartingTheProgram(t *testing.T) {
	l, token := begun(t)
	l.Must(l.StartOf("b", "two", 3))
	if r := l.Must(l.StartOf("b", "other", 3)); !r.Joined || r.JobId != "two" {
		t.Errorf("the second process of the new run: %v", r)
	}
	n := l.cuts("one", token)
	l.parallelism("2 3")
	token = l.beginsFrom("two", n, 110, 210)
	if r := l.Must(l.StartOf("a", "died", 2)); !r.Joined || r.JobId != "two" {
		t.Errorf("an old process that starts again: %v", r)
	}
	back := l.StartOf("", "back", 2)
	back.GetSubmitJob().StandsBy = true
	if r := l.Must(back); !r.Joined || r.JobId != "two" {
		t.Errorf("an old process whose stream has ended: %v", r)
	}
	l.Must(l.StartOf("c", "three", 2))
	l.cuts("two", token)
	l.parallelism("2 2")
	if j := l.Working("three"); GenerationOf(j) != 1 {
		t.Errorf("it is generation %d", GenerationOf(j))
	}
}

// A new version keeps an override where it declares what the version before it did.
func TestRescale_NewVersions(t *testing.T) {
	for declared, want := range map[uint32]string{2: "2 3", 4: "2 4"} {
		l, token := begun(t)
		l.Must(RescaleJob("one", "two", CounterAt(3, 2)))
		token = l.beginsFrom("two", l.cuts("one", token), 110, 210)
		c := l.StartOf("b", "three", declared)
		c.GetSubmitJob().Release = "v2"
		l.Must(c)
		l.Refused(RescaleJob("two", "four", CounterAt(5, 2)), holdfastv1.ErrorReason_ERROR_REASON_JOB_STATE)
		l.cuts("two", token)
		if j := l.parallelism(want); GenerationOf(j) != 2 || len(l.M.generationsOf(j)) != 2 {
			t.Errorf("it is generation %d of %d", GenerationOf(j), len(l.M.generationsOf(j)))
		}
	}
}

func TestRescale_IsRefused(t *testing.T) {
	l, _ := begun(t)
	l.Refused(RescaleJob("one", "two", CounterAt(200, 2)), holdfastv1.ErrorReason_ERROR_REASON_INVALID_JOB_SPEC)
	l.Must(&internalv1.Command{Command: &internalv1.Command_LockJob{LockJob: &internalv1.LockJob{JobId: "one"}}})
	l.Refused(RescaleJob("one", "two", CounterAt(3, 2)), lockedReason)
	l.Must(&internalv1.Command{Command: &internalv1.Command_LockJob{LockJob: &internalv1.LockJob{JobId: "one", Unlock: true}}})
	l.Must(RescaleJob("one", "two", CounterAt(3, 2)))
	l.Must(cut("one"))
	l.Refused(RescaleJob("one", "three", CounterAt(4, 2)), holdfastv1.ErrorReason_ERROR_REASON_JOB_STATE)
	l.Must(&internalv1.Command{Command: &internalv1.Command_CancelJob{CancelJob: &internalv1.CancelJob{JobId: "one"}}})
	l.Refused(RescaleJob("one", "three", CounterAt(4, 2)), holdfastv1.ErrorReason_ERROR_REASON_JOB_STATE)
	old := NewLog(t)
	old.Refused(RescaleJob("one", "two", CounterAt(3, 2)), holdfastv1.ErrorReason_ERROR_REASON_VERSION_NOT_SUPPORTED)
}

// Records that were in flight to an operator get an edge in a job that would have it in the chain of its input.
func TestTakeOver_KeepsTheEdgesOfWhatIsInFlight(t *testing.T) {
	for _, flying := range []bool{true, false} {
		l, token := begun(t)
		n := l.Must(Begin("one")).CheckpointId
		for id := uint64(1); id <= 4; id++ {
			r := Ready(id, token, 1, n, 110)
			if id > 2 {
				r.GetReady().Positions = nil
				if flying {
					r.GetReady().Handles = []*holdfastv1.StateHandle{InlineInFlight([]byte("records"))}
				}
			}
			l.Must(r)
		}
		c := SubmitNormalized(graphSpec(t, "count", source("source", 1), step("counter", 1, "source", byKey)), "two")
		c.GetSubmitJob().Release, c.GetSubmitJob().ComparedJobId = "v2", "one"
		l.Must(c)
		if got := l.M.StreamsOf("two"); got != 2 {
			t.Errorf("the candidate is to open %d streams", got)
		}
		l.Must(TakeOver("one", "two", n))
		j := l.Working("two")
		if want := map[bool]int{true: 2, false: 1}[flying]; len(j.Vertices) != want || len(l.M.SubtasksOf("two")) != want {
			t.Errorf("in flight: %v: the job has the vertices %v", flying, j.Vertices)
		}
		l.beginsFrom("two", n, 110, 200)
		if _, err := RestoreMachine(l.Keyed, l.M.Records()); err != nil {
			t.Fatal(err)
		}
		c.GetSubmitJob().ComparedJobId = "two"
		if r := l.Must(c); r.JobId != "two" {
			t.Errorf("the same version again: %v", r)
		}
	}
}
