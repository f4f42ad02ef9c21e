package chain

import "github.com/holdfast-io/holdfast/internal/engine/slot"

// An Envelope holds what travels with a value through the program's functions, which know nothing of it. With the zero Envelope, a value
// has the timestamp and the label of the record or timer that caused it.
type Envelope struct {
	time    int64
	hasTime bool
	label   *slot.Label
}

// EnvelopeOf returns the envelope of a value with its own timestamp. If the label is nil, the value has that of its record.
func EnvelopeOf(time int64, label *slot.Label) Envelope { return Envelope{time, true, label} }

// OwnLabel returns the label that was given to [EnvelopeOf].
func (e Envelope) OwnLabel() *slot.Label { return e.label }

// Send runs `emit`. The values that it passes downstream travel in the given envelope.
func (t *Task) Send(e Envelope, emit func() error) error {
	outer := t.envelope
	defer func() { t.envelope = outer }()
	t.envelope = e
	return emit()
}

// Envelope returns the envelope of the current value, for a [Scheduler] that queues the value.
func (t *Task) Envelope() Envelope { return t.envelope }

// Resume makes a value current that a [Scheduler] has queued. `cause` is the index of the value's record or timer.
func (t *Task) Resume(cause int, e Envelope) { t.Record, t.envelope = cause, e }

// Timestamp returns the timestamp of the current value.
func (t *Task) Timestamp() int64 {
	if t.envelope.hasTime {
		return t.envelope.time
	}
	if t.Firing != nil {
		return t.Firing.Time()
	}
	return t.Run.TimestampMillis(t.Record)
}

// Label returns the label of the current value, or nil if the value does not derive from a provisional or revised result.
func (t *Task) Label() *slot.Label {
	switch label := t.envelope.label; {
	case label == nil && t.Firing == nil:
		return t.Run.Label(t.Record)
	case label == nil, label.Stamp == nil && !label.Revision:
		return nil
	default:
		return label
	}
}
