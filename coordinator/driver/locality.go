package driver

import (
	"slices"

	"github.com/holdfast-io/holdfast/coordinator"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// A match pairs a subtask with the slot that the subtask will be assigned to.
type match struct {
	want coordinator.SubtaskRef
	slot standby
}

// nearFiles swaps slots so that a subtask with large state starts on a node that holds the subtask's files (rule F5). No subtask
// moves to another process.
func (s *slots) nearFiles(view *coordinator.View, matches []match) {
	holders := make([]map[string]uint64, len(matches))
	var large []int
	for i, x := range matches {
		holders[i] = view.Holders(x.want.Subtask.Id)
		for _, bytes := range holders[i] {
			if bytes > worthBytes && !slices.Contains(large, i) {
				large = append(large, i)
			}
		}
	}
	fits := func(x match, slot standby) bool {
		return slot.ProcessId == x.slot.ProcessId && runs(slot, x.want) && mayHost(view, x.want, slot)
	}
	// Each swap increases the total number of local bytes, so the loop terminates.
	for swapped := true; swapped; {
		swapped = false
		for _, i := range large {
			x, local := &matches[i], holders[i]
			for k, slot := range s.free {
				if local[slot.node] > local[x.slot.node] && fits(*x, slot) {
					x.slot, s.free[k], swapped = slot, x.slot, true
				}
			}
			for k := range matches {
				y := &matches[k]
				if local[y.slot.node]+holders[k][x.slot.node] > local[x.slot.node]+holders[k][y.slot.node] && fits(*x, y.slot) && fits(*y, x.slot) {
					x.slot, y.slot, swapped = y.slot, x.slot, true
				}
			}
		}
	}
}

// displacedSubtasks indexes running subtasks by job and slot. It is used to find a subtask that the log still shows on one host,
// although the subtask's slot has moved to another.
type displacedSubtasks map[string]map[string]*internalv1.Subtask

// `of` takes a free stream on the given node, and returns the subtask that the log shows as running in the same slot on another
// node. It returns nil if there is none.
func (d displacedSubtasks) of(view *coordinator.View, s *internalv1.OperatorStream, node string) *internalv1.Subtask {
	if j := view.JobRecord(s.JobId); j != nil && d[s.JobId] == nil {
		d[s.JobId] = map[string]*internalv1.Subtask{}
		coordinator.ForSubtasks(j, func(_ *internalv1.Vertex, st *internalv1.Subtask) {
			if st.Status == holdfastv1.SubtaskStatus_SUBTASK_STATUS_RUNNING {
				d[s.JobId][st.InstanceId] = st
			}
		})
	}
	if st := d[s.JobId][s.InstanceId]; st.GetNodeId() != node {
		return st
	}
	return nil
}

// nearestHost returns the node that holds most of a subtask's files, excluding the subtask's own host. It returns nil if the
// subtask is nil or has little state.
func nearestHost(view *coordinator.View, st *internalv1.Subtask, hosts []*internalv1.Node) (nearest *internalv1.Node) {
	if st == nil {
		return nil
	}
	holders, most := view.Holders(st.Id), uint64(worthBytes)
	for _, n := range hosts {
		if n.NodeId != st.NodeId && holders[n.NodeId] > most {
			nearest, most = n, holders[n.NodeId]
		}
	}
	return nearest
}

// worthBytes is the minimum size of local files that justifies moving a subtask to another slot.
const worthBytes = 8 << 20
