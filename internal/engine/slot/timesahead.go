package slot

import (
	"slices"
	"time"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// timesAhead is used by a source that reads a sink's output. It lists the announced times that the source has not reached yet,
// earliest first (rule 15.8).
type timesAhead []timeAhead

// timeAhead is a time announced by the host. The source reaches that time once it has processed all records that the source's
// splits held at the moment of the announcement.
type timeAhead struct {
	ms   int64
	said time.Time
	// `ends` is nil until the ends of the splits are known.
	ends []int64
}

// mostAhead is the maximum length of a timesAhead list. Once the list is full, each new time replaces the last entry. This happens
// only if a source lags by very many checkpoints.
const mostAhead = 4096

// watermarkCame handles a Watermark for a source.
func (a *attempt) watermarkCame(w *holdfastv1.Watermark) {
	s := &a.time.source
	a.time.next, a.time.came, s.paused = w, true, w.GetPause()
	s.lead.answered()
	if n := len(s.ahead); w.TimeAtEndMs != nil && (n == 0 || w.GetTimeAtEndMs() > s.ahead[n-1].ms) {
		s.ahead = append(s.ahead[:min(n, mostAhead-1)], timeAhead{ms: w.GetTimeAtEndMs(), said: time.Now()})
	}
}

// timeAtEnd removes the announced times that the source has reached, and returns the newest of those times, or nil.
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
