package rocksdb

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2"
)

// scheduler lets a tree run as many compactions as Pebble wants, unless they are postponed. It implements pebble.CompactionScheduler,
// and is the pebble.CompactionGrantHandle of each compaction.
type scheduler struct {
	db pebble.DBForCompaction
	// `until` is the end of the postponement, or nil.
	until   atomic.Pointer[time.Time]
	running atomic.Int64
	wake    chan struct{}
	stop    context.CancelFunc
	granter sync.WaitGroup
}

// Register starts the goroutine that runs the compactions which had to wait.
func (s *scheduler) Register(_ int, db pebble.DBForCompaction) {
	ctx, stop := context.WithCancel(context.Background())
	s.db = db
	s.stop = stop
	s.granter.Go(func() {
		for ticks := time.Tick(time.Second); ; s.grant() {
			select {
			case <-ticks:
			case <-s.wake:
			case <-ctx.Done():
				return
			}
		}
	})
}

// Unregister ends that goroutine.
func (s *scheduler) Unregister() {
	s.stop()
	s.granter.Wait()
}

func (s *scheduler) grant() {
	for s.reserve() {
		if waits, _ := s.db.GetWaitingCompaction(); !waits || !s.db.Schedule(s) {
			s.running.Add(-1)
			return
		}
	}
}

// reserve counts one more compaction if it may run.
func (s *scheduler) reserve() bool {
	if until := s.until.Load(); until != nil && time.Now().Before(*until) {
		return false
	}
	running := s.running.Load()
	return running < int64(s.db.GetAllowedWithoutPermission()) && s.running.CompareAndSwap(running, running+1)
}

// TrySchedule says whether a compaction may start at once.
func (s *scheduler) TrySchedule() (bool, pebble.CompactionGrantHandle) { return s.reserve(), s }

// UpdateGetAllowedWithoutPermission wakes the goroutine.
func (s *scheduler) UpdateGetAllowedWithoutPermission() {
	select {
	case s.wake <- struct{}{}:
	default:
	}
}

// Done notes the end of a compaction.
func (s *scheduler) Done() {
	s.running.Add(-1)
	s.UpdateGetAllowedWithoutPermission()
}

func (*scheduler) Started()                                          {}
func (*scheduler) MeasureCPU(pebble.CompactionGoroutineKind)         {}
func (*scheduler) CumulativeStats(pebble.CompactionGrantHandleStats) {}
