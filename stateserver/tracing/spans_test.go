package tracing

import (
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"
	"google.golang.org/protobuf/encoding/prototext"
	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/internal/config"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

func parse[M proto.Message](t *testing.T, m M, text string) M {
	t.Helper()
	if err := prototext.Unmarshal([]byte(text), m); err != nil {
		t.Fatal(err)
	}
	return m
}

func TestSpans_GoFromCutToCut(t *testing.T) {
	i := interval{
		job: parse(t, &holdfastv1.JobDescription{}, `summary {job_id: "j" name: "words" created_ms: 1500}
			spec {checkpoint {interval_ms: 1000} operators {uid: "in" source {}} operators {uid: "count"}}`),
		before: parse(t, &holdfastv1.Checkpoint{}, `id: 1 triggered_ms: 1000
			acks {subtask_id: 1 acked_ms: 1100 times {start_delay_us: 2000 sync_us: 3000} positions {topic: "t" next_offset: 5} positions {topic: "t" partition: 1 next_offset: 7}}`),
		this: parse(t, &holdfastv1.Checkpoint{}, `id: 3 status: CHECKPOINT_STATUS_ABORTED reason {message: "expired"} triggered_ms: 2000 ended_ms: 2300
			acks {subtask_id: 1 operator_uid: "in" acked_ms: 2050 times {start_delay_us: 1000 sync_us: 4000}
				positions {topic: "t" next_offset: 9} positions {topic: "t" partition: 1 next_offset: 7} positions {topic: "new" next_offset: 2}}
			acks {subtask_id: 2 operator_uid: "count" acked_ms: 2200 times {start_delay_us: 10000 alignment_us: 500000}}
			acks {subtask_id: 3 operator_uid: "finished" acked_ms: 2000}`),
	}
	spans := tracetest.NewSpanRecorder()
	newTracer(spans, 1, "leader").checkpoint(i)
	newTracer(spans, 1, "other").Committed("j/a/b/0", nil, &holdfastv1.OutputUnit{CheckpointId: 3}, time.UnixMilli(2310), time.UnixMilli(2400))
	var got []string
	traceID, root := place{jobID: "j", checkpoint: 3}.ids()
	for _, s := range spans.Ended() {
		line := fmt.Sprint(s.Name(), " ", s.StartTime().UnixMilli(), " ", s.EndTime().UnixMilli(), " ", s.Status().Description)
		attributes := attribute.NewSet(s.Attributes()...)
		if v, ok := attributes.Value("holdfast.offsets"); ok {
			line += strings.Join(v.AsStringSlice(), ", ")
		}
		got = append(got, strings.TrimSpace(line))
		if c := s.SpanContext(); c.TraceID() != traceID || (c.SpanID() == root) == (s.Parent().SpanID() == root) {
			t.Errorf("%s is neither the root of the trace nor its child", s.Name())
		}
	}
	want := []string{
		"poll in 1005 2005 t-0 5..9, new-0 ..2", "snapshot in 2001 2050", "process count 1000 2200", "snapshot count 2010 2200",
		"checkpoint words 1000 2300 expired", "commit a/b 2310 2400",
	}
	if !slices.Equal(got, want) {
		t.Errorf("the spans are\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
	i.before = nil
	if i.start().UnixMilli() != 1500 {
		t.Errorf("the first interval of a job begins at %d", i.start().UnixMilli())
	}
}

// TestSampling_NodesAgree: a commit is sent if and only if its checkpoint is.
func TestSampling_NodesAgree(t *testing.T) {
	roots, commits := tracetest.NewSpanRecorder(), tracetest.NewSpanRecorder()
	leader, other := newTracer(roots, 0.25, "leader"), newTracer(commits, 0.25, "other")
	job := &holdfastv1.JobDescription{Summary: &holdfastv1.JobSummary{JobId: "j"}}
	for id := range uint64(400) {
		leader.checkpoint(interval{job: job, this: &holdfastv1.Checkpoint{Id: id}})
		other.Committed("j/out/0", nil, &holdfastv1.OutputUnit{CheckpointId: id}, time.Time{}, time.Time{})
		if len(roots.Ended()) != len(commits.Ended()) {
			t.Fatalf("the nodes disagree about checkpoint %d", id)
		}
	}
	if n := len(roots.Ended()); n < 70 || n > 130 {
		t.Errorf("%d of 400 are traced, want about a quarter", n)
	}
}

func TestOff_CostsNothing(t *testing.T) {
	off, err := New(config.Default().Node.Tracing, "n1", slog.Default())
	if off != nil || err != nil {
		t.Fatalf("by default there is %v, %v", off, err)
	}
	if n := testing.AllocsPerRun(10, func() {
		off.Follow(t.Context(), nil) // returns at once, and asks the node nothing
		off.Committed("j/out/0", nil, nil, time.Time{}, time.Time{})
		off.Close()
	}); n != 0 {
		t.Errorf("%v allocations", n)
	}
}

func TestEndpoint_MustBeAURL(t *testing.T) {
	for endpoint, fine := range map[string]bool{"http://h:4318": true, "https://h/otlp/v1/traces": true, "h:4318": false, "grpc://h": false, "http://": false, "https://a:b@h": false} {
		n := config.Default().Node
		n.Tracing.Endpoint = endpoint
		if got := config.CheckNode(n); fine != (len(got) == 0) {
			t.Errorf("%s: %v", endpoint, got)
		}
	}
}
