package window

import (
	"container/heap"
	"math"

	"github.com/holdfast-io/holdfast/internal/engine/chain"
	"github.com/holdfast-io/holdfast/internal/engine/workingcopy"
)

// heldByTime holds values until the watermark reaches them, and releases them in the order of their timestamps. Values mostly arrive in
// ascending runs, one for each batch of a partition. Each value is linked to the next one of its run, and a heap merges the runs.
type heldByTime[V any] struct {
	*held[V]
	runs runHeap
	// `emit` processes a value that is due. It returns false if the value has to go through state instead.
	emit func(at int64, v V) (bool, error)
	// lastReleased is the place of the value that was released last. All values before it are released too.
	lastReleased place
	// `warmed` keeps the compiler from removing the reads in `warm`.
	warmed uint32
}

// released replaces the timestamp of a value that has been released. No held value has this timestamp, because each is after the watermark.
const released = chain.BeginOfTime

// newHeldByTime returns nil if the operator cannot hold values of type V.
func newHeldByTime[V any](op *chain.Operator, store func(at int64, v V) error, emit func(at int64, v V) (bool, error)) *heldByTime[V] {
	values := newHeld(op, func(at int64, v V) error {
		if at == released {
			return nil
		}
		return store(at, v)
	})
	if values == nil {
		return nil
	}
	h := &heldByTime[V]{held: values, emit: emit, lastReleased: place{released, math.MaxUint64}}
	op.Runtime.AddHolder(h)
	op.Held = h
	return h
}

// `hold` keeps the value of the current record in memory, and reports whether it could.
func (h *heldByTime[V]) hold(at int64, v *V) (bool, error) {
	number := h.add(at, 0, v)
	if number == 0 {
		return false, h.Spill() // values of equal time keep their order
	}
	if number > h.first {
		if previous := h.value(number - 1); previous.at != released && previous.at <= at {
			previous.link = number
			return true, nil
		}
	}
	heap.Push(&h.runs, runStart{at, number})
	return true, nil
}

// Spill implements slot.Holder.
func (h *heldByTime[V]) Spill() error {
	h.runs = h.runs[:0]
	return h.held.Spill()
}

// Next implements slot.Due.
func (h *heldByTime[V]) Next() (time int64, found bool) {
	if len(h.runs) == 0 {
		return 0, false
	}
	return h.runs[0].at, true
}

// Release implements slot.Due.
func (h *heldByTime[V]) Release(through int64) (last int64, _ error) {
	emitted := true
	err := h.op.Time.Aside(&last, func() (err error) {
		for more := true; more; more = len(h.runs) > 0 && h.runs[0].at <= through && h.op.Runtime.MayGoOn() {
			last = h.runs[0].at
			value := h.value(h.runs[0].number)
			h.warm(h.runs[0].number)
			h.useKeyOf(h.runs[0].number)
			if emitted, err = h.emit(last, value.v); !emitted || err != nil {
				return err
			}
			h.advance(value)
		}
		return nil
	})
	if err == nil && !emitted {
		return last, h.Spill()
	}
	h.discard(max(last, released+1) - 1)
	return last, err
}

// warmValues is the number of values whose rows are brought into the processor's cache together. rowsState is the index of the table's
// state in an as-of join.
const warmValues, rowsState = 64, 1

// `warm` prepares the release of a value and of those that have arrived after it, which mostly are in the same run.
func (h *heldByTime[V]) warm(number uint64) {
	i, width := int(number-h.first), len(h.op.Tables)
	if i%warmValues == 0 {
		h.warmed += workingcopy.WarmLastCells(h.chunks[i/chunkValues].entries[i%chunkValues*width+rowsState:], width)
	}
}

// `advance` removes the earliest value from its run.
func (h *heldByTime[V]) advance(earliest *heldValue[V]) {
	h.lastReleased = place{earliest.at, h.runs[0].number}
	earliest.at = released
	if earliest.link == 0 {
		heap.Pop(&h.runs)
		return
	}
	h.runs[0] = runStart{h.value(earliest.link).at, earliest.link}
	heap.Fix(&h.runs, 0)
}

// runStart is the earliest value of a run.
type runStart struct {
	at     int64
	number uint64
}

// runHeap implements heap.Interface. Of two values with the same timestamp, the one that arrived first is less.
type runHeap []runStart

func (h runHeap) Len() int      { return len(h) }
func (h runHeap) Swap(i, j int) { h[i], h[j] = h[j], h[i] }
func (h *runHeap) Push(x any)   { *h = append(*h, x.(runStart)) }

func (h runHeap) Less(i, j int) bool {
	return h[i].at < h[j].at || h[i].at == h[j].at && h[i].number < h[j].number
}

func (h *runHeap) Pop() any {
	*h = (*h)[:len(*h)-1]
	return nil // no caller needs the run, and returning it would allocate
}
