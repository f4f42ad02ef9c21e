package raftstore

import (
	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/coordinator/driver"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// releasing is a job through its versions: one took over at a cut, one without, one was replaced and one given up while they
// waited, one was moved to another offset, an earlier one waits, and the state of a job that has ended was dropped.
func (g *goldenLog) releasing() {
	const name = "releasing"
	st := g.start(name, 10_000)
	g.flush(st, 1, "one", "two")
	lock := func(unlock bool) {
		g.must(&internalv1.Command{Command: &internalv1.Command_LockJob{LockJob: &internalv1.LockJob{
			JobId: name, RequestId: "request", Unlock: unlock, TimeMs: goldenTime,
		}}})
	}
	g.deploy(name, "first", name) // joins, and the job has a release from then on
	lock(false)
	g.deploy(name, "second", name) // refused
	lock(true)
	g.deploy(name, "replaced", name)
	g.deploy(name, "second", name)
	cut := g.must(&internalv1.Command{Command: &internalv1.Command_BeginCheckpoint{BeginCheckpoint: &internalv1.BeginCheckpoint{
		JobId: name, TimeMs: goldenTime, Trigger: holdfastv1.CheckpointTrigger_CHECKPOINT_TRIGGER_TAKE_OVER,
		Kind: holdfastv1.CheckpointKind_CHECKPOINT_KIND_CHECKPOINT, Then: holdfastv1.BarrierThen_BARRIER_THEN_SUSPEND,
	}}}).CheckpointId
	g.ready(st, 2, cut, 5)
	g.deploy(name, "first", "second") // stands by
	mark := func(job string, unattended bool, running int64) {
		g.must(&internalv1.Command{Command: &internalv1.Command_MarkUnattended{MarkUnattended: &internalv1.MarkUnattended{
			JobId: job, Unattended: unattended, RunningMs: running, TimeMs: goldenTime,
		}}})
	}
	mark("second", false, goldenTime+40)
	mark("second", true, 0)
	g.deploy(name, "given up", "second")
	g.must(&internalv1.Command{Command: &internalv1.Command_GiveUpCandidate{GiveUpCandidate: &internalv1.GiveUpCandidate{
		JobId: "given up", TimeMs: goldenTime, Reason: coordinator.Failure(holdfastv1.ErrorReason_ERROR_REASON_OPERATOR_LOST, "gone"),
	}}})
	g.deploy(name, "third", "second")
	g.must(&internalv1.Command{Command: &internalv1.Command_TakeOver{TakeOver: &internalv1.TakeOver{JobId: "third", ReplacesJobId: "second", TimeMs: goldenTime}}})
	g.must(&internalv1.Command{Command: &internalv1.Command_SeekSource{SeekSource: &internalv1.SeekSource{
		JobId: "third", RequestId: "seek", OperatorUid: "source", Positions: []*holdfastv1.Position{{Topic: "in", NextOffset: 4, LeaderEpoch: -1}}, TimeMs: goldenTime,
	}}})
	g.must(&internalv1.Command{Command: &internalv1.Command_Rollback{Rollback: &internalv1.Rollback{
		JobId: "third", RequestId: "back", FromTakeOver: true, NewJobId: "back", TimeMs: goldenTime,
	}}})
	g.must(&internalv1.Command{Command: &internalv1.Command_DropKeptState{DropKeptState: &internalv1.DropKeptState{
		JobId: "finishing", RequestId: "drop", TimeMs: goldenTime,
	}}})
}

// rescaling is a job that continues with two counting subtasks.
func (g *goldenLog) rescaling() {
	const name = "rescaling"
	st := g.start(name, 10_000)
	g.flush(st, 1, "one", "two")
	g.must(&internalv1.Command{Command: &internalv1.Command_RescaleJob{RescaleJob: &internalv1.RescaleJob{
		JobId: name, RequestId: "request", NewJobId: "rescaled", TimeMs: goldenTime,
		Overrides: []*holdfastv1.ParallelismOverride{{OperatorUid: "counter", Parallelism: 2, Declared: 1}},
	}}})
	cut := g.must(&internalv1.Command{Command: &internalv1.Command_BeginCheckpoint{BeginCheckpoint: &internalv1.BeginCheckpoint{
		JobId: name, TimeMs: goldenTime, Trigger: holdfastv1.CheckpointTrigger_CHECKPOINT_TRIGGER_TAKE_OVER,
		Kind: holdfastv1.CheckpointKind_CHECKPOINT_KIND_CHECKPOINT, Then: holdfastv1.BarrierThen_BARRIER_THEN_SUSPEND,
	}}}).CheckpointId
	g.must(&internalv1.Command{Command: &internalv1.Command_Ready{Ready: &internalv1.Ready{
		SubtaskId: st.id, FencingToken: st.token, Seq: 2, CheckpointId: cut, TimeMs: goldenTime,
		Positions: []*holdfastv1.Position{{Topic: "in", NextOffset: 5, LeaderEpoch: -1}}, KeyTypes: []*holdfastv1.KeyType{{OperatorUid: "counter", Type: "string"}},
	}}})
	if n := len(g.f.machine.SubtasksOf("rescaled")); n != 3 {
		g.t.Fatalf("it has %d subtasks, want 3", n)
	}
}

// deploy submits another version of a job, whose release is the id of its generation.
func (g *goldenLog) deploy(name, id, compared string) {
	c := goldenSubmit(goldenSpec(name, 10_000), nil)
	s := c.GetSubmitJob()
	s.JobId, s.Release, s.ComparedJobId, s.Difference = id, id, compared, "another release"
	g.add(c)
}

// ruling sets rules of access, of which a change is refused, and is a job that a new version may not take over.
func (g *goldenLog) ruling() {
	set := func(request string, revision uint64) *internalv1.Command {
		return &internalv1.Command{Command: &internalv1.Command_SetRules{SetRules: &internalv1.SetRules{RequestId: request, Rules: &holdfastv1.Rules{
			Revision: revision, Grants: []*holdfastv1.Grant{{User: request, Role: holdfastv1.Role_ROLE_ADMINISTER, Jobs: "*"}},
			Secrets: []*holdfastv1.SecretGrant{{Secret: "file:kafka", Jobs: "orders-*"}},
		}}}}
	}
	g.must(set("first", 0))
	g.must(set("first", 0)) // answered from the kept result
	if r := g.add(set("late", 0)); r.GetError().GetReason() != holdfastv1.ErrorReason_ERROR_REASON_RULES_CHANGED {
		g.t.Fatalf("rules of an old revision: %v", r)
	}
	g.must(set("second", 1))
	const name = "ruled"
	g.start(name, 10_000)
	c := goldenSubmit(goldenSpec(name, 20_000), nil)
	s := c.GetSubmitJob()
	s.JobId, s.ComparedJobId, s.NoTakeOver = "intruder", name, coordinator.Failure(holdfastv1.ErrorReason_ERROR_REASON_PERMISSION_DENIED, "not yours")
	if r := g.add(c); r.GetError().GetReason() != holdfastv1.ErrorReason_ERROR_REASON_PERMISSION_DENIED {
		g.t.Fatalf("a new version without the right to take over: %v", r)
	}
}

// rationing sets quotas, by which one job is refused and another one suspended.
func (g *goldenLog) rationing() {
	g.must(&internalv1.Command{Command: &internalv1.Command_SetQuota{SetQuota: &internalv1.SetQuota{
		RequestId: "quota", Quota: &holdfastv1.Quota{Subject: "user:alice", Subtasks: new(uint64(1)), LogBytes: new(uint64(0))},
	}}})
	submit := func(name string) *internalv1.Command {
		c := goldenSubmit(goldenSpec(name, 10_000), nil)
		c.GetSubmitJob().User = "alice"
		return c
	}
	id := g.must(submit("rationed")).JobId
	if r := g.add(submit("one-too-many")); r.GetError().GetReason() != holdfastv1.ErrorReason_ERROR_REASON_QUOTA_EXCEEDED {
		g.t.Fatalf("a job beyond the quota of its user: %v", r)
	}
	g.must(driver.Suspension(g.f.machine.View, id, coordinator.Failure(holdfastv1.ErrorReason_ERROR_REASON_QUOTA_EXCEEDED, "too large"), 1))
}

// draining records a quiet range for a job that has ended.
func (g *goldenLog) draining() {
	const name = "drained"
	g.must(goldenSubmit(goldenSpec(name, 10_000), nil))
	g.must(&internalv1.Command{Command: &internalv1.Command_CancelJob{CancelJob: &internalv1.CancelJob{JobId: name, TimeMs: goldenTime}}})
	g.must(&internalv1.Command{Command: &internalv1.Command_RecordQuietRange{RecordQuietRange: &internalv1.RecordQuietRange{
		JobId: name, OperatorUid: "source", Range: `{"from":"0/10","to":"0/20"}`,
	}}})
}
