package job

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/internal/engine/chain"
	"github.com/holdfast-io/holdfast/internal/engine/reading"
	"github.com/holdfast-io/holdfast/internal/engine/slot"
	"github.com/holdfast-io/holdfast/internal/version"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// runSlots runs every slot until the job ends. `streams` is the number of streams that the job needs for these operators, or 0 if
// the node does not say.
func (e *Environment) runSlots(ctx context.Context, spec *holdfastv1.JobSpec, nodes []*chain.Node, r *reporter, streams int) error {
	cfg := slot.Config{
		Dial: e.dial, Addresses: r.addresses, JobID: r.jobID, ProcessID: e.ProcessID, Convoy: new(reading.Convoy), Process: e.process(), LogLines: e.LogLines,
		ClientName: "holdfast-go", Version: version.Version, Logger: e.Log, WorkingCopyBytes: e.CopyBytes, FlushDelay: e.FlushDelay,
		Sources: map[string]source.Source{}, Busy: r.busy, TaskSlots: uint32(e.Slots), Began: e.health.began, Failed: e.health.failed,
	}
	local := map[string]*chain.Node{}
	for _, n := range nodes {
		if n.Elsewhere != nil {
			continue
		}
		if n.Attached {
			cfg.Release = e.submission.release
		}
		if n.RunsOnNodes() {
			if n.Source.OnNodes.ReadableHere() {
				cfg.Sources[n.UID] = n.Source.Connector // dead letters read their records from the source again
			}
			continue
		}
		cfg.OperatorUIDs = append(cfg.OperatorUIDs, n.UID)
		local[n.UID] = n
		if n.Source != nil {
			cfg.Sources[n.UID] = n.Source.Connector
		}
	}
	cfg.Program = e.NewProgram(spec, local)
	slots := cmp.Or(e.Slots, streams, e.Parallelism)
	if h := e.onNode; h != nil {
		cfg.Memory, cfg.Embedder = h.Memory, h.Embedder
		cfg.ClientName, cfg.Version = h.ClientName, h.ClientVersion
		if slots < 1 || slots > maxSlots {
			return &programError{fmt.Errorf("a process in the simple mode can run 1 to %d subtasks, but this one would run %d; set HOLDFAST_TASK_SLOTS and start several processes", maxSlots, slots)}
		}
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var wg sync.WaitGroup
	results := make([]error, slots)
	for i := range slots {
		wg.Go(func() {
			first := cfg
			first.InstanceID = e.onNode.instanceID(r.jobID, i)
			ended, err := slot.New(first).Run(ctx)
			for errors.Is(err, slot.ErrStuck) {
				e.Log.Error("user code does not return, so a new slot replaces its slot")
				ended, err = slot.New(cfg).Run(ctx)
			}
			results[i] = slotResult(ended, err)
			// Once one slot has seen the end of the job, the others need not wait for the end.
			cancel(errJobOver)
		})
	}
	wg.Wait()
	return firstResult(results)
}

var errJobOver = errors.New("another task slot of this process has ended")

func slotResult(ended *holdfastv1.JobEnded, err error) error {
	var fatal *slot.FatalError
	switch {
	case errors.As(err, &fatal):
		return fatal
	case err != nil:
		return err
	case ended.GetStatus() == holdfastv1.JobStatus_JOB_STATUS_FINISHED:
		return nil
	}
	return &EndedError{Status: ended.GetStatus(), Reason: ended.GetReason()}
}

// firstResult returns the result of a slot that ended by itself. The other slots were merely asked to stop.
func firstResult(results []error) error {
	for _, err := range results {
		if !errors.Is(err, context.Canceled) && !errors.Is(err, context.DeadlineExceeded) {
			return err
		}
	}
	return results[0]
}
