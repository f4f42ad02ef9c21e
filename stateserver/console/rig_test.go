package console

import (
	"context"
	"io"
	"math"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"net/url"
	"path"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/net/html"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/internal/require"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/access"
)

// These tests say what no cluster would, or not at will. integration/e2e/console has real nodes and a browser.

// odd is in every text that a user can choose, and in some that no user can.
const odd = `<img src=x onerror=alert(1)>"'; drop</text></textarea>`

// node is the services and the guard of one.
type node struct {
	grpc.ClientConnInterface
	mu sync.Mutex
	// answers are by service and method: a message, an error, or a function of the request.
	answers map[string]any
	asked   map[string][]proto.Message
	// people are by token; nil: there are no rules.
	people map[string]access.Identity
	issuer access.OIDC
}

func (n *node) set(method string, answer any) {
	n.change(func() { n.answers[method] = answer })
}

func (n *node) change(f func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	f()
}

func (n *node) requests(method string) (all []proto.Message) {
	n.change(func() { all = n.asked[method] })
	return all
}

func (n *node) Invoke(_ context.Context, full string, request, reply any, _ ...grpc.CallOption) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	method := path.Ext(path.Dir(full))[1:] + "/" + path.Base(full)
	if _, err := proto.Marshal(request.(proto.Message)); err != nil {
		return status.Error(codes.Internal, err.Error())
	}
	n.asked[method] = append(n.asked[method], request.(proto.Message))
	answer := n.answers[method]
	if f, ok := answer.(func(proto.Message) any); ok {
		answer = f(request.(proto.Message))
	}
	switch answer := answer.(type) {
	case error:
		return answer
	case proto.Message:
		proto.Merge(reply.(proto.Message), answer)
	}
	return nil
}

func (n *node) Identify(_ context.Context, c access.Credentials) (access.Identity, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	who, known := n.people[c.Token]
	switch {
	case n.people == nil:
		return access.Identity{Anonymous: true}, nil
	case !known:
		return who, status.Error(codes.Unauthenticated, "the token is not known")
	case !who.Expires.IsZero() && who.Expires.Before(time.Now()):
		return who, status.Error(codes.Unauthenticated, "the token has expired")
	}
	return who, nil
}

func (n *node) Allows(who access.Identity, role access.Role, _ string) bool {
	return who.Name != "viewer" || role == access.Look
}

func (n *node) OIDC() (access.OIDC, bool) { return n.issuer, n.issuer.Issuer != "" }

func oddJob() *holdfastv1.JobDescription {
	failure := &holdfastv1.Error{Reason: holdfastv1.ErrorReason_ERROR_REASON_SINK_MARKER_LOST, Message: odd, Metadata: map[string]string{"stack": odd, odd: odd}}
	return &holdfastv1.JobDescription{
		Summary: &holdfastv1.JobSummary{JobId: "1", Name: odd, Status: holdfastv1.JobStatus_JOB_STATUS_SUSPENDED, Release: odd, LatestCompletedCheckpoint: 7, Late: 12},
		Spec: &holdfastv1.JobSpec{Checkpoint: &holdfastv1.CheckpointConfig{IntervalMs: 1000, SavepointDirectory: odd}, Operators: []*holdfastv1.Operator{
			{Uid: "in", Name: odd, Parallelism: 2, Source: &holdfastv1.SourceSpec{Topics: []string{odd}, Properties: map[string]string{odd: odd}}},
			{Uid: odd, Parallelism: 2, States: []*holdfastv1.StateDescriptor{{Name: odd, Type: "string"}},
				Inputs: []*holdfastv1.OperatorInput{{OperatorUid: "in", Partitioning: holdfastv1.Partitioning_PARTITIONING_HASH}}},
		}},
		Subtasks: []*holdfastv1.SubtaskDescription{{OperatorUid: "in", ProcessId: odd, Positions: []*holdfastv1.Position{{Topic: odd}},
			Flow: &holdfastv1.SubtaskFlow{WatermarkMs: new(int64(1)), HeldBackBy: odd, Activity: odd, LagMs: new(uint64(1500)), Functions: []*holdfastv1.FunctionTime{{OperatorUid: "in", Function: odd, MsPerSecond: 900}},
				HotKeys: []*holdfastv1.HotKey{{Key: []byte(odd)}}}}},
		Reason: failure, Exceptions: []*holdfastv1.ExceptionRecord{{Error: failure}}, WaitsFor: odd,
		ReplicationSlots: []*holdfastv1.ReplicationSlot{{OperatorUid: "in", Name: odd, RetainedBytes: 3 << 20}},
		Guarantees:       []*holdfastv1.SinkGuarantee{{OperatorUid: odd, Text: "may lose records: " + odd}},
		Sinks:            []*holdfastv1.SinkDescription{{Id: "s", Topics: []string{odd}, Problem: failure}},
		Processes:        []*holdfastv1.Process{{ProcessId: odd, Host: odd, Release: odd, Client: odd}},
		Generations:      []*holdfastv1.Generation{{Number: 1, Difference: odd}},
		Totals:           []*holdfastv1.OperatorTotals{{OperatorUid: odd, Late: 12, Notices: []*holdfastv1.Notice{{Kind: "late", Text: odd}}}},
	}
}

