package tracing

import (
	"net/http"
	"net/http/httptest"
	"net/url"
	"sync/atomic"
	"testing"

	"go.opentelemetry.io/otel/sdk/trace/tracetest"
)

func TestExporter_FindsThePathForTraces(t *testing.T) {
	for _, c := range []struct {
		given, served string
		requests      int32
	}{
		{"", "/v1/traces", 2}, {"/", "/v1/traces", 2}, {"/otlp/v1/traces", "/otlp/v1/traces", 2}, {"/own", "/own", 2},
		{"/otlp", "/otlp/v1/traces", 3}, {"/otlp/", "/otlp/v1/traces", 3},
	} {
		var requests atomic.Int32
		collector := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			requests.Add(1)
			if r.URL.Path != c.served {
				http.NotFound(w, r)
			}
		}))
		t.Cleanup(collector.Close)
		exporter, err := newExporter(&url.URL{Scheme: "http", Host: collector.Listener.Addr().String(), Path: c.given})
		for range 2 {
			if err == nil {
				err = exporter.ExportSpans(t.Context(), tracetest.SpanStubs{{Name: "checkpoint"}}.Snapshots())
			}
		}
		if err != nil || requests.Load() != c.requests {
			t.Errorf("two batches to %q took %d requests, want %d; error: %v", c.given, requests.Load(), c.requests, err)
		}
	}
}
