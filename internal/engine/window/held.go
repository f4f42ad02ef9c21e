package window

import (
	"reflect"
	"sync"

	"github.com/holdfast-io/holdfast/internal/engine/chain"
	"github.com/holdfast-io/holdfast/internal/engine/statecodec"
	"github.com/holdfast-io/holdfast/internal/engine/workingcopy"
)

// `held` keeps the newest values of one input of a join in memory, in the order of their arrival. They reach state only if they are
// still needed at a cut. Values are numbered from 1.
type held[V any] struct {
	op *chain.Operator
	// `own` separates a new value from its record. `unshare` keeps the program's function from changing a held value.
	own, unshare func(*V)
	// `store` puts a value of the current key into state, unless the join no longer needs it.
	store func(at int64, v V) error
	// `first` is the number of the first value in chunks[0], and `next` is the number that the next value gets.
	chunks      []*heldChunk[V]
	first, next uint64
	spare       sync.Pool
	// `bytes` is the total size of the values, and `overhead` is what each costs in addition to its record.
	bytes, overhead int
	// `packs` is nil if the values spill at each cut.
	packs *packing[V]
}

type heldChunk[V any] struct {
	values [chunkValues]heldValue[V]
	// `entries` holds, for each value, the entries of its key in all states of the join.
	entries []workingcopy.Entry
	latest  int64
	bytes   int
}

type heldValue[V any] struct {
	at int64
	// `link` is the number of another value, or 0. Its meaning depends on the join.
	link uint64
	v    V
}

// chunkValues is the number of values in a chunk. A record above largestHeld bytes goes straight into state, which checks its size.
const chunkValues, largestHeld = 256, 16 << 10

// newHeld returns nil if the operator cannot hold values of type V.
func newHeld[V any](op *chain.Operator, store func(at int64, v V) error) *held[V] {
	unshare := statecodec.Unsharer[V]()
	own := unshare
	if op.Values != nil {
		own, _ = op.Values.Copier().(func(*V))
		unshare = func(*V) {}
	}
	if own == nil || !op.OwnsValues() || !op.TakesShortcuts() {
		return nil
	}
	overhead := int(reflect.TypeFor[heldValue[V]]().Size()) + len(op.Tables)*int(reflect.TypeFor[workingcopy.Entry]().Size())
	return &held[V]{op: op, own: own, unshare: unshare, store: store, first: 1, next: 1, overhead: overhead}
}

// `add` holds the value of the current record, and returns the value's number. It returns 0 if there is no room.
func (h *held[V]) add(at int64, link uint64, v *V) (number uint64) {
	size := h.op.RecordBytes() + h.overhead
	if size > largestHeld || !h.op.Runtime.MayHold(h.bytes+size) {
		return 0
	}
	index := (h.next - h.first) % chunkValues
	if index == 0 {
		h.chunks = append(h.chunks, h.newChunk())
	}
	c := h.chunks[len(h.chunks)-1]
	value := &c.values[index]
	value.at, value.link, value.v = at, link, *v
	h.own(&value.v)
	c.entries = append(c.entries, h.op.Current...)
	c.latest = max(c.latest, at)
	c.bytes += size
	h.bytes += size
	h.next++
	return h.next - 1
}

func (h *held[V]) newChunk() *heldChunk[V] {
	c, _ := h.spare.Get().(*heldChunk[V])
	if c == nil {
		c = &heldChunk[V]{entries: make([]workingcopy.Entry, 0, chunkValues*len(h.op.Tables))}
	}
	c.latest = chain.BeginOfTime
	return c
}

// `value` returns the value with a number from `first` to one below `next`.
func (h *held[V]) value(number uint64) *heldValue[V] {
	i := number - h.first
	return &h.chunks[i/chunkValues].values[i%chunkValues]
}

// useKeyOf makes the key of a value the current key.
func (h *held[V]) useKeyOf(number uint64) {
	i, width := number-h.first, uint64(len(h.op.Tables))
	from := i % chunkValues * width
	h.op.UseEntries(h.chunks[i/chunkValues].entries[from : from+width])
}

// `discard` frees the oldest chunks, as long as they have no value after the given time.
func (h *held[V]) discard(through int64) {
	for len(h.chunks) > 0 && h.chunks[0].latest <= through {
		c := h.chunks[0]
		h.chunks[0] = nil
		h.chunks = h.chunks[1:]
		h.first = min(h.first+chunkValues, h.next)
		h.bytes -= c.bytes
		clear(c.values[:])
		c.entries, c.bytes = c.entries[:0], 0
		h.spare.Put(c)
	}
}

// Bytes implements slot.Holder.
func (h *held[V]) Bytes() int { return h.bytes }

// Spill implements slot.Holder.
func (h *held[V]) Spill() error {
	if h.packs != nil {
		if err := h.packs.drop(h.next); err != nil {
			return err
		}
	}
	if h.first == h.next {
		return nil
	}
	var at int64
	err := h.op.Time.Aside(&at, func() error {
		for number := h.first; number < h.next; number++ {
			value := h.value(number)
			at = value.at
			h.useKeyOf(number)
			if err := h.store(at, value.v); err != nil {
				return err
			}
		}
		return nil
	})
	h.discard(chain.EndOfTime)
	return err
}
