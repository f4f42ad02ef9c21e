package admin

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/failure"
	"github.com/holdfast-io/holdfast/stateserver/inspect"
)

const (
	// inspectWait is how long a node may take to answer, in addition to the time that a peek request waits.
	inspectWait                      = 2 * time.Second
	defaultSamples, maxSamples       = 10, 100
	defaultPeekWaitMs, maxPeekWaitMs = 3_000, 60_000
	defaultLogLines, maxLogLines     = 200, 1000
)

// ListMetrics implements holdfastv1.JobService.
func (j *jobService) ListMetrics(ctx context.Context, r *holdfastv1.ListMetricsRequest) (*holdfastv1.ListMetricsResponse, error) {
	d, err := j.ofLeader(ctx, r.Job)
	if err != nil {
		return nil, err
	}
	found, silent := j.inspect(ctx, d, &internalv1.InspectRequest{Wanted: &internalv1.InspectRequest_Metrics{Metrics: true}})
	sums := inspect.Sums{Truncated: found.MetricsTruncated}
	for _, m := range found.Metrics {
		sums.Add(m)
	}
	return &holdfastv1.ListMetricsResponse{Metrics: sums.Sorted(), Truncated: sums.Truncated, SilentNodes: silent}, nil
}

// ReadLogs implements holdfastv1.JobService.
func (j *jobService) ReadLogs(ctx context.Context, r *holdfastv1.ReadLogsRequest) (*holdfastv1.ReadLogsResponse, error) {
	if err := atMost("limit", r.Limit, maxLogLines); err != nil {
		return nil, err
	}
	d, err := j.ofLeader(ctx, r.Job)
	if err != nil {
		return nil, err
	}
	found, silent := j.inspect(ctx, d, &internalv1.InspectRequest{Wanted: &internalv1.InspectRequest_LogLines{LogLines: true}})
	return &holdfastv1.ReadLogsResponse{Lines: newest(found.LogLines, cmp.Or(r.Limit, defaultLogLines)), SilentNodes: silent}, nil
}

// Peek implements holdfastv1.JobService.
func (j *jobService) Peek(ctx context.Context, r *holdfastv1.PeekRequest) (*holdfastv1.PeekResponse, error) {
	ask := &holdfastv1.Peek{Operator: r.Operator, Limit: cmp.Or(r.Limit, defaultSamples), WaitMs: *cmp.Or(r.WaitMs, new(uint32(defaultPeekWaitMs)))}
	if err := cmp.Or(atMost("limit", ask.Limit, maxSamples), atMost("wait_ms", ask.WaitMs, maxPeekWaitMs)); err != nil {
		return nil, err
	}
	d, err := j.ofLeader(ctx, r.Job)
	if err != nil {
		return nil, err
	}
	operators := operatorsByName(d)
	if operators[r.Operator] == nil {
		return nil, failure.InvalidRequest("operator", fmt.Sprintf("the job has no operator or function %.128q; it has %s",
			r.Operator, failure.Cut(strings.Join(slices.Sorted(maps.Keys(operators)), ", "), 1000)))
	}
	var emitted *internalv1.InspectResponse
	if ask.WaitMs > 0 {
		emitted, _ = j.inspect(ctx, d, &internalv1.InspectRequest{Wanted: &internalv1.InspectRequest_Peek{Peek: ask}})
	}
	found, silent := j.inspect(ctx, d, &internalv1.InspectRequest{Wanted: &internalv1.InspectRequest_Peek{Peek: &holdfastv1.Peek{Operator: r.Operator}}})
	of := func(kind holdfastv1.SampleKind) []*holdfastv1.RecordSample {
		return newest(slices.DeleteFunc(slices.Clone(found.Samples), func(s *holdfastv1.RecordSample) bool {
			return s.Kind != kind || s.Operator != r.Operator && !slices.Contains(operators[r.Operator], s.Operator)
		}), ask.Limit)
	}
	return &holdfastv1.PeekResponse{
		Emitted: newest(emitted.GetSamples(), ask.Limit), Late: of(holdfastv1.SampleKind_SAMPLE_KIND_LATE),
		Failed: of(holdfastv1.SampleKind_SAMPLE_KIND_FAILED), Notes: peekNotes(found, silent),
	}, nil
}

