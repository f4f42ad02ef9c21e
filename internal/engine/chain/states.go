package chain

import (
	"errors"
	"fmt"
	"slices"

	"github.com/holdfast-io/holdfast/internal/engine/workingcopy"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Errors that state access can return.
var (
	errNoRecord  = errors.New("state may be used only while a record is processed, and in ProcessBatch only after a call of Use")
	errNotKeyed  = errors.New("state needs a keyed stream: use KeyBy before this operator")
	errStateName = errors.New("a state needs a name")
)

// Entry returns the current key's entry in a state. The entry's value may not have been fetched.
func (op *Operator) Entry(index int) (workingcopy.Entry, error) {
	if op.Runtime == nil || op.Current == nil {
		return workingcopy.Entry{}, errNoRecord
	}
	if err := op.Runtime.Err(); err != nil {
		return workingcopy.Entry{}, err
	}
	return op.Current[index], nil
}

// Group returns the key group of the current key in a co-partitioned subtask, and otherwise 0.
func (op *Operator) Group() uint32 {
	if op.Runtime.CoPartitioned() {
		return op.Task.Partition()
	}
	return 0
}

// Use sets the current key, for an operator whose values do not carry their keys. Use may block while the key's state is fetched.
func (op *Operator) Use(key []byte) error {
	op.Key, op.Current = key, make([]workingcopy.Entry, len(op.Tables))
	for i, t := range op.Tables {
		op.Current[i] = t.Entry(op.Group(), key)
	}
	if slices.ContainsFunc(op.Current, workingcopy.Entry.Loading) {
		return op.Runtime.Fetch()
	}
	return nil
}

// UsesOnly promises that no further value of this attempt uses any state but the given map. Timers may still use all states. The
// operator's other entries are then not looked up for values, which saves time, and room in the working copy.
func (op *Operator) UsesOnly(index int) {
	if !op.Runtime.CoPartitioned() { // the check of the placement reads the first state
		op.onlyMap = index + 1
	}
}

// FindEntries writes the entries of many keys to `found`, one for each state and key. The keys are given as for Table.Entries.
func (op *Operator) FindEntries(groups []uint32, keys []byte, ends []int, found []workingcopy.Entry) {
	width := len(op.Tables)
	if op.onlyMap > 0 {
		clear(found)
		op.Tables[op.onlyMap-1].Entries(groups, keys, ends, found[op.onlyMap-1:], width)
		return
	}
	for j, t := range op.Tables {
		t.Entries(groups, keys, ends, found[j:], width)
	}
}

// WarmAhead loads the entries of the next values into the processor's cache together. Call WarmAhead for each value i in order.
func (op *Operator) WarmAhead(entries []workingcopy.Entry, i int) uint32 {
	if i%warmValues != 0 {
		return 0
	}
	return op.warm(entries, i)
}

func (op *Operator) warm(entries []workingcopy.Entry, i int) uint32 {
	width := len(op.Tables)
	next := entries[i*width : min((i+warmValues)*width, len(entries))]
	switch {
	case op.onlyMap > 0:
		return workingcopy.WarmLastCells(next[op.onlyMap-1:], width)
	case op.Timed: // a key with several open windows has a longer value
		return workingcopy.Warm(next) + workingcopy.WarmValues(next)
	}
	return workingcopy.Warm(next)
}

// Declare adds a keyed state and returns its index. `rules` is nil for plain values.
func (op *Operator) Declare(d *holdfastv1.StateDescriptor, rules *workingcopy.Rules) (int, error) {
	switch {
	case !op.Keyed:
		return 0, errNotKeyed
	case d.GetName() == "":
		return 0, errStateName
	case op.Opened:
		return 0, errors.New("state may be declared only in Open")
	}
	if op.HasState(d.GetName()) {
		return 0, errors.New("the operator has two states with this name")
	}
	op.States = append(op.States, d)
	if op.Runtime == nil {
		return len(op.States) - 1, nil
	}
	t, err := op.Runtime.Table(op.UID, d.GetName())
	if err != nil {
		return 0, err
	}
	if rules != nil {
		t.SetRules(*rules)
	}
	op.Tables = append(op.Tables, t)
	return len(op.States) - 1, nil
}

// Known returns the current key's entry in a state, and fetches the entry's value if necessary.
func (op *Operator) Known(index int) (workingcopy.Entry, error) {
	e, err := op.Entry(index)
	if err != nil || e.Known() {
		return e, err
	}
	e.Want()
	return e, op.Runtime.Fetch()
}

// StateError adds the name of a state and the failed action to an error. It returns nil if err is nil.
func (op *Operator) StateError(index int, what string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("state %q: %s: %w", op.States[index].GetName(), what, err)
}

// DeclareOperatorState adds an operator state and returns its restored content. The function `content` is called for each snapshot.
func (op *Operator) DeclareOperatorState(d *holdfastv1.OperatorStateDescriptor, content func() []byte) ([]byte, error) {
	switch {
	case d.Name == "":
		return nil, errStateName
	case op.Opened:
		return nil, errors.New("state may be declared only in Open")
	case op.HasState(d.Name):
		return nil, errors.New("the operator has two states with this name")
	}
	op.operatorStates = append(op.operatorStates, d)
	op.contents = append(op.contents, content)
	if op.Restored == nil {
		return nil, nil
	}
	return op.Restored(op.UID, d.Name), nil
}

// HasState reports whether a state of any kind is declared.
func (op *Operator) HasState(name string) bool {
	for _, d := range op.States {
		if d.GetName() == name {
			return true
		}
	}
	for _, d := range op.operatorStates {
		if d.GetName() == name {
			return true
		}
	}
	return false
}

// Usable returns an error if the attempt has ended, which can happen while user code runs.
func (op *Operator) Usable() error {
	if op.Runtime == nil {
		return nil
	}
	return op.Runtime.Err()
}

// `stateful` reports whether fn has operator states or a SnapshotState method, so that a checkpoint needs more from fn than just
// keyed state.
func (op *Operator) stateful(fn any) bool {
	_, hook := fn.(checkpointed)
	return hook || len(op.operatorStates) > 0
}

// Snapshot calls SnapshotState if fn has that method, and returns the operator states. Later changes do not affect the result.
func (op *Operator) Snapshot(checkpoint uint64, fn any) ([]*holdfastv1.OperatorState, error) {
	if c, ok := fn.(checkpointed); ok {
		if err := c.SnapshotState(checkpoint); err != nil {
			return nil, fmt.Errorf("SnapshotState of %s: %w", op.UID, err)
		}
	}
	var out []*holdfastv1.OperatorState
	for i, d := range op.operatorStates {
		out = append(out, &holdfastv1.OperatorState{OperatorUid: op.UID, StateName: d.GetName(), Content: op.contents[i]()})
	}
	return out, nil
}

// checkpointed has the method of holdfast.CheckpointedFunction.
type checkpointed interface {
	SnapshotState(checkpointID uint64) error
}
