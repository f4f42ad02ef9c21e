package waiting

import "github.com/holdfast-io/holdfast/internal/engine/workingcopy"

// heldTimers keeps the only timer of a key in memory instead of in the key's map. Such a timer moves into the map at the next flush, so
// a function that moves its timer with each record changes the map only once for each flush.
//
// The map of a key with a held timer is empty, and the tag of its entry is the number of the timer. A held timer has no name.
type heldTimers struct {
	// Timers are numbered from 1. `free` lists the unused numbers.
	timers []heldTimer
	free   []uint64
}

type heldTimer struct {
	// `of` is empty while the number is unused.
	of workingcopy.Entry
	at int64
}

// heldTimerBytes is the memory of a held timer.
const heldTimerBytes = 32

// `add` holds the timer of a key whose map is empty, and that has no held timer.
func (h *heldTimers) add(e workingcopy.Entry, at int64) {
	if len(h.free) == 0 {
		h.timers = append(h.timers, heldTimer{})
		h.free = append(h.free, uint64(len(h.timers)))
	}
	last := len(h.free) - 1
	number := h.free[last]
	h.free = h.free[:last]
	h.timers[number-1] = heldTimer{e, at}
	e.SetTag(number)
}

// `of` returns the time of a key's held timer.
func (h *heldTimers) of(e workingcopy.Entry) (at int64, held bool) {
	if number := e.Tag(); number != 0 {
		return h.timers[number-1].at, true
	}
	return 0, false
}

// `drop` forgets the timer that a key holds.
func (h *heldTimers) drop(e workingcopy.Entry) {
	number := e.Tag()
	h.timers[number-1] = heldTimer{}
	h.free = append(h.free, number)
	e.SetTag(0)
}

// `spill` moves the held timer of a key, if it has one, into the key's map.
func (h *heldTimers) spill(e workingcopy.Entry) {
	at, held := h.of(e)
	if !held {
		return
	}
	h.drop(e)
	var room [timeEnd]byte
	e.MapPut(string(appendKey(room[:0], timerEntry, at)), nil)
}

// Bytes implements slot.Holder.
func (h *heldTimers) Bytes() int { return (len(h.timers) - len(h.free)) * heldTimerBytes }

// Spill implements slot.Holder.
func (h *heldTimers) Spill() error {
	for _, t := range h.timers {
		if t.of != (workingcopy.Entry{}) {
			h.spill(t.of)
		}
	}
	h.timers, h.free = h.timers[:0], h.free[:0]
	return nil
}
