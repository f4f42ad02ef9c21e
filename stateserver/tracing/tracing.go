// Package tracing exports OpenTelemetry traces. Each checkpoint has one trace, from the first poll of the checkpoint's records to
// the commit of the resulting output.
//
// Records carry no trace context, and programs are not involved. The leader builds spans from the subtasks' acknowledgements, and
// the node that publishes a sink adds the commit. Both nodes derive the ids from the job and the checkpoint, so they agree on the
// trace and on whether that trace is sampled. The price is that the time between two cuts is a single span, however many polls
// happen in that time.
package tracing

import (
	"context"
	"crypto/sha256"
	"fmt"
	"log/slog"
	"net/url"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/sdk/resource"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/trace"

	"github.com/holdfast-io/holdfast/internal/config"
	"github.com/holdfast-io/holdfast/internal/version"
)

const (
	// maxQueued limits how many spans may wait for the collector. Further spans are dropped.
	maxQueued = 16384
	// sendPause is how long a span waits to be batched with others.
	sendPause = time.Second
	// closeWait is how long a stopping node tries to send the remaining spans.
	closeWait = time.Second
)

// Tracer creates the spans of one node. It is safe for concurrent use. A nil Tracer does nothing.
type Tracer struct {
	provider *sdktrace.TracerProvider
	tracer   trace.Tracer
}

// New creates a tracer that exports to a collector, which need not be running yet. It returns nil if there is no endpoint.
func New(cfg config.Tracing, nodeName string, log *slog.Logger) (*Tracer, error) {
	if cfg.Endpoint == "" {
		return nil, nil
	}
	u, err := url.Parse(cfg.Endpoint)
	if err != nil {
		return nil, fmt.Errorf("tracing.endpoint: %w", err)
	}
	exporter, err := newExporter(u)
	if err != nil {
		return nil, fmt.Errorf("tracing.endpoint: %w", err)
	}
	sender := sdktrace.NewBatchSpanProcessor(&loggedExporter{SpanExporter: exporter, log: log}, sdktrace.WithMaxQueueSize(maxQueued), sdktrace.WithBatchTimeout(sendPause))
	return newTracer(sender, cfg.Ratio, nodeName), nil
}

func newTracer(to sdktrace.SpanProcessor, ratio float64, nodeName string) *Tracer {
	self := resource.NewSchemaless(attribute.String("service.name", "holdfast"), attribute.String("service.instance.id", nodeName), attribute.String("service.version", version.Version))
	if merged, err := resource.Merge(self, resource.Environment()); err == nil { // OTEL_SERVICE_NAME wins
		self = merged
	}
	p := sdktrace.NewTracerProvider(sdktrace.WithSpanProcessor(to), sdktrace.WithResource(self), sdktrace.WithSampler(sdktrace.TraceIDRatioBased(ratio)), sdktrace.WithIDGenerator(computedIDs{}))
	return &Tracer{provider: p, tracer: p.Tracer("github.com/holdfast-io/holdfast/stateserver/tracing")}
}

// Close sends the remaining spans, and waits only briefly for that.
func (t *Tracer) Close() {
	if t == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), closeWait)
	defer cancel()
	_ = t.provider.Shutdown(ctx) // the exporter has logged why
}

// loggedExporter logs when the collector becomes unreachable and when the collector recovers. Only one goroutine calls a
// loggedExporter.
type loggedExporter struct {
	sdktrace.SpanExporter
	log     *slog.Logger
	failing bool
}

// ExportSpans implements [sdktrace.SpanExporter]. It logs errors itself, because the library would print each one to stderr.
func (e *loggedExporter) ExportSpans(ctx context.Context, spans []sdktrace.ReadOnlySpan) error {
	err := e.SpanExporter.ExportSpans(ctx, spans)
	switch {
	case err != nil && !e.failing:
		e.log.Warn("traces are dropped until the collector at tracing.endpoint takes them", "err", err)
	case err == nil && e.failing:
		e.log.Info("the collector takes traces again")
	}
	e.failing = err != nil
	return nil
}

// A `place` identifies a span by the checkpoint and by the part of the trace that the span belongs to. The root span has no part.
type place struct {
	jobID      string
	checkpoint uint64
	part       string
}

func (p place) ids() (t trace.TraceID, s trace.SpanID) {
	whole := sha256.Sum256(fmt.Appendf(nil, "%s/%d", p.jobID, p.checkpoint))
	part := sha256.Sum256(append(whole[:], p.part...))
	return trace.TraceID(whole[:len(t)]), trace.SpanID(part[:len(s)])
}

type placeKey struct{}

// computedIDs derives the ids of a span from the `place` value in the span's context.
type computedIDs struct{}

// NewIDs implements [sdktrace.IDGenerator].
func (computedIDs) NewIDs(ctx context.Context) (trace.TraceID, trace.SpanID) {
	p, _ := ctx.Value(placeKey{}).(place)
	return p.ids()
}

// NewSpanID implements [sdktrace.IDGenerator].
func (c computedIDs) NewSpanID(ctx context.Context, _ trace.TraceID) trace.SpanID {
	_, id := c.NewIDs(ctx)
	return id
}

// `start` starts the root span of a trace, or a child of that span.
func (t *Tracer) start(p place, name string, at time.Time, attributes ...attribute.KeyValue) trace.Span {
	ctx := context.WithValue(context.Background(), placeKey{}, p)
	if p.part != "" {
		traceID, root := place{jobID: p.jobID, checkpoint: p.checkpoint}.ids()
		ctx = trace.ContextWithSpanContext(ctx, trace.NewSpanContext(trace.SpanContextConfig{TraceID: traceID, SpanID: root}))
	}
	_, span := t.tracer.Start(ctx, name, trace.WithTimestamp(at), trace.WithAttributes(attributes...))
	return span
}
