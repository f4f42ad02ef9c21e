package hosting

import (
	"github.com/holdfast-io/holdfast/keyedstate/timers"
	"github.com/holdfast-io/holdfast/stateserver/backend"
)

// Due returns the timers of a state that are due. Only a task may call Due.
func (h *State) Due(st backend.State, stateID uint32, q timers.Query) (*timers.Due, error) {
	x := h.timers[stateID]
	if x == nil {
		x = timers.New(&h.space, stateID)
		h.timers[stateID] = x
	}
	return x.Read(st, q)
}
