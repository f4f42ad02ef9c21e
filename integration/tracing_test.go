//go:build full

package integration

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	collectorv1 "go.opentelemetry.io/proto/otlp/collector/trace/v1"
	tracev1 "go.opentelemetry.io/proto/otlp/trace/v1"
	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/integration/harness"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/daemon"
)

// collector takes OTLP over HTTP.
type collector struct {
	mu     sync.Mutex
	away   bool
	traces map[string][]*tracev1.Span
}

func (c *collector) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	c.mu.Lock()
	defer c.mu.Unlock()
	var request collectorv1.ExportTraceServiceRequest
	if body, err := io.ReadAll(r.Body); c.away || err != nil || r.URL.Path != "/v1/traces" || proto.Unmarshal(body, &request) != nil {
		w.WriteHeader(http.StatusServiceUnavailable)
		return
	}
	for _, node := range request.ResourceSpans {
		for _, scope := range node.ScopeSpans {
			for _, s := range scope.Spans {
				c.traces[string(s.TraceId)] = append(c.traces[string(s.TraceId)], s)
			}
		}
	}
}

func (c *collector) setAway(away bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.away = away
}

// whole finds the trace of a checkpoint after a given one that goes from a poll with known offsets to a commit.
func (c *collector) whole(after uint64) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, spans := range c.traces {
		named := func(verb string) *tracev1.Span {
			if i := slices.IndexFunc(spans, func(s *tracev1.Span) bool { return strings.HasPrefix(s.Name, verb+" ") }); i >= 0 {
				return spans[i]
			}
			return nil
		}
		root, poll, snapshot, commit := named("checkpoint"), named("poll"), named("snapshot"), named("commit")
		if root == nil || poll == nil || snapshot == nil || commit == nil || spanNumber(root, "holdfast.checkpoint.id") <= after {
			continue
		}
		for _, s := range []*tracev1.Span{poll, snapshot, commit} {
			if !slices.Equal(s.ParentSpanId, root.SpanId) {
				return harness.Stop("%v is no child of %v", s, root)
			}
		}
		if poll.StartTimeUnixNano > poll.EndTimeUnixNano || poll.EndTimeUnixNano > snapshot.EndTimeUnixNano || snapshot.StartTimeUnixNano > commit.EndTimeUnixNano {
			return harness.Stop("the spans are out of order: %v", spans)
		}
		if n := spanNumber(commit, "holdfast.output.records"); n > 0 && strings.Contains(poll.String(), "..") {
			return nil
		}
	}
	return fmt.Errorf("none of %d traces is", len(c.traces))
}

func spanNumber(s *tracev1.Span, name string) uint64 {
	for _, a := range s.Attributes {
		if a.Key == name {
			return uint64(a.Value.GetIntValue())
		}
	}
	return 0
}

// TestTracing_FromPollToCommit: traces are whole, also after a leader's death and after a time without a collector, in which
// the job continues.
func TestTracing_FromPollToCommit(t *testing.T) {
	spans := &collector{traces: map[string][]*tracev1.Span{}}
	server := httptest.NewServer(spans)
	t.Cleanup(server.Close)
	c, _, target := sinkCluster(t, func(cfg *daemon.Config) { cfg.Tracing.Endpoint = server.URL })
	const job = "traced"
	harness.StartFlusher(c, harness.FlusherConfig{Job: job, CheckpointMs: 100, Pause: 5 * time.Millisecond, Sink: &holdfastv1.SinkSpec{
		Connector: "kafka", Topics: []string{target.Topic}, Properties: target.Properties, DeliveryGuarantee: holdfastv1.DeliveryGuarantee_DELIVERY_GUARANTEE_EXACTLY_ONCE,
	}})
	traced := func(when string) {
		t.Helper()
		after := c.WaitCheckpoint(job, c.Completed(job)).Id
		c.Until("a whole trace "+when, func() error { return spans.whole(after) })
	}
	traced("at first")

	old := c.Leader()
	c.Kill(old.Index)
	c.WaitForNewLeader(old)
	traced("of the next leader")

	spans.setAway(true)
	c.Until("the leader to say that the collector is away", func() error {
		if log := c.Log(c.Leader().Index); !strings.Contains(log, "traces are dropped") {
			return fmt.Errorf("its log has %d bytes without that", len(log))
		}
		return nil
	})
	c.WaitCheckpoint(job, c.Completed(job))
	spans.setAway(false)
	traced("once the collector is back")
}
