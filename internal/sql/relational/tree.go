package relational

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/holdfast-io/holdfast/internal/keygroup"
)

// A tree is a B+tree with the cells of one key group (rule Q140). All its pages are in that key group, so they move together in a rescale.
// Pages split when they are full, and go when they are empty.
type tree struct {
	*forest
	group uint32
	root  uint64
	// `path` leads from the root to the leaf of the last search, or is empty.
	path []branch
	// That leaf has the places from `low` up to `high`. A `high` without a key is after all places.
	low, high place
}

// A branch is a page with the index of a child or, in a leaf, of a cell.
type branch struct {
	*page
	index int
}

// idAfter returns the next id that puts a page into the tree's key group.
func (t *tree) idAfter(id uint64) uint64 {
	var key [pageKeyBytes]byte
	for {
		id++
		if keygroup.Of(t.appendKey(key[:0], id), t.owned.Total) == t.group {
			return id
		}
	}
}

func (t *tree) covers(at place) bool { return len(t.path) > 0 && isBetween(at, t.low, t.high) }

func isBetween(at, low, high place) bool {
	return (high.key == nil || at.compare(high) < 0) && at.compare(low) >= 0
}

// bounds narrows the bounds of a page to those of one child.
func (p *page) bounds(index int, low, high place) (_, _ place) {
	if index > 0 {
		low = p.placeOf(&p.cells[index])
	}
	if index+1 < len(p.cells) {
		high = p.placeOf(&p.cells[index+1])
	}
	return low, high
}

// seek returns the leaf of a place, with the index at which that place is or would be.
func (t *tree) seek(at place) (leaf *branch, found bool, err error) {
	if err := t.cache.limit(); err != nil {
		return nil, false, err
	}
	if !t.covers(at) {
		if err := t.descend(at); err != nil {
			return nil, false, err
		}
	}
	leaf = &t.path[len(t.path)-1]
	leaf.index, found = leaf.search(at, leaf.index)
	return leaf, found, nil
}

func (t *tree) descend(at place) error {
	path := t.path[:0]
	t.path = path
	t.low, t.high = place{}, place{}
	for id := t.root; ; {
		p, err := t.page(id)
		if err != nil {
			return err
		}
		if p.level == 0 {
			t.path = append(path, branch{page: p})
			return nil
		}
		index := p.childFor(at)
		path = append(path, branch{p, index})
		t.low, t.high = p.bounds(index, t.low, t.high)
		id = p.child(index)
	}
}

func (t *tree) get(at place) ([]byte, error) {
	leaf, found, err := t.seek(at)
	if !found {
		return nil, err
	}
	return leaf.dataOf(&leaf.cells[leaf.index]), nil
}

// put removes the cell if data is nil.
func (t *tree) put(at place, data []byte) error {
	_, found, err := t.seek(at)
	if err == nil {
		t.putAtLeaf(found, at, data)
	}
	return err
}

// putAtLeaf is like `put`, directly after a search for the same place.
func (t *tree) putAtLeaf(found bool, at place, data []byte) {
	if data == nil && !found {
		return
	}
	leaf := &t.path[len(t.path)-1]
	t.version++
	t.touch(leaf.page)
	if data == nil {
		leaf.remove(leaf.index)
		t.dropEmpty()
		return
	}
	t.cache.size += cellBytes + len(at.field) + len(data)
	leaf.put(leaf.index, found, at, data)
	t.makeFit(len(t.path) - 1)
}

// dropEmpty removes the pages of the path that have no cells left.
func (t *tree) dropEmpty() {
	path := t.path
	for depth := len(path) - 1; len(path[depth].cells) == 0; depth-- {
		t.path = t.path[:0]
		if depth == 0 {
			path[0].level = 0
			path[0].whole = true
			return
		}
		parent := path[depth-1]
		t.touch(parent.page)
		parent.remove(parent.index)
	}
}

