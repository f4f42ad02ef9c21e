package rocksdb

import (
	"errors"
	"sync"
	"sync/atomic"
	"time"
)

// sweeper repeatedly walks through the states with a TTL, and removes expired entries. Each batch advances the walk, and a timer
// advances the walk while batches are rare.
type sweeper struct {
	states []int    // indexes in cfg.States of the states with a TTL
	state  int      // index in states
	at     position // the next key of that state

	// dueMs is the time of the next timer-driven step. `busy` is set if a batch has arrived since the last such step.
	dueMs int64
	busy  bool
	// `seen` and `freed` count the bytes that this round has examined and removed in the current state.
	seen, freed int64

	compacting  atomic.Bool
	compactions sync.WaitGroup
}

const (
	// sweepPerBatch and sweepPerOp are how many entries the walk examines for each batch and for each operation in the batch.
	sweepPerBatch = 64
	sweepPerOp    = 1
	// sweepSlice is the number of entries that a sweep step examines when it runs between batches, on its own.
	sweepSlice = 1 << 12
	// longestRest is the maximum pause between two rounds of removing expired entries.
	longestRest = 6 * time.Hour
	// compactBytes is the minimum number of bytes that a round must free in an idle state to trigger a compaction.
	compactBytes = 1 << 20
)

// sweepAfter continues removing expired entries after a batch of `ops` operations.
func (s *State) sweepAfter(ops int, nowMs int64) error {
	if len(s.sweeper.states) == 0 || nowMs == 0 {
		return nil
	}
	s.sweeper.busy = true
	return s.sweep(sweepPerBatch+sweepPerOp*ops, nowMs)
}

// sweepByClock continues removing expired entries if a round is due. It returns true if the state is idle and the round is
// unfinished. It must not be called while a cut is open.
func (s *State) sweepByClock(nowMs int64) (more bool) {
	w := &s.sweeper
	if w.dueMs == 0 {
		s.rest(nowMs)
	}
	more = len(w.states) > 0 && nowMs >= w.dueMs && !w.compacting.Load() && s.sweep(sweepSlice, nowMs) == nil && !w.busy
	w.busy = false
	return more
}

// `rest` schedules the next round to start after a quarter of the shortest TTL.
func (s *State) rest(nowMs int64) {
	pause := longestRest.Milliseconds()
	for _, i := range s.sweeper.states {
		pause = min(pause, s.cfg.States[i].TTLMs/4)
	}
	s.sweeper.dueMs = nowMs + max(pause, time.Second.Milliseconds())
}

// sweep continues the search for expired entries. It examines at most n entries, and removes the expired ones.
func (s *State) sweep(n int, nowMs int64) (err error) {
	w := &s.sweeper
	state := w.states[w.state]
	if w.at, err = s.expire(state, w.at, n, nowMs); err != nil || w.at != nil {
		return err
	}
	if !w.busy && w.freed >= max(compactBytes, w.seen/4) {
		s.compact(state)
	}
	w.seen, w.freed, w.state = 0, 0, (w.state+1)%len(w.states)
	if w.state == 0 {
		s.rest(nowMs)
	}
	return nil
}

// compact frees the disk space of a state's deleted entries in the background. Pebble would wait for more writes to do that.
func (s *State) compact(state int) {
	w, spans := &s.sweeper, s.layout[state]
	w.compacting.Store(true)
	w.compactions.Go(func() {
		defer w.compacting.Store(false)
		for _, x := range spans {
			keys := x.bounds(state)
			_ = s.do("compact", func() error { return x.tree.db.Compact(s.ctx, keys.LowerBound, keys.UpperBound, true) }) // the next call reports it
		}
	})
}

// `expire` examines at most n entries of a state and removes the expired ones. It returns the position at which to continue, or nil
// at the end of the state.
func (s *State) expire(state int, from position, n int, nowMs int64) (next position, err error) {
	st := &s.cfg.States[state]
	err = s.do("sweep", func() (err error) {
		s.resetBatches()
		c := s.layout.from(state, from)
		for ; err == nil && c.next(); n-- {
			if n == 0 {
				next = c.position()
				break
			}
			was, is := held{value: c.value, found: c.found}, held{}
			if was.found {
				is.value, is.found = st.Live(nil, was.value, nowMs)
			}
			size := was.bytes(len(c.userKey()))
			freed := size - is.bytes(len(c.userKey()))
			s.sweeper.seen += size
			if freed > 0 || !is.found {
				s.sweeper.freed += freed
				s.sizes[state].bytes -= freed
				err = s.set(c.tree, c.key, is.value, is.found)
			}
		}
		return errors.Join(err, c.close())
	})
	if err != nil {
		return nil, err
	}
	return next, s.commit()
}

// sweepAll removes everything that has expired from a state.
func (s *State) sweepAll(state int, nowMs int64) (err error) {
	for at := (position{}); at != nil && err == nil; {
		at, err = s.expire(state, at, sweepSlice, nowMs)
	}
	return err
}
