package driver

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/holdfast-io/holdfast/coordinator"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Moving a subtask to another process begins a new attempt. Moving a subtask to another node also begins a new attempt, unless the
// attempt can be resumed on a new stream. The driver therefore schedules such moves for a periodic checkpoint. The subtasks pause
// at the checkpoint's barrier, and end when the checkpoint completes (drain.go). Then their streams change nodes, and the subtasks
// are assigned as planned. This way no attempt is lost and no record is processed again.

const (
	// watchEvery is how often the driver looks for new processes of a job.
	watchEvery = time.Second
	// askAgain is how long to wait before repeating a move request to a stream that has not moved. The request travels in the
	// answer to the host's report, and that answer may have been lost.
	askAgain = time.Second
	// pauseSlack is the largest tolerated difference between the stream counts of two nodes. If the difference is larger, the
	// driver pauses a job to move streams, even if the move only spreads the load of the job's output or exchange.
	pauseSlack = 8
	// largeStateSlack replaces pauseSlack for a job with large state. A small job starts on one node, and needs the other nodes once
	// its state has grown.
	largeStateSlack = 4
)

// A balance holds the driver's state for balancing one job.
type balance struct {
	// `processes` holds the processes that had streams at the last check, and `watched` is the time of that check. `joined` is when
	// the newest process was first seen.
	processes       map[string]bool
	watched, joined time.Time
	// `unreachable` holds the node processes that a stream of the job failed to reach, by node id and incarnation.
	unreachable map[string]bool
	plan        *plan
	// `ended` is when the last plan ended.
	ended time.Time
}

// A plan says where subtasks continue after a checkpoint.
type plan struct {
	checkpoint uint64
	// `slots` maps each subtask to the instance id of its new slot. `to` maps each moving slot to its new node.
	slots map[uint64]string
	to    map[string]*internalv1.Node
	// `busy` records, for each slot that gains or loses a subtask, whether the slot will have a subtask afterwards.
	busy map[string]bool
	// `asked` counts how many times each slot was asked to move.
	asked map[string]int
	// `since` is when the checkpoint completed, or when a stream was last asked to move. It is zero while the checkpoint is
	// pending.
	since time.Time
}

// A place pairs a running subtask with the stream that will run the subtask.
type place struct {
	coordinator.SubtaskRef
	stream standby
	moves  bool
}

// followPlan updates the job's plan. It records when the plan's checkpoint completed. It drops the plan once the plan has been
// carried out, or if the checkpoint failed.
func (b *balance) followPlan(now time.Time, j *internalv1.Job) {
	switch p := b.plan; {
	case p == nil || j.Pending.GetId() == p.checkpoint:
	case j.LatestCompleted != p.checkpoint || j.Status == holdfastv1.JobStatus_JOB_STATUS_RUNNING:
		b.plan, b.ended = nil, now
	case p.since.IsZero():
		p.since = now
	}
}

// watchProcesses notes when a process joins a job.
func (d *Driver) watchProcesses(now time.Time, j *internalv1.Job, b *balance) {
	if now.Sub(b.watched) < watchEvery || coordinator.CountSubtasks(j) < 2 {
		return
	}
	before := b.processes
	b.processes, b.watched = map[string]bool{}, now
	for node, r := range d.reports {
		if !d.fresh(now, node) {
			continue
		}
		for _, s := range r.byJob[j.JobId] {
			b.processes[s.ProcessId] = true
			if !before[s.ProcessId] {
				b.joined = now
			}
		}
	}
}

// planMoves plans moves for the checkpoint that is about to begin, and returns the subtasks that move.
func (d *Driver) planMoves(now time.Time, view *coordinator.View, j *internalv1.Job, t *jobTimers) (moving []uint64) {
	b := &t.balance
	if j.Status != holdfastv1.JobStatus_JOB_STATUS_RUNNING || j.OnTrial || t.fits.parallelism != 0 ||
		d.some.draining || now.Sub(b.ended) < d.cfg.SessionTimeout || view.CandidateOf(j) != nil {
		return nil
	}
	places := d.places(now, j)
	if len(b.processes) > 1 && now.Sub(b.joined) >= d.cfg.ScaleUp {
		shareAmongProcesses(view, j, places, d.staying(now, d.standbys(now, view, j.JobId)))
	}
	p := &plan{checkpoint: j.NextCheckpointId, slots: map[uint64]string{}, to: map[string]*internalv1.Node{}, busy: map[string]bool{}, asked: map[string]int{}}
	d.returnToAgents(now, view, b, places, p)
	d.spreadOverNodes(now, view, b, places, p, view.HasLargeState(j.JobId))
	for _, x := range places {
		p.busy[x.Subtask.InstanceId] = false
		p.slots[x.Subtask.Id], p.busy[x.stream.InstanceId] = x.stream.InstanceId, true
		if x.moves {
			moving = append(moving, x.Subtask.Id)
		}
	}
	if len(moving) > 0 {
		b.plan = p
	}
	return moving
}