// makeFit splits the page at a depth of the path if it is too large, and then its parent.
func (t *tree) makeFit(depth int) {
	b, most, leastCells := t.path[depth], t.cache.pageBytes, 2
	if b.level > 0 { // each search reads several such pages
		most /= 4
		leastCells = 4
	}
	if len(b.bytes)-b.dead <= most && b.dead <= most {
		return
	}
	t.cache.size += most
	size, _ := b.sizes()
	if size <= most-most/8 || len(b.cells) < leastCells {
		b.take(b.page, b.cells, max(most, size))
		return
	}
	if depth == 0 {
		t.deepen()
		depth++
		b = t.path[depth]
	}
	behind := size / 2
	if b.index == len(b.cells)-1 { // the places probably keep rising
		behind = size - size/4
	}
	t.split(depth, min(max(b.middle(behind), leastCells/2), len(b.cells)-leastCells/2), most)
	t.makeFit(depth - 1)
	t.path = t.path[:0]
}

// deepen moves the cells of the root into its only child.
func (t *tree) deepen() {
	root := t.path[0]
	child := t.newPage(root.level)
	child.bytes = root.bytes
	child.cells = root.cells
	child.dead = root.dead
	root.dead = 0
	root.bytes = nil
	root.cells = nil
	root.removed = nil
	root.level++
	root.whole = true
	root.put(0, false, place{}, binary.AppendUvarint(nil, child.id))
	t.path[0].index = 0
	t.path = slices.Insert(t.path, 1, branch{child, root.index})
}

// split moves the cells from an index on to a new page.
func (t *tree) split(depth, index, most int) {
	p, parent := t.path[depth].page, &t.path[depth-1]
	next := t.newPage(p.level)
	t.touch(parent.page)
	if parent.index == 0 {
		parent.lowerFirst()
	}
	parent.index++
	parent.put(parent.index, false, p.boundary(index), binary.AppendUvarint(nil, next.id))
	next.take(p, p.cells[index:], most+most/16)
	p.dead += len(next.bytes)
	p.cells = p.cells[:index]
	p.removed = nil
	p.whole = true
}

func (t *tree) newPage(level uint64) *page {
	root := t.path[0].page
	root.lastID = t.idAfter(max(root.lastID, t.root))
	p := &page{id: root.lastID, level: level, whole: true}
	t.pages[p.id] = p
	t.touch(root)
	t.touch(p)
	return p
}

// scan visits the cells in order, from a place on or after it. Unless `only` is nil, it ends with the last cell of that key. `visit` may
// change the tree.
func (t *tree) scan(from place, after bool, only []byte, visit func(at place, data []byte) (bool, error)) error {
	for {
		leaf, found, err := t.seek(from)
		if err != nil {
			return err
		}
		p, index, high, version := leaf.page, leaf.index, t.high, t.version
		if found && after {
			index++
		}
		for ; version == t.version && index < len(p.cells); index++ {
			from = p.placeOf(&p.cells[index])
			after = true
			if only != nil && !bytes.Equal(from.key, only) {
				return nil
			}
			if more, err := visit(from, p.dataOf(&p.cells[index])); !more || err != nil {
				return err
			}
		}
		if version != t.version {
			continue
		}
		if high.key == nil || only != nil && !bytes.Equal(high.key, only) {
			return nil
		}
		from = high
		after = false
		if err := t.readAhead(only); err != nil {
			return err
		}
	}
}

// aheadPages is the number of leaves that a scan fetches together.
const aheadPages = 32

// readAhead loads the leaves that follow the path's, unless the next one is in memory.
func (t *tree) readAhead(only []byte) error {
	if len(t.path) < 2 {
		return nil
	}
	parent := t.path[len(t.path)-2]
	var ids []uint64
	for i := parent.index + 1; i < len(parent.cells) && len(ids) < aheadPages && t.pages[parent.child(i)] == nil; i++ {
		if only != nil && !bytes.Equal(parent.keyOf(&parent.cells[i]), only) {
			break
		}
		ids = append(ids, parent.child(i))
	}
	return t.readAll(ids)
}

// appendLeavesAhead appends the leaves after a child, if that child directly follows the path's leaf. A reading of a table passes all trees
// side by side, so each batch would otherwise fetch a few single leaves.
func (t *tree) appendLeavesAhead(ids []uint64, next branch) []uint64 {
	if len(t.path) < 2 || t.path[len(t.path)-2] != (branch{next.page, next.index - 1}) {
		return ids
	}
	for i := next.index + 1; i < min(len(next.cells), next.index+aheadPages/2); i++ {
		ids = append(ids, next.child(i))
	}
	return ids
}
