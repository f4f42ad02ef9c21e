package coordinator

import (
	"fmt"
	"slices"
	"time"

	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// maxTargets bounds one Assign, so that it always fits a command. A region fits one.
const maxTargets = MaxRegion

// lookEvery is how often lost subtasks are looked for while no host reports anything: all that is left then are timers.
const lookEvery = 100 * time.Millisecond

// DriverConfig holds the leader's time limits. None of them decides who may
// write (invariant 1), only when something is given to somebody else.
type DriverConfig struct {
	// SessionTimeout is how long a subtask waits for a process or a host of
	// which nothing is heard.
	SessionTimeout time.Duration
	// ReconnectGrace is how long the process of a stream that ended may take to
	// come back.
	ReconnectGrace time.Duration
	// NodeSilence is how old a host's report may be before what it says of
	// its streams counts as unknown.
	NodeSilence time.Duration
	// KeepState is how long the state of a job can be had that was ended, or has failed.
	KeepState time.Duration
	// TakeOver is how long a new version of a program waits for the cut of the one before it, and Unattended how long that
	// one stands by after the last process of the new one is gone.
	TakeOver, Unattended time.Duration
	// AgentTimeout is how long nothing may be heard of an agent until it is removed, and how long one of an older build
	// holds up a higher cluster version.
	AgentTimeout time.Duration
	// ScaleUp and ScaleDown are how long the slots of a job must allow a higher parallelism, or a lower one, before it gets that, if
	// its program leaves it to the cluster.
	ScaleUp, ScaleDown time.Duration
}

// DefaultDriverConfig returns the limits of protocol.md.
func DefaultDriverConfig() DriverConfig {
	return DriverConfig{SessionTimeout: 15 * time.Second, ReconnectGrace: time.Second, NodeSilence: 2 * time.Second, KeepState: time.Hour, TakeOver: 30 * time.Second, Unattended: time.Minute, AgentTimeout: 10 * time.Minute,
		ScaleUp: 10 * time.Second, ScaleDown: time.Minute}
}

// Driver is the leader's half of the coordinator: from the machine, from what
// hosts report and from the time it derives the commands to propose next. It
// holds soft state only and is made again by each leader. Not safe for
// concurrent use.
type Driver struct {
	cfg   DriverConfig
	since time.Time // start of this leadership
	// releases are those of attached programs that have streams, with the time when they were first seen.
	releases map[string]time.Time

	reports  map[string]report     // by node
	some     some                  // of what hosts report rarely
	lookAt   time.Time             // when lost subtasks are looked for next; zero: at once, for a host has reported
	missing  map[string]time.Time  // by session: since when it is not reported
	jobs     map[string]*jobTimers // by job id
	there    map[string]*presence  // by job id, of generations
	quotasAt time.Time             // when quotas are looked at next
	agents   agentWatch
	spread   spread
}

// some tells whether any report has an entry of a kind: hosts rarely have one, and each step would look for those of
// every job.
type some struct{ exited, full, atEnd, draining bool }

type report struct {
	at          time.Time
	incarnation string
	streams     []*internalv1.OperatorStream
	bySession   map[string]*internalv1.OperatorStream
	byJob       map[string][]*internalv1.OperatorStream
	draining    bool
	atEnd       bool                                // a subtask is at the end of its input
	full        []string                            // jobs whose output asks for a checkpoint
	exited      []string                            // processes that a supervisor reported gone
	inHand      map[string]*internalv1.RecordInHand // by session
	stopped     []string                            // sessions that their clients closed unasked
	lately      []string                            // slots that had a stream on this agent
	memory      *internalv1.MemoryWarning           // nil: there is enough
}

// jobTimers are the timers of one job. They run on the leader's monotonic
// clock, so that a jump of the wall clock moves none of them.
type jobTimers struct {
	lastBegin    time.Time
	pendingID    uint64
	pendingSince time.Time
	aloneSince   time.Time // since when it waits for a subtask without a process; zero: it does not
	completed    uint64    // the newest completed checkpoint that this leader saw
	completedAt  time.Time // and when it first saw it
	notBefore    int64     // the machine's wall time that restartAt stands for
	restartAt    time.Time // zero: at once
	yieldAfter   uint64    // after this checkpoint a periodic one gives way
	yieldSince   time.Time // zero: it is still pending, as far as seen
	endBegin     time.Time // when a checkpoint began early for the end of the input
	drainBegin   time.Time // and for a node that stops
	mayScale     bool      // the parallelism of an operator is left to the cluster
	fits         fit
	balance      balance
	waitsSince   time.Time // since when not every subtask runs; zero: all do
	// progress has that of restores and uploads, by subtask.
	progress map[uint64]progress
}

// NewDriver begins a leadership: everything that is recorded gets one session
// timeout to show up.
func NewDriver(cfg DriverConfig, now time.Time) *Driver {
	// Before an agent is removed, the state that it alone has must count as lost.
	cfg.AgentTimeout = max(cfg.AgentTimeout, cfg.SessionTimeout)
	return &Driver{
		cfg: cfg, since: now, reports: map[string]report{}, missing: map[string]time.Time{},
		jobs: map[string]*jobTimers{}, there: map[string]*presence{}, agents: agentWatch{beside: map[string]beside{}, back: map[string]time.Time{}}, spread: spread{asked: map[string]asked{}, looked: map[string]time.Time{}, excess: map[string]int{}},
	}
}

// Observe takes what a host says of its streams.
func (d *Driver) Observe(now time.Time, r *internalv1.ReportStreamsRequest) {
	bySession := make(map[string]*internalv1.OperatorStream, len(r.Streams))
	byJob := make(map[string][]*internalv1.OperatorStream, len(r.Streams))
	atEnd := false
	for _, s := range r.Streams {
		bySession[s.SessionId] = s
		atEnd = atEnd || s.EndOfInputToken != 0
		byJob[s.JobId] = append(byJob[s.JobId], s)
	}
	var inHand map[string]*internalv1.RecordInHand
	for _, x := range r.InHand {
		if inHand == nil {
			inHand = map[string]*internalv1.RecordInHand{}
		}
		inHand[x.SessionId] = x
	}
	keepFlows(d.reports[r.NodeId], r.Streams)
	_, heard := d.reports[r.NodeId]
	d.reports[r.NodeId] = report{
		inHand: inHand,
		at:     now, incarnation: r.Incarnation, streams: r.Streams, bySession: bySession, byJob: byJob, draining: r.Draining, atEnd: atEnd,
		exited: r.ExitedProcessIds, stopped: r.StoppedSessionIds, full: r.FullOutputJobIds, lately: r.LatelyInstanceIds, memory: r.MemoryWarning,
	}
	d.noteReleases(now, r.Streams, !heard)
	d.some, d.lookAt = some{}, time.Time{}
	for _, x := range d.reports {
		d.some.exited, d.some.full, d.some.atEnd = d.some.exited || len(x.exited) > 0, d.some.full || len(x.full) > 0, d.some.atEnd || x.atEnd
		d.some.draining = d.some.draining || x.draining
	}
}

// StandbySlots counts the streams of a job that hold no subtask.
func (d *Driver) StandbySlots(now time.Time, m *Machine, jobID string) int {
	return len(d.standbys(now, m, jobID))
}

// Step returns the commands that are due. The caller proposes them, waits for
// their results, and calls again.
func (d *Driver) Step(now time.Time, m *Machine) []*internalv1.Command {
	var out []*internalv1.Command
	out = append(out, d.generations(now, m)...)
	live, look := 0, !now.Before(d.lookAt)
	if look {
		d.lookAt = now.Add(lookEvery)
	}
	for _, j := range m.jobs {
		if !assignable(j.Status) || j.Candidate {
			continue
		}
		live++
		t := d.jobs[j.JobId]
		if t == nil {
			t = &jobTimers{lastBegin: now, mayScale: slices.ContainsFunc(j.Spec.Operators, (*holdfastv1.Operator).GetAutoParallelism)}
			d.jobs[j.JobId] = t
		}
		t.balance.followPlan(now, j)
		d.watchProcesses(now, j, &t.balance)
		var moved []*internalv1.Command
		if look {
			moved = d.findLost(now, j)
		}
		waits := j.Status != holdfastv1.JobStatus_JOB_STATUS_RUNNING // else every subtask runs or has finished
		if waits {
			moved = append(moved, d.findBack(now, j)...)
			if c := d.stalledRestore(now, j, t); c != nil && len(moved) == 0 {
				moved = append(moved, c)
			}
		}
		out = append(out, moved...)
		if len(moved) > 0 || stopped(j) {
			continue
		}
		if c := d.autoscale(now, m, j, t); c != nil {
			out = append(out, c)
			continue
		}
		if waits {
			if c := d.assign(now, m, j, t); c != nil {
				out = append(out, c)
				continue
			}
		}
		if c := d.checkpoint(now, m, j, t); c != nil {
			out = append(out, c)
		}
	}
	out = append(out, d.assignPublishers(now, m)...)
	out = append(out, d.findLostHomes(now, m)...)
	if look {
		out = append(out, d.dropExpired(now, m)...)
		out = append(out, d.enforceQuotas(now, m)...)
		d.forgetNodes(now, m)
	}
	d.forget(m, live)
	return out
}

// forget drops the soft state of what has ended, where there is more of it than live jobs.
func (d *Driver) forget(m *Machine, live int) {
	if len(d.jobs) > live {
		for id := range d.jobs {
			if j := m.byID[id]; j == nil || !assignable(j.Status) {
				delete(d.jobs, id)
			}
		}
	}
	if len(d.missing) > 4*len(m.bySubtask)+64 {
		clear(d.missing)
	}
}

// findLost proposes to mark the subtasks whose process is gone, those of a region together.
func (d *Driver) findLost(now time.Time, j jobState) []*internalv1.Command {
	var out []*internalv1.Command
	var regions map[uint32]*internalv1.LoseSubtask
	waits := d.waitForOthers(now, j)
	forSubtasks(j, func(v vertexState, st subtaskState) {
		why := ""
		switch {
		case st.Status == holdfastv1.SubtaskStatus_SUBTASK_STATUS_RUNNING && d.leftSilentHost(now, subtaskRef{j, v, st}):
			why = fmt.Sprintf("its host %s is silent, and its process has come to another node", st.NodeId)
		case st.Status == holdfastv1.SubtaskStatus_SUBTASK_STATUS_RUNNING:
			why = d.lost(now, subtaskRef{j, v, st})
		case st.Status == holdfastv1.SubtaskStatus_SUBTASK_STATUS_FINISHED && v.Region != 0 && d.silent(now, st.NodeId) && !finishedForGood(j)(v, st):
			why = fmt.Sprintf("nothing was heard for the session timeout of %s from the host %s, where it has finished and which may not have sent all that it put out", d.cfg.SessionTimeout, st.NodeId)
		}
		if why == "" || waits[st.ProcessId] {
			return
		}
		lose := &internalv1.LoseSubtask{
			SubtaskId: st.Id, FencingToken: st.FencingToken, TimeMs: now.UnixMilli(), Error: Failure(holdfastv1.ErrorReason_ERROR_REASON_OPERATOR_LOST, why),
		}
		if slices.Contains(d.reports[st.NodeId].stopped, st.SessionId) {
			lose.Error = Failure(lose.Error.Reason, "the operator process was stopped: it closed its stream", "stopped", "true")
		} else if d.fresh(now, st.NodeId) && !d.isBack(now, j, st) {
			lose.Died, lose.InHand = true, d.inHand(st).GetRecord()
		}
		lose.HostSilent = !d.fresh(now, st.NodeId) && st.Status == holdfastv1.SubtaskStatus_SUBTASK_STATUS_RUNNING && lose.Error.Metadata["stopped"] == "" && !d.exited(st.ProcessId)
		if first := regions[v.Region]; first != nil {
			first.Others = append(first.Others, &internalv1.LostSubtask{SubtaskId: st.Id, FencingToken: st.FencingToken, Died: lose.Died, InHand: lose.InHand})
			return
		}
		if v.Region != 0 {
			if regions == nil {
				regions = map[uint32]*internalv1.LoseSubtask{}
			}
			regions[v.Region] = lose
		}
		out = append(out, &internalv1.Command{Command: &internalv1.Command_LoseSubtask{LoseSubtask: lose}})
	})
	return out
}

// leftSilentHost tells whether an attempt has ended with a stream that its host cannot report on. A slot has one stream at a time, so
// one that is elsewhere has left the host, and there is no need to wait for the session timeout.
func (d *Driver) leftSilentHost(now time.Time, ref subtaskRef) bool {
	return d.unheard(now, ref.st.NodeId) > d.cfg.NodeSilence && !resumable(ref) && !hasHome(ref.job) && d.isBack(now, ref.job, ref.st)
}

// isBack tells whether the slot that had a subtask has a stream again: so its process has not died.
func (d *Driver) isBack(now time.Time, j jobState, st subtaskState) bool {
	for node, r := range d.reports {
		if d.fresh(now, node) && slices.ContainsFunc(r.byJob[j.JobId], func(s *internalv1.OperatorStream) bool {
			return s.InstanceId == st.InstanceId && s.SessionId != st.SessionId && s.ProcessId == st.ProcessId
		}) {
			return !d.exited(st.ProcessId)
		}
	}
	return false
}

// findBack proposes to take back the loss of subtasks whose stream is there
// after all: their host was out of touch, and their process went on.
func (d *Driver) findBack(now time.Time, j jobState) []*internalv1.Command {
	var out []*internalv1.Command
	forSubtasks(j, func(_ vertexState, st subtaskState) {
		if st.Status != holdfastv1.SubtaskStatus_SUBTASK_STATUS_WAITING || st.GivenUp || st.SessionId == "" || d.exited(st.ProcessId) || !d.reported(now, st) {
			return
		}
		out = append(out, &internalv1.Command{Command: &internalv1.Command_ResumeSubtask{ResumeSubtask: &internalv1.ResumeSubtask{
			SubtaskId: st.Id, Attempt: st.Attempt, ExpectedToken: st.FencingToken,
			InstanceId: st.InstanceId, NodeId: st.NodeId, SessionId: st.SessionId,
		}}})
	})
	return out
}

// reported tells whether a fresh report of its host names a subtask's stream.
func (d *Driver) reported(now time.Time, st subtaskState) bool { return d.streamOf(now, st) != nil }

// lost tells why a running subtask counts as lost now, or nothing.
func (d *Driver) lost(now time.Time, ref subtaskRef) string {
	st := ref.st
	r, fresh := d.reports[st.NodeId], d.fresh(now, st.NodeId)
	// Which record it had in hand is certain when its host has seen its stream end.
	if seen := fresh && r.bySession[st.SessionId] != nil; d.exited(st.ProcessId) && (!seen || !reportsRecords(st)) {
		return "the operator process exited"
	}
	if fresh && r.bySession[st.SessionId] != nil {
		delete(d.missing, st.SessionId)
		return ""
	}
	if !fresh {
		if d.silent(now, st.NodeId) {
			return fmt.Sprintf("nothing was heard from its host %s for the session timeout of %s", st.NodeId, d.cfg.SessionTimeout)
		}
		return ""
	}
	first, seen := d.missing[st.SessionId]
	if !seen {
		d.missing[st.SessionId] = now
		return ""
	}
	if now.Sub(first) >= d.graceOf(now, ref) {
		return fmt.Sprintf("its stream ended and did not come back in %s", d.cfg.ReconnectGrace)
	}
	return ""
}

// fresh tells whether a host has reported of late.
func (d *Driver) fresh(now time.Time, node string) bool {
	r, known := d.reports[node]
	return known && now.Sub(r.at) <= d.cfg.NodeSilence
}

// inHand is the record that the attempt of a subtask took last, nil if it does not say so.
func (d *Driver) inHand(st subtaskState) *internalv1.RecordInHand {
	if x := d.reports[st.NodeId].inHand[st.SessionId]; x.GetFencingToken() == st.FencingToken {
		return x
	}
	return nil
}

func (d *Driver) exited(process string) bool {
	if !d.some.exited {
		return false
	}
	for _, r := range d.reports {
		if process != "" && slices.Contains(r.exited, process) {
			return true
		}
	}
	return false
}

// assign proposes streams for the subtasks that have none. A job begins only
// when there is a slot for each; later each takes what it gets, and a region all or nothing.
func (d *Driver) assign(now time.Time, m *Machine, j jobState, t *jobTimers) *internalv1.Command {
	regions, alone := d.waiting(now, j, t)
	if len(regions)+len(alone) == 0 {
		return nil
	}
	if first := j.Status == holdfastv1.JobStatus_JOB_STATUS_CREATED; first && (outputFirst(j) || !d.enough(now, m, j)) {
		return nil
	}
	free := d.slotsFor(now, m, j, &t.balance)
	if free == nil {
		return nil
	}
	var targets []*internalv1.AssignTarget
	for _, region := range regions { // they come first: not every stream can have a part of one
		before := free.copy()
		more, missing := free.pick(m, region)
		if len(missing) > 0 || len(targets)+len(more) > maxTargets {
			free = before
			continue
		}
		targets = append(targets, more...)
	}
	more, _ := free.pick(m, alone)
	targets = append(targets, more[:min(len(more), maxTargets-len(targets))]...)
	if len(targets) == 0 {
		return nil
	}
	return &internalv1.Command{Command: &internalv1.Command_Assign{Assign: &internalv1.Assign{
		JobId: j.JobId, Targets: targets, TimeMs: now.UnixMilli(),
	}}}
}

// waiting lists the subtasks that may be assigned now: those of each region that has no attempt any more, with the ones that
// had finished, and those that are in none.
func (d *Driver) waiting(now time.Time, j jobState, t *jobTimers) (regions [][]subtaskRef, alone []subtaskRef) {
	due := func(v vertexState, st subtaskState) bool {
		waiting := st.Status == holdfastv1.SubtaskStatus_SUBTASK_STATUS_WAITING
		failed := st.Status == holdfastv1.SubtaskStatus_SUBTASK_STATUS_FAILED && d.restartDue(now, j, t)
		return v.SplitsRecorded && (waiting || failed)
	}
	done := finishedForGood(j)
	for _, v := range j.Vertices {
		switch v.Region {
		case 0:
			for _, st := range v.Subtasks {
				if due(v, st) {
					alone = append(alone, subtaskRef{j, v, st})
				}
			}
		case v.Id:
			var region []subtaskRef
			whole := true
			forRegion(j, v, func(v vertexState, st subtaskState) {
				whole = whole && !done(v, st) && (st.Status == holdfastv1.SubtaskStatus_SUBTASK_STATUS_FINISHED || due(v, st))
				region = append(region, subtaskRef{j, v, st})
			})
			if whole {
				regions = append(regions, region)
			}
		}
	}
	return regions, alone
}

// enough tells whether there is a slot for every subtask of a job that begins.
func (d *Driver) enough(now time.Time, m *Machine, j jobState) bool {
	for _, v := range j.Vertices {
		if !v.SplitsRecorded && !j.Candidate {
			return false
		}
	}
	return len(d.unmatched(now, m, j)) == 0
}

// restartDue tells whether the backoff of a failed subtask has passed. It is as long
// as it was set, from when this leader first saw it: the times in the log are
// another node's, whose wall clock may be ahead or behind.
func (d *Driver) restartDue(now time.Time, j jobState, t *jobTimers) bool {
	if t.notBefore != j.Restart.NotBeforeMs {
		t.notBefore = j.Restart.NotBeforeMs
		wait := t.notBefore - j.Restart.LastFailureMs
		t.restartAt = now.Add(time.Duration(max(wait, 0)) * time.Millisecond)
	}
	return !now.Before(t.restartAt)
}
