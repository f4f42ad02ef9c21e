package reference

import (
	"cmp"
	"slices"
)

// emitDistinct emits the items that the watermark has just reached, unless another item precedes them by less than the time to live.
func (o *operator) emitDistinct(s *state, before int64) {
	slices.SortFunc(s.lefts, func(a, b *kept) int { return cmp.Compare(a.time, b.time) })
	for i, v := range s.lefts {
		if v.time <= before || v.time > o.watermark || i > 0 && v.time-s.lefts[i-1].time < o.Size {
			continue
		}
		if slices.ContainsFunc(s.lefts, func(other *kept) bool { return other.time == v.time && other.item != v.item }) {
			o.run.unsuitable = "the encoding of a language breaks a tie in " + o.ID
		}
		o.emit(v.item)
	}
}
