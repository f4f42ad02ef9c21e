package leader

import (
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	"github.com/holdfast-io/holdfast/stateserver/watermark"
)

// align records the event times that a host reports for sources in alignment groups. For each source, it returns the time of the
// slowest source in the same group. These times are not in the log; the next leader learns the times from the next reports. The
// caller holds mu.
func (l *Leadership) align(r *internalv1.ReportStreamsRequest) (slowest []*internalv1.SlowestSource) {
	groupOf := func(s *internalv1.OperatorStream) watermark.Group {
		return watermark.Group{JobID: s.JobId, Name: s.Alignment.Group}
	}
	here := map[watermark.Group]int64{}
	for _, s := range r.Streams {
		if a := s.Alignment; a != nil && a.TimeMs != nil {
			if at, has := here[groupOf(s)]; !has || *a.TimeMs < at {
				here[groupOf(s)] = *a.TimeMs
			}
		}
	}
	l.groups.Report(r.NodeId, here, l.now())
	for _, s := range r.Streams {
		if s.Alignment != nil {
			slowest = append(slowest, &internalv1.SlowestSource{SessionId: s.SessionId, TimeMs: l.groups.Slowest(groupOf(s))})
		}
	}
	return slowest
}
