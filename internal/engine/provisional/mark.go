package provisional

import (
	"github.com/holdfast-io/holdfast/internal/engine/chain"
	"github.com/holdfast-io/holdfast/internal/engine/slot"
	"github.com/holdfast-io/holdfast/internal/stamp"
)

// A Mark is the label of a value, without origin and version. An operator that delays a value and then passes on its label, as a table
// join does, stores the mark with the value.
type Mark byte

// The flags of a mark.
const (
	RevisionMark Mark = 1 << iota
	requestedMark
)

// MarkOf returns the mark of the current value.
func MarkOf(op *chain.Operator) (m Mark) {
	label := op.Task.Label()
	if label.IsRevision() {
		m |= RevisionMark
	}
	if s := label.GetStamp(); s != nil && s.Requested {
		m |= requestedMark
	}
	return m
}

// IsRevision reports whether the value may replace an earlier one.
func (m Mark) IsRevision() bool { return m&RevisionMark != 0 }

// Envelope returns the envelope of a delayed value that cannot be withdrawn.
func (m Mark) Envelope(at int64) chain.Envelope {
	if m.IsRevision() {
		return chain.EnvelopeOf(at, slot.Revised)
	}
	return chain.EnvelopeOf(at, slot.Plain)
}

// Envelope returns the envelope in which a provisional input has arrived, given the mark that it had.
func (in *Input) Envelope(m Mark) chain.Envelope {
	s := &stamp.Stamp{Origin: in.Origin, Version: in.Version, Requested: m&requestedMark != 0}
	return chain.EnvelopeOf(in.Time, &slot.Label{Stamp: s, Revision: m.IsRevision()})
}
