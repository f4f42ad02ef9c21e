package driver

import (
	"slices"

	"github.com/holdfast-io/holdfast/coordinator"
)

// match is a subtask with the slot that it is to get.
type match struct {
	want coordinator.SubtaskRef
	slot standby
}

// nearFiles swaps slots so that subtasks with much state start on the nodes that have their files (rule F5). Subtasks stay in their processes.
func (s *slots) nearFiles(m *coordinator.Machine, matches []match) {
	holders := make([]map[string]uint64, len(matches))
	var large []int
	for i, x := range matches {
		holders[i] = m.Holders(x.want.Subtask.Id)
		for _, bytes := range holders[i] {
			if bytes > worthBytes && !slices.Contains(large, i) {
				large = append(large, i)
			}
		}
	}
	fits := func(x match, slot standby) bool {
		return slot.ProcessId == x.slot.ProcessId && runs(slot, x.want) && mayHost(m, x.want, slot)
	}
	// Each swap raises the total of local bytes, so the loop ends.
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

// worthBytes is the size of local files for which a subtask changes its slot.
const worthBytes = 8 << 20