// `places` lists the subtasks that may move. A region is left out unless all of its subtasks are running and have more input to
// read.
func (d *Driver) places(now time.Time, j *internalv1.Job) (out []place) {
	fixed := map[uint32]bool{}
	coordinator.ForSubtasks(j, func(v *internalv1.Vertex, st *internalv1.Subtask) {
		s := d.streamOf(now, st)
		if s == nil || s.EndOfInputToken != 0 || st.Status != holdfastv1.SubtaskStatus_SUBTASK_STATUS_RUNNING || d.onItsWay(now, s, st.NodeId) {
			fixed[v.Region] = v.Region != 0
			return
		}
		out = append(out, place{SubtaskRef: coordinator.SubtaskRef{Job: j, Vertex: v, Subtask: st}, stream: standby{st.NodeId, d.reports[st.NodeId].incarnation, s, false}})
	})
	return slices.DeleteFunc(out, func(x place) bool { return fixed[x.Vertex.Region] })
}

// shareAmongProcesses moves subtasks to free streams until the eligible processes differ by at most one subtask. It first balances
// each vertex separately, because the subtasks of one vertex have similar amounts of work.
func shareAmongProcesses(view *coordinator.View, j *internalv1.Job, places []place, standbys []standby) {
	type share struct {
		process string
		vertex  uint32
	}
	load, shares, free := map[string]int{}, map[share]int{}, map[string][]standby{}
	coordinator.ForSubtasks(j, func(v *internalv1.Vertex, st *internalv1.Subtask) {
		if st.Status == holdfastv1.SubtaskStatus_SUBTASK_STATUS_RUNNING {
			load[st.ProcessId]++
			shares[share{st.ProcessId, v.Id}]++
		}
	})
	for _, s := range standbys {
		free[s.ProcessId] = append(free[s.ProcessId], s)
	}
	takers := slices.Sorted(maps.Keys(free))
	for {
		var best *place
		var taker string
		var slot, bestGap, bestShareGap int
		for i := range places {
			x := &places[i]
			for _, to := range takers {
				from := x.stream.ProcessId
				gap, shareGap := load[from]-load[to], shares[share{from, x.Vertex.Id}]-shares[share{to, x.Vertex.Id}]
				if gap < 2 || best != nil && cmp.Or(gap-bestGap, shareGap-bestShareGap) <= 0 {
					continue
				}
				if k := slices.IndexFunc(free[to], func(s standby) bool {
					return s.Release == x.stream.Release && runs(s, x.SubtaskRef) && mayHost(view, x.SubtaskRef, s)
				}); k >= 0 {
					best, taker, slot, bestGap, bestShareGap = x, to, k, gap, shareGap
				}
			}
		}
		if best == nil {
			return
		}
		load[best.stream.ProcessId]--
		shares[share{best.stream.ProcessId, best.Vertex.Id}]--
		load[taker]++
		shares[share{taker, best.Vertex.Id}]++
		best.stream, best.moves = free[taker][slot], true
		free[taker] = slices.Delete(free[taker], slot, slot+1)
	}
}

// mayGo reports whether a plan may send the stream of a subtask to a node. A stream whose attempt can be resumed needs no plan.
func (b *balance) mayGo(view *coordinator.View, x place, to *internalv1.Node) bool {
	return x.stream.AcceptsMoves && !coordinator.Resumable(x.SubtaskRef) && !b.unreachable[to.NodeId+to.Incarnation] &&
		mayHost(view, x.SubtaskRef, standby{node: to.NodeId, incarnation: to.Incarnation})
}

// returnToAgents plans the moves that return streams to their agents.
func (d *Driver) returnToAgents(now time.Time, view *coordinator.View, b *balance, places []place, p *plan) {
	allBack := sync.OnceValue(func() bool { return d.allBack(now, view, places[0].Job.JobId) })
	for i, x := range places {
		was := d.agents.beside[x.stream.InstanceId]
		if was.left.IsZero() {
			continue
		}
		if to := d.agentNamed(now, view, was); to != nil && b.mayGo(view, x, to) && (x.Vertex.Region == 0 || allBack()) {
			p.to[x.stream.InstanceId], places[i].moves = to, true
		}
	}
}

