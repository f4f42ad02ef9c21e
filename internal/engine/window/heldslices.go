package window

import (
	"slices"

	"github.com/holdfast-io/holdfast/internal/engine/provisional"
	"github.com/holdfast-io/holdfast/internal/engine/workingcopy"
)

// heldSlices keeps new slices apart if they belong far before the end of their key's list, as in a backfill that is out of order.
// Inserting each one would move all later slices. They are merged into the list together: when there are many, when the list is
// loaded, and at a cut. All slices have numbers as accumulators.
type heldSlices struct {
	format PartFormat
	// `of` has the held slices of each key, in the stored form. The key's list has none of them.
	of      map[workingcopy.Entry][]byte
	bytes   int
	scratch []byte
}

// heldSliceBytes is the size of the later slices from which a new slice is held, and also the most that a key holds.
const heldSliceBytes = 16 << 10

// `merge` moves the held slices of a key into its list. h may be nil.
func (h *heldSlices) merge(e workingcopy.Entry) {
	if h == nil || len(h.of[e]) == 0 {
		return
	}
	list, _ := e.Value()
	held := h.of[e]
	from := h.format.seek(list, startOf(held))
	to := from
	h.scratch = h.scratch[:0]
	for slice := range slices.Chunk(held, numberSlice) {
		next := to + h.format.seek(list[to:], startOf(slice))
		h.scratch = append(append(h.scratch, list[to:next]...), slice...)
		to = next
	}
	e.Splice(from, to, h.scratch)
	h.bytes -= len(held)
	delete(h.of, e)
}

// Bytes implements slot.Holder.
func (h *heldSlices) Bytes() int { return h.bytes }

// Spill implements slot.Holder.
func (h *heldSlices) Spill() error {
	for e := range h.of {
		h.merge(e)
	}
	return nil
}

// openHeldSlices lets the windows hold slices, unless a record may be undone or may change more than its slice.
func (s *slicedWindows[T, V]) openHeldSlices() {
	op := s.Op
	plain := s.inPlace && !s.lifetime.InProcessingTime() && s.deferred == nil && !s.inputs.Exist()
	if plain && op.Runtime != nil && op.Task.Guard == nil && op.Task.Scheduler == nil {
		s.heldSlices = &heldSlices{format: s.Format, of: map[workingcopy.Entry][]byte{}}
		op.Runtime.AddHolder(s.heldSlices)
	}
}

// addToHeld adds a value to a held slice, and reports whether it could. None of the slice's windows may have closed.
func (s *slicedWindows[T, V]) addToHeld(v T, at, start int64, now provisional.Moment) (added bool, err error) {
	if s.heldSlices == nil {
		return false, nil
	}
	e, err := s.Op.Entry(s.Index)
	if err != nil {
		return false, err
	}
	list, _ := e.Value()
	if len(list) < heldSliceBytes {
		return false, nil
	}
	h, rt := s.heldSlices, s.Op.Runtime
	held := h.of[e]
	if place := s.Format.find(held, start); place >= 0 {
		s.acc, err = s.accumulate(s.acc[:0], held[place:place+NumberBytes], v, at)
		copy(held[place:place+NumberBytes], s.acc)
		return true, err
	}
	later := list[s.Format.seek(list, start):]
	if len(later) < heldSliceBytes || startOf(later) == start || len(held) >= heldSliceBytes {
		return false, nil
	}
	if !rt.MayHold(h.bytes+numberSlice) || rt.CheckPieced(len(list)+len(held)+numberSlice) != nil {
		return false, nil
	}
	slice := Part{Start: start}
	if err := s.watch(start, now); err != nil {
		return true, err
	}
	if err := s.addTo(&slice, v, at); err != nil {
		return true, err
	}
	s.scratch = s.Format.append(s.scratch[:0], slice)
	h.of[e] = slices.Insert(held, s.Format.seek(held, start), s.scratch...)
	h.bytes += numberSlice
	return true, nil
}
