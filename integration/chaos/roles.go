package chaos

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/holdfast-io/holdfast/integration/harness"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// KillEachRole kills a process of the job, a follower, the leader and the node that has most streams of the job, lets that
// node stand still for longer than the session timeout, and restarts all nodes one after the other. The records go on
// meanwhile, and behind each fault a checkpoint is compared with the input.
func (r *Run) KillEachRole(session time.Duration) {
	r.T.Helper()
	for _, fault := range []struct {
		name string
		do   func()
	}{
		{"a process killed", r.KillOperator},
		{"a follower killed", func() { r.restart(r.C.Followers()[0]) }},
		{"the leader killed", func() { r.restart(r.C.Leader().Index) }},
		{"the busiest node killed", func() { r.restart(r.busiest()) }},
		{"the busiest node stopped", func() { r.pause(r.busiest(), session) }},
		{"a rolling restart", r.roll},
	} {
		began := time.Now()
		fault.do()
		r.C.WaitForAllToKnow()
		r.WaitRunning(0)
		r.WaitProgress()
		r.T.Logf("%s: %s; %d restarts so far", fault.name, time.Since(began).Round(time.Millisecond), r.C.MustDescribe(r.Job.Name).Summary.Restarts)
	}
}

// busiest returns the node that has most streams of the job.
func (r *Run) busiest() (node int) {
	r.T.Helper()
	streams := map[int]int{}
	for _, st := range r.WaitRunning(0).Subtasks {
		streams[r.C.NodeIndex(st.NodeId)]++
	}
	for i := range r.C.Size() {
		if streams[i] > streams[node] {
			node = i
		}
	}
	return node
}

// pause stops a node until the others have given it up and the job continues without it.
func (r *Run) pause(node int, session time.Duration) {
	r.T.Helper()
	r.C.Freeze(node)
	_ = harness.Soon(session+session/2, func() error { return errors.New("the node stands still") })
	harness.Until(r.T, fmt.Sprintf("the job to continue without node %d", node), func() error {
		d, err := r.C.Describe(r.Job.Name)
		if err != nil {
			return err
		}
		for _, st := range d.Subtasks {
			if r.C.NodeIndex(st.NodeId) == node || st.Status != holdfastv1.SubtaskStatus_SUBTASK_STATUS_RUNNING {
				return fmt.Errorf("subtask %d of %s is %s on %s", st.Index, st.OperatorUid, st.Status, st.NodeName)
			}
		}
		return nil
	})
	r.C.Thaw(node)
}

// roll stops every node in order, as an upgrade does.
func (r *Run) roll() {
	r.T.Helper()
	for i := range r.C.Size() {
		r.C.Stop(i)
		r.C.Start(i)
		r.C.WaitCaughtUp(i)
	}
}

// Upgrade stops every node in order and starts it with another build. The job works before each one is stopped.
func (r *Run) Upgrade(build string) {
	r.T.Helper()
	for i := range r.C.Size() {
		r.WaitRunning(0)
		written := r.Feed.Written()
		harness.Until(r.T, "records to be counted that no checkpoint has", func() error {
			got, err := r.counts(0)
			if err == nil && harness.Sum(got) <= written+100 {
				err = fmt.Errorf("%d are counted", harness.Sum(got))
			}
			return err
		})
		began := time.Now()
		r.C.Stop(i)
		r.T.Logf("%s has stopped after %s", r.C.Node(i).Name, time.Since(began).Round(time.Millisecond))
		r.C.UseBuild(i, build)
		r.C.Start(i)
		r.C.WaitCaughtUp(i)
	}
}

// StartAt starts three processes of a job whose records move between subtasks. Two have the slots that it needs.
func (r *Run) StartAt(parallelism int) {
	r.T.Helper()
	r.Job.Parallelism, r.Job.Slots = parallelism, parallelism
	for i := range 3 {
		r.Start(i)
	}
	r.WaitRunning(1)
}

// TakeOver starts the program again with another parallelism while its job runs, and ends the processes that were there.
func (r *Run) TakeOver(parallelism int) {
	r.T.Helper()
	old, began := slices.Clone(r.Operators), time.Now()
	r.StartAt(parallelism)
	r.C.WaitJob(r.Job.Name, fmt.Sprintf("parallelism %d", parallelism), func(d *holdfastv1.JobDescription) error {
		for _, st := range d.Subtasks {
			if st.Status != holdfastv1.SubtaskStatus_SUBTASK_STATUS_RUNNING {
				return fmt.Errorf("subtask %d of %s is %s; reason %v", st.Index, st.OperatorUid, st.Status, d.Reason)
			}
		}
		if got := slices.MaxFunc(d.Subtasks, func(a, b *holdfastv1.SubtaskDescription) int { return cmp.Compare(a.Index, b.Index) }); int(got.Index) != parallelism-1 {
			return fmt.Errorf("the highest subtask is %d", got.Index)
		}
		return nil
	})
	r.T.Logf("taken over at parallelism %d: %s", parallelism, time.Since(began).Round(time.Millisecond))
	for _, o := range old {
		r.Bury(o)
	}
	// A rescale keeps the generation, so the old processes may have got subtasks again.
	r.C.WaitJob(r.Job.Name, "subtasks in the new processes", func(d *holdfastv1.JobDescription) error {
		for _, st := range d.Subtasks {
			if slices.ContainsFunc(old, func(o *harness.Operator) bool { return o.ID == st.ProcessId }) {
				return fmt.Errorf("subtask %d of %s runs in a process from before", st.Index, st.OperatorUid)
			}
		}
		return nil
	})
	r.WaitRunning(0)
}
