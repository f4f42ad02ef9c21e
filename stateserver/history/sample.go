package history

import (
	"math"
	"time"
	"unique"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/jobview"
)

// sampleOf returns the current figures of a job.
func sampleOf(d *holdfastv1.JobDescription, now time.Time) *holdfastv1.JobSample {
	chains, job := jobview.Of(d), d.GetSummary()
	total := chains.Total()
	s := &holdfastv1.JobSample{
		TimeMs: now.UnixMilli(), Status: job.GetStatus(), Restarts: job.GetRestarts(), Dropped: job.GetLate() + job.GetSkipped() + job.GetDeadLettered(),
		RecordsPerSecond: total.In, Lag: total.Lag,
	}
	if w := total.Watermark; w != nil && *w > math.MinInt64/2 { // lower ones stand for "not yet"
		s.EventTimeLagMs = new(max(now.UnixMilli()-*w, 0))
	}
	for _, c := range chains {
		if c.Busiest != nil {
			s.BusyMsPerSecond = new(max(s.GetBusyMsPerSecond(), c.Busiest.Flow.GetBusyMsPerSecond()))
			s.BackpressuredMsPerSecond = new(max(s.GetBackpressuredMsPerSecond(), c.MostBackpressuredMs))
		}
	}
	return s
}

// sample is a compact JobSample. A negative figure is unknown.
type sample struct {
	job                       unique.Handle[string]
	dropped                   uint64
	lag, eventTimeLagMs, read int64
	rate                      float32
	restarts                  uint32
	status                    holdfastv1.JobStatus
	busyMs, backpressuredMs   int16
}

func pack(job string, s *holdfastv1.JobSample) sample {
	return sample{
		job: unique.Make(job), dropped: s.Dropped, restarts: uint32(s.Restarts), status: s.Status, read: packed[int64](s.RecordsRead),
		lag: packed[int64](s.Lag), eventTimeLagMs: packed[int64](s.EventTimeLagMs), rate: packed[float32](s.RecordsPerSecond),
		busyMs: packed[int16](s.BusyMsPerSecond), backpressuredMs: packed[int16](s.BackpressuredMsPerSecond),
	}
}

func (s sample) unpack(timeMs int64) *holdfastv1.JobSample {
	return &holdfastv1.JobSample{
		TimeMs: timeMs, Dropped: s.dropped, Restarts: uint64(s.restarts), Status: s.status, RecordsRead: unpacked[int64](s.read),
		Lag: unpacked[int64](s.lag), EventTimeLagMs: unpacked[int64](s.eventTimeLagMs), RecordsPerSecond: unpacked[float64](s.rate),
		BusyMsPerSecond: unpacked[uint32](s.busyMs), BackpressuredMsPerSecond: unpacked[uint32](s.backpressuredMs),
	}
}

type (
	figure       interface{ uint32 | int64 | float64 }
	packedFigure interface{ int16 | int64 | float32 }
)

func packed[P packedFigure, F figure](n *F) P {
	if n == nil {
		return -1
	}
	return P(*n)
}

func unpacked[F figure, P packedFigure](n P) *F {
	if n < 0 {
		return nil
	}
	return new(F(n))
}
