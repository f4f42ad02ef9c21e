package relational

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"slices"

	"github.com/holdfast-io/holdfast/internal/sql/expr"
	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// isShortTop reports whether an operator is a shortTop.
func isShortTop(o *planv1.Operator) bool {
	return o.GetTop().GetLayout() == planv1.TopLayout_TOP_LAYOUT_SHORT
}

// TopLayout returns the layout for a top: the short one if the operator allows that, and its limit is at most shortLimit.
func TopLayout(o *planv1.Operator, shortLimit uint64) planv1.TopLayout {
	t := o.GetTop()
	if o.GetPacked() && o.GetAppends() && o.GetExpiry() == nil && t.GetRanking() == planv1.Ranking_RANKING_ROW_NUMBER &&
		t.GetOffset() == 0 && t.GetLimit() >= 1 && t.GetLimit() <= shortLimit {
		return planv1.TopLayout_TOP_LAYOUT_SHORT
	}
	return planv1.TopLayout_TOP_LAYOUT_SORTED
}

// shortTop keeps the first few rows of each partition of an input that appends. A row that is overtaken within a step never reaches the
// state. Among tied rows, the earlier one ranks first, unless the order asks for the latest rows.
type shortTop struct {
	*node
	top      *planv1.Top
	stored   Values
	aging    *aging
	byKey    map[string]*shortlist
	changed  []*shortlist
	size     int
	expected []Ref
	scratch  []byte
	widest   int
	// A new row overtakes another if the comparison of their sort keys gives less than `overtakes`.
	overtakes int
}

// shortlist is the result of one partition.
type shortlist struct {
	key  []byte
	rows []listed
	// `overtaken` has the stored rows that have left the result.
	overtaken   []listed
	storedBytes int
}

// listed is a sort key followed by its encoded row.
type listed struct {
	data    []byte
	rowFrom int32
	// `rank` is the rank with which the row was emitted, or 0.
	rank int32
}

func (l listed) sortKey() []byte { return l.data[:l.rowFrom] }

// prefersLatest reports whether a top orders each partition by a descending time, or keeps one row by a descending integer, such as a version.
func prefersLatest(t *planv1.Top) bool {
	return slices.ContainsFunc(t.GetOrder(), func(k *planv1.SortKey) bool {
		if !k.GetDescending() || slices.ContainsFunc(t.GetPartition(), func(p *planv1.SortKey) bool { return p.GetColumn() == k.GetColumn() }) {
			return false
		}
		integers := []planv1.Kind{planv1.Kind_KIND_INT2, planv1.Kind_KIND_INT4, planv1.Kind_KIND_INT8}
		return expr.IsMoment(k.GetType()) || t.GetLimit() == 1 && slices.Contains(integers, k.GetType().GetKind())
	})
}

func newShortTop(n *node) (*shortTop, error) {
	stored, ages, err := n.agingValues(groupsState, true)
	t := &shortTop{node: n, top: n.spec.GetTop(), stored: stored, aging: ages, byKey: map[string]*shortlist{}}
	if prefersLatest(t.top) {
		t.overtakes = 1
	}
	n.chain.track(&t.size)
	return t, err
}

func (t *shortTop) process(_ int, deltas []delta) error {
	t.expected = t.expected[:0]
	for _, d := range deltas {
		t.expected = append(t.expected, Ref{Key: d.key})
	}
	t.stored.Expect(t.expected)
	for _, d := range deltas {
		if err := t.add(d); err != nil {
			return err
		}
	}
	if !t.chain.exceeds(t.size) {
		return nil
	}
	return t.step(0)
}

func (t *shortTop) add(d delta) (err error) {
	if t.scratch, err = appendSortKey(t.scratch[:0], t.top.GetOrder(), d.row); err != nil {
		return t.fail(err, d.weight, true)
	}
	list, err := t.list(d.key)
	if err != nil {
		return err
	}
	place, limit := len(list.rows), int(t.top.GetLimit())
	for place > 0 && bytes.Compare(t.scratch, list.rows[place-1].sortKey()) < t.overtakes {
		place--
	}
	if place == limit {
		return nil
	}
	rowFrom := int32(len(t.scratch))
	t.scratch = value.AppendRow(t.scratch, d.row)
	for range min(d.weight, int64(limit-place)) {
		room := list.makeRoom(limit)
		added := listed{data: append(room, t.scratch...), rowFrom: rowFrom}
		t.size += cap(added.data) - cap(room)
		list.rows = slices.Insert(list.rows, place, added)
	}
	return nil
}

