package stateserver

import (
	"context"
	runtimemetrics "runtime/metrics"
	"sync/atomic"
	"time"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/coordinator/driver"
	"github.com/holdfast-io/holdfast/internal/budget"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/raftstore/keyed"
	"github.com/holdfast-io/holdfast/stateserver/failure"
)

const (
	// memoryEvery is the minimum interval for measuring the state in the log. Measuring takes at most 1/measureShare of the time.
	memoryEvery, measureShare = 100 * time.Millisecond, 200
	// After steadyAfter without a change of the log or the accounts, memory is measured only once a second.
	steadyAfter = 3 * time.Second
	// suspendWait is the timeout of the proposal that suspends a job.
	suspendWait = 10 * time.Second
)

// memoryWatch keeps a node within its memory budget: it accounts for the state in the log, warns when the budget is nearly used up,
// and suspends the jobs that do not fit. Other users of memory keep their own accounts.
type memoryWatch struct {
	// inLog holds an account for each job on the memory backend. The accounts are current as of the log index `measured`.
	inLog    map[string]*budget.Account
	measured uint64
	// `warning` is set while the budget is nearly used up.
	warning atomic.Pointer[internalv1.MemoryWarning]
	// `seenIndex` and `seenBytes` have been the log index and the sum of all accounts since `changed`.
	seenIndex uint64
	seenBytes int64
	changed   time.Time
}

func (w *memoryWatch) isSteady(now time.Time, needed int64) bool {
	if w.measured != w.seenIndex || needed != w.seenBytes {
		w.seenIndex, w.seenBytes, w.changed = w.measured, needed, now
	}
	return now.Sub(w.changed) >= steadyAfter && w.warning.Load() == nil
}

// watchMemory keeps this node within its memory budget until ctx ends.
func (s *Server) watchMemory(ctx context.Context) {
	if s.cfg.Memory == nil {
		return
	}
	s.memory.inLog = map[string]*budget.Account{}
	events, stop := s.node.Watch("")
	defer stop()
	for {
		began := time.Now()
		s.measureLog()
		pause := min(max(memoryEvery, measureShare*time.Since(began)), time.Second)
		s.warnOfMemory()
		if isHeapOverfull(s.cfg.Memory.Limit()) { // the sizes of a query's rows are only estimates
			s.cfg.Memory.StopLargest(budget.Queries)
		}
		for _, e := range s.cfg.Memory.Excesses() {
			s.suspend(ctx, e)
		}
		var woken <-chan struct{}
		if s.memory.isSteady(began, s.cfg.Memory.Needed()) {
			pause, woken = time.Second, events
		}
		select {
		case <-time.After(pause):
		case <-woken:
		case <-s.cfg.Memory.Found():
		case <-ctx.Done():
			return
		}
	}
}

// isHeapOverfull reports whether the last collection has left more than the heap's limit, and far more than the budget.
func isHeapOverfull(budgetBytes int64) bool {
	heap := []runtimemetrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/gc/gomemlimit:bytes"}}
	runtimemetrics.Read(heap)
	return heap[0].Value.Uint64() > max(heap[1].Value.Uint64(), uint64(budgetBytes)/2*3)
}

// measureLog updates the memory accounts for the state that is kept in the log.
func (s *Server) measureLog() {
	w, applied := &s.memory, s.node.AppliedIndex()
	if applied == w.measured {
		return
	}
	w.measured = applied
	bytes, runs := map[string]int64{}, map[string]bool{}
	s.node.Read(func(view *coordinator.View, k *keyed.Store) {
		for job, subtasks := range view.JobsInLog() {
			if n := k.MemoryOf(subtasks); n > 0 {
				bytes[job], runs[job] = n, view.Runs(job)
			}
		}
	})
	for job, account := range w.inLog {
		if bytes[job] == 0 {
			account.Close()
			delete(w.inLog, job)
		}
	}
	for job := range bytes {
		if w.inLog[job] == nil {
			w.inLog[job] = s.cfg.Memory.OpenKept(job, budget.LogState)
		}
		w.inLog[job].SetRunning(runs[job])
	}
	for job, n := range bytes { // set the sizes only now that the budget knows which jobs are running
		w.inLog[job].Set(n)
	}
}

// warnOfMemory warns when the budget is nearly used up, naming the job that uses the most memory. It logs the warning once, and
// reports the warning to the leader for `holdfast describe`.
func (s *Server) warnOfMemory() {
	b := s.cfg.Memory
	if !b.Tight() {
		s.memory.warning.Store(nil)
		return
	}
	job, bytes := b.Largest()
	w := &internalv1.MemoryWarning{JobId: job, Used: uint64(b.Needed()), Limit: uint64(b.Limit())}
	if was := s.memory.warning.Swap(w); was == nil {
		s.log.Warn("the memory budget of this node is nearly used up; when it is exceeded, the job that holds most is suspended",
			"job", job, "job_name", s.jobName(job), "job_bytes", bytes, "used_bytes", w.Used, "budget_bytes", w.Limit)
	}
}

func (s *Server) jobName(id string) (name string) {
	s.node.Read(func(view *coordinator.View, _ *keyed.Store) { name, _ = view.NameOf(id) })
	return name
}

// suspend suspends a job that exceeds the memory budget. It retries until the job no longer runs, because the attempt named in the
// command may end before the command is applied.
func (s *Server) suspend(ctx context.Context, e *budget.Excess) {
	s.log.Warn("a job does not fit into the memory budget of this node and is suspended",
		"job", e.Job, "job_name", s.jobName(e.Job), "use", e.Use, "job_bytes", e.Bytes, "budget_bytes", e.Limit)
	for ctx.Err() == nil {
		var c *internalv1.Command
		s.node.Read(func(view *coordinator.View, _ *keyed.Store) {
			c = driver.Suspension(view, e.Job, failure.NoMemory(e), s.node.Now().UnixMilli())
		})
		if c == nil || s.proposeSuspension(ctx, c) {
			break
		}
		select {
		case <-time.After(memoryEvery):
		case <-ctx.Done():
		}
	}
	s.memory.inLog[e.Job].SetRunning(false) // so that the budget considers the job afresh if it runs again
}

func (s *Server) proposeSuspension(ctx context.Context, c *internalv1.Command) (applied bool) {
	ctx, cancel := context.WithTimeout(ctx, suspendWait)
	defer cancel()
	_, index, e := s.node.Do(ctx, c)
	if e != nil && e.Reason != holdfastv1.ErrorReason_ERROR_REASON_FENCED && ctx.Err() == nil {
		s.log.Warn("the job could not be suspended yet", "err", e.Message)
	}
	return e == nil && s.node.WaitApplied(ctx, index) == nil
}
