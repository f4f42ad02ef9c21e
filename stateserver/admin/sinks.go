package admin

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/coordinator/jobspec"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/raftstore/keyed"
	"github.com/holdfast-io/holdfast/stateserver/access"
	"github.com/holdfast-io/holdfast/stateserver/failure"
	"github.com/holdfast-io/holdfast/stateserver/output"
)

// ResolveSink implements holdfastv1.JobService.
func (j *jobService) ResolveSink(ctx context.Context, r *holdfastv1.ResolveSinkRequest) (*holdfastv1.ResolveSinkResponse, error) {
	id, request, err := j.asked(ctx, r.Job, r.RequestId)
	if err != nil {
		return nil, err
	}
	if _, err := j.propose(ctx, &internalv1.Command{Command: &internalv1.Command_ResolveSink{ResolveSink: &internalv1.ResolveSink{
		JobId: id, SinkId: r.SinkId, Published: r.Published, RequestId: request, TimeMs: j.s.node.Now().UnixMilli(),
	}}}); err != nil {
		return nil, err
	}
	return &holdfastv1.ResolveSinkResponse{}, nil
}

// RedirectSink implements holdfastv1.JobService.
func (j *jobService) RedirectSink(ctx context.Context, r *holdfastv1.RedirectSinkRequest) (*holdfastv1.RedirectSinkResponse, error) {
	id, request, err := j.asked(ctx, r.Job, r.RequestId)
	if err != nil {
		return nil, err
	}
	old, err := j.sinkSpec(ctx, id, r.SinkId)
	if err != nil {
		return nil, err
	}
	spec, e := redirected(r, old, j.s.node.ClusterVersion())
	if e == nil {
		var name string
		j.s.node.Read(func(m *coordinator.Machine, _ *keyed.Store) { name = m.JobName(id) })
		e = access.RequireSecrets(ctx, name, spec)
	}
	if e != nil {
		return nil, failure.Status(e)
	}
	if _, err := j.propose(ctx, &internalv1.Command{Command: &internalv1.Command_RedirectSink{RedirectSink: &internalv1.RedirectSink{
		JobId: id, SinkId: r.SinkId, Spec: spec, AcceptRepeated: r.AcceptRepeated, RequestId: request, TimeMs: j.s.node.Now().UnixMilli(),
	}}}); err != nil {
		return nil, err
	}
	return &holdfastv1.RedirectSinkResponse{}, nil
}

// DiscardOutput implements holdfastv1.JobService.
func (j *jobService) DiscardOutput(ctx context.Context, r *holdfastv1.DiscardOutputRequest) (*holdfastv1.DiscardOutputResponse, error) {
	id, request, err := j.asked(ctx, r.Job, r.RequestId)
	if err != nil {
		return nil, err
	}
	if _, err := j.propose(ctx, &internalv1.Command{Command: &internalv1.Command_DiscardOutput{DiscardOutput: &internalv1.DiscardOutput{
		JobId: id, SinkId: r.SinkId, Checkpoint: r.Checkpoint, Records: r.Records, RequestId: request, TimeMs: j.s.node.Now().UnixMilli(),
	}}}); err != nil {
		return nil, err
	}
	return &holdfastv1.DiscardOutputResponse{}, nil
}

// asked returns the job that a call is about, and the id by which it is applied once.
func (j *jobService) asked(ctx context.Context, job, given string) (id, request string, err error) {
	if request, err = requestID(given); err != nil {
		return "", "", err
	}
	id, err = j.find(ctx, job)
	return id, request, err
}

// sinkSpec returns what a sink has now, as far as the log is committed.
func (j *jobService) sinkSpec(ctx context.Context, job, sink string) (k *holdfastv1.SinkSpec, err error) {
	index, err := j.s.node.ReadIndex(ctx)
	if err == nil {
		err = j.s.node.WaitApplied(ctx, index)
	}
	if err != nil {
		return nil, failure.Status(failure.FromStore(err))
	}
	j.s.node.Read(func(m *coordinator.Machine, _ *keyed.Store) { k = proto.CloneOf(m.SinkSpecOf(job, sink)) })
	if k == nil {
		return nil, failure.InvalidRequest("sink_id", fmt.Sprintf("the job has no unfinished sink %s; `holdfast sink list` shows the sinks", coordinator.Quote(sink)))
	}
	return k, nil
}

// redirected returns a sink with the changes of a request.
func redirected(r *holdfastv1.RedirectSinkRequest, k *holdfastv1.SinkSpec, version uint32) (*holdfastv1.SinkSpec, *holdfastv1.Error) {
	invalid := func(field, format string, args ...any) *holdfastv1.Error {
		return coordinator.Failure(holdfastv1.ErrorReason_ERROR_REASON_INVALID_REQUEST, fmt.Sprintf(format, args...), "field", field)
	}
	for _, old := range slices.Sorted(maps.Keys(r.Topics)) {
		i := slices.Index(k.Topics, old)
		if i < 0 {
			return nil, invalid("topics", "the sink has no topic %s; it has %q", coordinator.Quote(old), k.Topics)
		}
		if slices.Contains(k.Topics, r.Topics[old]) && r.Topics[old] != old {
			return nil, invalid("topics", "the sink has the topic %s already", coordinator.Quote(r.Topics[old]))
		}
		k.Topics[i] = r.Topics[old]
	}
	if k.Properties == nil {
		k.Properties = map[string]string{}
	}
	for name, value := range r.Properties {
		if k.Properties[name] = value; value == "" {
			delete(k.Properties, name)
		}
	}
	if e := jobspec.CheckPublished(k); e != nil {
		return nil, e
	}
	if _, err := output.CheckSink(k, version); err != nil {
		return nil, invalid("properties", "%s", err)
	}
	return k, nil
}
