package coordinator_test

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/coordinator/driver"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// work is passMoving with subtasks that answer their barriers.
func (c *crowd) work(d time.Duration) {
	c.T.Helper()
	for end := c.now.Add(d); c.now.Before(end); {
		c.passMoving(100 * time.Millisecond)
		for _, j := range c.M.JobRecords() {
			coordinator.ForSubtasks(j, func(_ *internalv1.Vertex, st *internalv1.Subtask) {
				switch v, _ := c.M.Subtask(st.Id); {
				case v.Loading && v.Status == holdfastv1.SubtaskStatus_SUBTASK_STATUS_RUNNING:
					c.Must(coordinator.Load(v.ID, v.Token, 1, true))
				case v.Pending == nil:
				case v.OnHost:
					ack := coordinator.HostAck(v.ID, v.Token, v.Pending.ID, v.Pending.Base)
					ack.StateBytes = c.stateBytes
					c.Must(coordinator.AckOnHost(ack))
				default:
					c.Must(coordinator.Ready(v.ID, v.Token, v.LastSeq+1, v.Pending.ID, 100))
				}
			})
		}
	}
}

// newRegions returns a crowd of jobs with an exchange. Each has one process, "first", whose streams are on n1.
func newRegions(t *testing.T, jobs int, version uint32) *crowd {
	c := newCrowd(t, 0, asIs)
	c.SetVersion(version)
	for i := range jobs {
		spec := coordinator.WideSpec(t)
		spec.Name = fmt.Sprint("job-", i)
		c.Must(coordinator.SubmitNormalized(spec, spec.Name))
		c.Must(coordinator.Splits(spec.Name, 100, 100))
		c.join("n1", spec.Name, "first", coordinator.WideSubtasks)
	}
	return c
}

// join connects the streams of a process.
func (c *crowd) join(node, job, process string, slots int) {
	for i := range slots {
		id := fmt.Sprint(job, "-", process, "-", i)
		c.connect(node, "s-"+id, "i-"+id, process)
		s := c.streams[node][len(c.streams[node])-1]
		s.JobId, s.AcceptsMoves = job, true
	}
}

// unharmed fails unless all jobs run, and none had an exception, a restart or a failed checkpoint.
func (c *crowd) unharmed() {
	c.T.Helper()
	for _, j := range c.M.JobRecords() {
		if j.Status != holdfastv1.JobStatus_JOB_STATUS_RUNNING || len(j.Exceptions) > 0 || j.Restart.Restarts > 0 || j.Counts.Aborted > 0 {
			c.T.Errorf("%s is %v after %d restarts and %d failed checkpoints: %v", j.JobId, j.Status, j.Restart.Restarts, j.Counts.Aborted, j.Exceptions)
		}
	}
}

// subtasksBy counts the subtasks of all jobs.
func (c *crowd) subtasksBy(key func(*internalv1.Vertex, *internalv1.Subtask) string) map[string]int {
	out := map[string]int{}
	for _, j := range c.M.JobRecords() {
		coordinator.ForSubtasks(j, func(v *internalv1.Vertex, st *internalv1.Subtask) { out[key(v, st)]++ })
	}
	return out
}

func byNode(_ *internalv1.Vertex, st *internalv1.Subtask) string    { return st.NodeId }
func byProcess(_ *internalv1.Vertex, st *internalv1.Subtask) string { return st.ProcessId }
func byAttempt(_ *internalv1.Vertex, st *internalv1.Subtask) string { return fmt.Sprint(st.Attempt) }

// staysPut fails if any subtask begins another attempt.
func (c *crowd) staysPut(d time.Duration) {
	c.T.Helper()
	before := c.subtasksBy(byAttempt)
	c.work(d)
	if after := c.subtasksBy(byAttempt); !maps.Equal(before, after) {
		c.T.Errorf("the attempts were %v, and are %v", before, after)
	}
}

func TestRebalance_RegionsAreSpreadAndThenStay(t *testing.T) {
	c := newRegions(t, 20, 8)
	c.work(time.Minute)
	c.unharmed()
	if n := slices.Sorted(maps.Values(c.subtasksBy(byNode))); len(n) != 3 || n[2]-n[0] > 8 { // a smaller difference is not worth a pause
		t.Errorf("the nodes have %v subtasks", n)
	}
	c.staysPut(time.Minute)
}

