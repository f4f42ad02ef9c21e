package slot

import (
	"errors"
	"fmt"
	"io"

	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/internal/statevalue"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// SourceStateName is the name of the operator state of a source.Stateful.
const SourceStateName = "source-state"

// sourceState is the state of a stateful source after its last processed batch.
type sourceState struct {
	// `kept` is set if the attempt has a stateful source.
	kept     bool
	elements [][]byte
	// inBatch is set while a batch is being processed. The source's state is valid only between batches, so a cut has to wait.
	inBatch bool
}

// restoreSource prepares the attempt's stateful source, if there is one.
func (a *attempt) restoreSource() error {
	uid := a.assign.GetOperatorUid()
	src, stateful := a.slot.cfg.Sources[uid].(source.Stateful)
	if !stateful {
		return nil
	}
	// Until the reader is open, the state also contains the elements of other subtasks.
	a.source.kept, a.read.unresolved, a.time.source.holds = true, true, src.HoldsTime()
	rt := &Runtime{a}
	for list := rt.OperatorState(uid, SourceStateName); len(list) > 0; {
		e, rest, err := statevalue.NextElement(list, false)
		if err != nil {
			return internalFailure(fmt.Errorf("read the state of source %q: %w", uid, err))
		}
		a.source.elements, list = append(a.source.elements, e.Value), rest
	}
	return nil
}

// mayCut reports whether the positions and the state of the source are known, and neither a lookup nor the task asks for a later cut.
func (a *attempt) mayCut() bool {
	return !a.read.unresolved && !a.source.inBatch && !a.steps.coverage.delaysDrain(a) && !a.steps.waits()
}

// delaysCut reports whether a checkpoint waits for the end of the current batch.
func (a *attempt) delaysCut() bool { return a.source.inBatch && a.barriers.at(awaitsCut) != nil }

// beginSourceBatch is called before the first record of a batch.
func (a *attempt) beginSourceBatch(b *source.Batch) {
	a.source.inBatch = a.source.kept
	if b.Len() > 0 {
		a.time.source.listing = source.Listing{}
	}
	if f := b.File(); f.URL != "" && b.Len() > 0 {
		o := &holdfastv1.Origin{OperatorUid: a.assign.GetOperatorUid(), Topic: f.URL}
		if f.Rows {
			o.Partition = countsRows
		}
		a.origins.splits[b.Split(0)] = o
	}
}

// endSourceBatch captures the source's state after a batch, and makes any cut that was waiting for that state. After an error, the
// state is unknown.
func (a *attempt) endSourceBatch(p *polled) error {
	for _, n := range p.Notices {
		a.totals.note(a.assign.GetOperatorUid(), n.GetKind(), n.GetText())
	}
	if !a.source.kept || p.Err != nil && !errors.Is(p.Err, io.EOF) {
		return nil
	}
	a.source.elements, a.source.inBatch = p.State, false
	if p.Batch.File().URL != "" && p.Batch.Len() > 0 {
		a.time.source.follow(p.Batch.Split(0))
	}
	a.time.source.listed(p.Listing)
	return a.cutAwaited()
}

// `snapshot` returns the operator state of the source with the given uid.
func (s *sourceState) snapshot(uid string) *holdfastv1.OperatorState {
	out := &holdfastv1.OperatorState{OperatorUid: uid, StateName: SourceStateName}
	for _, e := range s.elements {
		out.Content = statevalue.AppendElement(out.Content, e)
	}
	return out
}
