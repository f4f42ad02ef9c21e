package slot

import (
	"context"
	"time"

	"github.com/holdfast-io/holdfast/internal/engine/probe"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// peekEvery is how often samples are sent while a user watches an operator's output.
const peekEvery = 100 * time.Millisecond

// Probe returns the collector of the attempt's metrics, times and samples.
func (rt *Runtime) Probe() *probe.Attempt { return rt.a.probe }

// MeasureTimes starts sampling which operator runs. `at` points to the task's current index into `uids`.
func (rt *Runtime) MeasureTimes(uids []string, at *int) {
	rt.a.probe.StartSampling(uids, func() string {
		if running, i := glance(&rt.a.userCode, at); running && i < len(uids) {
			return uids[i]
		}
		return ""
	})
}

// `glance` returns the values of two variables of the processing goroutine, deliberately without synchronization, which would cost
// an atomic store for each record and function. The race is harmless: Go's memory model guarantees that a read of one word returns
// a value that was written.
//
//go:norace
//go:noinline
func glance(userCode *bool, at *int) (bool, int) { return *userCode, *at }

// SampleFailed keeps a sample of a unit that has failed in an operator of the chain.
func (rt *Runtime) SampleFailed(operatorUID string, e *RecordError) {
	rt.a.probe.Samples.Dropped(holdfastv1.SampleKind_SAMPLE_KIND_FAILED, operatorUID, func() probe.Record {
		r := probe.Record{Key: e.Record.Key, Value: e.Record.Value, Timestamp: e.Record.TimestampMillis, Detail: e.Origin.String()}
		if e.Unit != "" {
			r.Detail = e.Where
		} else if e.moved != nil {
			r.Key, r.Value = e.decodedKey, e.Decoded
		}
		r.Detail += ": " + e.Why()
		return r
	})
}

// `peek` opens a tap, and sends the tap's samples without waiting for the next regular heartbeat (rule 18.4).
func (s *session) peek(ctx context.Context, gen uint64, p *holdfastv1.Peek) {
	wait := time.Duration(p.GetWaitMs()) * time.Millisecond
	s.samples.Tap(p.GetOperator()).Open(p.GetLimit(), wait)
	go s.sendSamples(ctx, gen, wait)
}

func (s *session) sendSamples(ctx context.Context, gen uint64, wait time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(peekEvery):
			if s.samples.Pending() {
				s.beat(gen)
			}
		}
	}
}

// addReports adds the reports of section 18 of the protocol to a heartbeat.
func (s *session) addReports(h *holdfastv1.Heartbeat) {
	h.Samples, h.LogLines = s.samples.Take(), s.cfg.LogLines.Take()
	if p := s.probe.Load(); p != nil && h.Source != nil {
		p.Report(h.Source)
	}
}

// sendReports sends the samples and log lines at once. An attempt calls sendReports before ending, because the process may exit
// along with the attempt.
func (a *attempt) sendReports() {
	a.slot.session.beat(a.link.gen)
}
