package rocksdb

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/holdfast-io/holdfast/stateserver/backend"
)

// `capture` is a cut whose tables are being collected.
type capture struct {
	checkpoint uint64
	trees      []treeCut
	layout     layout
	meta       meta

	done   chan struct{} // closed when the fields below are set
	tables []*table      // each with a reference
	bytes  int64         // the size of all states at the cut
	err    error
}

// treeCut is the cut of one tree.
type treeCut struct {
	*tree
	lastSeq uint64 // the sequence number of the last change in the cut
	flushed <-chan struct{}
}

// Cut implements backend.State. It only switches to new memtables, and the old ones are flushed in the background. Until that flush
// is done, the new memtables must not fill up (see commit). The tables then hold exactly the state at the cut.
func (s *State) Cut(checkpoint uint64) (backend.Snapshot, error) {
	s.settle()
	c := &capture{checkpoint: checkpoint, layout: s.layout, meta: s.describe(), done: make(chan struct{})}
	s.early.calm.Store(!slices.ContainsFunc(s.trees, func(t *tree) bool { return t.room.sinceCut > t.room.most }))
	err := s.do("cut", func() error {
		for _, t := range s.trees {
			// This marker changes no data, so it gets the sequence number of the next change.
			t.batch.Reset()
			if err := errors.Join(t.batch.LogData([]byte{0}, nil), t.batch.Commit(pebble.NoSync)); err != nil {
				return err
			}
			flushed, err := t.db.AsyncFlush()
			if err != nil {
				return err
			}
			c.trees, t.room.sinceCut = append(c.trees, treeCut{t, uint64(t.batch.SeqNum()) - 1, flushed}), 0
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	s.taking = c
	go func() {
		defer close(c.done)
		if err := guarded(s.fail, func() error { return s.capture(c) }); err != nil {
			c.err = fmt.Errorf("take checkpoint %d of state %s: %w", c.checkpoint, s.name, err)
		}
	}()
	return &snapshot{s: s, c: c}, nil
}

// describe returns the part of a snapshot's description that does not depend on the snapshot's files.
func (s *State) describe() meta {
	m := meta{Space: s.cfg, Spans: make([][]spanMeta, len(s.layout)), Tallies: map[string]tallies{}}
	for state, spans := range s.layout {
		for _, x := range spans {
			m.Spans[state] = append(m.Spans[state], spanMeta{x.from, x.to, x.tree.id})
		}
		if !s.mayHaveRows[state] {
			m.WithoutRows = append(m.WithoutRows, s.cfg.States[state].ID)
		}
	}
	return m
}

// `capture` waits for the flushes, and then collects and measures the tables.
func (s *State) capture(c *capture) error {
	for _, t := range c.trees {
		if err := s.await(t.flushed); err != nil {
			return err
		}
		if err := c.add(t, filepath.Join(s.dir, "cut")); err != nil {
			return err
		}
	}
	if err := s.measureCut(c); err != nil {
		return err
	}
	for _, t := range c.tables {
		if known := t.tallies.Load(); known != nil {
			c.meta.Tallies[t.part] = *known
		}
	}
	return s.alive()
}

// cutSize is the size of all states at a cut. `of` names the spans, changes and tables from which the size follows.
type cutSize struct {
	of    string
	bytes int64
	// keptUntil is the time until which later cuts report the same size, because it was costly to measure.
	keptUntil time.Time
}

// costlySizeKept is how long a size that was costly to measure stands for later cuts.
const costlySizeKept = 10 * time.Second

// A state of more than largeStateBytes that has few changes keeps its size for largeSizeKept.
const largeStateBytes, largeSizeKept = 256 << 20, 30 * time.Second

// measureCut sets the size of a cut. That reads thousands of entries, so a state that has not changed keeps its size.
func (s *State) measureCut(c *capture) error {
	of := fmt.Append(nil, c.meta.Spans)
	for _, t := range c.trees {
		of = fmt.Appendln(of, t.id, t.lastSeq)
	}
	for _, t := range c.tables {
		of = fmt.Appendln(of, t.part)
	}
	if string(of) == s.lastSize.of || time.Now().Before(s.lastSize.keptUntil) {
		c.bytes = s.lastSize.bytes
		return nil
	}
	measured := cutSize{of: string(of)}
	for state := range c.layout {
		size, err := c.layout.measureTables(state)
		if err != nil {
			return err
		}
		measured.bytes += size.bytes
		if size.costly || s.fewChanges && size.bytes > 1<<20 {
			measured.keptUntil = time.Now().Add(costlySizeKept)
		}
	}
	if s.fewChanges && measured.bytes > largeStateBytes {
		measured.keptUntil = time.Now().Add(largeSizeKept)
	}
	c.bytes, s.lastSize = measured.bytes, measured
	return nil
}

// `add` takes a Pebble checkpoint of a tree, using a temporary directory.
func (c *capture) add(t treeCut, dir string) (err error) {
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	err = t.db.Checkpoint(dir)
	tables := t.fs.takeLinked()
	c.tables = append(c.tables, tables...)
	if err != nil {
		return err
	}
	inCut := make(map[string]bool, len(tables))
	for _, x := range tables {
		inCut[x.part] = true
	}
	for _, x := range t.inLastCut {
		x.obsolete.Store(!inCut[x.part])
	}
	t.inLastCut = tables
	files, err := readSmallFiles(dir)
	c.meta.Trees = append(c.meta.Trees, treeMeta{t.id, t.numbers, files})
	return errors.Join(err, t.nothingLater(inCut))
}

// readSmallFiles reads the files of a Pebble checkpoint. It skips write-ahead logs, which Pebble creates even when logging is
// disabled.
func readSmallFiles(dir string) (map[string][]byte, error) {
	found, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	files := map[string][]byte{}
	for _, f := range found {
		switch name := f.Name(); {
		case smallRE.MatchString(name):
			if files[name], err = os.ReadFile(filepath.Join(dir, name)); err != nil {
				return nil, err
			}
		case filepath.Ext(name) != ".log":
			return nil, fmt.Errorf("unknown file %s in a Pebble checkpoint", name)
		}
	}
	return files, nil
}

// flushPoll is how often a waiting cut checks whether the state was lost.
const flushPoll = 50 * time.Millisecond

// await waits for a flush, which a lost state may never finish.
func (s *State) await(flushed <-chan struct{}) error {
	look := time.NewTicker(flushPoll)
	defer look.Stop()
	for {
		select {
		case <-flushed:
			return s.alive()
		case <-look.C:
			if err := s.alive(); err != nil {
				return err
			}
		}
	}
}

// nothingLater checks that no table of a cut contains a change that was made after the cut.
func (t treeCut) nothingLater(inCut map[string]bool) error {
	levels, err := t.db.SSTables()
	for _, level := range levels {
		for i := range level {
			x := &level[i]
			if uint64(x.LargestSeqNum) <= t.lastSeq {
				continue
			}
			if part := t.fs.prefix + tableName(uint64(x.BackingSSTNum)); inCut[part] {
				return fmt.Errorf("%s has a change with the sequence number %d, but the checkpoint ends at the sequence number %d", part, x.LargestSeqNum, t.lastSeq)
			}
		}
	}
	return err
}

// cutIsOpen reports whether the newest cut is still being captured.
func (s *State) cutIsOpen() bool {
	if s.taking != nil {
		select {
		case <-s.taking.done:
			s.taking = nil
		default:
		}
	}
	return s.taking != nil
}

// `settle` waits until the newest cut has been captured.
func (s *State) settle() {
	if s.taking != nil {
		<-s.taking.done
		s.taking = nil
	}
}

// tableName returns the file name of the table with number n.
func tableName(n uint64) string { return fmt.Sprintf("%06d.sst", n) }
