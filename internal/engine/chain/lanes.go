package chain

import (
	"hash/crc32"

	"github.com/holdfast-io/holdfast/internal/engine/slot"
)

// A hold without a key function keeps values under keys of one byte, so that it has few to fetch. A lane is such a key that all results
// of one upstream key share, so they reach one subtask and stay in order (docs/internals/timing.md).

// plainInLane has the label of a final result for each lane.
var plainInLane = func() (labels [256]slot.Label) {
	for i := range labels {
		labels[i].Lane = []byte{byte(i)}
	}
	return labels
}()

// InLane returns a label, which may be nil, with the lane of the operator's current key.
func (op *Operator) InLane(label *slot.Label) *slot.Label {
	plain := &plainInLane[byte(crc32.ChecksumIEEE(op.Key))]
	if label.GetStamp() == nil && !label.IsRevision() {
		return plain
	}
	return &slot.Label{Stamp: label.Stamp, Revision: label.Revision, Lane: plain.Lane}
}

// InLaneOf returns the envelope with the lane of an operator's current key, if a hold may need it.
func (e Envelope) InLaneOf(op *Operator) Envelope {
	if op.Node.Flow.Stamps {
		e.label = op.InLane(e.label)
	}
	return e
}

// HoldKey returns the key of the current value for a hold with Keying.ByOrigin. It is empty for a final value without a lane.
func (t *Task) HoldKey(inLanes bool) []byte {
	switch own, s := t.envelope.label, t.Label().GetStamp(); {
	case inLanes && own != nil && own.Lane != nil:
		return own.Lane
	case inLanes: // the result has crossed an edge, which keeps the order of each sender
		return plainInLane[byte(t.Runtime.SubtaskIndex())].Lane
	case s != nil:
		return s.Origin[:1]
	}
	return []byte{}
}
