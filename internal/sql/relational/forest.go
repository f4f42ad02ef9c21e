package relational

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"

	"github.com/holdfast-io/holdfast/internal/keygroup"
)

// A forest is the layout with one tree of pages for each key group (rule Q140).
type forest struct {
	node  *node
	cache *pageCache
	// `number` tells the forests of one operator apart. They share its states.
	number uint16
	owned  KeyGroups
	// `trees` has an element for each owned key group, which is nil until it is used. `last` is the tree of lastKey.
	trees   []*tree
	last    *tree
	lastKey []byte
	// `pages` has the pages that are in memory, and `dirty` those of them that have changed. `version` counts the changes of cells.
	pages   map[uint64]*page
	dirty   []*page
	version uint64
	// `announced` reads the leaves that a batch has announced. All other pages go through `direct`, so that they do not replace that announcement.
	announced, direct pageStates
	// `expected` has the announced reads whose pages have not been announced.
	expected []Ref
	// hasRoots is set once all roots have been loaded. The working copy is likely to keep them.
	hasRoots bool
	encoded  []byte
}

// pageStates has the two states in which a page has a value. Deltas are apart, so that the store never rewrites a base for their sake.
type pageStates struct{ bases, deltas Values }

func (n *node) forest(number int) (f *forest, err error) {
	c := n.chain
	f = &forest{node: n, cache: &c.pages, number: uint16(number), owned: c.host.KeyGroups(), pages: map[uint64]*page{}}
	f.trees = make([]*tree, f.owned.End-f.owned.First)
	for _, states := range []*pageStates{&f.announced, &f.direct} {
		if states.bases, err = c.host.Values(n.index, pagesState); err != nil {
			return nil, err
		}
		if states.deltas, err = c.host.Values(n.index, deltasState); err != nil {
			return nil, err
		}
	}
	c.pages.add(f)
	return f, nil
}

const pageKeyBytes = 8

// appendKey appends the key of a page's values.
func (f *forest) appendKey(dst []byte, id uint64) []byte {
	return binary.BigEndian.AppendUint64(dst, uint64(f.number)<<48|id)
}

func (f *forest) treeOf(key []byte) *tree {
	if f.last == nil || !bytes.Equal(key, f.lastKey) {
		f.last = f.tree(keygroup.Of(key, f.owned.Total))
		f.lastKey = append(f.lastKey[:0], key...)
	}
	return f.last
}

func (f *forest) tree(group uint32) *tree {
	t := f.trees[group-f.owned.First]
	if t == nil {
		t = &tree{forest: f, group: group}
		t.root = t.idAfter(0)
		f.trees[group-f.owned.First] = t
	}
	return t
}

// Expect implements layout.
func (f *forest) Expect(refs []Ref) { f.expected = refs }

// Get implements layout.
func (f *forest) Get(key, field []byte) ([]byte, error) { return f.treeOf(key).get(place{key, field}) }

func (f *forest) put(key, field, data []byte, _ bool) error {
	return f.treeOf(key).put(place{key, field}, data)
}

// Scan implements layout.
func (f *forest) Scan(key []byte, visit func(field, data []byte) (bool, error)) error {
	return f.ScanAfter(key, nil, visit)
}

// ScanAfter implements layout.
func (f *forest) ScanAfter(key, after []byte, visit func(field, data []byte) (bool, error)) error {
	return f.treeOf(key).scan(place{key, after}, after != nil, key, func(at place, data []byte) (bool, error) { return visit(at.field, data) })
}

// pagedValues implements Values with a forest.
type pagedValues struct{ *forest }

// Get implements Values.
func (v pagedValues) Get(key []byte) ([]byte, error) { return v.forest.Get(key, nil) }

// Put implements Values.
func (v pagedValues) Put(key, data []byte) error { return v.put(key, nil, data, false) }

// page returns a page. If it is not in memory, the pages of all expected reads are fetched with it.
func (f *forest) page(id uint64) (*page, error) {
	if p := f.pages[id]; p != nil {
		return p, nil
	}
	if err := f.announce(); err != nil {
		return nil, err
	}
	return f.read(f.announced, id)
}

// announce loads the inner pages of the expected reads, level by level, and announces their leaves.
func (f *forest) announce() error {
	expected := f.expected
	f.expected = nil
	for len(expected) > 0 {
		inner, leaves := f.missing(expected)
		if len(inner) == 0 {
			f.expectPages(f.announced, leaves)
			break
		}
		if err := f.readAll(inner); err != nil {
			return err
		}
	}
	return nil
}

// missing returns the first page on the way to each place that is not in memory. A root counts as an inner page. The leaves end with
// those that trees will probably need later, because they are being passed in order.
func (f *forest) missing(refs []Ref) (inner, leaves []uint64) {
	var later []uint64
	var last *tree
	var low, high place
	for _, r := range refs {
		at, t := place{r.Key, r.Field}, f.treeOf(r.Key)
		if t == last && isBetween(at, low, high) || t.covers(at) {
			continue
		}
		last = t
		low, high = place{}, place{}
		id, isLeaf := t.root, false
		for p := f.pages[id]; p != nil && p.level > 0; p = f.pages[id] {
			index := p.childFor(at)
			low, high = p.bounds(index, low, high)
			id = p.child(index)
			isLeaf = p.level == 1
			if isLeaf && f.pages[id] == nil {
				later = t.appendLeavesAhead(later, branch{p, index})
			}
		}
		switch {
		case f.pages[id] != nil:
		case isLeaf:
			leaves = append(leaves, id)
		default:
			inner = append(inner, id)
		}
	}
	return inner, append(leaves, later...)
}

