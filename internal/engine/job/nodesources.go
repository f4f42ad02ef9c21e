package job

import (
	"context"
	"errors"

	"github.com/holdfast-io/holdfast/internal/engine/slot"
	"github.com/holdfast-io/holdfast/internal/version"
	simplev1 "github.com/holdfast-io/holdfast/proto/holdfast/simple/v1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// planOfSources is for the stream that runs the sources on the nodes; nil if there are none.
func (e *Environment) planOfSources(submitted *holdfastv1.SubmitResponse) *simplev1.Plan {
	plan := &simplev1.Plan{
		JobName: submitted.GetSpec().GetName(), Client: "holdfast-go " + version.Version, Submitted: &simplev1.SubmittedJob{JobId: submitted.GetJobId()},
		Environment: map[string]string{"HOLDFAST_PROCESS_ID": e.ProcessID},
	}
	for _, n := range e.Nodes {
		if n.OnNodes == nil {
			continue
		}
		plan.Steps = append(plan.Steps, &simplev1.Step{Uid: n.UID, Kind: &simplev1.Step_KafkaSource{KafkaSource: n.OnNodes}})
		subtasks := uint32(e.ParallelismOf(n))
		for _, o := range submitted.GetSpec().GetOperators() {
			if o.GetUid() == n.UID {
				subtasks = o.GetParallelism() // the job may have been rescaled
			}
		}
		plan.Submitted.Slots += subtasks
	}
	if len(plan.Steps) == 0 {
		return nil
	}
	return plan
}

// runWithSources runs the slots of the program, while a node runs its sources on the nodes, if it has any.
func (e *Environment) runWithSources(ctx context.Context, spec *holdfastv1.JobSpec, r *reporter, submitted *holdfastv1.SubmitResponse) error {
	plan, streams := e.planOfSources(submitted), int(submitted.GetStreams())
	if plan == nil {
		return e.runSlots(ctx, spec, e.Nodes, r, streams)
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	refused := make(chan error, 1)
	go func() {
		err := slot.RunSources(ctx, slot.Config{Dial: e.dial, Addresses: r.addresses, ProcessID: e.ProcessID, Logger: e.Log}, plan)
		if refused <- err; err != nil {
			cancel()
		}
	}()
	err := e.runSlots(ctx, spec, e.Nodes, r, max(streams-int(plan.GetSubmitted().GetSlots()), 1))
	cancel()
	if f, ok := errors.AsType[*slot.FatalError](<-refused); ok && errors.Is(err, context.Canceled) {
		return refusedError("run on the nodes the sources of", spec.GetName(), f)
	}
	return err
}