// rig is a console and a browser without script.
type rig struct {
	*node
	t       *testing.T
	console *Console
	url     string
	client  *http.Client
}

func startRig(t *testing.T) *rig {
	t.Helper()
	job, checkpoint := oddJob(), &holdfastv1.Checkpoint{Id: 7, EndedMs: 1, SavepointPath: odd, Acks: []*holdfastv1.SubtaskAck{{OperatorUid: odd}}}
	n := &node{asked: map[string][]proto.Message{}, answers: map[string]any{
		"JobService/List":               &holdfastv1.ListResponse{Jobs: []*holdfastv1.JobSummary{job.Summary}},
		"JobService/Describe":           &holdfastv1.DescribeResponse{Job: job},
		"JobService/ListCheckpoints":    &holdfastv1.ListCheckpointsResponse{Checkpoints: []*holdfastv1.Checkpoint{checkpoint}},
		"JobService/DescribeCheckpoint": &holdfastv1.DescribeCheckpointResponse{Checkpoint: checkpoint},
		"JobService/ReadHistory":        &holdfastv1.ReadHistoryResponse{Samples: []*sample{{}}, Events: []*holdfastv1.JobEvent{{Text: "event " + odd, Exception: job.Exceptions[0]}}},
		"JobService/ListMetrics":        &holdfastv1.ListMetricsResponse{Truncated: true, Metrics: []*holdfastv1.JobMetric{{Total: &holdfastv1.Metric{Group: "group", Name: odd, Value: &holdfastv1.Metric_Gauge{Gauge: math.NaN()}}}}},
		"JobService/ReadLogs":           &holdfastv1.ReadLogsResponse{SilentNodes: []string{"n2"}, Lines: []*holdfastv1.LogLine{{Level: odd, Text: "\x1b" + odd}}},
		"JobService/Peek":               &holdfastv1.PeekResponse{Notes: []string{odd}, Late: []*holdfastv1.RecordSample{{Key: odd, Value: "value " + odd, Detail: odd}}},
		"StateService/Scan":             &holdfastv1.ScanResponse{Entries: []*holdfastv1.StateEntry{{Key: []byte(odd), Value: []byte(odd), Found: true}}},
		"ClusterService/Describe":       &holdfastv1.ClusterServiceDescribeResponse{Members: []*holdfastv1.Member{{Name: odd}}},
	}}
	c, err := New(Config{Conn: n, Guard: n, NodeName: odd})
	require.NoError(t, err)
	server := httptest.NewServer(c)
	t.Cleanup(server.Close)
	t.Cleanup(c.Close)
	return (&rig{node: n, t: t, console: c, url: server.URL}).anotherBrowser()
}

func (r *rig) anotherBrowser() *rig {
	jar, _ := cookiejar.New(nil) // it never fails
	return &rig{r.node, r.t, r.console, r.url, &http.Client{Jar: jar, Timeout: time.Minute}}
}

// document is a page as a browser has parsed it.
type document struct {
	*html.Node
	status int
	path   string
	text   string
}

func (r *rig) read(answer *http.Response, err error) document {
	r.t.Helper()
	require.NoError(r.t, err)
	defer answer.Body.Close()
	root, err := html.Parse(io.LimitReader(answer.Body, 1<<24))
	require.NoError(r.t, err)
	d := document{Node: root, status: answer.StatusCode, path: answer.Request.URL.RequestURI()}
	var text strings.Builder
	for n := range root.Descendants() {
		if n.Type == html.TextNode {
			text.WriteString(n.Data + "\n")
		}
	}
	d.text = text.String()
	return d
}

func (r *rig) get(path string) document {
	r.t.Helper()
	return r.read(r.client.Get(r.url + path))
}

func (r *rig) post(path string, form url.Values) document {
	r.t.Helper()
	return r.read(r.client.PostForm(r.url+path, form))
}

// form has the hidden fields of a page, and these names and values.
func (d document) form(more ...string) url.Values {
	values := url.Values{}
	for n := range d.Descendants() {
		attributes := map[string]string{}
		for _, a := range n.Attr {
			attributes[a.Key] = a.Val
		}
		if attributes["type"] == "hidden" {
			values.Set(attributes["name"], attributes["value"])
		}
	}
	for i := 0; i < len(more); i += 2 {
		values.Set(more[i], more[i+1])
	}
	return values
}

func (r *rig) want(d document, status int, sentence string) {
	r.t.Helper()
	if d.status != status || !strings.Contains(d.text, sentence) {
		r.t.Errorf("%s: status %d, want %d and %q in: %s", d.path, d.status, status, sentence, strings.Join(strings.Fields(d.text), " "))
	}
}
