package relational

import (
	"slices"

	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// lookup joins each left row once with the right side. Left rows wait for a step at which the right side is neither held nor has
// errors, so they never see a part of a transaction or of the first reading. They also wait until the right side has
// everything that was committed before they were read.
type lookup struct {
	pairs
	lookupWait
	stored   *bag
	errors   *errorCount
	keyOf    keyFunc
	expected []Ref
	// `settled` is set once the right side is complete and can never change, so that left rows need not wait.
	settled bool
}

func newLookup(n *node) (l *lookup, err error) {
	l = &lookup{}
	if l.pairs, err = newPairs(n, true); err != nil {
		return nil, err
	}
	if l.stored, err = n.bag(rightState); err != nil {
		return nil, err
	}
	if l.lookupWait, err = newLookupWait(n); err != nil {
		return nil, err
	}
	if l.errors, err = newErrorCount(n); err != nil {
		return nil, err
	}
	l.keyOf, err = n.chain.joinKey(n.spec, left)
	return l, err
}

func (l *lookup) countError(side int, text string, weight int64) error {
	if side != right {
		return nil
	}
	return l.errors.add(text, weight)
}

func (l *lookup) process(side int, deltas []delta) error {
	if side == left && l.settled {
		return l.joinAll(deltas)
	}
	if side == left {
		return l.enqueue(deltas)
	}
	entries := make([]entry, len(deltas))
	l.expected = l.expected[:0]
	for i, d := range deltas {
		entries[i] = l.chain.entryOf(nil, d.row, d.weight)
		l.expected = append(l.expected, Ref{d.key, entries[i].field})
	}
	l.stored.Expect(l.expected)
	for i, d := range deltas {
		if _, err := l.stored.add(d.key, entries[i]); err != nil {
			return err
		}
	}
	return nil
}

func (l *lookup) step(checkpoint uint64) (err error) {
	if l.held, err = l.errors.hold(checkpoint, right); err != nil {
		return err
	}
	if err := l.findRestored(); err != nil {
		return err
	}
	if l.held == "" {
		l.settled = inputEnds(l.chain.plan, l.spec, right)
		l.startCount()
		if err := l.release(checkpoint); err != nil {
			return err
		}
	}
	return l.keepRest(checkpoint)
}

func (l *lookup) join(entries []sortedEntry) (err error) {
	l.inBefore -= uint64(len(entries)) // the limit on pairs counts these rows as input of this step
	deltas := make([]delta, len(entries))
	for i, e := range entries {
		d := &deltas[i]
		d.weight = e.count
		if d.row, err = l.chain.decode(e.row); err != nil {
			return err
		}
		if d.key, err = l.keyOf(nil, d.row); err != nil {
			return err
		}
	}
	return l.joinAll(deltas)
}

func (l *lookup) joinAll(deltas []delta) error {
	l.expected = l.expected[:0]
	for _, d := range deltas {
		if d.key != nil {
			l.expected = append(l.expected, Ref{Key: d.key})
		}
	}
	l.stored.Expect(l.expected)
	for _, d := range deltas {
		if err := l.joinRow(d); err != nil {
			return err
		}
	}
	return nil
}

func (l *lookup) joinRow(d delta) error {
	if d.key == nil {
		return l.emitUnmatched(left, d.row, d.weight)
	}
	matched := false
	err := l.stored.scan(d.key, func(other entry) (bool, error) {
		matches, err := l.emitPair(left, d, other)
		matched = matched || matches
		return true, err
	})
	if matched || err != nil {
		return err
	}
	return l.emitUnmatched(left, d.row, d.weight)
}

// inputEnds reports whether one side of an operator reads only bounded sources, and reads them directly.
func inputEnds(p *planv1.Plan, o *planv1.Operator, side int) bool {
	return !slices.ContainsFunc(o.GetInputs(), func(in *planv1.Input) bool {
		return int(in.GetSide()) == side && !p.GetOperators()[in.GetOperator()].GetSource().GetBounded()
	})
}
