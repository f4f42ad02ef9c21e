package timers

import (
	"cmp"
	"slices"
	"strings"

	"github.com/holdfast-io/holdfast/internal/keysort"
)

// `timer` represents a timer and its key group, or the deletion of a timer.
type timer struct {
	key   string
	group uint32
	gone  bool
}

func compare(a, b *timer) int {
	if c := strings.Compare(a.key, b.key); c != 0 {
		return c
	}
	return cmp.Compare(a.group, b.group)
}

// `runs` holds timers in sorted runs. Changes are collected, sorted at the next query, and merged with older runs of similar size.
// Memory is thus accessed sequentially, whereas a tree would miss the processor's cache several times for each timer.
type runs struct {
	// `sorted` holds the runs, oldest first. A timer appears at most once in each run. The newest run that contains a timer decides
	// whether the timer exists.
	sorted [][]timer
	fresh  []timer
	room   keysort.Room
}

// len counts all entries, including deletions and the timers that those deletions remove.
func (r *runs) len() int {
	n := len(r.fresh)
	for _, run := range r.sorted {
		n += len(run)
	}
	return n
}

// `sort` turns the fresh changes into a run. If the flag `all` is set, it merges everything into one run without deletions.
func (r *runs) sort(all bool) {
	if fresh := r.fresh; len(fresh) > 0 {
		order := keysort.Order(&r.room, len(fresh), func(i uint32) string { return fresh[i].key },
			func(i, j uint32) int { return cmp.Compare(fresh[i].group, fresh[j].group) })
		run := make([]timer, len(fresh))
		for i, p := range order {
			run[i] = fresh[p.Index]
		}
		pack(run)
		clear(fresh)
		r.sorted, r.fresh = append(r.sorted, newest(run, len(r.sorted) == 0)), fresh[:0]
	}
	for n := len(r.sorted); n > 1 && (all || len(r.sorted[n-2]) <= 2*len(r.sorted[n-1])); n-- {
		r.sorted[n-2] = merge(r.sorted[n-2], r.sorted[n-1], n == 2)
		r.sorted = slices.Delete(r.sorted, n-1, n)
	}
}

// `pack` copies the keys of `run`, so that the keys are adjacent in memory and do not keep other allocations alive.
func pack(run []timer) {
	size := 0
	for i := range run {
		size += len(run[i].key)
	}
	var keys strings.Builder
	keys.Grow(size)
	for i := range run {
		keys.WriteString(run[i].key)
	}
	all := keys.String()
	for i := range run {
		n := len(run[i].key)
		run[i].key, all = all[:n], all[n:]
	}
}

// `newest` keeps only the last change of each timer in `run`. If `oldest` is set, it also drops deletions, because there is no
// older run that a deletion could apply to.
func newest(run []timer, oldest bool) []timer {
	out := run[:0]
	for i := range run {
		if (i+1 == len(run) || compare(&run[i], &run[i+1]) != 0) && (!oldest || !run[i].gone) {
			out = append(out, run[i])
		}
	}
	return out
}

func merge(older, newer []timer, oldest bool) []timer {
	out := make([]timer, 0, len(older)+len(newer))
	for c := (cursor{older, newer}); ; {
		t := c.next()
		if t == nil {
			pack(out)
			return out
		}
		if !oldest || !t.gone {
			out = append(out, *t)
		}
	}
}

// cursor holds the unread remainder of each run.
type cursor [][]timer

// `after` returns a cursor at the first timer whose key is greater than `key`.
func (r *runs) after(key string) cursor {
	r.sort(false)
	c := slices.Clone(r.sorted)
	for i, run := range c {
		c[i] = run[above(run, key):]
	}
	return c
}

// `above` returns the index of the first timer in `run` whose key is greater than `key`.
func above(run []timer, key string) int {
	at, _ := slices.BinarySearchFunc(run, key, func(t timer, key string) int { return cmp.Or(strings.Compare(t.key, key), -1) })
	return at
}

// `next` returns the newest change of the next timer, or nil at the end.
func (c cursor) next() (first *timer) {
	var have uint64 // bit mask of the runs that begin with this timer; each run is more than twice as long as the next
	for i, run := range c {
		if len(run) == 0 {
			continue
		}
		order := -1
		if first != nil {
			order = compare(&run[0], first)
		}
		if order < 0 {
			have = 0
		}
		if order <= 0 {
			first, have = &run[0], have|1<<i
		}
	}
	for i := range c {
		if have&(1<<i) != 0 {
			c[i] = c[i][1:]
		}
	}
	return first
}

// dropGone forgets the deleted timers that precede the first live timer, so that queries do not have to skip them.
func (r *runs) dropGone() {
	for c := r.after(""); ; copy(r.sorted, c) {
		if t := c.next(); t == nil || !t.gone {
			return
		}
	}
}
