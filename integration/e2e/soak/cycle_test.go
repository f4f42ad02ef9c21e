//go:build full

package soak

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// A goal returns nil once it is reached. Until then it asks for its deployment, unless that is under way.
type goal func() error

// A round begins some deployments, causes a fault, and waits until the deployments are done and all jobs make progress.
type round struct {
	name   string
	deploy func(period int) []goal
	fault  func()
}

// cycle returns the rounds of every period. The seed decides which fault meets which deployment. The last round has none, so that
// each period ends alike.
func (r *rig) cycle(seed uint64) []round {
	faults := []func(){r.killLeader, r.killFollower, r.freezeLastingNode, r.killPostgres}
	rand.New(rand.NewPCG(seed, 0)).Shuffle(len(faults), func(i, j int) { faults[i], faults[j] = faults[j], faults[i] })
	return []round{
		{"new versions and views", r.release, faults[0]},
		{"changed queries and killed workers", r.change, faults[1]},
		{"rollbacks and dropped views", r.withdraw, faults[2]},
		{"a higher parallelism", func(int) []goal { return r.rescale(2) }, faults[3]},
		{"the first parallelism", func(int) []goal { return r.rescale(1) }, func() {}},
	}
}

func (r *rig) play(x round, period int) {
	r.lead(lasting)
	goals := x.deploy(period)
	for _, g := range goals {
		_ = g() // this only begins the deployment
	}
	x.fault()
	r.until(fmt.Sprintf("%s in period %d", x.name, period), func() error {
		var missing []error
		for _, g := range goals {
			missing = append(missing, g())
		}
		return errors.Join(missing...)
	})
	r.awaitProgress()
	r.countDuties()
}

func (r *rig) release(period int) (goals []goal) {
	for _, p := range r.programs {
		goals = append(goals, p.release(fmt.Sprint("version-", period)))
	}
	for _, d := range []*database{r.shop, r.branch} {
		goals = append(goals, d.createPassingView(period))
	}
	return goals
}

func (r *rig) change(period int) (goals []goal) {
	for _, p := range r.programs {
		goals = append(goals, p.restartVisitor())
	}
	for _, d := range []*database{r.shop, r.branch} {
		d.lockView()
		goals = append(goals, d.replacePassingView(period))
	}
	return append(goals, r.pipeline.amend(period))
}

func (r *rig) withdraw(period int) (goals []goal) {
	for _, p := range r.programs {
		goals = append(goals, p.rollBack())
	}
	for _, d := range []*database{r.shop, r.branch} {
		goals = append(goals, d.dropPassingView(period))
	}
	return goals
}

func (r *rig) rescale(parallelism uint32) (goals []goal) {
	for _, job := range r.jobs() {
		goals = append(goals, func() error {
			d, err := r.settled(job)
			if err != nil || highestParallelism(d) == parallelism {
				return err
			}
			r.rescales[job]++
			return errors.Join(fmt.Errorf("%s has the parallelism %d", job, highestParallelism(d)), r.cluster.Rescale(job, parallelism))
		})
	}
	return goals
}

func highestParallelism(d *holdfastv1.JobDescription) (highest uint32) {
	for _, o := range d.GetSpec().GetOperators() {
		highest = max(highest, o.Parallelism)
	}
	return highest
}

// settled describes a job that runs, and that no other generation is about to take over.
func (r *rig) settled(job string) (*holdfastv1.JobDescription, error) {
	d, err := r.cluster.Describe(job)
	if err != nil {
		return nil, err
	}
	if d.Summary.Status != holdfastv1.JobStatus_JOB_STATUS_RUNNING {
		return nil, fmt.Errorf("%s is %s: %s %s", job, d.Summary.Status, d.Reason.GetMessage(), d.WaitsFor)
	}
	for _, g := range d.Generations {
		if g.Status == holdfastv1.GenerationStatus_GENERATION_STATUS_CANDIDATE {
			return nil, fmt.Errorf("generation %d of %s waits to take over", g.Number, job)
		}
	}
	return d, nil
}

// awaitProgress waits until each job has completed another checkpoint, and the views have all that was committed.
func (r *rig) awaitProgress() {
	before := map[string]uint64{}
	r.until("a checkpoint of each job", func() error {
		var missing []error
		for _, job := range r.jobs() {
			d, err := r.settled(job)
			newest := d.GetSummary().GetLatestCompletedCheckpoint()
			if before[job] == 0 {
				before[job] = newest
			}
			if err == nil && (newest == 0 || newest == before[job]) {
				err = fmt.Errorf("%s is at checkpoint %d", job, newest)
			}
			missing = append(missing, err)
		}
		return errors.Join(missing...)
	})
	r.until("the views to be current", func() error { return errors.Join(r.shop.awaitViews(), r.branch.awaitViews()) })
}

func (r *rig) countDuties() {
	r.rounds++
	leader := r.cluster.Leader()
	if leader.Index == lasting {
		r.led++
	}
	isOnLasting := func(s *holdfastv1.SubtaskDescription) bool { return s.NodeName == r.cluster.Node(lasting).Name }
	if slices.ContainsFunc(r.jobs(), func(job string) bool { return slices.ContainsFunc(r.cluster.MustDescribe(job).Subtasks, isOnLasting) }) {
		r.hosted++
	}
}

func (r *rig) lead(node int) {
	r.until(r.cluster.Node(node).Name+" to lead", func() error {
		if r.cluster.Leader().Index == node {
			return nil
		}
		return errors.Join(errors.New("another node leads"), r.cluster.Transfer(node, node))
	})
}

func (r *rig) killLeader() {
	r.lead(1)
	r.cluster.Kill(1)
	r.lead(lasting)
	r.cluster.Start(1)
	r.cluster.WaitForAllToKnow()
}

func (r *rig) killFollower() {
	r.cluster.Restart(2)
	r.cluster.WaitForAllToKnow()
}

// freezeLastingNode lasts longer than jobs wait for a silent host. The node keeps its memory, and must let go of all that it has lost.
func (r *rig) freezeLastingNode() {
	r.cluster.Freeze(lasting)
	<-time.After(4 * time.Second)
	r.cluster.Thaw(lasting)
	r.cluster.WaitForAllToKnow()
	r.lead(lasting)
}

func (r *rig) killPostgres() {
	r.postgres.Kill()
	r.postgres.Restart()
}
