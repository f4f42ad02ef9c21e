package tracing

import (
	"context"
	"errors"
	"net/url"
	"strings"

	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracehttp"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
)

// tracesPath is the path that is appended to a collector's base URL.
const tracesPath = "/v1/traces"

// newExporter returns an exporter for a base URL, or for the full URL at which a collector accepts traces.
func newExporter(endpoint *url.URL) (sdktrace.SpanExporter, error) {
	to := func(u *url.URL) (sdktrace.SpanExporter, error) {
		// A failed batch is not retried. The next batch is just as useful, and without retries the failure is logged at once.
		return otlptracehttp.New(context.Background(), otlptracehttp.WithEndpointURL(u.String()), otlptracehttp.WithRetry(otlptracehttp.RetryConfig{}))
	}
	below := *endpoint
	below.Path, below.RawPath = strings.TrimRight(endpoint.Path, "/")+tracesPath, ""
	switch {
	case strings.HasSuffix(endpoint.Path, tracesPath):
		return to(endpoint)
	case below.Path == tracesPath:
		return to(&below)
	}
	asGiven, err := to(endpoint)
	if err != nil {
		return nil, err
	}
	asBase, err := to(&below)
	return &either{asGiven, asBase}, err
}

// `either` sends the spans to whichever of two URLs accepts them. There are two URLs because a path such as /otlp may be a base
// URL, or the collector's own path for traces. The batch processor never calls this exporter concurrently.
type either struct{ first, second sdktrace.SpanExporter }

// ExportSpans implements sdktrace.SpanExporter.
func (e *either) ExportSpans(ctx context.Context, spans []sdktrace.ReadOnlySpan) error {
	refused := e.first.ExportSpans(ctx, spans)
	if refused == nil {
		return nil
	}
	if err := e.second.ExportSpans(ctx, spans); err != nil {
		return errors.Join(refused, err)
	}
	e.first, e.second = e.second, e.first
	return nil
}

// Shutdown implements sdktrace.SpanExporter.
func (e *either) Shutdown(ctx context.Context) error {
	return errors.Join(e.first.Shutdown(ctx), e.second.Shutdown(ctx))
}