// operatorsByName maps the name of each operator and function of a job to the uids of the operators that run it.
func operatorsByName(d *holdfastv1.JobDescription) map[string][]string {
	uids := map[string][]string{}
	for _, o := range d.GetSpec().GetOperators() {
		uids[o.Uid] = []string{o.Uid}
	}
	for _, s := range d.GetSubtasks() {
		for _, f := range s.GetFlow().GetFunctions() {
			if f.Function != "" && !slices.Contains(uids[f.Function], f.OperatorUid) {
				uids[f.Function] = append(uids[f.Function], f.OperatorUid)
			}
		}
	}
	return uids
}

func peekNotes(found *internalv1.InspectResponse, silent []string) (notes []string) {
	if len(silent) > 0 {
		notes = append(notes, "these nodes did not answer, or run an older release: "+strings.Join(silent, ", "))
	} else if found.Subtasks == 0 {
		notes = append(notes, "no subtask of the operator is running")
	}
	if found.OutdatedSubtasks > 0 {
		notes = append(notes, fmt.Sprintf("the client library of %d of %d subtasks cannot sample records; build the program with a newer one", found.OutdatedSubtasks, found.Subtasks))
	}
	return notes
}

// `inspect` queries all nodes concurrently. It returns their merged answers, and the names of the nodes that did not answer.
func (j *jobService) inspect(ctx context.Context, d *holdfastv1.JobDescription, r *internalv1.InspectRequest) (all *internalv1.InspectResponse, silent []string) {
	r.JobId, r.JobName = d.GetSummary().GetJobId(), d.GetSummary().GetName()
	ctx, cancel := context.WithTimeout(ctx, inspectWait+time.Duration(r.GetPeek().GetWaitMs())*time.Millisecond)
	defer cancel()
	members := j.s.node.Members()
	answers := make([]*internalv1.InspectResponse, len(members))
	var asked sync.WaitGroup
	for i, m := range members {
		asked.Go(func() {
			if m.ID == j.s.node.ID() {
				answers[i] = j.s.cfg.Inspect(ctx, r)
			} else if peer, err := j.s.node.Peer(m.ID); err == nil {
				answers[i], _ = peer.Inspect(ctx, r) // the node is reported as silent
			}
			if p := r.GetPeek(); p.GetWaitMs() > 0 && len(answers[i].GetSamples()) >= int(p.Limit) {
				cancel() // the subtasks of other nodes may be idle
			}
		})
	}
	asked.Wait()
	all = &internalv1.InspectResponse{}
	for i, a := range answers {
		if a == nil {
			silent = append(silent, cmp.Or(members[i].Name, members[i].ID))
			continue
		}
		all.Metrics, all.MetricsTruncated = append(all.Metrics, a.Metrics...), all.MetricsTruncated || a.MetricsTruncated
		all.LogLines, all.Samples = append(all.LogLines, a.LogLines...), append(all.Samples, a.Samples...)
		all.Subtasks, all.OutdatedSubtasks = all.Subtasks+a.Subtasks, all.OutdatedSubtasks+a.OutdatedSubtasks
	}
	return all, silent
}

// `newest` sorts entries by time, and returns the newest ones, up to the given limit.
func newest[E interface{ GetTimeMs() int64 }](entries []E, limit uint32) []E {
	slices.SortStableFunc(entries, func(a, b E) int { return cmp.Compare(a.GetTimeMs(), b.GetTimeMs()) })
	return entries[max(len(entries)-int(limit), 0):]
}

func atMost(field string, value, limit uint32) error {
	if value > limit {
		return failure.InvalidRequest(field, fmt.Sprintf("%s must be at most %d, got %d", field, limit, value))
	}
	return nil
}
