package stream

import (
	"context"
	"slices"
	"time"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/internal/engine/probe"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/inspect"
)

const (
	// maxPerHeartbeat limits the number of log lines, and the number of samples, in one heartbeat.
	maxPerHeartbeat = 200
	// maxPeeks limits how many callers may wait for samples from one stream.
	maxPeeks = 16
)

// `probed` holds what the client last reported about the user code of the attempt. The slices are replaced, and never changed.
type probed struct {
	functions []*holdfastv1.FunctionTime
	metrics   []*holdfastv1.Metric
	truncated bool
}

// A `peek` represents a caller who waits for the records that an operator emits.
type peek struct {
	operator string
	samples  chan *holdfastv1.RecordSample
}

// `chain` returns the uids of the operators that the stream runs. The caller holds mu.
func (x *session) chain() (uids []string) {
	x.view(func(view *coordinator.View) { uids = view.ChainOf(x.hold.subtask) })
	return uids
}

// onProbed stores the times and the metrics of a heartbeat. The caller holds mu.
func (x *session) onProbed(p *holdfastv1.SourceProgress) {
	if len(p.Functions)+len(p.Metrics) == 0 {
		return
	}
	chain := x.chain()
	metrics, truncated := inspect.BoundMetrics(p.Metrics, chain)
	x.hold.probed = probed{inspect.BoundFunctions(p.Functions, chain), metrics, truncated || p.MetricsTruncated}
}

// metricsNotice returns a notice if the client has more metrics than it can report. The caller holds mu.
func (x *session) metricsNotice() []*holdfastv1.OperatorTotals {
	if !x.hold.probed.truncated {
		return nil
	}
	return []*holdfastv1.OperatorTotals{{OperatorUid: x.hold.source.operator, Notices: []*holdfastv1.Notice{{Kind: "metrics", Text: probe.TooManyMetrics}}}}
}

// onSamplesAndLines stores the samples and the log lines of a heartbeat. The caller holds mu.
func (x *session) onSamplesAndLines(h *holdfastv1.Heartbeat) {
	lines, samples := h.GetLogLines(), h.GetSamples()
	if len(lines)+len(samples) == 0 {
		return
	}
	var job string
	x.view(func(view *coordinator.View) { job = view.JobName(x.jobID) })
	for _, line := range lines[max(len(lines)-maxPerHeartbeat, 0):] {
		x.s.sessions.recent.AddLine(job, x.process, line)
	}
	for _, s := range samples[max(len(samples)-maxPerHeartbeat, 0):] {
		if s = inspect.BoundSample(s, x.lastIndex); s.Kind != holdfastv1.SampleKind_SAMPLE_KIND_EMITTED {
			x.s.sessions.recent.AddSample(job, s)
			continue
		}
		for _, p := range x.peeks {
			p.offer(s)
		}
	}
}

func (p *peek) offer(s *holdfastv1.RecordSample) {
	if s.Operator != p.operator {
		return
	}
	select {
	case p.samples <- s:
	default: // the caller has enough
	}
}

// Inspect returns what the programs of a job have reported to this host. For a peek request with a wait time, it returns samples of
// emitted records. For a peek request without a wait time, it returns the recent late and failed records.
func (h *Sessions) Inspect(ctx context.Context, r *internalv1.InspectRequest) *internalv1.InspectResponse {
	out := &internalv1.InspectResponse{}
	switch wanted := r.Wanted.(type) {
	case *internalv1.InspectRequest_Metrics:
		var sums inspect.Sums
		for _, f := range h.Flows() {
			if f.JobID == r.JobId {
				for _, m := range f.Metrics {
					sums.AddSubtask(m)
				}
				sums.Truncated = sums.Truncated || f.MetricsTruncated
			}
		}
		out.Metrics, out.MetricsTruncated = sums.Sorted(), sums.Truncated
	case *internalv1.InspectRequest_LogLines:
		out.LogLines, _ = h.recent.Of(r.JobName)
	case *internalv1.InspectRequest_Peek:
		h.peek(ctx, r.JobId, wanted.Peek, out)
		if wanted.Peek.WaitMs == 0 {
			_, out.Samples = h.recent.Of(r.JobName)
		}
	}
	return out
}

// `peek` asks the subtasks of an operator for samples, and waits until enough samples have arrived or the time has run out.
func (h *Sessions) peek(ctx context.Context, job string, ask *holdfastv1.Peek, out *internalv1.InspectResponse) {
	p := &peek{operator: ask.Operator, samples: make(chan *holdfastv1.RecordSample, ask.Limit)}
	for _, x := range h.ofJob(job) {
		if !x.runs(ask.Operator) {
			continue
		}
		out.Subtasks++
		if x.hello.Process == nil {
			out.OutdatedSubtasks++
		} else if ask.WaitMs > 0 {
			x.startPeek(p, ask)
			defer x.endPeek(p)
		}
	}
	ctx, cancel := context.WithTimeout(ctx, time.Duration(ask.WaitMs)*time.Millisecond)
	defer cancel()
	for out.Subtasks > out.OutdatedSubtasks && len(out.Samples) < int(ask.Limit) {
		select {
		case s := <-p.samples:
			out.Samples = append(out.Samples, s)
		case <-ctx.Done():
			return
		}
	}
}

func (h *Sessions) ofJob(job string) (streams []*session) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, x := range h.byID {
		if x.jobID == job {
			streams = append(streams, x)
		}
	}
	return streams
}

// `runs` reports whether the stream runs the named operator or function.
func (x *session) runs(name string) bool {
	x.mu.Lock()
	defer x.mu.Unlock()
	return slices.Contains(x.chain(), name) || slices.ContainsFunc(x.hold.probed.functions, func(f *holdfastv1.FunctionTime) bool { return f.Function == name })
}

// startPeek registers p and asks the client for samples. If more than maxPeeks callers are waiting, startPeek sends no request, so
// that peeking cannot fill the stream's queue. p then receives only the samples that the other callers requested.
func (x *session) startPeek(p *peek, ask *holdfastv1.Peek) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.peeks = append(x.peeks, p)
	if len(x.peeks) <= maxPeeks && len(x.out) < outgoingQueue/2 {
		x.push(&holdfastv1.HostMessage{Message: &holdfastv1.HostMessage_Peek{Peek: ask}})
	}
}

func (x *session) endPeek(p *peek) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.peeks = slices.DeleteFunc(x.peeks, func(other *peek) bool { return other == p })
}
