package filesystem

import (
	"bytes"
	"runtime"

	"github.com/holdfast-io/holdfast/internal/keysort"
)

// lookBytes is the number of log bytes that the snapshot's goroutine scans before it yields the lock to the state's owner.
const lookBytes = 128 << 10

// items holds the entries that one table contributes to a snapshot.
type items struct {
	list []item
	room keysort.Room
	data [][]byte // the data of the chunks at the time of collection
}

// item is an entry, or a tombstone.
type item struct {
	r    ref
	tomb bool
}

func (it *items) reset() {
	it.list = it.list[:0]
	clear(it.data)
	it.data = it.data[:0]
}

func (it *items) entry(r ref) entry { return entry(it.data[r.chunk()][r.off():]) }

// collect gathers the entries that table t had at generation `gen` and that changed after generation `from`. For a full snapshot it
// gathers all entries, without tombstones. The caller holds s.mu; collect releases the lock briefly from time to time.
func (it *items) collect(s *state, t *table, from, gen uint32, full bool) error {
	for i := 0; i < len(t.chunks); i++ {
		if !full && t.chunks[i].newest <= from {
			continue
		}
		for off := 0; off < t.chunks[i].used; {
			end := off + lookBytes
			off = t.chunks[i].each(off, func(off int, e entry) bool {
				it.add(e, refOf(i, off), from, gen, full)
				return off < end
			})
			if off < t.chunks[i].used {
				off += entry(t.chunks[i].data[off:]).size() // skip the entry that was examined last
			}
			s.mu.Unlock()
			runtime.Gosched()
			s.mu.Lock()
			if s.err != nil {
				return s.err
			}
		}
	}
	for i := range t.chunks {
		it.data = append(it.data, t.chunks[i].data)
	}
	return nil
}

func (it *items) add(e entry, r ref, from, gen uint32, full bool) {
	tomb := e.isTomb()
	if full && tomb || !full && e.changed() <= from || !e.at(gen) {
		return
	}
	it.list = append(it.list, item{r: r, tomb: tomb})
}

// `order` returns the items in key order. If a key was deleted and set again, the item with the value comes before the item with
// the deletion.
func (it *items) order() []keysort.Place {
	tombLast := func(i, j uint32) int {
		switch a, b := it.list[i], it.list[j]; {
		case a.tomb == b.tomb:
			return 0
		case a.tomb:
			return 1
		}
		return -1
	}
	return keysort.Order(&it.room, len(it.list), func(i uint32) []byte { return it.entry(it.list[i].r).key() }, tombLast)
}

// write writes the items in the order of their keys.
func (it *items) write(w *fileWriter, state, group uint32) {
	var last []byte
	for i, p := range it.order() {
		x := it.list[p.Index]
		e := it.entry(x.r)
		if x.tomb && i > 0 && bytes.Equal(e.key(), last) {
			continue
		}
		last = e.key()
		if x.tomb {
			w.remove(state, group, last)
		} else {
			w.put(state, group, last, e.value())
		}
		if w.err != nil {
			return
		}
	}
}