func TestRebalance_ASmallJobIsSpreadOnceItsStateIsLarge(t *testing.T) {
	c := newCrowd(t, 0, asIs)
	c.SetVersion(coordinator.MaxVersion)
	spec := coordinator.OnDisk(coordinator.WideSpec(t))
	c.Must(coordinator.SubmitNormalized(spec, "job"))
	c.Must(coordinator.Splits("job", 100, 100))
	c.join("n1", "job", "first", coordinator.WideSubtasks)
	c.stateBytes = 100 << 20
	c.work(time.Second)
	c.staysPut(time.Minute)

	c.stateBytes = 110 << 20
	c.work(time.Minute)
	if got := slices.Sorted(maps.Values(c.subtasksBy(byNode))); !slices.Equal(got, []int{1, 2, 2}) {
		t.Errorf("the nodes have %v subtasks, want 1, 2 and 2", got)
	}
	c.staysPut(time.Minute)
	c.unharmed()
}

func TestHasLargeState_AlsoBeforeAndAfterATakeOver(t *testing.T) {
	c := newCrowd(t, 0, asIs)
	c.SetVersion(coordinator.MaxVersion)
	spec := coordinator.OnDisk(coordinator.WideSpec(t))
	submit := func(job, replaces string) {
		command := coordinator.SubmitNormalized(spec, job)
		command.GetSubmitJob().Release, command.GetSubmitJob().ComparedJobId = job, replaces
		c.Must(command)
	}
	submit("old", "")
	c.Must(coordinator.Splits("old", 100, 100))
	c.join("n1", "old", "first", coordinator.WideSubtasks)
	c.work(5 * time.Second)
	if c.M.HasLargeState("old") {
		t.Error("a job without state has large state")
	}
	c.stateBytes = 1 << 30
	c.work(5 * time.Second)

	submit("new", "old")
	if old, candidate := c.M.HasLargeState("old"), c.M.HasLargeState("new"); !old || !candidate {
		t.Errorf("large state: the job has it: %t, its candidate has it: %t; want both", old, candidate)
	}
	c.join("n2", "new", "second", coordinator.WideSubtasks)
	for range 100 {
		c.work(100 * time.Millisecond)
		if !c.M.HasLargeState("new") {
			t.Fatalf("the new version is %v, and has no large state", c.M.JobRecord("new").Status)
		}
	}
	if c.M.JobRecord("new").Candidate {
		t.Error("the new version has not taken over")
	}
}

func TestRebalance_NothingPausesBelowVersion8(t *testing.T) {
	c := newRegions(t, 4, 7)
	c.work(time.Second)
	c.join("n1", "job-0", "second", coordinator.WideSubtasks)
	c.staysPut(time.Minute)
}

// The job continues where it was, and does not pause for that node again.
func TestRebalance_ANodeThatCannotBeReachedIsTriedOnce(t *testing.T) {
	c := newRegions(t, 4, 8)
	c.behind = "n2"
	c.work(3 * time.Minute)
	c.unharmed()
	c.staysPut(20 * time.Minute) // twice as long as a stream that did not move is left alone
}

func TestRebalance_ALateProcessGetsItsShare(t *testing.T) {
	c := newRegions(t, 1, 8)
	c.work(time.Minute)
	c.join("n2", "job-0", "second", coordinator.WideSubtasks)
	c.staysPut(driver.DefaultConfig().ScaleUp - time.Second)
	c.work(5 * time.Second)
	got := c.subtasksBy(func(v *internalv1.Vertex, st *internalv1.Subtask) string { return st.ProcessId + " " + v.OperatorUid })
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
	c.join("n2", "job-0", "second", coordinator.WideSubtasks)
	c.work(driver.DefaultConfig().ScaleUp - time.Second)
	planned := func() bool {
		leaves := false
		coordinator.ForSubtasks(c.M.JobRecord("job-0"), func(_ *internalv1.Vertex, st *internalv1.Subtask) { leaves = leaves || st.LeavesAt != 0 })
		return leaves
	}
	for !planned() && c.M.JobRecords()[0].LatestCompleted < 100 {
		c.work(100 * time.Millisecond)
	}
	if !planned() {
		t.Fatal("no move was planned")
	}
	c.exited = []string{"second"}
	c.work(5 * time.Second)
	c.unharmed()
	if got := c.subtasksBy(byProcess); got["first"] != coordinator.WideSubtasks {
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
	if got := c.subtasksBy(byNode); got["a1"] != coordinator.WideSubtasks {
		t.Errorf("the subtasks are on %v", got)
	}
}

// A standby that was asked to move may leave at any moment, and an attempt on it would be lost.
func TestRebalance_AStreamOnItsWayGetsNoSubtask(t *testing.T) {
	c := newCrowd(t, 1, coordinator.OnDisk)
	c.work(time.Second)
	c.join("n1", "job-0", "leaving", 1)
	c.d.AskToMove(c.now, c.streams["n1"][1], c.M.NodeRecord("n2"))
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
	c.d.AskToMove(c.now, streams[0], c.M.NodeRecord("n2"))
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
