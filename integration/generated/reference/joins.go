package reference

import (
	"slices"

	"github.com/holdfast-io/holdfast/integration/generated/job"
)

// pair emits what a join makes of two items. Without a right one, only a left join emits something.
func (o *operator) pair(left item, right *kept, time int64) {
	tag, n := left.tag+"+none", left.n*31%1000
	if right != nil {
		tag, n = left.tag+"+"+right.tag, (left.n*31+right.n)%1000
	}
	if (right != nil || o.Left) && !o.fails(n) {
		o.emit(item{left.key, tag, n, time})
	}
}

// unmatchedRight emits what a full join makes of a right item without a partner.
func (o *operator) unmatchedRight(right *kept, time int64) {
	if o.Full {
		o.pair(item{key: right.key, tag: "none"}, right, time)
	}
}

func (o *operator) joinWindow(w *window) {
	if !slices.ContainsFunc(w.values, func(value *kept) bool { return value.side == 0 }) {
		for _, right := range w.values {
			o.unmatchedRight(right, w.end-1)
		}
	}
	for _, left := range w.values {
		if left.side != 0 {
			continue
		}
		alone := true
		for _, right := range w.values {
			if right.side == 1 {
				o.pair(left.item, right, w.end-1)
				alone = false
			}
		}
		if alone {
			o.pair(left.item, nil, w.end-1)
		}
	}
}

// takeIntoInterval has Flink's rule for late items, which is that of strict time. Cases in default time have none.
func (o *operator) takeIntoInterval(s *state, it item, side int) {
	if it.time < o.watermark {
		o.late(it)
		return
	}
	value := &kept{item: it}
	lefts, rights := s.lefts, []*kept{value}
	if side == 0 {
		lefts, rights = []*kept{value}, s.rights
		s.lefts = append(s.lefts, value)
	} else {
		s.rights = append(s.rights, value)
	}
	for _, left := range lefts {
		for _, right := range rights {
			if apart := right.time - left.time; o.Lower <= apart && apart <= o.Upper {
				left.matched, right.matched = true, true
				o.pair(left.item, right, max(left.time, right.time))
			}
		}
	}
	if side == 0 && o.waitForPartner(o.Upper) < 0 || side == 1 && o.Full && o.waitForPartner(-o.Lower) < 0 { // the watermark may already have passed the item's interval
		o.closeIntervals(s)
	}
}

// waitForPartner returns how long after its time an item is given up. That is the end of its interval. In strict time, and if
// an input may be provisional, the item also waits for its own time.
func (o *operator) waitForPartner(end int64) int64 {
	if o.run.job.Strict || slices.ContainsFunc(o.In, o.run.job.MayBeProvisional) {
		return max(end, 0)
	}
	return end
}

func (o *operator) closeIntervals(s *state) {
	s.lefts = slices.DeleteFunc(s.lefts, func(left *kept) bool {
		passed := left.time+o.waitForPartner(o.Upper) <= o.watermark
		if passed && !left.matched {
			o.pair(left.item, nil, left.time+max(o.Upper, 0))
		}
		return passed
	})
	s.rights = slices.DeleteFunc(s.rights, func(right *kept) bool {
		passed := right.time+o.waitForPartner(-o.Lower) <= o.watermark
		if passed && !right.matched {
			o.unmatchedRight(right, right.time+max(-o.Lower, 0))
		}
		return passed
	})
}

func (o *operator) takeIntoTable(s *state, it item, side int) {
	if o.Kind == job.TableJoin && o.run.job.MayBeProvisional(o.In[1]) {
		o.checkRace(side)
	}
	switch {
	case side == 1:
		s.rights = append(s.rights, &kept{item: it})
	case o.Kind == job.TableJoin:
		var row *kept
		if len(s.rights) > 0 {
			row = s.rights[len(s.rights)-1]
		}
		o.pair(it, unlessDeleted(row), it.time)
	case it.time <= o.watermark:
		o.late(it)
	default:
		s.lefts = append(s.lefts, &kept{item: it})
	}
}

// checkRace makes sure that all results of a window are in the table a round before the first value comes.
func (o *operator) checkRace(side int) {
	o.hasValues = o.hasValues || side == 0
	if o.hasValues && len(o.run.operators[o.In[1]].out) > 0 {
		o.run.unsuitable = o.ID + " gets values while its rows still change"
	}
}

// joinAsOf joins each item that the watermark has reached with the row of its time. Of two rows of one time the later one counts.
func (o *operator) joinAsOf(s *state) {
	s.lefts = slices.DeleteFunc(s.lefts, func(left *kept) bool {
		if left.time > o.watermark {
			return false
		}
		var row *kept
		for _, other := range s.rights {
			if other.time <= left.time && (row == nil || other.time >= row.time) {
				row = other
			}
		}
		o.pair(left.item, unlessDeleted(row), left.time)
		return true
	})
}

func unlessDeleted(row *kept) *kept {
	if row == nil || row.n == job.Tombstone {
		return nil
	}
	return row
}
