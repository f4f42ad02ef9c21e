package rocksdb

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/sstable"

	"github.com/holdfast-io/holdfast/keyedstate"
)

const (
	// A tree is being loaded while it gets a quarter of a memtable within each loadingPause, and loadBytesPerRead for each key that is read.
	loadingPause, loadBytesPerRead = 4 * time.Second, 256
	// Writes come in bursts, so up to creditMemTables memtables of earlier writes make up for later reads.
	creditMemTables = 4
	// Compactions begin in any case once level 0 has deepLevel overlapping flushes.
	deepLevel = 64
	// stripes is the number of ranges of key groups into which a load divides each state that it fills.
	stripes = 4
)

// loading postpones the compactions of a tree that is written much and hardly read. They would only speed up reads, and would copy the
// same data again for each level. Once they have begun, they continue until none is due, so that one load does not keep the garbage of another.
type loading struct {
	scheduler
	life *life
	// firstGroup and groups describe the subtask's key groups.
	firstGroup, groups uint32
	// `written` counts bytes and `read` keys, since the time `since`.
	written, read uint64
	since         time.Time
	// `credit` is how many bytes the current load has written beyond what its reads require.
	credit int64
	// writtenTo counts bytes by the number of their state, since the current load began.
	writtenTo map[uint32]uint64
	last      atomic.Pointer[load]
}

// A load lasts until its end, whether or not its compactions wait.
type load struct {
	end time.Time
	// `filled` has the numbers of the states that get much of the load, in order.
	filled []uint32
}

func newLoading(cfg *keyedstate.SpaceConfig, l *life) *loading {
	return &loading{
		scheduler:  scheduler{wake: make(chan struct{}, 1)},
		life:       l,
		firstGroup: cfg.Start,
		groups:     cfg.End - cfg.Start,
		since:      time.Now(),
		writtenTo:  map[uint32]uint64{},
	}
}

// configure makes a tree follow its loads.
func (l *loading) configure(o *pebble.Options) {
	o.Experimental.CompactionScheduler = l
	o.Experimental.SpanPolicyFunc = func(first []byte) (pebble.SpanPolicy, []byte, error) {
		return pebble.SpanPolicy{}, l.tableEnd(first), nil
	}
	o.L0StopWritesThreshold += deepLevel
	o.Levels[1].Compression = o.Levels[0].Compression // the lower levels take it from there
	o.Levels[0].Compression = l.compression
}

// current returns the load, or nil if there is none.
func (l *loading) current() *load {
	if last := l.last.Load(); last != nil && time.Now().Before(last.end) {
		return last
	}
	return nil
}

// compression returns the compression for level 0. During a load there is none, because compactions will rewrite or drop those tables.
// That pays only if checkpoints link the tables: a copy costs more than the compression.
func (l *loading) compression() *sstable.CompressionProfile {
	if l.current() != nil && l.life.linked.Load() {
		return sstable.NoCompression
	}
	return sstable.SnappyCompression
}

// tableEnd returns the key before which a table must end, or nil. During a load, no table crosses the bounds of a stripe. One compaction
// can then take all flushes of a stripe, so it drops what the load has deleted again. Otherwise it would reach its size limit with the
// oldest flushes of all states, and copy their rows through the levels, ahead of the deletions.
func (l *loading) tableEnd(first []byte) []byte {
	current := l.current()
	state, group, _, valid := splitKey(first)
	if current == nil || !valid {
		return nil
	}
	next, isFilled := slices.BinarySearch(current.filled, state)
	if next == len(current.filled) {
		return nil
	}
	if !isFilled {
		return appendKey(nil, current.filled[next], 0, nil)
	}
	for stripe := uint32(1); stripe < stripes; stripe++ {
		if end := l.firstGroup + l.groups*stripe/stripes; group < end {
			return appendKey(nil, state, end, nil)
		}
	}
	return appendKey(nil, state+1, 0, nil)
}

// noteSections counts the bytes that the checked sections write to each state.
func (s *State) noteSections(sections []keyedstate.Section) {
	for _, t := range s.trees {
		if t.loading == nil {
			continue
		}
		for i := range sections {
			t.loading.writtenTo[t.numbers[s.check.StateOf(i)]] += uint64(len(sections[i].Values))
		}
	}
}

// noteUse counts written bytes and keys that were read, and now and then decides whether the tree is being loaded.
func (t *tree) noteUse(written, read uint64) {
	l := t.loading
	if l == nil {
		return
	}
	l.written += written
	l.read += read
	if max(l.written, l.read*loadBytesPerRead) < t.room.most/4 {
		return
	}
	var next *load
	var until *time.Time
	l.credit = min(l.credit+int64(l.written)-int64(l.read*loadBytesPerRead), int64(creditMemTables*t.room.most))
	if l.credit > 0 && time.Since(l.since) < loadingPause {
		next = &load{end: time.Now().Add(loadingPause), filled: l.statesWith(t.room.most / 32)}
	} else {
		l.credit = 0
		clear(l.writtenTo)
	}
	if next != nil && l.running.Load() == 0 && t.db.Metrics().Levels[0].Sublevels < deepLevel {
		until = &next.end
	}
	l.last.Store(next)
	l.until.Store(until)
	l.written = 0
	l.read = 0
	l.since = time.Now()
}

// statesWith returns the numbers of the states to which the load has written at least that many bytes, in order.
func (l *loading) statesWith(bytes uint64) (numbers []uint32) {
	for number, written := range l.writtenTo {
		if written >= bytes {
			numbers = append(numbers, number)
		}
	}
	slices.Sort(numbers)
	return numbers
}
