package window

import (
	"errors"
	"slices"

	"github.com/holdfast-io/holdfast/internal/engine/chain"
	"github.com/holdfast-io/holdfast/internal/keygroup"
)

const (
	// packBytes is the size from which a pack takes no further value, and packEntryBytes is more than its entry needs in addition.
	packBytes, packEntryBytes = 32 << 10, 128
	// leastPacked is the number of new values for each key group from which a cut packs them. Fewer values cost no more in the
	// join's own states, where queries find them.
	leastPacked = 8
	// longestPause is the most cuts for which a join stops packing after it has packed in vain.
	longestPause = 1024
)

// `packing` writes the held values of one input into packs, and removes the packs whose values are used up.
type packing[V any] struct {
	store  *packStore
	values *timeline[V]
	typ    string
	// `done` returns the place up to which the held values are used up.
	done func() place
	// `written` lists the packs in state. `next` is the number of the first value that has arrived since the last cut.
	written []writtenPack
	next    uint64
	// `open` has the pack that is being filled for each key group.
	open    []openPack
	scratch []byte
	// tooLarge is set if a pack has exceeded the limit for a value. The values then spill, which checks them one by one.
	tooLarge bool
	// `useful` is set if a pack was used up since the last spill. If none was, the next `pause` cuts spill, and `paused` counts them.
	useful        bool
	pause, paused int
}

type writtenPack struct {
	pack
	earliest int64
	last     place
}

type openPack struct {
	writtenPack
	content []byte
}

// packIn lets the held values stay in memory across cuts. They belong in `values`. `done` returns the place up to which they are used up.
func (h *held[V]) packIn(store *packStore, values *timeline[V], done func() place) {
	if store != nil {
		h.packs = &packing[V]{store: store, values: values, typ: store.typeOf(values.name), done: done, next: h.next}
	}
}

// Pack implements slot.Packer.
func (h *held[V]) Pack() (packed bool, _ error) {
	p := h.packs
	if p == nil || !p.pays(h.next) {
		return false, nil
	}
	done := p.done()
	if err := p.retire(done); err != nil {
		return false, err
	}
	var at int64
	err := h.op.Time.Aside(&at, func() error {
		for number := max(h.first, p.next); number < h.next && !p.tooLarge; number++ {
			value := h.value(number)
			at = value.at
			if !done.before(place{at, number}) {
				continue
			}
			h.useKeyOf(number)
			if err := p.add(place{at, number}, h.op.Key, &value.v, done); err != nil {
				return err
			}
		}
		return nil
	})
	for i := 0; i < len(p.open) && err == nil; i++ {
		err = p.close(&p.open[i])
	}
	p.next = h.next
	return !p.tooLarge, err
}

// `pays` reports whether a cut should pack the values before the given number.
func (p *packing[V]) pays(next uint64) bool {
	op := p.store.op
	if p.paused < p.pause {
		p.paused++
		return false
	}
	return next-p.next >= leastPacked*uint64(op.Runtime.KeyGroups()) && op.Time.Watermark < chain.EndOfTime
}

// `retire` removes the packs whose values are used up, and marks those of which a part is.
func (p *packing[V]) retire(done place) (err error) {
	for i := range p.written {
		w := &p.written[i]
		switch {
		case !done.before(w.last):
			p.useful = true
			err = errors.Join(err, p.store.remove(&w.pack))
		case w.earliest <= done.at && w.done != done:
			p.store.markDone(&w.pack, done)
		}
	}
	p.written = slices.DeleteFunc(p.written, func(w writtenPack) bool { return !done.before(w.last) })
	return err
}

// `add` adds a value to the open pack of its key group.
func (p *packing[V]) add(at place, key []byte, v *V, done place) (err error) {
	if p.scratch, err = p.values.values.Encode(p.scratch[:0], *v); err != nil {
		return err
	}
	rt := p.store.op.Runtime
	if p.open == nil {
		p.open = make([]openPack, rt.KeyGroups())
	}
	// The key groups of a subtask are consecutive, so their remainders differ.
	o := &p.open[keygroup.Of(key, rt.Partitions())%uint32(len(p.open))]
	if len(o.content) == 0 {
		o.writtenPack = writtenPack{pack{string(key), p.values.name, at.n, done}, at.at, at}
		o.content = appendField(o.content, []byte(p.typ))
	}
	o.content = (&packedValue{at, key, p.scratch}).appendTo(o.content)
	o.earliest = min(o.earliest, at.at)
	if o.last.before(at) {
		o.last = at
	}
	if len(o.content) < packBytes {
		return nil
	}
	return p.close(o)
}

// `close` puts an open pack into state, unless it is empty.
func (p *packing[V]) close(o *openPack) error {
	content := o.content
	o.content = o.content[:0]
	if len(content) == 0 {
		return nil
	}
	if !p.store.op.Runtime.FitsValue(len(content) + packEntryBytes) {
		p.tooLarge = true
		return nil
	}
	p.written = append(p.written, o.writtenPack)
	return p.store.put(&o.pack, content)
}

// `drop` removes all packs, because the values before the given number spill. Values that outlive their packs are stored twice, so
// packing pauses, and twice as long each time.
func (p *packing[V]) drop(next uint64) (err error) {
	switch {
	case len(p.written) == 0:
	case p.useful:
		p.pause = 0
	default:
		p.pause = min(2*p.pause+1, longestPause)
		p.paused = 0
	}
	for i := range p.written {
		err = errors.Join(err, p.store.remove(&p.written[i].pack))
	}
	p.written, p.open = nil, nil
	p.next, p.useful, p.tooLarge = next, false, false
	return err
}
