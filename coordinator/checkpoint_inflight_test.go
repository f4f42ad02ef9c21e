package coordinator

import (
	"testing"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// rules X7 and X10: what may be on its way at a cut.
func TestInFlight_Limit(t *testing.T) {
	files := func(j jobState) {
		j.Spec.StateBackend.Name, j.Spec.Checkpoint.Storage = "rocksdb", holdfastv1.CheckpointStorage_CHECKPOINT_STORAGE_FILESYSTEM
	}
	for name, x := range map[string]struct {
		change func(j jobState)
		want   int
	}{
		"in the log": {func(jobState) {}, maxInFlightInLog},
		"in files":   {files, InFlightNoLimit},
		"on hosts, without a directory": {func(j jobState) {
			files(j)
			j.Spec.Checkpoint.Storage = holdfastv1.CheckpointStorage_CHECKPOINT_STORAGE_JOBMANAGER
		}, MaxInlineBytes / 4},
		"at least once": {func(j jobState) { j.Spec.Checkpoint.Mode = holdfastv1.CheckpointMode_CHECKPOINT_MODE_AT_LEAST_ONCE }, 0},
		"a savepoint":   {func(j jobState) { j.Pending.Kind = holdfastv1.CheckpointKind_CHECKPOINT_KIND_SAVEPOINT }, 0},
		"a SQL job":     {func(j jobState) { j.Spec.Operators[0].Sql = &holdfastv1.SqlOperator{} }, 0},
		"a stop":        {func(j jobState) { j.Pending.Then = holdfastv1.BarrierThen_BARRIER_THEN_SUSPEND }, 0},
		"a take-over":   {func(j jobState) { j.Pending.Trigger = holdfastv1.CheckpointTrigger_CHECKPOINT_TRIGGER_TAKE_OVER }, 0},
	} {
		t.Run(name, func(t *testing.T) {
			l := NewLog(t)
			l.runningWide(WideSpec(t))
			l.Must(Begin("job"))
			x.change(l.M.byID["job"])
			if v, _ := l.M.Subtask(WideSubtasks); v.Pending.InFlight != x.want {
				t.Errorf("%d bytes, want %d", v.Pending.InFlight, x.want)
			}
		})
	}
}
