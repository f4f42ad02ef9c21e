package coordinator

import (
	"fmt"
	"maps"
	"testing"

	"github.com/holdfast-io/holdfast/coordinator/specv1"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// fakeState is a keyed state that counts: each operation adds one to its key.
// A flush that names the key "too-large" is refused.
type fakeState struct {
	live     map[uint64]map[string]int
	Versions map[uint64]map[uint64]map[string]int
}

func newFakeState() *fakeState {
	return &fakeState{live: map[uint64]map[string]int{}, Versions: map[uint64]map[uint64]map[string]int{}}
}

func (f *fakeState) Create(id uint64, _ Space) {
	f.live[id] = map[string]int{}
	f.Versions[id] = map[uint64]map[string]int{}
}

func (f *fakeState) Drop(id uint64) {
	delete(f.live, id)
	delete(f.Versions, id)
}

func (f *fakeState) Apply(id uint64, sections []*holdfastv1.FlushSection, _ int64, _ bool) *holdfastv1.Error {
	for _, s := range sections {
		if string(s.Keys) == "too-large" {
			return Failure(holdfastv1.ErrorReason_ERROR_REASON_STATE_TOO_LARGE, "too large")
		}
	}
	for _, s := range sections {
		f.live[id][string(s.Keys)]++
	}
	return nil
}

func (f *fakeState) Load(id uint64, sections []*holdfastv1.FlushSection) *holdfastv1.Error {
	return f.Apply(id, sections, 0, false)
}

func (f *fakeState) Freeze(id, version uint64) {
	if _, ok := f.Versions[id][version]; ok {
		panic(fmt.Sprintf("version %d of subtask %d is frozen twice", version, id))
	}
	f.Versions[id][version] = maps.Clone(f.live[id])
}

func (f *fakeState) DropVersion(id, version uint64) { delete(f.Versions[id], version) }

func (f *fakeState) Restore(id, version uint64) bool {
	if version == 0 {
		f.live[id] = map[string]int{}
		return true
	}
	v, ok := f.Versions[id][version]
	if ok {
		f.live[id] = maps.Clone(v)
	}
	return ok
}

func (f *fakeState) Bytes(id uint64) uint64 { return uint64(len(f.live[id])) }

// Log feeds a machine with commands at rising indexes.
type Log struct {
	T     testing.TB
	M     *Machine
	Keyed *fakeState
	index uint64
	Now   int64
}

func NewLog(t testing.TB) *Log {
	t.Helper()
	k := newFakeState()
	m := NewMachine(k)
	m.clusterVersion = 5
	return &Log{T: t, M: m, Keyed: k, index: 10, Now: 1_000_000}
}

// SetVersion sets the cluster version without a command.
func (l *Log) SetVersion(version uint32) { l.M.clusterVersion = version }

// Do applies a command and returns its result.
func (l *Log) Do(c *internalv1.Command) *internalv1.CommandResult {
	l.T.Helper()
	l.index++
	l.Now += 10
	r, err := l.M.Apply(l.index, c)
	if err != nil {
		l.T.Fatalf("index %d: %v", l.index, err)
	}
	return r
}

// Must is do for a command that has to be taken.
func (l *Log) Must(c *internalv1.Command) *internalv1.CommandResult {
	l.T.Helper()
	r := l.Do(c)
	if r.Error != nil {
		l.T.Fatalf("index %d: %v was refused: %v", l.index, c, r.Error)
	}
	return r
}

// Refused is do for a command that must be refused with a reason.
func (l *Log) Refused(c *internalv1.Command, want holdfastv1.ErrorReason) *internalv1.CommandResult {
	l.T.Helper()
	r := l.Do(c)
	if got := r.GetError().GetReason(); got != want {
		l.T.Fatalf("index %d: %v gave %v (%s), want %v", l.index, c, got, r.GetError().GetMessage(), want)
	}
	return r
}

func CounterSpec(name string) *holdfastv1.JobSpec {
	return &holdfastv1.JobSpec{
		Name:       name,
		Checkpoint: &holdfastv1.CheckpointConfig{IntervalMs: 1000, TolerableFailedCheckpoints: 1000},
		Operators: []*holdfastv1.Operator{
			{Uid: "source", Parallelism: 1, Source: &holdfastv1.SourceSpec{Connector: "kafka", Topics: []string{"in"}}},
			{Uid: "counter", Parallelism: 1,
				Inputs: []*holdfastv1.OperatorInput{{OperatorUid: "source", Partitioning: holdfastv1.Partitioning_PARTITIONING_HASH}},
				States: []*holdfastv1.StateDescriptor{{Name: "count", Kind: holdfastv1.StateKind_STATE_KIND_VALUE, Type: "int64"}}},
		},
	}
}

func WithoutCheckpoints(s *holdfastv1.JobSpec) *holdfastv1.JobSpec {
	s.Checkpoint = nil
	return s
}

// CoPartitioned widens a counter job to several subtasks by source partition.
func CoPartitioned(s *holdfastv1.JobSpec, parallelism uint32) *holdfastv1.JobSpec {
	for _, o := range s.Operators {
		o.Parallelism = parallelism
		for _, in := range o.Inputs {
			in.Partitioning = holdfastv1.Partitioning_PARTITIONING_CO_PARTITIONED
		}
	}
	return s
}

// Submit returns what a node proposes that has taken a specification.
func Submit(spec *holdfastv1.JobSpec, submission, id string) *internalv1.Command {
	c := &internalv1.SubmitJob{Spec: spec, SubmissionId: submission, JobId: id, TimeMs: 1}
	if normalized, refused := specv1.Normalize(spec); refused == "" {
		c.Spec, c.SpecVersion = normalized, 5
	}
	return &internalv1.Command{Command: &internalv1.Command_SubmitJob{SubmitJob: c}}
}

// Cancel ends a job and all that it has.
func Cancel(job string) *internalv1.Command {
	return &internalv1.Command{Command: &internalv1.Command_CancelJob{CancelJob: &internalv1.CancelJob{JobId: job, Purge: true}}}
}

// cancelKeeping is cancel for a job that may be continued.
func cancelKeeping(job string) *internalv1.Command {
	return &internalv1.Command{Command: &internalv1.Command_CancelJob{CancelJob: &internalv1.CancelJob{JobId: job}}}
}

func dropState(job string) *internalv1.Command {
	return &internalv1.Command{Command: &internalv1.Command_DropKeptState{DropKeptState: &internalv1.DropKeptState{JobId: job}}}
}

func Splits(job string, offsets ...int64) *internalv1.Command {
	r := &internalv1.RecordSplits{JobId: job, OperatorUid: "source"}
	for i := range offsets {
		r.Splits = append(r.Splits, &holdfastv1.Split{Topic: "in", Partition: uint32(i), StartOffset: &offsets[i]})
	}
	return &internalv1.Command{Command: &internalv1.Command_RecordSplits{RecordSplits: r}}
}

func Assign(job string, targets ...*internalv1.AssignTarget) *internalv1.Command {
	return &internalv1.Command{Command: &internalv1.Command_Assign{Assign: &internalv1.Assign{JobId: job, Targets: targets}}}
}

func Target(subtask, token uint64, session string) *internalv1.AssignTarget {
	return &internalv1.AssignTarget{SubtaskId: subtask, ExpectedToken: token, NodeId: "node", SessionId: session, InstanceId: "i-" + session, ProcessId: "p-" + session}
}

func Flush(subtask, token, seq uint64, key string) *internalv1.Command {
	return &internalv1.Command{Command: &internalv1.Command_Flush{Flush: &internalv1.Flush{
		SubtaskId: subtask, FencingToken: token, Seq: seq, Sections: []*holdfastv1.FlushSection{{StateId: 1, Keys: []byte(key)}}}}}
}

func Ready(subtask, token, seq, checkpoint uint64, next int64) *internalv1.Command {
	return &internalv1.Command{Command: &internalv1.Command_Ready{Ready: &internalv1.Ready{
		SubtaskId: subtask, FencingToken: token, Seq: seq, CheckpointId: checkpoint,
		Positions: []*holdfastv1.Position{{Topic: "in", NextOffset: next}}}}}
}

func Finish(subtask, token, seq uint64, next int64) *internalv1.Command {
	return &internalv1.Command{Command: &internalv1.Command_Finish{Finish: &internalv1.Finish{
		SubtaskId: subtask, FencingToken: token, Seq: seq, Positions: []*holdfastv1.Position{{Topic: "in", NextOffset: next}}}}}
}

func Begin(job string) *internalv1.Command {
	return &internalv1.Command{Command: &internalv1.Command_BeginCheckpoint{BeginCheckpoint: &internalv1.BeginCheckpoint{JobId: job}}}
}

func Abort(job string, id uint64) *internalv1.Command {
	return &internalv1.Command{Command: &internalv1.Command_AbortCheckpoint{AbortCheckpoint: &internalv1.AbortCheckpoint{JobId: job, CheckpointId: id}}}
}

func resume(subtask, attempt, token uint64, instance, session string) *internalv1.Command {
	return &internalv1.Command{Command: &internalv1.Command_ResumeSubtask{ResumeSubtask: &internalv1.ResumeSubtask{
		SubtaskId: subtask, Attempt: attempt, ExpectedToken: token, InstanceId: instance, NodeId: "other", SessionId: session}}}
}

func Fail(subtask, token uint64, reason holdfastv1.ErrorReason, at int64) *internalv1.Command {
	return &internalv1.Command{Command: &internalv1.Command_FailSubtask{FailSubtask: &internalv1.FailSubtask{
		SubtaskId: subtask, FencingToken: token, FailureClass: holdfastv1.FailureClass_FAILURE_CLASS_USER, TimeMs: at,
		Error: Failure(reason, "boom", "topic", "in", "partition", "0", "offset", "5", "first_offset", "9")}}}
}

// running brings up a counter job on one subtask and returns its token.
func (l *Log) running(spec *holdfastv1.JobSpec) (subtask, token uint64) {
	l.T.Helper()
	l.Must(Submit(spec, "s1", "job"))
	l.Must(Splits("job", 100))
	r := l.Must(Assign("job", Target(1, 0, "a")))
	return 1, r.FencingToken
}

func (l *Log) count(subtask uint64, key string, want int) {
	l.T.Helper()
	if got := l.Keyed.live[subtask][key]; got != want {
		l.T.Fatalf("index %d: key %q of subtask %d is %d, want %d", l.index, key, subtask, got, want)
	}
}

func (l *Log) Status(want holdfastv1.JobStatus) {
	l.T.Helper()
	if got, _, _ := l.M.JobStatusOf("job"); got != want {
		l.T.Fatalf("index %d: the job is %v, want %v", l.index, got, want)
	}
}

func (l *Log) Named(name string) jobState { return l.M.byName[name] }
