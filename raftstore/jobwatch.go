package raftstore

import "sync"

// hub wakes up readers that wait for a job to change. It carries no data: a woken reader looks at the state. A slow reader
// therefore misses nothing, and reads only once for many changes.
type hub struct {
	mu  sync.Mutex
	all map[chan struct{}]struct{}
	job map[string]map[chan struct{}]struct{}
}

// `watch` returns a channel that receives a value after each change of the given job, or of any job if `job` is empty. It also
// returns a function that ends the watch.
func (h *hub) watch(job string) (<-chan struct{}, func()) {
	ch := make(chan struct{}, 1)
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.all == nil {
		h.all = map[chan struct{}]struct{}{}
		h.job = map[string]map[chan struct{}]struct{}{}
	}
	if job == "" {
		h.all[ch] = struct{}{}
		return ch, func() { h.unwatchAll(ch) }
	}
	if h.job[job] == nil {
		h.job[job] = map[chan struct{}]struct{}{}
	}
	h.job[job][ch] = struct{}{}
	return ch, func() { h.unwatch(job, ch) }
}

func (h *hub) unwatchAll(ch chan struct{}) {
	h.mu.Lock()
	defer h.mu.Unlock()
	delete(h.all, ch)
}

func (h *hub) unwatch(job string, ch chan struct{}) {
	h.mu.Lock()
	defer h.mu.Unlock()
	delete(h.job[job], ch)
	if len(h.job[job]) == 0 {
		delete(h.job, job)
	}
}

func (h *hub) publish(jobs []string) {
	if len(jobs) == 0 {
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	wake(h.all)
	for _, j := range jobs {
		wake(h.job[j])
	}
}

func wake(chs map[chan struct{}]struct{}) {
	for ch := range chs {
		select {
		case ch <- struct{}{}:
		default:
		}
	}
}