// makeRoom removes the last row of a full list, and returns any memory that this frees.
func (l *shortlist) makeRoom(limit int) []byte {
	if len(l.rows) < limit {
		return nil
	}
	last := l.rows[limit-1]
	l.rows = l.rows[:limit-1]
	if last.rank == 0 {
		return last.data[:0]
	}
	l.overtaken = append(l.overtaken, last)
	return nil
}

// list returns the list of a partition, and reads it from the state if this is its first row in the step.
func (t *shortTop) list(key []byte) (*shortlist, error) {
	if list := t.byKey[string(key)]; list != nil {
		return list, nil
	}
	stored, err := t.stored.Get(key)
	list := &shortlist{key: bytes.Clone(key), storedBytes: len(stored)}
	in := decoder{rest: bytes.Clone(stored)}
	for len(in.rest) > 0 {
		list.rows = append(list.rows, listed{rowFrom: int32(in.int()), data: in.sized(), rank: int32(len(list.rows) + 1)})
	}
	t.byKey[frozen(list.key)] = list
	t.changed = append(t.changed, list)
	t.size += groupOverhead + len(stored)
	return list, cmp.Or(err, in.err, t.chain.paceWide(len(stored)))
}

func (t *shortTop) step(uint64) error {
	changed := slices.DeleteFunc(t.changed, func(list *shortlist) bool {
		return !slices.ContainsFunc(list.rows, func(l listed) bool { return l.rank == 0 })
	})
	clear(t.byKey)
	t.changed = nil
	t.size = 0
	t.expected = t.expected[:0]
	for _, list := range changed {
		t.expected = append(t.expected, Ref{Key: list.key})
	}
	t.stored.Expect(t.expected)
	for _, list := range changed {
		if err := t.store(list); err != nil {
			return err
		}
		if err := t.emitChanges(list); err != nil {
			return err
		}
	}
	return t.aging.forget(nil)
}

func (t *shortTop) store(list *shortlist) error {
	t.scratch = t.scratch[:0]
	for _, l := range list.rows {
		t.scratch = appendSized(binary.AppendVarint(t.scratch, int64(l.rowFrom)), l.data)
	}
	if len(t.scratch) > maxTopBytes {
		return t.topTooLarge()
	}
	defer t.chain.meter.Restore(t.chain.meter.Used)
	if err := t.chain.useWide(len(t.scratch), &t.widest); err != nil {
		return err
	}
	t.added += uint64(len(t.scratch))
	t.removed += uint64(list.storedBytes)
	return t.stored.Put(list.key, t.scratch)
}

func (t *shortTop) emitChanges(list *shortlist) error {
	for i, l := range list.rows {
		rank := int32(i + 1)
		switch {
		case l.rank == 0:
		case l.rank == rank || !t.top.GetEmitsRank():
			continue
		default:
			list.overtaken = append(list.overtaken, l)
		}
		if err := t.emitListed(l, rank, 1); err != nil {
			return err
		}
	}
	for _, l := range list.overtaken {
		if err := t.emitListed(l, l.rank, -1); err != nil {
			return err
		}
	}
	return nil
}

func (t *shortTop) emitListed(l listed, rank int32, weight int64) (err error) {
	c := t.chain
	if err := c.pace(len(l.data)); err != nil {
		return err
	}
	if c.decoded, err = value.DecodeRow(c.decoded[:0], frozen(l.data[l.rowFrom:])); err != nil {
		return err
	}
	if t.top.GetEmitsRank() {
		c.decoded = append(c.decoded, value.Int(int64(rank)))
	}
	return t.emit(c.values.clone(c.decoded), weight)
}
