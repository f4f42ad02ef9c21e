package coordinator

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// work is passMoving with subtasks that answer their barriers.
func (c *crowd) work(d time.Duration) {
	c.t.Helper()
	for end := c.now.Add(d); c.now.Before(end); {
		c.passMoving(100 * time.Millisecond)
		for _, j := range c.m.jobs {
			forSubtasks(j, func(_ vertexState, st subtaskState) {
				switch v, _ := c.m.Subtask(st.Id); {
				case v.Loading && v.Status == holdfastv1.SubtaskStatus_SUBTASK_STATUS_RUNNING:
					c.must(load(v.ID, v.Token, 1, true))
				case v.Pending == nil:
				case v.OnHost:
					c.must(ackOnHost(hostAck(v.ID, v.Token, v.Pending.ID, v.Pending.Base)))
				default:
					c.must(ready(v.ID, v.Token, v.LastSeq+1, v.Pending.ID, 100))
				}
			})
		}
	}
}

// newRegions is a crowd of jobs with an exchange. Each has one process, "first", whose streams are on n1.
func newRegions(t *testing.T, jobs int, version uint32) *crowd {
	c := newCrowd(t, 0, asIs)
	c.m.clusterVersion = version
	for i := range jobs {
		spec := wideSpec(t)
		spec.Name = fmt.Sprint("job-", i)
		c.must(submitNormalized(spec, spec.Name))
		c.must(splits(spec.Name, 100, 100))
		c.join("n1", spec.Name, "first", wideSubtasks)
	}
	return c
}

// join connects the streams of a process.
func (c *crowd) join(node, job, process string, slots int) {
	for i := range slots {
		id := fmt.Sprint(job, "-", process, "-", i)
		c.connect(node, "s-"+id, "i-"+id, process)
		s := c.streams[node][len(c.streams[node])-1]
		s.JobId, s.AcceptsMoves, s.AcceptsEdges = job, true, true
	}
}

// unharmed fails unless all jobs run, and none had an exception, a restart or a failed checkpoint.
func (c *crowd) unharmed() {
	c.t.Helper()
	for _, j := range c.m.jobs {
		if j.Status != holdfastv1.JobStatus_JOB_STATUS_RUNNING || len(j.Exceptions) > 0 || j.Restart.Restarts > 0 || j.Counts.Aborted > 0 {
			c.t.Errorf("%s is %v after %d restarts and %d failed checkpoints: %v", j.JobId, j.Status, j.Restart.Restarts, j.Counts.Aborted, j.Exceptions)
		}
	}
}

// subtasksBy counts the subtasks of all jobs.
func (c *crowd) subtasksBy(key func(vertexState, subtaskState) string) map[string]int {
	out := map[string]int{}
	for _, j := range c.m.jobs {
		forSubtasks(j, func(v vertexState, st subtaskState) { out[key(v, st)]++ })
	}
	return out
}

func byNode(_ vertexState, st subtaskState) string    { return st.NodeId }
func byProcess(_ vertexState, st subtaskState) string { return st.ProcessId }
func byAttempt(_ vertexState, st subtaskState) string { return fmt.Sprint(st.Attempt) }

// staysPut fails if any subtask begins another attempt.
func (c *crowd) staysPut(d time.Duration) {
	c.t.Helper()
	before := c.subtasksBy(byAttempt)
	c.work(d)
	if after := c.subtasksBy(byAttempt); !maps.Equal(before, after) {
		c.t.Errorf("the attempts were %v, and are %v", before, after)
	}
}

func TestRebalance_RegionsAreSpreadAndThenStay(t *testing.T) {
	c := newRegions(t, 20, 8)
	c.work(time.Minute)
	c.unharmed()
	if n := slices.Sorted(maps.Values(c.subtasksBy(byNode))); len(n) != 3 || n[2]-n[0] > pauseSlack {
		t.Errorf("the nodes have %v subtasks", n)
	}
	c.staysPut(time.Minute)
}

func TestRebalance_NothingPausesBelowVersion8(t *testing.T) {
	c := newRegions(t, 4, 7)
	c.work(time.Second)
	c.join("n1", "job-0", "second", wideSubtasks)
	c.staysPut(time.Minute)
}

// The job continues where it was, and does not pause for that node again.
func TestRebalance_ANodeThatCannotBeReachedIsTriedOnce(t *testing.T) {
	c := newRegions(t, 4, 8)
	c.behind = "n2"
	c.work(3 * time.Minute)
	c.unharmed()
	c.staysPut(2 * stayTime)
}

