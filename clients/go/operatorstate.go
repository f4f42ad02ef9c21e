package holdfast

import (
	"github.com/holdfast-io/holdfast/internal/engine/state"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// CheckpointedFunction is what any function may also be: SnapshotState is called at the
// barrier of each checkpoint, between two records, before the operator state is taken,
// and with 0 at the end of a bounded source. It is where a function puts what it keeps
// in fields into its operator state. An error declines the checkpoint.
//
// Flink's initializeState is Open here: operator state is restored when the call that
// declares it returns.
type CheckpointedFunction interface {
	SnapshotState(checkpointID uint64) error
}

// OperatorListStateDescriptor declares a list that a subtask has for itself, and not
// for a key. T is as in ValueStateDescriptor.
type OperatorListStateDescriptor[T any] struct {
	// Name is unique in the operator, among its keyed states too. State is found again
	// by it.
	Name string
	// TypeVersion counts the changes of T, by the program's own count.
	TypeVersion uint32
	// Migrations convert what older versions of T wrote, when it is read. They need a TypeVersion.
	Migrations []Migration[T]
}

// OperatorListState is a list of the subtask. It lives in the memory of this process
// and is written with checkpoints, as a whole: it is for what is small. All operator
// states of a subtask together have at most 128 KiB on the memory backend and 2 MiB on
// the others; a checkpoint that finds more is declined. A job without checkpoints
// cannot have any.
//
// It may be used in Open, while a record is processed, and in SnapshotState, by the
// function that got it.
type OperatorListState[T any] struct{ state *state.OperatorList[T] }

// GetOperatorListState declares a list whose elements are dealt out evenly when the
// parallelism changes; at the same one every subtask gets its own back. It is called in
// Open, and in each Open with the same descriptors. It is Flink's
// OperatorStateStore.getListState.
func GetOperatorListState[T any](ctx RuntimeContext, d OperatorListStateDescriptor[T]) (*OperatorListState[T], error) {
	return listOf(ctx, d, holdfastv1.OperatorStateMode_OPERATOR_STATE_MODE_SPLIT_DISTRIBUTE)
}

// GetUnionListState declares a list of which every subtask gets the elements of all
// when it is restored, also at the same parallelism: keep your own with Update, or
// it grows. It is called as GetOperatorListState. It is Flink's
// OperatorStateStore.getUnionListState.
func GetUnionListState[T any](ctx RuntimeContext, d OperatorListStateDescriptor[T]) (*OperatorListState[T], error) {
	return listOf(ctx, d, holdfastv1.OperatorStateMode_OPERATOR_STATE_MODE_UNION)
}

func listOf[T any](ctx RuntimeContext, d OperatorListStateDescriptor[T], mode holdfastv1.OperatorStateMode) (*OperatorListState[T], error) {
	s, err := state.NewOperatorList(ctx.operator(), state.Spec[T]{Name: d.Name, Version: d.TypeVersion, Migrations: d.Migrations}, mode)
	if err != nil {
		return nil, err
	}
	return &OperatorListState[T]{s}, nil
}

// Get is the list. The slice is the caller's.
func (s *OperatorListState[T]) Get() ([]T, error) { return s.state.Get() }

// Add puts an element at the end of the list.
func (s *OperatorListState[T]) Add(v T) error { return s.AddAll(v) }

// AddAll puts elements at the end of the list.
func (s *OperatorListState[T]) AddAll(values ...T) error { return s.state.AddAll(values...) }

// Update replaces the whole list. No values are Clear.
func (s *OperatorListState[T]) Update(values []T) error { return s.state.Update(values) }

// Clear removes all elements.
func (s *OperatorListState[T]) Clear() error { return s.Update(nil) }
