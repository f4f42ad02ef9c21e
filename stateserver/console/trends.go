package console

import (
	"maps"
	"slices"
	"sync"
	"time"
)

const (
	// trendLength is how far back figures are kept, and trendStep how close together two may be.
	trendLength, trendStep = 5 * time.Minute, 1500 * time.Millisecond
	// maxTrends bounds the jobs that have some.
	maxTrends = 64
)

// trends are the recent figures of the jobs that somebody looks at. The services tell only the present.
type trends struct {
	mu    sync.Mutex
	byJob map[string][]sample // by id, oldest first, never empty
}

type sample struct {
	at   time.Time
	rate *float64
	lag  *int64
}

func (t *trends) note(j *job) {
	if total := j.chains.Total(); !j.ended() {
		t.add(j.id(), sample{time.Now(), total.In, total.Lag})
	}
}

func (t *trends) add(job string, s sample) {
	t.mu.Lock()
	defer t.mu.Unlock()
	old := func(x sample) bool { return s.at.Sub(x.at) > trendLength }
	maps.DeleteFunc(t.byJob, func(_ string, all []sample) bool { return old(all[len(all)-1]) })
	all := t.byJob[job]
	if len(all) == 0 && len(t.byJob) >= maxTrends || len(all) > 0 && s.at.Sub(all[len(all)-1].at) < trendStep {
		return
	}
	if t.byJob == nil {
		t.byJob = map[string][]sample{}
	}
	t.byJob[job] = append(slices.DeleteFunc(all, old), s)
}

func (t *trends) charts(job string) (out []*chart) {
	t.mu.Lock()
	defer t.mu.Unlock()
	all := t.byJob[job]
	var rates, lags []point
	for _, s := range all {
		if s.rate != nil {
			rates = append(rates, point{at: s.at.UnixMilli(), value: *s.rate})
		}
		if s.lag != nil {
			lags = append(lags, point{at: s.at.UnixMilli(), value: float64(*s.lag)})
		}
	}
	draw := func(title string, points []point) {
		if len(points) > 0 {
			to := all[len(all)-1].at
			from := min(all[0].at.UnixMilli(), to.Add(-mostPause).UnixMilli())
			out = append(out, lineChart(title, points, from, to.UnixMilli(), (mostPause+callWait).Milliseconds()))
		}
	}
	draw("Records read a second", rates)
	draw("Lag in records", lags)
	return out
}
