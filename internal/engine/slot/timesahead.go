package slot

import (
	"slices"
	"time"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// timesAhead are times that a source which follows a sink has yet to come to, the earliest first (rule 15.8).
type timesAhead []timeAhead

// timeAhead is how far time has come once everything is processed that the splits had when the host said so.
type timeAhead struct {
	ms   int64
	said time.Time
	// ends are nil until they are known.
	ends []int64
}

// mostAhead bounds them, for a source that lags by very many checkpoints.
const mostAhead = 4096

// watermarkCame takes a Watermark of a source.
func (a *attempt) watermarkCame(w *holdfastv1.Watermark) {
	s := &a.time.source
	a.time.next, a.time.came, s.paused = w, true, w.GetPause()
	if n := len(s.ahead); w.TimeAtEndMs != nil && (n == 0 || w.GetTimeAtEndMs() > s.ahead[n-1].ms) {
		s.ahead = append(s.ahead[:min(n, mostAhead-1)], timeAhead{ms: w.GetTimeAtEndMs(), said: time.Now()})
	}
}

// timeAtEnd takes out the times that the source has come to, and returns the newest one; nil: there is none.
func (s *sourceTimes) timeAtEnd() (ms *int64) {
	for i := range s.ahead {
		if t := &s.ahead[i]; t.ends == nil {
			ends, watched := s.a.opened.RecentEnds(t.said)
			if !watched || len(ends) < len(s.a.read.positions) || slices.Contains(ends, -1) {
				break
			}
			t.ends = ends
		}
	}
	for len(s.ahead) > 0 && s.ahead[0].ends != nil && s.a.read.reached(s.ahead[0].ends) {
		ms, s.ahead = new(s.ahead[0].ms), s.ahead[1:]
	}
	return ms
}
