package reference

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/holdfast-io/holdfast/integration/generated/job"
)

// window has the items from start on and before end. It is complete when the watermark has reached end-1.
type window struct {
	start, end int64
	values     []*kept
	// stale is set while the window may have emitted its result to a function that a new version has changed since.
	stale bool
}

// kept is an item that a window or a join keeps.
type kept struct {
	item
	side int
	// arrival counts the items of the key.
	arrival int64
	matched bool
}

// due returns the watermark at which a window emits its first result.
func (o *operator) due(w *window) int64 { return w.end - 1 + o.delay() }

// delay returns how long the node holds results back. A table keeps only the last result of a window, so in a job with a table each
// window waits until it is given up and emits one result. So it is in a hasty job. A session also waits for an item at its very end.
func (o *operator) delay() int64 {
	var delay int64
	if o.run.job.Table || o.run.job.Hasty {
		delay = o.Lateness
	}
	if o.guardsSessions() {
		delay++
	}
	return delay
}

// lag returns how long the nodes after this one wait for its results. In default time they wait until none can change.
func (o *operator) lag() int64 {
	if o.run.job.Strict || o.run.job.Table || o.run.job.Hasty {
		return o.delay()
	}
	return o.delay() + o.Lateness
}

// guardsSessions reports whether the node has sessions that never touch or overlap. In strict time, and without withdrawals, they may.
func (o *operator) guardsSessions() bool {
	return o.Gap > 0 && !o.run.job.Strict
}

// missesSession reports whether an item is late because it may belong to a session that has expired.
func (o *operator) missesSession(s *state, time int64) bool {
	inside := slices.ContainsFunc(s.windows, func(w *window) bool { return w.start <= time && time <= w.end })
	return time <= s.expiredEnd || o.givenUp(&window{start: time, end: time + o.Gap}) && !inside
}

// givenUp reports whether a window takes no more items. In default time a session waits for the item that may come at its very end.
func (o *operator) givenUp(w *window) bool {
	if o.guardsSessions() {
		return w.end+o.Lateness <= o.watermark
	}
	return w.end-1+o.Lateness <= o.watermark
}

func (o *operator) takeIntoWindows(s *state, it item, side int) {
	s.sum++
	value := &kept{item: it, side: side, arrival: s.sum}
	if o.Count > 0 {
		s.lefts = append(s.lefts, value)
		if s.sum%cmp.Or(o.Slide, o.Count) == 0 {
			o.result(it.key, "#", s.lefts[max(0, s.sum-o.Count):], it.time)
		}
		return
	}
	if o.guardsSessions() && o.missesSession(s, it.time) {
		o.late(it)
		return
	}
	var windows []*window
	if o.Gap > 0 {
		windows = append(windows, o.session(s, it.time))
	} else {
		windows = o.windowsAt(s, it.time)
	}
	// An item between two sliding windows belongs to none. Only strict time calls it late.
	isLate := len(windows) > 0 || o.run.job.Strict && it.time+o.Lateness <= o.watermark
	for _, w := range windows {
		if o.givenUp(w) {
			continue
		}
		isLate = false
		w.values = append(w.values, value)
		w.stale = false
		if !slices.Contains(s.windows, w) {
			s.windows = append(s.windows, w)
		}
		if o.due(w) <= o.watermark {
			o.complete(it.key, w)
		}
	}
	if isLate {
		o.late(it)
	}
}

// windowsAt returns the tumbling, sliding or calendar windows that have a time.
func (o *operator) windowsAt(s *state, time int64) (windows []*window) {
	find := func(start, end int64) *window {
		if i := slices.IndexFunc(s.windows, func(w *window) bool { return w.start == start }); i >= 0 {
			return s.windows[i]
		}
		return &window{start: start, end: end}
	}
	if o.Calendar != "" {
		return []*window{find(o.period(time))}
	}
	slide := cmp.Or(o.Slide, o.Size)
	for start := floorDiv(time-o.Offset, slide)*slide + o.Offset; start+o.Size > time; start -= slide {
		windows = append(windows, find(start, start+o.Size))
	}
	return windows
}

// session returns the session of a time, into which it has merged all sessions that touch it.
func (o *operator) session(s *state, time int64) *window {
	merged := &window{start: time, end: time + o.Gap}
	s.windows = slices.DeleteFunc(s.windows, func(w *window) bool {
		if w.start > time+o.Gap || w.end < time {
			return false
		}
		// An item at the very end of a session joins it, unless strict time has stopped just before that item.
		for _, v := range w.values {
			if later := max(v.time, time); later-min(v.time, time) == o.Gap && !o.guardsSessions() && (o.delayed || o.run.possible[later-1]) {
				o.run.unsuitable = fmt.Sprintf("a session of %s may or may not be closed at %d", o.ID, later)
			}
		}
		if o.run.oneClock && !o.run.job.Table && o.guardsSessions() && o.watermark == w.end-1 {
			o.run.unsuitable = "a test helper shows the revisions of " + o.ID + ", whose session changes in its last millisecond"
		}
		merged.start, merged.end = min(merged.start, w.start), max(merged.end, w.end)
		merged.values = append(merged.values, w.values...)
		return true
	})
	return merged
}

func (o *operator) closeWindows(key string, s *state, before int64) {
	slices.SortFunc(s.windows, func(a, b *window) int { return cmp.Compare(a.end, b.end) })
	for _, w := range s.windows {
		if o.givenUp(w) {
			s.expiredEnd = max(s.expiredEnd, w.end)
		}
		if before < o.due(w) && o.due(w) <= o.watermark {
			o.complete(key, w)
		}
	}
	s.windows = slices.DeleteFunc(s.windows, o.givenUp)
}

func (o *operator) complete(key string, w *window) {
	if w.stale {
		o.run.unsuitable = "a result of " + o.ID + " may pass the old or the new version"
	}
	if o.Kind == job.WindowJoin {
		o.joinWindow(w)
		return
	}
	values := slices.SortedFunc(slices.Values(w.values), func(a, b *kept) int {
		if o.run.job.Strict {
			return cmp.Compare(a.arrival, b.arrival)
		}
		return cmp.Or(cmp.Compare(a.time, b.time), cmp.Compare(a.arrival, b.arrival))
	})
	o.result(key, fmt.Sprint(w.start, "..", w.end), values, w.end-1)
}

func (o *operator) result(key, tag string, values []*kept, time int64) {
	var numbers []int64
	var sum, squares, hash int64
	for _, v := range values {
		numbers, sum, squares, hash = append(numbers, v.n), sum+v.n, squares+v.n*v.n%1000, (hash*31+v.n)%1000003
	}
	if o.Aggregate == "top" {
		slices.Sort(numbers)
		for rank := 1; rank <= min(job.Ranks, len(numbers)); rank++ {
			o.emit(item{key, fmt.Sprint(tag, "#", rank), numbers[len(numbers)-rank], time})
		}
		return
	}
	var odd int64
	for _, n := range numbers {
		odd += n % 2 * n
	}
	count := int64(len(values))
	n := map[string]int64{
		"count": count, "sum": sum, "min": slices.Min(numbers), "max": slices.Max(numbers), "reduce": sum, "kept": sum,
		"own": squares + count, "named": sum*7 + count, "ordered": hash, "nullable": cmp.Or(odd, 998),
	}[o.Aggregate]
	if !o.fails(n) {
		o.emit(item{key, tag, n, time})
	}
}
