package upstream

import (
	"context"
	"errors"

	"github.com/holdfast-io/holdfast/coordinator"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/raftstore/keyed"
	"github.com/holdfast-io/holdfast/stateserver/connector"
)

// QuietRangeOf returns the function for [connector.Spec.QuietRange].
func QuietRangeOf(node Node, owner connector.Owner) func() string {
	return func() (found string) {
		node.Read(func(view *coordinator.View, _ *keyed.Store) {
			found = view.QuietRange(owner.JobName, owner.OperatorUID)
		})
		return found
	}
}

// drain advances the slot of a stopped job, unless the job would miss a change (rule P19).
func (w *Watcher) drain(ctx context.Context, h coordinator.SlotHolder, o *holdfastv1.Operator) {
	holder, spec, err := w.open(h, o)
	drainer, ok := holder.(connector.SlotDrainer)
	if err != nil || !ok {
		return
	}
	spec.QuietRange = QuietRangeOf(w.node, spec.Owner)
	err = drainer.Drain(ctx, spec, w.connectors.Env, func(quietRange string) error {
		c := &internalv1.RecordQuietRange{JobId: h.JobID, OperatorUid: o.Uid, Range: quietRange}
		if _, _, e := w.node.Do(ctx, &internalv1.Command{Command: &internalv1.Command_RecordQuietRange{RecordQuietRange: c}}); e != nil {
			return errors.New(e.Message)
		}
		return nil
	})
	if err != nil {
		w.log.Debug("the replication slot of a stopped job was not advanced", "job", h.JobName, "err", err)
	}
}
