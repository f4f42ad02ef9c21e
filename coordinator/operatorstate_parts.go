package coordinator

import (
	"fmt"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/internal/statevalue"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// DistributeOperatorStates returns the operator state that each new subtask starts with, given the state of the old subtasks by
// index (nil for a subtask without any). The distribution follows Flink's RoundRobinOperatorStateRepartitioner:
//
//   - SPLIT_DISTRIBUTE: the elements of all old subtasks, in order, are divided into slices whose sizes differ by at most one.
//     The subtasks that get an extra element rotate from state to state. At the same parallelism every subtask keeps its own
//     elements.
//   - UNION: every new subtask gets all elements.
//   - BROADCAST: new subtask i gets the map of old subtask i modulo the old parallelism.
//
// The result depends only on the arguments. An error means that a state's content is damaged.
func DistributeOperatorStates(declared []DeclaredOperatorState, old []*holdfastv1.OperatorStates, parallelism int) ([][]*holdfastv1.OperatorState, error) {
	out := make([][]*holdfastv1.OperatorState, parallelism)
	first := 0
	for _, d := range declared {
		contents, found, err := contentsOf(d, old)
		if err != nil {
			return nil, err
		}
		if len(found) == 0 {
			continue // it is new
		}
		var dealt [][]byte
		switch d.Descriptor.GetMode() {
		case holdfastv1.OperatorStateMode_OPERATOR_STATE_MODE_UNION:
			dealt = toAll(contents, parallelism)
		case holdfastv1.OperatorStateMode_OPERATOR_STATE_MODE_BROADCAST:
			dealt = copies(found, parallelism)
		default:
			if dealt, first, err = split(contents, parallelism, first); err != nil {
				return nil, fmt.Errorf("%s: %w", d, err)
			}
		}
		for i, content := range dealt {
			if len(content) > 0 {
				out[i] = append(out[i], &holdfastv1.OperatorState{OperatorUid: d.OperatorUID, StateName: d.Descriptor.GetName(), Content: content})
			}
		}
	}
	return out, nil
}

// contentsOf returns the content of a state for each old subtask, and a second list without the subtasks that lack the state.
func contentsOf(d DeclaredOperatorState, old []*holdfastv1.OperatorStates) (all, found [][]byte, err error) {
	all = make([][]byte, len(old))
	for i, o := range old {
		for _, s := range o.GetStates() {
			if s.GetOperatorUid() != d.OperatorUID || s.GetState().GetName() != d.Descriptor.GetName() {
				continue
			}
			if err := CheckOperatorStateContent(d.Descriptor, s.GetContent()); err != nil {
				return nil, nil, fmt.Errorf("%s, subtask %d: %w", d, i, err)
			}
			all[i] = s.GetContent()
			found = append(found, all[i])
		}
	}
	return all, found, nil
}

// `split` divides the elements into slices, starting at the subtask with index `first`. It also returns the subtask at which the
// next state should start, which is the first subtask that got no extra element.
func split(old [][]byte, parallelism, first int) (out [][]byte, next int, err error) {
	if len(old) == parallelism {
		return old, first, nil
	}
	var elements [][]byte
	for _, list := range old {
		for len(list) > 0 {
			e, rest, err := statevalue.NextElement(list, false)
			if err != nil {
				return nil, 0, err
			}
			elements, list = append(elements, e.Raw), rest
		}
	}
	out = make([][]byte, parallelism)
	each, odd := len(elements)/parallelism, len(elements)%parallelism
	for i := range parallelism {
		n := each
		if i < odd {
			n++
		}
		to := (first + i) % parallelism
		for _, e := range elements[:n] {
			out[to] = append(out[to], e...)
		}
		elements = elements[n:]
	}
	return out, (first + odd) % parallelism, nil
}

// toAll gives all elements to every new subtask.
func toAll(old [][]byte, parallelism int) [][]byte {
	var all []byte
	for _, list := range old {
		all = append(all, list...)
	}
	out := make([][]byte, parallelism)
	for i := range out {
		out[i] = all
	}
	return out
}

// `copies` gives each new subtask a copy of one old map.
func copies(old [][]byte, parallelism int) [][]byte {
	out := make([][]byte, parallelism)
	for i := range out {
		out[i] = old[i%len(old)]
	}
	return out
}

// CheckOperatorStateContent returns an error unless the content of an operator state is a list of values of the state's type or,
// for BROADCAST, a map of such values.
func CheckOperatorStateContent(d *holdfastv1.OperatorStateDescriptor, content []byte) error {
	_, err := countOperatorState(d, content)
	return err
}

// OperatorStateEntries counts the elements or entries in a state's content, which must have been validated.
func OperatorStateEntries(d *holdfastv1.OperatorStateDescriptor, content []byte) uint64 {
	n, _ := countOperatorState(d, content)
	return uint64(n)
}

func countOperatorState(d *holdfastv1.OperatorStateDescriptor, content []byte) (int, error) {
	size := 0
	switch d.GetType() {
	case "int64", "float64":
		size = statevalue.NumberBytes
	case "bool":
		size = 1
	}
	if len(d.GetMigrates()) > 0 {
		size = 0 // values of older versions may have other types
	}
	if d.GetMode() == holdfastv1.OperatorStateMode_OPERATOR_STATE_MODE_BROADCAST {
		return statevalue.CheckMap(content, false, size)
	}
	return statevalue.CheckList(content, false, size)
}

// PackOperatorStates builds a snapshot part from the operator states that a client sent. The part contains the content of each
// declared state once, in declaration order. `problem` says why the states were refused, or is "".
func PackOperatorStates(declared []DeclaredOperatorState, states []*holdfastv1.OperatorState) (packed []byte, problem string) {
	type name struct{ uid, state string }
	sent := map[name]*holdfastv1.OperatorState{}
	for _, s := range states {
		n := name{s.GetOperatorUid(), s.GetStateName()}
		if sent[n] != nil {
			return nil, fmt.Sprintf("the operator state %s of operator %s is there twice", Quote(n.state), Quote(n.uid))
		}
		sent[n] = s
	}
	out := &holdfastv1.OperatorStates{}
	for _, d := range declared {
		n := name{d.OperatorUID, d.Descriptor.GetName()}
		s := sent[n]
		if s == nil {
			return nil, fmt.Sprintf("the %s is missing; each one that the job declares is sent, an empty one too", d)
		}
		delete(sent, n)
		if err := CheckOperatorStateContent(d.Descriptor, s.GetContent()); err != nil {
			return nil, fmt.Sprintf("the %s: %s", d, err)
		}
		out.States = append(out.States, &holdfastv1.OperatorStateContent{OperatorUid: n.uid, State: d.Descriptor, Content: s.GetContent()})
	}
	for _, s := range states {
		if n := (name{s.GetOperatorUid(), s.GetStateName()}); sent[n] != nil {
			return nil, fmt.Sprintf("the subtask has no operator state %s of operator %s", Quote(n.state), Quote(n.uid))
		}
	}
	packed, err := proto.MarshalOptions{Deterministic: true}.Marshal(out)
	if err != nil {
		return nil, err.Error()
	}
	return packed, ""
}

// UnpackOperatorStates decodes the snapshot part that holds operator state.
func UnpackOperatorStates(packed []byte) (*holdfastv1.OperatorStates, error) {
	out := &holdfastv1.OperatorStates{}
	if err := proto.Unmarshal(packed, out); err != nil {
		return nil, fmt.Errorf("the operator state: %w", err)
	}
	for _, s := range out.States {
		if err := CheckOperatorStateContent(s.GetState(), s.GetContent()); err != nil {
			return nil, fmt.Errorf("operator state %q of operator %q: %w", s.GetState().GetName(), s.GetOperatorUid(), err)
		}
	}
	return out, nil
}

// OperatorStateBytes returns the size of the states' contents, as counted against the limits.
func OperatorStateBytes(states []*holdfastv1.OperatorState) (n int) {
	for _, s := range states {
		n += len(s.GetContent())
	}
	return n
}

// OperatorStateTooLarge returns the error for a subtask whose operator state of n bytes is too large for a checkpoint.
func OperatorStateTooLarge(n, limit int) *holdfastv1.Error {
	remedy := "keep less, or what grows in keyed state"
	if limit < MaxOperatorState {
		remedy += fmt.Sprintf("; the state backends filesystem and rocksdb take up to %d bytes", MaxOperatorState)
	}
	return Failure(holdfastv1.ErrorReason_ERROR_REASON_STATE_TOO_LARGE,
		fmt.Sprintf("the operator state of a subtask has %d bytes, at most %d are allowed: %s", n, limit, remedy),
		"bytes", fmt.Sprint(n), "limit", fmt.Sprint(limit))
}
