package admin

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/coordinator/jobspec"
	"github.com/holdfast-io/holdfast/internal/migration"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/raftstore/keyed"
	"github.com/holdfast-io/holdfast/stateserver/access"
	"github.com/holdfast-io/holdfast/stateserver/connector"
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
	spec, e := redirected(r, old)
	if e == nil {
		e = j.s.renewTraits(spec)
	}
	if e == nil {
		var name string
		j.s.node.Read(func(view *coordinator.View, _ *keyed.Store) { name = view.JobName(id) })
		e = j.s.admitSink(ctx, name, spec)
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
	if err := j.mayDiscard(id, r.SinkId); err != nil {
		return nil, err
	}
	if _, err := j.propose(ctx, &internalv1.Command{Command: &internalv1.Command_DiscardOutput{DiscardOutput: &internalv1.DiscardOutput{
		JobId: id, SinkId: r.SinkId, Checkpoint: r.Checkpoint, Records: r.Records, RequestId: request, TimeMs: j.s.node.Now().UnixMilli(),
	}}}); err != nil {
		return nil, err
	}
	return &holdfastv1.DiscardOutputResponse{}, nil
}

// `asked` returns the job that a call is about, and the request id that makes the call idempotent.
func (j *jobService) asked(ctx context.Context, job, given string) (id, request string, err error) {
	if request, err = requestID(given); err != nil {
		return "", "", err
	}
	id, err = j.find(ctx, job)
	return id, request, err
}

// sinkSpec returns the current specification of a sink, after catching up with the log.
func (j *jobService) sinkSpec(ctx context.Context, job, sink string) (k *holdfastv1.SinkSpec, err error) {
	index, err := j.s.node.ReadIndex(ctx)
	if err == nil {
		err = j.s.node.WaitApplied(ctx, index)
	}
	if err != nil {
		return nil, failure.Status(failure.FromStore(err))
	}
	j.s.node.Read(func(view *coordinator.View, _ *keyed.Store) { k = proto.CloneOf(view.SinkSpecOf(job, sink)) })
	if k == nil {
		return nil, failure.InvalidRequest("sink_id", fmt.Sprintf("the job has no unfinished sink %s; `holdfast sink list` shows the sinks", coordinator.Quote(sink)))
	}
	return k, nil
}

// `redirected` returns the sink k with the request's changes applied.
func redirected(r *holdfastv1.RedirectSinkRequest, k *holdfastv1.SinkSpec) (*holdfastv1.SinkSpec, *holdfastv1.Error) {
	invalid := func(field, format string, args ...any) *holdfastv1.Error {
		return coordinator.Failure(holdfastv1.ErrorReason_ERROR_REASON_INVALID_REQUEST, fmt.Sprintf(format, args...), "field", field)
	}
	if len(r.Topics) > 0 && k.SqlGate != nil {
		return nil, invalid("topics", "the targets of a SQL job are part of its script; change that, and submit it with --rebuild")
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
		k.Properties[name] = value
		if value == "" {
			delete(k.Properties, name)
		}
	}
	if r.Properties[migration.Property] != "" {
		if err := migration.CheckSink(k.Connector, k.Properties); err != nil {
			return nil, invalid("properties", "%s", err)
		}
	}
	if e := jobspec.CheckPublished(k); e != nil {
		return nil, e
	}
	if _, err := output.CheckSink(k); err != nil {
		return nil, invalid("properties", "%s", err)
	}
	return k, nil
}

// admitSink validates a sink that comes from a redirection or a snapshot, and checks that the named job may use the sink's secrets
// and locations.
func (s *Services) admitSink(ctx context.Context, job string, k *holdfastv1.SinkSpec) *holdfastv1.Error {
	if _, err := s.cfg.Connectors.CheckSink(k); err != nil {
		return coordinator.Failure(holdfastv1.ErrorReason_ERROR_REASON_INVALID_REQUEST, err.Error(), "field", "properties")
	}
	return access.RequireSink(ctx, job, k)
}

// admitSnapshotSinks checks the sinks that a job takes over from a snapshot. A plain Kafka sink that is taken over needs no grant.
func (s *Services) admitSnapshotSinks(ctx context.Context, job string, m *holdfastv1.CheckpointMetadata) *holdfastv1.Error {
	for _, x := range m.Sinks {
		if e := s.renewTraits(x.Spec); e != nil {
			return e
		}
		if !coordinator.Gathered(x.Spec) && x.Spec.GetProperties()["format"] == "" {
			continue
		}
		x.Spec.DeliveryGuarantee = holdfastv1.DeliveryGuarantee_DELIVERY_GUARANTEE_EXACTLY_ONCE // the nodes publish this sink, whatever the manifest says
		if e := s.admitSink(ctx, job, x.Spec); e != nil {
			return e
		}
	}
	return nil
}

// checkSinks has the connectors validate the sinks of a submission. For a new job, the connectors also probe their targets (rule
// K9). The probe is skipped when a process joins a running job, because the process must be able to start even if a target is
// broken.
func (s *Services) checkSinks(ctx context.Context, spec *holdfastv1.JobSpec, alwaysProbe bool) *holdfastv1.Error {
	for _, o := range spec.Operators {
		if !connector.Published(o.Sink) {
			continue
		}
		_, err := s.cfg.Connectors.CheckSink(o.Sink)
		if err == nil && (alwaysProbe || !s.goesOn(spec.Name)) {
			err = s.cfg.Connectors.Probe(ctx, o.Sink)
		}
		if err != nil {
			return coordinator.Failure(holdfastv1.ErrorReason_ERROR_REASON_INVALID_JOB_SPEC, fmt.Sprintf("sink %q: %s", o.Uid, err), "field", "operators.sink.properties")
		}
	}
	return nil
}

// ReadOutput implements holdfastv1.JobService.
func (j *jobService) ReadOutput(ctx context.Context, r *holdfastv1.ReadOutputRequest) (*holdfastv1.ReadOutputResponse, error) {
	id, err := j.find(ctx, r.Job)
	if err == nil {
		_, err = j.sinkSpec(ctx, id, r.SinkId)
	}
	if err != nil {
		return nil, err
	}
	switch row, err := j.s.cfg.Publishers.ReadRecord(ctx, id, r.SinkId, r.Checkpoint, r.Record); {
	case err != nil:
		return nil, failure.Status(failure.FromStorage("the record cannot be read", err))
	case row == nil:
		return nil, failure.InvalidRequest("record", fmt.Sprintf("the sink has no waiting record %d of checkpoint %d", r.Record, r.Checkpoint))
	default:
		return &holdfastv1.ReadOutputResponse{Key: row.Key, Value: row.Value, TimestampMs: row.TimestampMs}, nil
	}
}
