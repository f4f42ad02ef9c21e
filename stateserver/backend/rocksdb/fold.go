package rocksdb

import (
	"cmp"
	"errors"
	"slices"
)

// maxTrees is the number of trees that a state may have. Above that, the keys of one tree are folded (moved) into another. Small
// trees are always folded.
const maxTrees = 4

// `folding` describes a tree whose keys are being moved into another tree (rule F9). The source tree keeps stale copies of the
// moved keys outside its spans, so that tree must never be the target of a fold. A restore removes the stale copies.
type folding struct{ from, into *tree }

// planFold chooses the next tree to fold, if any.
func (s *State) planFold() {
	s.folding = folding{}
	if len(s.trees) < 2 || s.readOnly {
		return
	}
	sizes := map[*tree]int64{}
	for _, t := range s.trees {
		sizes[t] = t.tableBytes()
	}
	bySize := slices.SortedFunc(slices.Values(s.trees), func(a, b *tree) int { return cmp.Or(cmp.Compare(sizes[a], sizes[b]), b.id-a.id) })
	if len(s.trees) > maxTrees || sizes[bySize[0]] < s.b.smallTreeBytes {
		s.folding = folding{bySize[0], bySize[1]}
	}
}

// `fold` moves one slice of keys, or closes the source tree once that tree owns no keys. It reports whether more work is due now.
// It must not be called while a cut is open.
func (s *State) fold() (more bool) {
	from := s.folding.from
	if from == nil {
		return false
	}
	for state, spans := range s.layout {
		if i := slices.IndexFunc(spans, func(x span) bool { return x.tree == from }); i >= 0 {
			return s.foldSlice(state, i) == nil
		}
	}
	if s.sweeper.compacting.Load() {
		return false
	}
	if s.unseen.lengths.survey != nil { // the survey may be reading the tree
		s.unseen.lengths.forget()
	}
	s.shape.Lock()
	s.trees = slices.DeleteFunc(s.trees, func(t *tree) bool { return t == from })
	s.shape.Unlock()
	if err := from.close(); err != nil {
		s.fail(err)
	}
	s.planFold()
	return s.folding.from != nil
}

// foldSlice copies the first keys of the i-th span of a state, and then moves the border between the spans.
func (s *State) foldSlice(state, i int) error {
	x, into := s.layout[state][i], s.folding.into
	upTo := x.to
	err := s.do("fold", func() (err error) {
		s.resetBatches()
		c := &cursor{state: state, rest: []span{x}}
		for err == nil && c.next() {
			if !into.batch.Empty() && into.batch.Len() >= s.b.sliceBytes {
				upTo = c.position()
				break
			}
			if c.found {
				s.key = appendKey(s.key[:0], into.numbers[state], c.group(), c.userKey())
				err = s.set(into, s.key, c.value, true)
			}
		}
		return errors.Join(err, c.close())
	})
	if err == nil {
		err = s.commit()
	}
	if err == nil {
		s.shape.Lock()
		defer s.shape.Unlock()
		s.layout = s.layout.moved(state, i, upTo, into)
	}
	return err
}
