package workingcopy

import (
	"fmt"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// An operator that follows another in its chain learns its keys one by one, and would pay a round trip for each. A table with many such
// misses therefore lists the host's keys and fetches them page by page. Once it has them all, a new key needs no Get (rule 5.16).

// missesPerPage is the number of single misses that cost about as much as a page.
const missesPerPage = 32

// listing is the progress of a table through the host's keys.
type listing struct {
	misses int
	from   []byte
	// `done` is set after the last page. `abandoned` is set if the keys do not fit, or the host cannot list them.
	done, abandoned bool
}

// NoteMiss records that the entry is about to be fetched alone. Now and then, that makes the next request ask for a page of keys.
func (e Entry) NoteMiss() {
	s, l := e.table.store, &e.table.listing
	l.misses++
	if l.misses%missesPerPage == 0 && !l.done && !l.abandoned && !s.evictedValue {
		s.lists = append(s.lists, e)
	}
}

// hasListedKeys reports whether a key that the table lacks is known to have no value.
func (t *Table) hasListedKeys() bool { return t.listing.done && !t.store.evictedValue }

// addListings asks for the pages that NoteMiss has wanted. A host that cannot list keys takes such a section for one without keys.
func (r *Request) addListings() {
	for _, e := range r.store.lists {
		i := r.section(sectionKey{e.table.id, e.group})
		r.sections[i].ListFrom = append([]byte{}, e.table.listing.from...)
	}
	r.store.lists = nil
}

// wantListed adds a page of keys to the next request.
func (t *Table) wantListed(page *holdfastv1.ListedKeys) error {
	s, keys, groups := t.store, page.GetKeys(), page.GetKeyGroups()
	if page == nil || s.bytes+len(keys)+int(page.GetValueBytes())+entryOverhead*len(page.GetLengths()) > s.maxBytes-s.maxBytes/4 {
		t.listing.abandoned = true
		return nil
	}
	for i, length := range page.GetLengths() {
		if int(length) > len(keys) || s.coPartitioned && i >= len(groups) {
			return fmt.Errorf("%w: a page of keys is shorter than its lengths declare", ErrMalformed)
		}
		var group uint32
		if s.coPartitioned {
			group = groups[i]
		}
		t.Entry(group, keys[:length])
		keys = keys[length:]
	}
	t.listing.from, t.listing.done = page.GetNext(), len(page.GetNext()) == 0
	return nil
}