// spreadOverNodes plans moves away from nodes that have too many streams. Once a region has to pause for the move of one stream,
// the region's other streams move even for a small gain, so that fewer jobs have to pause.
func (d *Driver) spreadOverNodes(now time.Time, view *coordinator.View, b *balance, places []place, p *plan, largeState bool) {
	if !slices.ContainsFunc(places, func(x place) bool {
		return d.spread.excess[x.stream.node] > ownSlack(x, largeState) && x.stream.AcceptsMoves && !coordinator.Resumable(x.SubtaskRef)
	}) {
		return // in this usual case, there is no need to count the streams of all jobs
	}
	hosts, room := d.settledHosts(now, view), maxMoves
	load, _ := d.loads(now, view, hosts)
	for _, t := range d.jobs {
		if t.balance.plan != nil {
			room -= len(t.balance.plan.to)
		}
	}
	for _, x := range places {
		load[x.Subtask.NodeId]--
		load[x.stream.node]++
	}
	pauses := map[uint32]bool{}
	for i, x := range places {
		open := slices.DeleteFunc(slices.Clone(hosts), func(n *internalv1.Node) bool { return !b.mayGo(view, x, n) })
		if len(open) == 0 || p.to[x.stream.InstanceId] != nil || !hasNode(hosts, x.stream.node) {
			continue
		}
		to := leastLoaded(open, load)
		gap := load[x.stream.node] - load[to.NodeId]
		if pauses[x.Vertex.Region] && gap > 1 || room > 0 && gap > max(slack(load, len(hosts)), ownSlack(x, largeState)) {
			load[x.stream.node]--
			load[to.NodeId]++
			room--
			p.to[x.stream.InstanceId], places[i].moves, pauses[x.Vertex.Region] = to, true, x.Vertex.Region != 0
		}
	}
}

// ownSlack returns how much the stream counts of two nodes may differ before the subtask x is paused and moved. The tolerance is
// low for a subtask whose state is on a state host, and higher if the move would pause a whole region.
func ownSlack(x place, largeState bool) int {
	switch {
	case !coordinator.OnHost(x.Job):
		return pauseSlack
	case x.Vertex.Region == 0:
		return 1
	case largeState:
		return largeStateSlack
	}
	return pauseSlack
}

// planOf returns the plan of a job, or nil.
func (d *Driver) planOf(job string) *plan {
	if t := d.jobs[job]; t != nil {
		return t.balance.plan
	}
	return nil
}

// plannedMoves returns move requests for the streams of a node whose subtasks have ended in order to move.
func (d *Driver) plannedMoves(now time.Time, view *coordinator.View, node string) (out []*internalv1.StreamMove) {
	for _, s := range d.reports[node].streams {
		p := d.planOf(s.JobId)
		if p == nil || view.JobRecord(s.JobId).GetLatestCompleted() != p.checkpoint {
			continue
		}
		_, holds := view.HeldBy(s.SessionId)
		to := p.to[s.InstanceId]
		if to == nil || to.NodeId == node || holds {
			continue
		}
		if n := p.asked[s.InstanceId]; n == 0 || n == 1 && now.Sub(d.spread.asked[s.InstanceId].at) >= askAgain {
			p.asked[s.InstanceId], p.since = n+1, now
			out = append(out, d.AskToMove(now, s, to))
		}
	}
	return out
}

// slotsFor returns the streams that may be given subtasks of a job now, or nil while the job waits for streams to reach their
// nodes. If a stream does not reach its new node in time, that node is not tried again for the job.
func (d *Driver) slotsFor(now time.Time, view *coordinator.View, j *internalv1.Job, b *balance) *slots {
	free := d.staying(now, d.standbys(now, view, j.JobId))
	p := b.plan
	if p == nil || p.since.IsZero() {
		return newSlots(free)
	}
	for instance, to := range p.to {
		switch {
		case slices.ContainsFunc(free, func(s standby) bool { return s.InstanceId == instance && s.node == to.NodeId }):
		case now.Sub(p.since) < moveTime:
			return nil
		case b.unreachable == nil:
			b.unreachable = map[string]bool{to.NodeId + to.Incarnation: true}
		default:
			b.unreachable[to.NodeId+to.Incarnation] = true
		}
	}
	p.to = nil
	s := newSlots(free)
	s.planned = p.slots
	return s
}
