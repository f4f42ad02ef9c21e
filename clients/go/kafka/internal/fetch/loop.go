package fetch

import (
	"cmp"
	"slices"
	"time"
)

const (
	// heldAnswers is how many answers of one partition may wait for Poll.
	heldAnswers = 2
	// shortWait is how long a broker waits if partitions that it leads are left out: they may
	// have room in the next moment, and it answers one request after the other.
	shortWait = 5 * time.Millisecond
	// firstPause and longestPause are between tries of a partition that has an error.
	firstPause, longestPause = 20 * time.Millisecond, time.Second
)

// run asks every broker for what it has, one request of each at a time.
func (r *Reader) run() {
	answers, busy := make(chan *question), map[int32]bool{}
	defer func() {
		for range busy {
			<-answers
		}
	}()
	again := time.NewTimer(0)
	defer again.Stop()
	for {
		r.mu.Lock()
		due, wait := r.due(busy)
		r.mu.Unlock()
		for _, q := range due {
			busy[q.node] = true
			go func() {
				r.ask(q)
				answers <- q
			}()
		}
		if wait > 0 {
			again.Reset(wait)
		}
		select {
		case <-r.ctx.Done():
			return
		case <-r.wake:
		case <-again.C:
		case q := <-answers:
			delete(busy, q.node)
			if r.ctx.Err() != nil {
				return // what Close cancels is no trouble to tell
			}
			r.mu.Lock()
			r.answered(q)
			r.mu.Unlock()
		}
	}
}

// due returns the questions that may be asked now, and how long until there may be others, 0 for
// never. The caller holds mu.
func (r *Reader) due(busy map[int32]bool) (due []*question, wait time.Duration) {
	r.fit()
	if r.heldBytes >= r.scaled(r.options.HeldBytes) {
		return nil, 0
	}
	now := time.Now()
	asks, full := map[int32]*question{}, map[int32]bool{}
	for _, p := range r.partitions {
		node := p.node(now)
		switch {
		case p.asked || p.fetchFrom >= p.stop:
			continue
		case p.held >= heldAnswers:
			full[node] = true
			continue
		case now.Before(p.notBefore):
			if left := p.notBefore.Sub(now); wait == 0 || left < wait {
				wait = left
			}
			continue
		case busy[node]:
			continue
		}
		q := asks[node]
		if q == nil {
			q = &question{node: node, wait: r.options.MaxWait}
			asks[node] = q
			due = append(due, q)
		}
		p.asked, p.askedFrom = true, p.fetchFrom
		q.parts = append(q.parts, p)
	}
	for _, q := range due {
		if full[q.node] {
			q.wait = min(q.wait, shortWait)
		}
		// A broker fills its answer from the front, and sends a batch that is larger than the
		// limits only of the first that has any: whoever got records last is the last.
		slices.SortFunc(q.parts, func(a, b *partition) int { return cmp.Compare(a.fed, b.fed) })
	}
	return due, wait
}
