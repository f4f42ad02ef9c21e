package workingcopy

import (
	"cmp"
	"container/heap"
	"fmt"
	"strings"

	"github.com/holdfast-io/holdfast/internal/keysort"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// timerChange sets or deletes a timer.
type timerChange struct {
	raw    string
	time   int64 // in the log only: a copy of the time in raw, which is quicker to scan
	number int   // ofHost for a timer that came from the host
	group  uint32
	set    bool
	// `void` is set if the timer was due before the change was flushed. `repeats` is set if, in a run, this change also represents
	// older changes of the same timer.
	void, repeats bool
}

const ofHost = -1

func (c *timerChange) timer() Timer { return Timer{c.group, c.raw} }

// A timerRun holds changes to due timers, in firing order. Each timer appears only once.
type timerRun struct {
	left []timerChange
	// `known` is the number of those timers that Upcoming has already returned.
	known int
}

// fewTimers is the number of timers below which prefetching their state is not worthwhile.
const fewTimers = 16

// newTimerRun returns a run with the newest change of each timer. The changes must be sorted by number. The timers' bytes are
// copied, so that the timers are in order in memory too.
func (s *Store) newTimerRun(changes []timerChange) *timerRun {
	order := keysort.Order(&s.timerOrder, len(changes), func(i uint32) string { return changes[i].raw },
		func(i, j uint32) int { return cmp.Compare(changes[i].group, changes[j].group) })
	sorted, size := make([]timerChange, len(changes)), 0
	for i, p := range order {
		sorted[i] = changes[p.Index]
		size += len(sorted[i].raw)
	}
	var bytes strings.Builder
	bytes.Grow(size)
	for i := range sorted {
		bytes.WriteString(sorted[i].raw)
	}
	run, all := &timerRun{left: sorted[:0]}, bytes.String()
	for _, c := range sorted {
		c.raw, all = all[:len(c.raw)], all[len(c.raw):]
		if last := len(run.left) - 1; last >= 0 && run.left[last].timer() == c.timer() {
			run.left, c.repeats = run.left[:last], true
		}
		run.left = append(run.left, c)
	}
	if len(run.left) <= fewTimers {
		run.known = fewTimers
	}
	return run
}

// readTimers decodes an answer from the host.
func readTimers(a *holdfastv1.Timers, coPartitioned bool) ([]timerChange, error) {
	if a == nil {
		return nil, fmt.Errorf("%w: no timers", ErrMalformed)
	}
	all, groups := string(a.GetTimers()), a.GetKeyGroups()
	if coPartitioned && len(groups) != len(a.GetLengths()) {
		return nil, fmt.Errorf("%w: the answer has timers, but not their key groups", ErrMalformed)
	}
	page := make([]timerChange, len(a.GetLengths()))
	for i, n := range a.GetLengths() {
		if int(n) > len(all) {
			return nil, fmt.Errorf("%w: the timer data has fewer bytes than its length fields declare", ErrMalformed)
		}
		if _, ok := readTimer(0, all[:n]); !ok {
			return nil, fmt.Errorf("%w: a key in the timer data is not a valid timer", ErrMalformed)
		}
		page[i], all = timerChange{raw: all[:n], number: ofHost, set: true}, all[n:]
		if coPartitioned {
			page[i].group = groups[i]
		}
	}
	return page, nil
}

// timerRuns is a heap of non-empty runs. The run with the earliest timer is at index 0.
type timerRuns []*timerRun

func (h *timerRuns) add(run *timerRun) {
	if len(run.left) > 0 {
		heap.Push(h, run)
	}
}

// `pop` removes the earliest timer from all runs, and returns that timer's newest change. The result `alone` is true if the timer
// had no other change.
func (h *timerRuns) pop() (newest timerChange, alone bool) {
	newest = h.next()
	alone = !newest.repeats
	for len(*h) > 0 && (*h)[0].left[0].timer() == newest.timer() {
		if c := h.next(); c.number > newest.number {
			newest = c
		}
		alone = false
	}
	return newest, alone
}

func (h *timerRuns) next() timerChange {
	run := (*h)[0]
	c := run.left[0]
	run.left, run.known = run.left[1:], run.known-1
	switch {
	case len(run.left) == 0:
		run.left = nil
		heap.Pop(h)
	case len(*h) > 1:
		heap.Fix(h, 0)
	}
	return c
}

func (h timerRuns) Len() int           { return len(h) }
func (h timerRuns) Less(i, j int) bool { return h[i].left[0].timer().compare(h[j].left[0].timer()) < 0 }
func (h timerRuns) Swap(i, j int)      { h[i], h[j] = h[j], h[i] }
func (h *timerRuns) Push(x any)        { *h = append(*h, x.(*timerRun)) }
func (h *timerRuns) Pop() any {
	last := len(*h) - 1
	run := (*h)[last]
	(*h)[last], *h = nil, (*h)[:last]
	return run
}