func TestRebalance_ALateProcessGetsItsShare(t *testing.T) {
	c := newRegions(t, 1, 8)
	c.work(time.Minute)
	c.join("n2", "job-0", "second", wideSubtasks)
	c.staysPut(c.d.cfg.ScaleUp - time.Second)
	c.work(5 * time.Second)
	got := c.subtasksBy(func(v vertexState, st subtaskState) string { return st.ProcessId + " " + v.OperatorUid })
	if want := map[string]int{"first source": 1, "first counter": 2, "second source": 1, "second counter": 1}; !maps.Equal(got, want) {
		t.Errorf("the subtasks are at %v, want %v", got, want)
	}
	c.join("n3", "job-0", "third", 1)
	c.work(time.Minute)
	if got, want := c.subtasksBy(byProcess), map[string]int{"first": 2, "second": 2, "third": 1}; !maps.Equal(got, want) {
		t.Errorf("the subtasks are at %v, want %v", got, want)
	}
	c.staysPut(time.Minute)
	c.unharmed()
}

func TestRebalance_AProcessWithoutTheCodeGetsNothing(t *testing.T) {
	c := newRegions(t, 1, 8)
	c.work(time.Second)
	c.join("n2", "job-0", "attached", 1)
	c.streams["n2"][0].OperatorUids = []string{"other"}
	c.staysPut(time.Minute)
}

// The process that was to take subtasks dies while the checkpoint is pending. They continue where they were.
func TestRebalance_TheTakerDies(t *testing.T) {
	c := newRegions(t, 1, 8)
	c.work(time.Second)
	c.join("n2", "job-0", "second", wideSubtasks)
	c.work(c.d.cfg.ScaleUp - time.Second)
	for c.d.planOf("job-0") == nil && c.m.jobs[0].LatestCompleted < 100 {
		c.work(100 * time.Millisecond)
	}
	if c.d.planOf("job-0") == nil {
		t.Fatal("no move was planned")
	}
	c.exited = []string{"second"}
	c.work(5 * time.Second)
	c.unharmed()
	if got := c.subtasksBy(byProcess); got["first"] != wideSubtasks {
		t.Errorf("the subtasks are at %v", got)
	}
}

// The attempts of a region come back to their agent without being lost.
func TestRebalance_ARegionReturnsToItsAgent(t *testing.T) {
	c := newRegions(t, 1, 8)
	c.startAgent("a1", "pod", "1", "")
	for _, s := range c.streams["n1"] {
		s.Agent = "pod"
	}
	c.work(time.Minute)
	c.unharmed()
	if got := c.subtasksBy(byNode); got["a1"] != wideSubtasks {
		t.Errorf("the subtasks are on %v", got)
	}
}

// A standby that was asked to move may leave at any moment, and an attempt on it would be lost.
func TestRebalance_AStreamOnItsWayGetsNoSubtask(t *testing.T) {
	c := newCrowd(t, 1, onDisk)
	c.work(time.Second)
	c.join("n1", "job-0", "leaving", 1)
	c.d.ask(c.now, c.streams["n1"][1], c.m.node("n2"))
	c.streams["n1"], c.exited = c.streams["n1"][1:], []string{"p-job-0"}
	c.pass(time.Second)
	c.session("s-job-0") // it waits
	c.move("n1", &internalv1.StreamMove{SessionId: "s-job-0-leaving-0", Address: "n2"})
	c.pass(100 * time.Millisecond)
	c.session("s-job-0-leaving-0'")
}

// A busy client may need longer to move than the grace of a broken stream.
func TestRebalance_ASlowMoveLosesNoAttempt(t *testing.T) {
	c := newCrowd(t, 1, asIs)
	c.work(time.Second)
	streams := c.streams["n1"]
	c.d.ask(c.now, streams[0], c.m.node("n2"))
	c.streams["n1"] = nil
	c.pass(4 * time.Second)
	c.streams["n1"] = streams
	c.move("n1", &internalv1.StreamMove{SessionId: "s-job-0", Address: "n2"})
	c.work(5 * time.Second)
	c.unharmed()
}

func TestRebalance_ALostRequestIsRepeated(t *testing.T) {
	c := newRegions(t, 4, 8)
	c.deaf = map[string]bool{}
	c.work(time.Minute)
	c.unharmed()
	if got := c.subtasksBy(byNode); len(got) != 3 {
		t.Errorf("the subtasks are on %v", got)
	}
}