func (f *forest) expectPages(states pageStates, ids []uint64) {
	refs := make([]Ref, len(ids))
	keys := make([]byte, 0, pageKeyBytes*len(ids))
	for i, id := range ids {
		keys = f.appendKey(keys, id)
		refs[i].Key = keys[len(keys)-pageKeyBytes:]
	}
	states.bases.Expect(refs)
	states.deltas.Expect(refs)
}

func (f *forest) readAll(ids []uint64) error {
	f.expectPages(f.direct, ids)
	for _, id := range ids {
		if _, err := f.read(f.direct, id); err != nil {
			return err
		}
	}
	return nil
}

// readRoots loads the roots of all trees together.
func (f *forest) readRoots() error {
	if f.hasRoots {
		return nil
	}
	f.hasRoots = true
	var roots []uint64
	for group := f.owned.First; group < f.owned.End; group++ {
		roots = append(roots, f.tree(group).root)
	}
	return f.readAll(roots)
}

// read loads a page unless it is in memory. A page that the state lacks is an empty leaf.
func (f *forest) read(states pageStates, id uint64) (*page, error) {
	if p := f.pages[id]; p != nil {
		return p, nil
	}
	key := f.appendKey(f.node.chain.bytes.take(pageKeyBytes)[:0], id)
	delta, err := states.deltas.Get(key)
	if err != nil {
		return nil, err
	}
	f.encoded = append(f.encoded[:0], delta...) // the next call may overwrite it
	base, err := states.bases.Get(key)
	if err != nil {
		return nil, err
	}
	p := &page{id: id, bytes: bytes.Join([][]byte{base, f.encoded}, nil), cells: f.cache.cells[:0]}
	err = p.decode(len(base))
	f.cache.cells = p.cells
	p.cells = append(make([]cell, 0, len(p.cells)+len(p.cells)/8), p.cells...)
	f.pages[id] = p
	f.cache.size += entryOverhead + len(p.bytes) + cellBytes*cap(p.cells)
	f.node.loaded += uint64(len(p.bytes))
	return p, cmp.Or(err, f.node.chain.pace(len(p.bytes)))
}

// touch notes that a page changes.
func (f *forest) touch(p *page) {
	if !p.dirty {
		p.dirty = true
		f.dirty = append(f.dirty, p)
	}
}

// store writes the changed pages to the state.
func (f *forest) store() error {
	var stored []uint64
	for _, p := range f.dirty {
		if p.deltaSize > 0 || len(p.cells) == 0 { // a value can be deleted only once it has been read
			stored = append(stored, p.id)
		}
	}
	f.expectPages(f.direct, stored)
	for _, p := range f.dirty {
		if err := f.write(p); err != nil {
			return err
		}
	}
	clear(f.dirty)
	f.dirty = f.dirty[:0]
	return nil
}

// forget drops the pages from memory. None may be dirty.
func (f *forest) forget() {
	if len(f.pages) == 0 {
		return
	}
	clear(f.pages)
	for _, t := range f.trees {
		if t != nil {
			*t = tree{forest: f, group: t.group, root: t.root}
		}
	}
}

// A delta may have one part in largestDeltaParts of its page's bytes. It is not written again once it has one part in deltaParts.
const largestDeltaParts, deltaParts = 2, 4

func (f *forest) write(p *page) (err error) {
	key := f.appendKey(f.node.chain.bytes.take(pageKeyBytes)[:0], p.id)
	base, delta := p.sizes()
	stored := p.deltaSize
	p.deltaSize = 0
	switch {
	case p.hasBase && !p.whole && largestDeltaParts*delta < base && deltaParts*stored < base:
		f.encoded = p.appendDelta(f.encoded[:0])
		p.deltaSize = len(f.encoded)
		err = f.direct.deltas.Put(key, f.encoded)
	case len(p.cells) > 0:
		f.encoded = p.appendBase(f.encoded[:0])
		err = f.direct.bases.Put(key, f.encoded)
	case p.hasBase:
		err = f.direct.bases.Put(key, nil)
	}
	if stored > 0 && p.deltaSize == 0 {
		err = errors.Join(err, f.direct.deltas.Put(key, nil))
	}
	p.hasBase = len(p.cells) > 0
	p.dirty = false
	p.whole = false
	return cmp.Or(err, f.node.chain.pace(len(f.encoded)))
}

// pageCache limits the pages that the forests of a chain have in memory. The working copy below it keeps their values for longer.
type pageCache struct {
	host    Host
	forests []*forest
	// `size` is about the memory of all pages.
	size, mostSize int
	// pageBytes is the size at which a leaf splits. It is not part of the stored format.
	pageBytes int
	cells     []cell
}

const leastPageBytes, mostPageBytes = 128, 8 << 10

func (c *pageCache) add(f *forest) {
	c.host = f.node.chain.host
	c.forests = append(c.forests, f)
	c.resize()
}

func (c *pageCache) resize() {
	c.mostSize = c.host.BufferBytes() / 4
	c.pageBytes = min(max(c.mostSize/1024, leastPageBytes), mostPageBytes)
}

// limit drops all pages if they take too much memory.
func (c *pageCache) limit() error {
	if c.size <= c.mostSize {
		return nil
	}
	if err := c.store(); err != nil {
		return err
	}
	for _, f := range c.forests {
		f.forget()
	}
	c.size = 0
	c.resize()
	return nil
}

func (c *pageCache) store() error {
	for _, f := range c.forests {
		if err := f.store(); err != nil {
			return err
		}
	}
	return nil
}
