package state

import (
	"reflect"

	"github.com/holdfast-io/holdfast/internal/engine/chain"
	"github.com/holdfast-io/holdfast/internal/engine/jsoncodec"
	"github.com/holdfast-io/holdfast/internal/engine/workingcopy"
)

// heldLists keeps the newest elements of a state's lists in memory, without encoding them. They move into state at the next flush, so
// elements that are cleared before then are never encoded. The tag of a list's entry is the number of its last held element.
type heldLists[T any] struct {
	op     *chain.Operator
	intact *jsoncodec.Intact[T]
	// `store` appends values to the encoded list of an entry.
	store func(e workingcopy.Entry, values []T) error
	// Elements are numbered from 1. `free` is the number of the first unused one.
	elements []heldElement[T]
	free     uint32
	// `bytes` is the total size of the held elements, and `overhead` is what each costs in addition to its strings.
	bytes, overhead int
	scratch         []T
}

type heldElement[T any] struct {
	v T
	// `of` is the entry of the element's list. It is empty while the element is unused.
	of workingcopy.Entry
	// `previous` is the number of the element before this one in its list, or of another unused element, or 0.
	previous uint32
	// `count` is the number of held elements in the list, up to this one.
	count, bytes uint32
}

// versionBytes is more than the bytes that precede the JSON of an element in a list.
const versionBytes = 32

// newHeldLists returns nil if the operator cannot hold elements of type T. A failed record could not be undone in held elements.
func newHeldLists[T any](op *chain.Operator, store func(workingcopy.Entry, []T) error) *heldLists[T] {
	intact := jsoncodec.NewIntact[T]()
	if intact == nil || op.Runtime == nil || op.Task.Guard != nil || op.Task.Scheduler != nil {
		return nil
	}
	h := &heldLists[T]{op: op, intact: intact, store: store, overhead: int(reflect.TypeFor[heldElement[T]]().Size())}
	op.Runtime.AddFlushedHolder(h)
	return h
}

// `add` holds v at the end of a list, and reports whether that was possible. An element is held only if it is certain to be stored.
func (h *heldLists[T]) add(e workingcopy.Entry, v *T) bool {
	text, intact := h.intact.Check(v)
	size, rt := h.overhead+text, h.op.Runtime
	if !intact || !e.Known() || !rt.MayHold(h.bytes+size) || !rt.FitsValue(versionBytes+h.intact.MostBytes(text)) {
		return false
	}
	if h.free == 0 {
		h.elements = append(h.elements, heldElement[T]{})
		h.free = uint32(len(h.elements))
	}
	number, count := h.free, h.count(e)
	added := &h.elements[number-1]
	h.free = added.previous
	added.v, added.of = *v, e
	added.previous, added.count, added.bytes = uint32(e.Tag()), uint32(count+1), uint32(size)
	h.bytes += size
	e.SetTag(uint64(number))
	return true
}

// `count` returns the number of held elements in a list. h may be nil.
func (h *heldLists[T]) count(e workingcopy.Entry) int {
	if last := e.Tag(); last != 0 {
		return int(h.elements[last-1].count)
	}
	return 0
}

// appendTo appends the held elements of a list to dst. h may be nil.
func (h *heldLists[T]) appendTo(dst []T, e workingcopy.Entry) []T {
	last := len(dst) + h.count(e) - 1
	dst = append(dst, make([]T, h.count(e))...)
	for number := uint32(e.Tag()); number != 0; number, last = h.elements[number-1].previous, last-1 {
		dst[last] = h.elements[number-1].v
	}
	return dst
}

// `drop` forgets the held elements of a list. h may be nil.
func (h *heldLists[T]) drop(e workingcopy.Entry) {
	for number := uint32(e.Tag()); number != 0; {
		dropped := &h.elements[number-1]
		previous := dropped.previous
		h.bytes -= int(dropped.bytes)
		*dropped = heldElement[T]{previous: h.free}
		h.free, number = number, previous
	}
	e.SetTag(0)
}

// `spill` moves the held elements of a list into state. h may be nil.
func (h *heldLists[T]) spill(e workingcopy.Entry) error {
	if e.Tag() == 0 {
		return nil
	}
	h.scratch = h.appendTo(h.scratch[:0], e)
	defer clear(h.scratch)
	h.drop(e)
	return h.store(e, h.scratch)
}

// Bytes implements slot.Holder.
func (h *heldLists[T]) Bytes() int { return h.bytes }

// Spill implements slot.Holder.
func (h *heldLists[T]) Spill() error {
	for i := range h.elements {
		if e := h.elements[i].of; e != (workingcopy.Entry{}) {
			if err := h.spill(e); err != nil {
				return err
			}
		}
	}
	h.elements, h.free = h.elements[:0], 0
	return nil
}
