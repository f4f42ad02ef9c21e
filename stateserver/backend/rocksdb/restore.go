package rocksdb

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"golang.org/x/sync/errgroup"

	"github.com/holdfast-io/holdfast/keyedstate"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/backend"
	"github.com/holdfast-io/holdfast/stateserver/backend/filestore"
)

// Restore implements backend.State. Tables may still be downloaded after Restore has returned (rule F2), so `files` stays in use
// after the call.
func (s *State) Restore(ctx context.Context, files backend.Files, handles []*holdfastv1.StateHandle) error {
	d, err := readDonor(ctx, files, handles)
	if err == nil {
		err = d.giveAll(&s.cfg)
	}
	if err == nil {
		err = s.start(ctx, files, []*donor{d}, s.b.eagerBytes)
	}
	return s.restoreError(err)
}

// Adopt implements backend.Adopter.
func (s *State) Adopt(ctx context.Context, files backend.Files, from []backend.Donor) error {
	donors := make([]*donor, len(from))
	var g errgroup.Group
	g.SetLimit(s.b.transfers)
	for i, x := range from {
		g.Go(func() (err error) {
			if donors[i], err = readDonor(ctx, files, x.Handles); err != nil {
				return err
			}
			return donors[i].give(&s.cfg, x.States)
		})
	}
	if err := g.Wait(); err != nil {
		return s.restoreError(err)
	}
	return s.restoreError(s.start(ctx, files, donors, s.b.eagerBytes))
}

// restoreError marks the state as lost if a restore has failed, and returns the first cause.
func (s *State) restoreError(err error) error {
	if err == nil {
		return nil
	}
	s.fail(err)
	return fmt.Errorf("restore state %s: %w", s.name, s.err())
}

// `start` replaces the state's trees with the donors' trees, or with one empty tree. It first downloads up to `eager` bytes.
func (s *State) start(ctx context.Context, files backend.Files, donors []*donor, eager int64) error {
	s.shape.Lock()
	defer s.shape.Unlock()
	defer context.AfterFunc(ctx, s.stop)()
	s.waits.Store(false) // the caller decides whether to try again
	if err := cmp.Or(s.err(), s.removeTrees()); err != nil {
		return err
	}
	s.layout = make(layout, len(s.cfg.States))
	foreign := map[*tree][]pebble.KeyRange{}
	for _, d := range donors {
		for _, m := range d.Trees {
			if err := s.takeTree(ctx, files, d, m, foreign); err != nil {
				return err
			}
		}
	}
	if err := s.completeLayout(); err != nil {
		return err
	}
	if _, ranges := files.(backend.SourcedFiles); !ranges {
		eager = math.MaxInt64
	}
	if err := s.fetchFirst(ctx, eager); err != nil {
		return err
	}
	var g errgroup.Group
	g.SetLimit(s.b.transfers)
	for _, t := range s.trees {
		g.Go(func() error { return s.startTree(t, foreign[t]) })
	}
	if err := g.Wait(); err != nil {
		return err
	}
	s.changed()
	s.planFold()
	s.waits.Store(!s.readOnly)
	s.lookup.parallel = len(donors) > 0
	return cmp.Or(ctx.Err(), s.err())
}

// takeTree adds a donor's tree and that tree's spans, if the tree owns any keys of this state. takeTree records in `foreign` the
// other key ranges that the tree may hold.
func (s *State) takeTree(ctx context.Context, files backend.Files, d *donor, m treeMeta, foreign map[*tree][]pebble.KeyRange) error {
	taken := map[int][]span{}
	var others []pebble.KeyRange
	for old, spans := range d.Spans {
		state, wanted := d.states[old]
		at := groupStart(d.Space.Start)
		skipTo := func(to position) {
			if bytes.Compare(at, to) < 0 {
				others = append(others, pebble.KeyRange{Start: at.keyIn(m.Numbers[old]), End: to.keyIn(m.Numbers[old])})
			}
		}
		for _, x := range spans {
			if own, ok := (span{from: x.From, to: x.To}).clip(groupStart(s.cfg.Start), groupStart(s.cfg.End)); ok && wanted && x.Tree == m.ID {
				skipTo(own.from)
				taken[state], at = append(taken[state], own), own.to
				s.mayHaveRows[state] = s.mayHaveRows[state] || !slices.Contains(d.WithoutRows, d.Space.States[old].ID)
			}
		}
		skipTo(groupStart(d.Space.End))
	}
	if len(taken) == 0 {
		return nil
	}
	t, err := s.addTree()
	if err != nil {
		return err
	}
	for state, spans := range taken {
		for _, x := range spans {
			s.layout[state] = append(s.layout[state], span{x.from, x.to, t})
		}
	}
	foreign[t], t.restored = others, true
	t.number(&s.cfg, d, m)
	return t.nameFiles(ctx, files, d, m)
}

