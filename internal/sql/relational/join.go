package relational

import (
	"bytes"
	"cmp"
)

// join keeps the rows of both sides under their keys. A row of an outer side is stored with the number of its partners.
type join struct {
	pairs
	stored        [2]*bag
	last          [2]*lastValue
	entries       []entry
	own, opposite []Ref
	probe         probe
	// `visit` is `match`, bound once.
	visit func(field, data []byte) (bool, error)
}

// probe is the row whose partners are being visited.
type probe struct {
	delta
	side     int
	partners int64
}

func newJoin(n *node) (j *join, err error) {
	j = &join{}
	j.visit = j.match
	if j.pairs, err = newPairs(n, n.spec.GetAppends()); err != nil {
		return nil, err
	}
	if j.stored[left], err = n.bag(leftState); err != nil {
		return nil, err
	}
	if j.stored[right], err = n.bag(rightState); err != nil {
		return nil, err
	}
	if n.chain.hasQueue(n.index) { // it sorts the rows by key
		j.last = [2]*lastValue{j.stored[left].keepLast(), j.stored[right].keepLast()}
	}
	return j, nil
}

func (j *join) step(uint64) error { return nil }

func (j *join) process(side int, deltas []delta) error {
	j.entries = j.entries[:0]
	j.own = j.own[:0]
	j.opposite = j.opposite[:0]
	for _, d := range deltas {
		e := j.chain.entryOf(nil, d.row, d.weight)
		j.entries = append(j.entries, e)
		if d.key == nil {
			continue
		}
		j.own = append(j.own, Ref{d.key, e.field})
		if last := len(j.opposite) - 1; last < 0 || !bytes.Equal(j.opposite[last].Key, d.key) {
			j.opposite = append(j.opposite, Ref{Key: d.key})
		}
	}
	j.stored[side].Expect(j.own)
	j.stored[1-side].Expect(j.opposite)
	for i := 0; i < len(deltas); i++ {
		// An update of a column that this join does not use must not visit the row's partners.
		if e := j.entries[i:]; len(e) > 1 && e[0].count == -e[1].count && bytes.Equal(e[0].field, e[1].field) {
			i++
			continue
		}
		if err := j.apply(side, deltas[i], j.entries[i]); err != nil {
			return err
		}
	}
	j.probe = probe{}
	return cmp.Or(j.last[left].store(), j.last[right].store())
}

func (j *join) apply(side int, d delta, e entry) error {
	if d.key == nil {
		return j.emitUnmatched(side, d.row, d.weight)
	}
	j.probe = probe{side: side, delta: d}
	if err := j.stored[1-side].Scan(d.key, j.visit); err != nil {
		return err
	}
	e.partners = j.probe.partners
	if _, err := j.stored[side].add(d.key, e); err != nil || e.partners > 0 {
		return err
	}
	return j.emitUnmatched(side, d.row, d.weight)
}

// match pairs the probe with a stored row of the other side.
func (j *join) match(field, data []byte) (more bool, _ error) {
	p := &j.probe
	other, err := j.stored[1-p.side].decode(p.key, field, data)
	if err != nil {
		return false, err
	}
	if matches, err := j.emitPair(p.side, p.delta, other); !matches || err != nil {
		return true, err
	}
	if j.sides[p.side].GetOuter() {
		p.partners += other.count
	}
	return true, j.addPartners(1-p.side, p.key, other, p.weight)
}

// addPartners changes the partners of a stored row. A row of an outer side has nulls exactly while it has no partner.
func (j *join) addPartners(side int, key []byte, old entry, partners int64) error {
	if !j.sides[side].GetOuter() {
		return nil
	}
	e := old
	e.partners += partners
	j.stored[side].replace(key, old, e)
	if old.partners != 0 && e.partners != 0 {
		return nil
	}
	row, err := j.chain.decode(e.row)
	if err != nil {
		return err
	}
	if e.partners == 0 {
		return j.emitUnmatched(side, row, e.count)
	}
	return j.emitUnmatched(side, row, -e.count)
}
