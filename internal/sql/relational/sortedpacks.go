package relational

import (
	"bytes"
	"cmp"
	"slices"
)

// These are the keys of the maps of sortedPacks: the packs, the pages that name the packs, and the names of the pages.
var sortedPacksKey, pagesKey, rootKey = []byte{3}, []byte{4}, []byte{5}

// A pack or a page is closed at sortedPackBytes. A row with more than half of that is not packed.
const sortedPackBytes = 2 << 10

// sortedPacks is the layout of a table with one subtask and any primary key (rule Q43). A new row whose key is the highest so far, as each
// one of the initial snapshot is, goes to the end of the last pack. Any other row, and any update, is stored by itself, and hides a packed
// row with the same key.
//
// A pack or a page is named after the field that it began with, so a field belongs to the last one whose name is not greater.
type sortedPacks struct {
	rest, packs, pages Maps
	// `root` has the names of all pages, once `loaded` is set.
	root   [][]byte
	loaded bool
	// `tail` is the last pack, and tailPage the last page. They are valid while `highest`, the last packed field, is not nil.
	tail, tailPage namedPack
	highest        []byte
	// `expected` has the announced reads whose packs have not been announced.
	expected []Ref
	// `ahead` is the rest of a closed page, from the name that was found last on. The next page has the name aheadEnd.
	ahead    pack
	aheadEnd []byte
}

// namedPack is a pack or a page in memory. The state lacks its changes while `changed` is set.
type namedPack struct {
	name    []byte
	pack    pack
	changed bool
}

func (p *namedPack) add(field, data []byte) {
	p.pack = p.pack.add(field, data)
	p.changed = true
}

func (p *namedPack) store(to Maps, key []byte) {
	if p.changed {
		to.Put(key, p.name, p.pack.orNil())
		p.changed = false
	}
}

// restart begins another pack with the given name if this one is missing or full, and reports whether it has done so.
func (p *namedPack) restart(to Maps, key, name []byte) bool {
	if p.name != nil && len(p.pack) < sortedPackBytes {
		return false
	}
	p.store(to, key)
	*p = namedPack{name: bytes.Clone(name), pack: p.pack[:0]}
	return true
}

// remove stores the pack without a field, and reports whether that has left it empty.
func (p *namedPack) remove(from Maps, key, field []byte) (emptied bool) {
	s := p.pack.find(field)
	if s.data == nil {
		return false
	}
	rest := p.pack.appendWith(nil, s, field, nil)
	from.Put(key, p.name, rest.orNil())
	return len(rest) == 0
}

// floor returns the last field of a pack that is not greater than `most`, or nil. A nil `most` is after all fields.
func (p pack) floor(most []byte) (found []byte) {
	found, _ = p.fromFloor(most)
	return found
}

// fromFloor is like `floor`, and also returns the part of the pack that begins with that field.
func (p pack) fromFloor(most []byte) (found []byte, rest pack) {
	for offset := 0; offset < len(p); {
		field, _, next := p.at(offset)
		if most != nil && bytes.Compare(field, most) > 0 {
			break
		}
		found = field
		rest = p[offset:]
		offset = next
	}
	return found, rest
}

func newSortedPacks(n *node, name string, rest Maps) (s *sortedPacks, err error) {
	s = &sortedPacks{rest: rest}
	if s.packs, err = n.chain.host.Maps(n.index, name); err == nil {
		s.pages, err = n.chain.host.Maps(n.index, name)
	}
	return s, err
}

// store implements packedTable.
func (s *sortedPacks) store() {
	s.tail.store(s.packs, sortedPacksKey)
	s.tailPage.store(s.pages, pagesKey)
}

// prepare precedes each read of a page or a pack.
func (s *sortedPacks) prepare() error {
	s.store()
	if s.loaded {
		return nil
	}
	s.loaded = true
	return s.pages.Scan(rootKey, func(name, _ []byte) (bool, error) {
		s.root = append(s.root, bytes.Clone(name))
		return true, nil
	})
}

// pageName returns the name of a field's page, or nil. A nil field is after all others.
func (s *sortedPacks) pageName(field []byte) []byte {
	i, found := len(s.root), false
	if field != nil {
		i, found = slices.BinarySearchFunc(s.root, field, bytes.Compare)
	}
	switch {
	case found:
		return s.root[i]
	case i > 0:
		return s.root[i-1]
	}
	return nil
}

func (s *sortedPacks) pageOf(field []byte) (page namedPack, err error) {
	page.name = s.pageName(field)
	if page.name != nil {
		page.pack, err = s.pages.Get(pagesKey, page.name)
	}
	return page, err
}

// packName returns the name of a field's pack, or nil. It is fastest for rising fields.
func (s *sortedPacks) packName(field []byte) (name []byte, _ error) {
	if bytes.Compare(field, s.aheadEnd) < 0 {
		if name, s.ahead = s.ahead.fromFloor(field); name != nil {
			return name, nil
		}
	}
	page, err := s.pageOf(field)
	name, s.ahead = page.pack.fromFloor(field)
	s.aheadEnd = nil
	if i, found := slices.BinarySearchFunc(s.root, page.name, bytes.Compare); found && i+1 < len(s.root) {
		s.aheadEnd = s.root[i+1]
	}
	return name, err
}