// `number` assigns each state a number in a donor's tree: either the state's old number or one that the tree has not used. The
// merge operator still knows the dropped states, since a compaction may encounter their keys before the keys are excised.
func (t *tree) number(cfg *keyedstate.SpaceConfig, d *donor, m treeMeta) {
	used, kept := map[uint32]keyedstate.StateConfig{}, map[int]uint32{}
	for old, st := range d.Space.States {
		used[m.Numbers[old]] = st
		if state, ok := d.states[old]; ok {
			kept[state] = m.Numbers[old]
		}
	}
	for state, st := range cfg.States {
		n, ok := kept[state]
		for try := st.ID; !ok; try++ {
			_, inUse := used[try]
			n, ok = try, !inUse
		}
		used[n], t.numbers = st, append(t.numbers, n)
	}
	for n, st := range used {
		st.ID = n
		t.stored.States = append(t.stored.States, st)
	}
	slices.SortFunc(t.stored.States, func(a, b keyedstate.StateConfig) int { return cmp.Compare(a.ID, b.ID) })
}

// nameFiles writes the small files of a donor's tree, and makes the tree's tables visible without reading those tables.
func (t *tree) nameFiles(ctx context.Context, files backend.Files, d *donor, m treeMeta) (err error) {
	for name, content := range m.Files {
		f, err := t.fs.FS.Create(t.fs.root+name, vfs.WriteCategoryUnspecified)
		if err != nil {
			return err
		}
		_, err = f.Write(content)
		if err = errors.Join(err, f.Close()); err != nil {
			return err
		}
	}
	sources := sourcesOf(files)
	for name, h := range d.tables[partPrefix(m.ID)] {
		x := newTable(t.fs.prefix+name, int64(h.Size))
		if h.File == "" {
			x.inline, err = readPart(ctx, files, h)
		} else {
			x.uploaded, x.durable = h, h
			x.file, err = t.fs.store.Name(h, sources)
		}
		if err != nil {
			return err
		}
		if known, ok := d.Tallies[h.Name]; ok {
			x.tallies.Store(&known)
		}
		t.fs.tables[name], t.inLastCut = x, append(t.inLastCut, x)
	}
	return nil
}

// completeLayout sorts the spans, and assigns the key ranges that no donor covered to a neighbouring span or to the first tree.
func (s *State) completeLayout() error {
	if len(s.trees) == 0 {
		t, err := s.addTree()
		if err != nil {
			return err
		}
		t.numbers, t.stored = stateNumbers(&s.cfg), s.cfg
	}
	for state, spans := range s.layout {
		at := groupStart(s.cfg.Start)
		if len(spans) == 0 {
			spans = []span{{from: at, tree: s.trees[0]}}
		}
		slices.SortFunc(spans, func(a, b span) int { return bytes.Compare(a.from, b.from) })
		for i := range spans {
			if bytes.Compare(spans[i].from, at) < 0 {
				return fmt.Errorf("%w: two snapshots have the same key groups of state %d", backend.ErrDamaged, s.cfg.States[state].ID)
			}
			spans[i].from, at = at, spans[i].to
		}
		spans[len(spans)-1].to = groupStart(s.cfg.End)
		s.layout[state] = spans
	}
	return nil
}

// fetchFirst downloads the smallest tables, up to `budget` bytes in total. It also downloads the tables from which corrupt bytes
// were read earlier.
func (s *State) fetchFirst(ctx context.Context, budget int64) error {
	var tables []*table
	for _, t := range s.trees {
		tables = append(tables, t.inLastCut...)
	}
	slices.SortFunc(tables, func(a, b *table) int { return cmp.Compare(a.size, b.size) })
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(s.b.transfers)
	for _, t := range tables {
		budget -= t.size
		if t.file == nil || budget < 0 && !t.file.Suspect() {
			continue
		}
		g.Go(func() error {
			if err := t.file.Fetch(ctx); !errors.Is(err, filestore.ErrNoRoom) {
				return err
			}
			return nil
		})
	}
	return g.Wait()
}

// startTree opens a tree. For a working state it then excises the key ranges in `foreign`, and requests a background download of the remaining
// tables.
func (s *State) startTree(t *tree, foreign []pebble.KeyRange) error {
	err := s.openTree(t)
	if err != nil && t.restored {
		err = fmt.Errorf("%w: %w", backend.ErrDamaged, err)
	}
	if err != nil || s.readOnly {
		return err
	}
	return guarded(s.fail, func() error {
		for _, keys := range foreign {
			if err := t.db.Excise(s.ctx, keys); err != nil {
				return err
			}
		}
		levels, err := t.db.SSTables()
		for _, info := range slices.Concat(levels...) {
			if x := t.fs.known(t.fs.root + tableName(uint64(info.BackingSSTNum))); x != nil && x.file != nil {
				x.file.Want(filestore.Working)
			}
		}
		return err
	})
}
