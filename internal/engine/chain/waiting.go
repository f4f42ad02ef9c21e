package chain

import (
	"fmt"

	"github.com/holdfast-io/holdfast/internal/engine/slot"
	"github.com/holdfast-io/holdfast/internal/engine/statecodec"
	"github.com/holdfast-io/holdfast/internal/engine/workingcopy"
)

// Waiting tracks the event timers of a user's function, and stores the records that wait for those timers (rule 15.12). The methods
// apply to the current key. Package waiting implements this interface.
type Waiting interface {
	// AddTimer notes that an event timer is set.
	AddTimer(time int64, name string) error
	// RemoveTimer notes that an event timer fires or is deleted.
	RemoveTimer(time int64, name string) error
	// Blocks reports whether a record that has just arrived must wait.
	Blocks(time int64) (bool, error)
	// BlocksAgain reports whether a record that Take has returned must wait again, because the key's timers have changed since.
	BlocksAgain(r *WaitingRecord) (bool, error)
	// Hold stores a record.
	Hold(r WaitingRecord) error
	// Take removes and returns the first waiting record, if that record belongs to the given input and is not blocked by a timer.
	// Otherwise Take returns nil.
	Take(argument int) (*WaitingRecord, error)
	// Wake sets ReleaseTimer if a waiting record is ready to be released.
	Wake() error
	// Earliest returns the time of the first record.
	Earliest() (time int64, found bool)
}

// WaitingRecord is a record that waits for a timer.
type WaitingRecord struct {
	Time int64
	// Number orders records that have the same timestamp. It is 0 for a record that has not waited yet.
	Number   uint64
	Argument int
	Revision bool
	// Forced is set if the record is released before its turn, because its timestamp is wrong.
	Forced bool
	Value  []byte
}

// Label returns the label that accompanies the record when the function receives it.
func (r *WaitingRecord) Label() *slot.Label {
	if r.Revision {
		return slot.Revised
	}
	return slot.Plain
}

// Name marks a failure as belonging to this record, and returns the failure. `value` is the value to show in the record's dead
// letter.
func (r *WaitingRecord) Name(op *Operator, key []byte, value any, e *slot.RecordError) *slot.RecordError {
	return op.nameUnit(e, "value", "a record of "+slot.ShownTime(r.Time)+" that had waited for a timer", key, r.Time, Letter{"value": value})
}

const (
	// ReleaseTimer is the name of an internal event timer, which is set to the time slot.Earliest. When this timer fires, the
	// waiting records that no timer blocks any more are passed to the function.
	ReleaseTimer = "$release"
	// AnyArgument lets Waiting.Take return a record of either input.
	AnyArgument = -1
	// releasedAtOnce is the maximum number of records that one ReleaseTimer releases. The remaining records are left to another
	// such timer, so that a checkpoint can cut in between.
	releasedAtOnce = 256
)

// IsRelease reports whether a timer is ReleaseTimer.
func IsRelease(timer workingcopy.Timer, domain slot.Domain) bool {
	return domain == slot.EventTime && timer.Time() == slot.Earliest && FiringOf(timer, domain).Timer.Name == ReleaseTimer
}

// OpenWaiting declares the state that holds waiting records, if the operator is a user's function with timers. Call OpenWaiting
// once the function is open.
func (op *Operator) OpenWaiting() (err error) {
	if !op.Timed || !op.Fires || !op.Keyed || op.BuiltIn || op.graph.OpenWaiting == nil {
		return nil
	}
	op.Opened = false
	op.Waiting, err = op.graph.OpenWaiting(op, op.graph.StrictTime)
	op.Opened = true
	return err
}

// KeyWatermark returns the watermark that a function sees. This watermark never passes an unprocessed record of the current key,
// because the function would then consider that record late.
func (t *Timing) KeyWatermark() int64 {
	if t.Released != nil {
		return min(t.Watermark, t.Released.Time-1)
	}
	if t.Op.Waiting == nil || t.Op.Current == nil {
		return t.Watermark
	}
	if first, found := t.Op.Waiting.Earliest(); found {
		return min(t.Watermark, first-1)
	}
	return t.Watermark
}

// A `releaser` passes a formerly waiting record to the function. It returns the value to show in a dead letter.
type releaser func(stored []byte) (value any, err error)

// letWait wraps `call`, the handler of one input, so that a value is held back while a timer blocks it.
func letWait[IN any](op *Operator, argument int, call func(IN) error) func(IN) error {
	if op.Waiting == nil {
		return call
	}
	codec, noCodec := statecodec.New[IN]()
	op.Time.releasers[argument] = func(stored []byte) (any, error) {
		if noCodec != nil {
			return stored, noCodec
		}
		v, err := codec.Decode(stored)
		if err != nil {
			return stored, fmt.Errorf("read a record that has waited for a timer: %w", err)
		}
		return v, call(v)
	}
	return func(v IN) error {
		at := op.Task.Timestamp()
		blocked, err := op.Waiting.Blocks(at)
		if err != nil {
			return err
		}
		if !blocked {
			return call(v)
		}
		var stored []byte
		if err = noCodec; err == nil {
			stored, err = statecodec.EncodeIntact(codec, v)
		}
		if err != nil {
			return fmt.Errorf("the record must wait for an earlier timer of its key, but cannot be stored: %w", err)
		}
		return op.Waiting.Hold(WaitingRecord{Time: at, Argument: argument, Revision: op.Task.Label().IsRevision(), Value: stored})
	}
}

// `release` passes the current key's waiting records to the function, and stops at the first record that a timer blocks. Each
// record is a separate unit.
func (t *Timing) release() error {
	if t.Op.Waiting == nil { // the state has been dropped
		return nil
	}
	defer func() { t.Released = nil }()
	for range releasedAtOnce {
		t.useTimerKey()
		r, err := t.Op.Waiting.Take(AnyArgument)
		if err != nil || r == nil {
			return err
		}
		var value any
		run := func() error {
			t.useTimerKey()
			t.Released = r
			release := t.releasers[r.Argument]
			if release == nil {
				return errNoSecondInput
			}
			return t.Task.Send(EnvelopeOf(r.Time, r.Label()), func() (err error) {
				value, err = release(r.Value)
				return err
			})
		}
		if err := t.runUnit(run, func(e *slot.RecordError) *slot.RecordError { return r.Name(t.Op, t.keys, value, e) }); err != nil {
			return err
		}
	}
	t.useTimerKey()
	return t.Op.Waiting.Wake()
}
