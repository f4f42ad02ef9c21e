package job

import (
	"context"
	"errors"

	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/internal/engine/chain"
	"github.com/holdfast-io/holdfast/internal/engine/slot"
	"github.com/holdfast-io/holdfast/internal/version"
	simplev1 "github.com/holdfast-io/holdfast/proto/holdfast/simple/v1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// planOfSources returns the plan for the stream that runs the job's node-side sources, or nil if there are none.
func (e *Environment) planOfSources(submitted *holdfastv1.SubmitResponse) (*simplev1.Plan, assignerSteps) {
	assigners := assignerSteps{}
	plan := &simplev1.Plan{
		JobName: submitted.GetSpec().GetName(), Client: "holdfast-go " + version.Version, Submitted: &simplev1.SubmittedJob{JobId: submitted.GetJobId()},
		Environment: map[string]string{"HOLDFAST_PROCESS_ID": e.ProcessID},
	}
	for _, n := range e.Nodes {
		if !n.RunsOnNodes() {
			continue
		}
		plan.Steps = append(plan.Steps, n.Source.OnNodes.Step())
		if n.Source.Watermarks.GetOwnTimestamps() {
			assigners[uint32(len(plan.Steps))] = n.Source.OnNodes
			plan.Steps = append(plan.Steps, &simplev1.Step{
				Inputs: []*simplev1.Input{{Step: uint32(len(plan.Steps) - 1)}}, Kind: &simplev1.Step_Function{Function: &simplev1.Function{AssignsTimestamps: true}},
			})
		}
		subtasks := uint32(e.ParallelismOf(n))
		for _, o := range submitted.GetSpec().GetOperators() {
			if o.GetUid() == n.UID {
				subtasks = o.GetParallelism() // the job may have been rescaled
			}
		}
		plan.Submitted.Slots += subtasks
	}
	if len(plan.Steps) == 0 {
		return nil, nil
	}
	return plan, assigners
}

// assignerSteps maps the step of each timestamp assigner to the assigner's source.
type assignerSteps map[uint32]*chain.NodeSource

// `answer` returns the timestamps for the records in call c.
func (a assignerSteps) answer(c *simplev1.Call) *simplev1.Answer {
	in, out := c.GetRecords(), &simplev1.Output{Records: &simplev1.Records{}}
	n := int(in.GetCount())
	keys, topics := slot.Cells(in.GetKeys(), n), slot.Cells(in.GetTopics(), n)
	for i, value := range slot.Cells(in.GetValues(), n) {
		ms, ok := a[c.GetStep()].Timestamp(source.Record{
			Topic: string(topics[i]), Partition: uint32(in.GetPartitions()[i]), Offset: in.GetOffsets()[i], TimestampMillis: in.GetTimestamps()[i], Key: keys[i], Value: value,
		})
		if ok {
			out.Causes, out.Records.Timestamps = append(out.Causes, uint32(i)), append(out.Records.Timestamps, ms)
		}
	}
	out.Records.Count = uint32(len(out.Causes))
	return &simplev1.Answer{Id: c.GetId(), Outputs: []*simplev1.Output{out}}
}

// runWithSources runs the program's slots. If the job has node-side sources, runWithSources asks a node to run those sources at the
// same time.
func (e *Environment) runWithSources(ctx context.Context, spec *holdfastv1.JobSpec, r *reporter, submitted *holdfastv1.SubmitResponse) error {
	plan, assigners := e.planOfSources(submitted)
	streams := int(submitted.GetStreams())
	if e.HasExchange() && !submitted.GetLargeState() { // before the sources on the nodes choose their node
		r.addresses.GroupSlots(r.jobID, streams)
	} else {
		r.addresses.SpreadSlots()
	}
	if plan == nil {
		return e.runSlots(ctx, spec, e.Nodes, r, streams)
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	refused := make(chan error, 1)
	go func() {
		err := slot.RunSources(ctx, slot.Config{Dial: e.dial, Addresses: r.addresses, ProcessID: e.ProcessID, Logger: e.Log}, plan, assigners.answer)
		refused <- err
		if err != nil {
			cancel()
		}
	}()
	err := e.runSlots(ctx, spec, e.Nodes, r, max(streams-int(plan.GetSubmitted().GetSlots()), 1))
	cancel()
	if f, ok := errors.AsType[*slot.FatalError](<-refused); ok && errors.Is(err, context.Canceled) {
		return refusedError("run the sources of", spec.GetName(), f)
	}
	return err
}
