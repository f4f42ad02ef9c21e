package keyed

import (
	"github.com/holdfast-io/holdfast/keyedstate"
	"github.com/holdfast-io/holdfast/keyedstate/timers"
)

// Due returns the due timers of a live state. It counts as a read under the Store's concurrency rules.
func (t Subtask) Due(stateID uint32, q timers.Query) (*timers.Due, error) {
	sp, err := t.store.space(t.id)
	if err != nil {
		return nil, err
	}
	return sp.timersOf(stateID).Read(Subtask{store: t.store, id: t.id}, q)
}

func (sp *space) timersOf(stateID uint32) *timers.Index {
	sp.timersMu.Lock()
	defer sp.timersMu.Unlock()
	x := sp.timers[stateID]
	if x == nil {
		x = timers.New(&sp.cfg, stateID)
		if sp.timers == nil {
			sp.timers = map[uint32]*timers.Index{}
		}
		sp.timers[stateID] = x
	}
	return x
}

// tellTimers updates the timer indexes after a flush was applied.
func (sp *space) tellTimers(sections []keyedstate.Section) {
	for i := range sections {
		if x := sp.timers[sections[i].StateID]; x != nil {
			x.Apply(&sections[i])
		}
	}
}

// Entries implements [timers.Table].
func (t Subtask) Entries(stateID uint32) int64 {
	_, n, err := t.store.Bytes(t.id, stateID)
	if err != nil {
		return 0
	}
	return n
}
