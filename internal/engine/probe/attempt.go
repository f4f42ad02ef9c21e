// Package probe collects what a program reports about itself: metrics of user code, the time spent in each function, samples of
// records, and log lines (docs/internals/protocol.md, section 18).
package probe

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Attempt holds the metrics and the busy times of one attempt of a subtask. It is safe for concurrent use.
type Attempt struct {
	Metrics Registry
	// Samples belongs to the slot, and outlives the attempt.
	Samples *Samples

	mu sync.Mutex
	// `times` maps the uid of each operator to its busy time.
	times map[string]*busyTime
	// `remote` holds the reports from the instances of a program in the simple mode.
	remote []*Remote
}

// NewAttempt returns the probe of an attempt that starts under ctx.
func NewAttempt(ctx context.Context, samples *Samples, log *slog.Logger) *Attempt {
	a := &Attempt{Metrics: Registry{log: log}, Samples: samples, times: map[string]*busyTime{}}
	if observe, ok := ctx.Value(observerKey{}).(func(*Attempt)); ok {
		observe(a)
	}
	return a
}

type observerKey struct{}

// Observe returns a context under which each new attempt is passed to `observe`. The function is meant for tests of user code.
func Observe(ctx context.Context, observe func(*Attempt)) context.Context {
	return context.WithValue(ctx, observerKey{}, observe)
}

// Report adds the busy times and the metrics to a heartbeat.
func (a *Attempt) Report(to *holdfastv1.SourceProgress) {
	to.Metrics, to.MetricsTruncated = a.Metrics.Values()
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, uid := range slices.Sorted(maps.Keys(a.times)) {
		// The node's time for a call includes waiting for the program's other calls, so prefer the program's own figure.
		if !slices.ContainsFunc(a.remote, func(r *Remote) bool { return r.uid == uid && len(r.functions) > 0 }) {
			to.Functions = append(to.Functions, &holdfastv1.FunctionTime{OperatorUid: uid, MsPerSecond: a.times[uid].rate(time.Now())})
		}
	}
	for _, r := range a.remote {
		to.Functions, to.Metrics = append(to.Functions, r.functions...), append(to.Metrics, r.metrics...)
		to.MetricsTruncated = to.MetricsTruncated || r.truncated
	}
	if len(to.Metrics) > MaxMetrics {
		to.Metrics, to.MetricsTruncated = to.Metrics[:MaxMetrics], true
	}
}