// locate returns the page and the pack of a field. They have no name if there are none.
func (s *sortedPacks) locate(field []byte) (page, found namedPack, err error) {
	if err = s.prepare(); err == nil {
		page, err = s.pageOf(field)
	}
	found.name = page.pack.floor(field)
	if found.name != nil {
		found.pack, err = s.packs.Get(sortedPacksKey, found.name)
	}
	return page, found, err
}

// Expect implements layout.
func (s *sortedPacks) Expect(refs []Ref) {
	s.expected = refs
	s.rest.Expect(refs)
}

// expectPacks announces the packs of the expected rows.
func (s *sortedPacks) expectPacks() error {
	expected := s.expected
	s.expected = nil
	if err := s.prepare(); err != nil || len(expected) == 0 {
		return err
	}
	var pages, packs []Ref
	for _, r := range expected {
		pages = appendNew(pages, pagesKey, s.pageName(r.Field))
	}
	s.pages.Expect(pages)
	for _, r := range expected {
		name, err := s.packName(r.Field)
		if err != nil {
			return err
		}
		packs = appendNew(packs, sortedPacksKey, name)
	}
	s.packs.Expect(packs)
	return nil
}

// appendNew appends a reference, unless its field is nil or repeats the last one.
func appendNew(refs []Ref, key, field []byte) []Ref {
	if field == nil || len(refs) > 0 && bytes.Equal(refs[len(refs)-1].Field, field) {
		return refs
	}
	return append(refs, Ref{key, field})
}

// Get implements layout.
func (s *sortedPacks) Get(key, field []byte) ([]byte, error) {
	if data, err := s.rest.Get(key, field); data != nil || err != nil {
		return data, err
	}
	if err := s.expectPacks(); err != nil {
		return nil, err
	}
	name, err := s.packName(field)
	if name == nil || err != nil {
		return nil, err
	}
	found, err := s.packs.Get(sortedPacksKey, name)
	return pack(found).find(field).data, err
}

// Scan implements layout. It has no order.
func (s *sortedPacks) Scan(key []byte, visit func(field, data []byte) (bool, error)) error {
	more := true
	err := s.rest.Scan(key, func(field, data []byte) (_ bool, err error) {
		more, err = visit(field, data)
		return more, err
	})
	if !more || err != nil {
		return err
	}
	return s.scanPacksFrom(nil, func(field, data []byte) (bool, error) {
		if newer, err := s.rest.Get(key, field); newer != nil || err != nil {
			return true, err
		}
		return visit(field, data)
	})
}

// scanPacksFrom implements packedTable.
func (s *sortedPacks) scanPacksFrom(field []byte, visit func(field, data []byte) (bool, error)) error {
	s.store()
	if field != nil {
		_, first, err := s.locate(field)
		if err != nil {
			return err
		}
		if more, err := first.pack.scan(visit); !more || err != nil {
			return err
		}
	}
	return s.packs.ScanAfter(sortedPacksKey, field, func(_, stored []byte) (bool, error) { return pack(stored).scan(visit) })
}

func (s *sortedPacks) put(key, field, data []byte, exists bool) error {
	if data == nil {
		return s.remove(key, field)
	}
	if !exists && len(field)+len(data) <= sortedPackBytes/2 {
		if packed, err := s.append(field, data); packed || err != nil {
			return err
		}
	}
	s.rest.Put(key, field, data)
	return nil
}

// append packs a new row if its field is the highest.
func (s *sortedPacks) append(field, data []byte) (packed bool, err error) {
	if s.highest == nil {
		if s.tailPage, s.tail, err = s.locate(nil); err != nil {
			return false, err
		}
		s.tail.pack = slices.Clone(s.tail.pack)
		s.tailPage.pack = slices.Clone(s.tailPage.pack)
		s.highest = append([]byte{}, s.tail.pack.floor(nil)...)
	}
	if bytes.Compare(field, s.highest) <= 0 {
		return false, nil
	}
	if s.tail.restart(s.packs, sortedPacksKey, field) {
		if s.tailPage.restart(s.pages, pagesKey, field) {
			s.root = append(s.root, s.tailPage.name)
			s.pages.Put(rootKey, field, []byte{0})
		}
		s.tailPage.add(field, []byte{})
	}
	s.tail.add(field, data)
	s.highest = append(s.highest[:0], field...)
	return true, nil
}

// remove removes a row, and the packed row that it hides.
func (s *sortedPacks) remove(key, field []byte) error {
	data, err := s.rest.Get(key, field)
	if data != nil {
		s.rest.Put(key, field, nil)
	}
	if err = cmp.Or(err, s.expectPacks()); err != nil {
		return err
	}
	s.aheadEnd = nil
	page, found, err := s.locate(field)
	if bytes.Equal(page.name, s.tailPage.name) {
		s.highest = nil
	}
	if found.remove(s.packs, sortedPacksKey, field) && page.remove(s.pages, pagesKey, found.name) {
		s.root = slices.DeleteFunc(s.root, func(name []byte) bool { return bytes.Equal(name, page.name) })
		s.pages.Put(rootKey, page.name, nil)
	}
	return err
}

// clear removes all rows, without a search for each.
func (s *sortedPacks) clear(c *Chain) error {
	*s = sortedPacks{rest: s.rest, packs: s.packs, pages: s.pages, loaded: true}
	for _, key := range [][]byte{onlyKey, sortedPacksKey, pagesKey, rootKey} {
		err := s.rest.Scan(key, func(field, data []byte) (bool, error) {
			s.rest.Put(key, field, nil)
			return true, c.pace(len(data))
		})
		if err != nil {
			return err
		}
	}
	return nil
}
