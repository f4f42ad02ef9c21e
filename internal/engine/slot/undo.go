package slot

import (
	"fmt"
	"math"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/clients/go/sink"
	"github.com/holdfast-io/holdfast/internal/engine/workingcopy"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Begin starts a span, ended by Commit, in which UndoTo can roll back changes of state and of published output. A span covers one
// record or timer, or one round of records or timers.
func (rt *Runtime) Begin() {
	rt.a.store.Begin()
	for _, o := range rt.a.published.outputs {
		o.holds = true
	}
}

// Mark is a point after Begin to which UndoTo can return. A Mark may be reused for a later point.
type Mark struct {
	state workingcopy.Mark
	// `held` stores the number of bytes and the number of records that each output was holding back.
	held [][2]int
}

// Mark records the current point in m.
func (rt *Runtime) Mark(m *Mark) {
	m.state, m.held = rt.a.store.Mark(), m.held[:0]
	for _, o := range rt.a.published.outputs {
		m.held = append(m.held, [2]int{len(o.held), len(o.heldOrigins)})
	}
}

// UndoTo reverts all changes since m was recorded.
func (rt *Runtime) UndoTo(m *Mark) {
	rt.a.store.UndoTo(m.state)
	for i, o := range rt.a.published.outputs {
		o.held, o.heldOrigins = o.held[:m.held[i][0]], o.heldOrigins[:m.held[i][1]]
	}
}

// Commit keeps all changes since Begin.
func (rt *Runtime) Commit() error {
	for _, o := range rt.a.published.outputs {
		o.holds = false
		if err := o.release(); err != nil {
			return err
		}
	}
	return nil
}

// `release` emits the records that were held back.
func (o *SinkOutput) release() error {
	for i, rest := 0, o.held; len(rest) > 0; i++ {
		var err error
		o.origin = o.heldOrigins[i]
		if rest, err = rest.Next(&o.record); err == nil {
			err = o.Put(&o.record)
		}
		if err != nil {
			return err
		}
	}
	o.held, o.heldOrigins = o.held[:0], o.heldOrigins[:0]
	return nil
}

// `hold` buffers a record, which `release` emits later.
func (o *SinkOutput) hold(r *sink.Record, topic uint32) error {
	if size := sizeOfRecord(r); size+batchOverhead > o.a.slot.limits.message {
		var alone outputBatch
		alone.add(r, topic, size)
		alone.stamp()
		if err := o.checkSize(proto.Size(&holdfastv1.OperatorMessage{Message: &holdfastv1.OperatorMessage_SinkOutput{SinkOutput: &holdfastv1.SinkOutput{
			FencingToken: math.MaxUint64, OutputSeq: math.MaxUint64, SinkId: o.output.GetSinkId(), EdgeId: o.output.GetEdgeId(), Batch: &alone.columns,
		}}})); err != nil {
			return err
		}
	}
	o.held, o.heldOrigins = o.held.Append(r), append(o.heldOrigins, o.origin)
	return nil
}

// checkSize refuses a record of n bytes if it is too large for a message.
func (o *SinkOutput) checkSize(n int) error {
	if limit := o.a.slot.limits.message; n > limit {
		return fmt.Errorf("%s: a record that takes %d bytes in a message is %w of %d bytes", o.name, n, ErrTooLarge, limit)
	}
	return nil
}
