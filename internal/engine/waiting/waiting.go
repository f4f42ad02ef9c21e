// Package waiting keeps a record from overtaking the event timers of the same key (rule 15.12 of docs/internals/protocol.md).
//
// Records can be far ahead of the watermark. A function that got such a record at once could move or delete a timer that was due
// before that record.
package waiting

import (
	"bytes"
	"encoding/binary"
	"errors"
	"math"
	"time"

	"github.com/holdfast-io/holdfast/internal/engine/chain"
	"github.com/holdfast-io/holdfast/internal/engine/slot"
	"github.com/holdfast-io/holdfast/internal/engine/state"
	"github.com/holdfast-io/holdfast/internal/engine/workingcopy"
)

// State is the map that holds the event timers of a key and the records that wait for those timers. The map's entries are, in big
// endian:
//
//	timer:  0 | time with its sign bit flipped, 8 bytes | name                        -> nothing
//	record: 1 | time with its sign bit flipped, 8 bytes | number of arrival, 8 bytes  -> flags, 1 byte | value
const State = "waiting-for-timers"

// The first byte of an entry's key.
const (
	timerEntry  = 0
	recordEntry = 1
)

const timeEnd, recordKeyBytes = 1 + 8, 1 + 8 + 8

// The flags of a record.
const (
	secondArgument = 1
	revision       = 2
)

// farAhead is how far a timestamp must be ahead of the clock to count as wrong. A record with such a timestamp is not made to wait,
// because it could wait for ever.
const farAhead = 24 * time.Hour

var errDamaged = errors.New("the records that wait for timers are damaged")

// queue implements chain.Waiting.
type queue struct {
	op      *chain.Operator
	entries *state.Map[[]byte, []byte]
	key     []byte
	held    heldTimers
}

// Open declares the state for waiting records, and returns nil if the job does not have that state. A job in strict time has the
// state only if an earlier version declared the state.
func Open(op *chain.Operator, strictTime bool) (chain.Waiting, error) {
	if op.Runtime != nil && !op.Runtime.HasState(op.UID, State) {
		return nil, nil
	}
	entries, err := state.NewMap[[]byte](op, state.Spec[[]byte]{Name: State})
	if err != nil {
		return nil, err
	}
	op.States[len(op.States)-1].OnlyIfRestored = strictTime
	q := &queue{op: op, entries: entries}
	if op.Runtime != nil {
		op.Runtime.AddFlushedHolder(&q.held)
	}
	return q, nil
}

// keyOf returns the prefix of the map keys with the given kind and time. The result is valid until the next call.
func (q *queue) keyOf(kind byte, at int64) []byte {
	q.key = appendKey(q.key[:0], kind, at)
	return q.key
}

func appendKey(dst []byte, kind byte, at int64) []byte {
	return binary.BigEndian.AppendUint64(append(dst, kind), uint64(at)^1<<63)
}

func timeOf(key []byte) int64 { return int64(binary.BigEndian.Uint64(key[1:timeEnd]) ^ 1<<63) }

// `first` returns the map keys of the current key's earliest timer and earliest record. Each is nil if there is none.
func (q *queue) first() (e workingcopy.Entry, timer, record []byte, err error) {
	e, err = q.entries.Whole()
	if err != nil {
		return e, nil, nil, err
	}
	q.held.spill(e)
	if e.MapLen() == 0 {
		return e, nil, nil, nil
	}
	timer = keyAt(e.MapSeek(nil), timerEntry)
	if timer == nil || e.MapLen() > 1 { // most keys have just one timer
		record = keyAt(e.MapSeek([]byte{recordEntry}), recordEntry)
	}
	if timer != nil && len(timer) < timeEnd || record != nil && len(record) != recordKeyBytes {
		return e, nil, nil, errDamaged
	}
	return e, timer, record, nil
}

// keyAt returns the map key at a cursor if that key belongs to an entry of the given kind, and otherwise nil.
func keyAt(c workingcopy.Cursor, kind byte) []byte {
	if !c.Valid() || len(c.Key()) == 0 || c.Key()[0] != kind {
		return nil
	}
	return c.Key()
}

// AddTimer implements chain.Waiting.
func (q *queue) AddTimer(at int64, name string) error {
	if q.op.Runtime.StrictTime() {
		return nil
	}
	e, err := q.entries.Whole()
	if err != nil {
		return err
	}
	if held, ok := q.held.of(e); ok && held == at && name == "" {
		return nil
	}
	q.held.spill(e)
	if name == "" && e.MapLen() == 0 && q.mayHold() {
		q.held.add(e, at)
		return nil
	}
	key := append(q.keyOf(timerEntry, at), name...)
	if _, known := e.MapGet(string(key)); known {
		return nil
	}
	return q.entries.Put(key, nil)
}

// mayHold reports whether one more timer may be held. A failed record could not be undone in held timers.
func (q *queue) mayHold() bool {
	return q.op.Task.Guard == nil && q.op.Runtime.MayHold(q.held.Bytes()+heldTimerBytes)
}

// RemoveTimer implements chain.Waiting.
func (q *queue) RemoveTimer(at int64, name string) error {
	e, err := q.entries.Whole()
	if err != nil {
		return err
	}
	if held, ok := q.held.of(e); ok && held == at && name == "" {
		q.held.drop(e)
		return nil
	}
	key := append(q.keyOf(timerEntry, at), name...)
	if _, known := e.MapGet(string(key)); !known {
		return nil
	}
	if err := q.entries.Remove(key); err != nil {
		return err
	}
	return q.Wake()
}

// Blocks implements chain.Waiting.
func (q *queue) Blocks(at int64) (bool, error) {
	watermark := q.op.Time.Watermark
	if at <= watermark {
		return false, nil
	}
	e, err := q.entries.Whole()
	if err != nil {
		return false, err
	}
	if held, ok := q.held.of(e); ok {
		return watermark < held && held < at && !isFarAhead(at), nil
	}
	e, timer, record, err := q.first()
	if err != nil {
		return false, err
	}
	if timer != nil && timeOf(timer) <= watermark {
		timer = keyAt(e.MapSeek(q.keyOf(timerEntry, watermark+1)), timerEntry)
	}
	blocked := record != nil && timeOf(record) <= at || len(timer) >= timeEnd && timeOf(timer) < at
	return blocked && !isFarAhead(at), nil
}

// isFarAhead reports whether a timestamp is more than farAhead in the future. It uses the real clock, because a test's clock may
// begin in 1970.
func isFarAhead(at int64) bool { return at > time.Now().Add(farAhead).UnixMilli() }

// BlocksAgain implements chain.Waiting.
func (q *queue) BlocksAgain(r *chain.WaitingRecord) (bool, error) {
	_, timer, record, err := q.first()
	if err != nil || r.Forced {
		return false, err
	}
	behindTimer := timer != nil && timeOf(timer) < r.Time
	behindRecord := record != nil && bytes.Compare(record, q.recordKey(r)) < 0
	return behindTimer || behindRecord, nil
}

func (q *queue) recordKey(r *chain.WaitingRecord) []byte {
	return binary.BigEndian.AppendUint64(q.keyOf(recordEntry, r.Time), r.Number)
}

// Hold implements chain.Waiting.
func (q *queue) Hold(r chain.WaitingRecord) error {
	e, err := q.entries.Whole()
	if err != nil {
		return err
	}
	q.held.spill(e)
	if r.Number == 0 {
		r.Number = q.op.Runtime.NextNumber()
		if err := q.forgetPastTimers(); err != nil {
			return err
		}
	}
	var flags byte
	if r.Argument == 1 {
		flags |= secondArgument
	}
	if r.Revision {
		flags |= revision
	}
	if err := q.entries.Put(q.recordKey(&r), append([]byte{flags}, r.Value...)); err != nil {
		return err
	}
	return q.Wake()
}

// forgetPastTimers removes the timers that the watermark has passed. Those timers are about to fire, or were deleted from a
// savepoint.
func (q *queue) forgetPastTimers() error {
	for {
		_, timer, _, err := q.first()
		if err != nil || timer == nil || timeOf(timer) > q.op.Time.Watermark {
			return err
		}
		if err := q.entries.Remove(timer); err != nil {
			return err
		}
	}
}

// `next` returns the map key of the first record if that record may be released, and otherwise nil. `forced` is set if the record
// is released although an earlier timer is still pending.
func (q *queue) next() (e workingcopy.Entry, key []byte, forced bool, err error) {
	e, timer, record, err := q.first()
	switch {
	case err != nil || record == nil:
		return e, nil, false, err
	case timer == nil || timeOf(record) <= timeOf(timer):
		return e, record, false, nil
	case isFarAhead(timeOf(record)):
		return e, record, true, nil
	}
	return e, nil, false, nil
}

// Wake implements chain.Waiting.
func (q *queue) Wake() error {
	_, key, _, err := q.next()
	if err != nil || key == nil {
		return err
	}
	op := q.op
	op.Time.SetDueTimer(op.Runtime.NewTimer(op.Group(), slot.Earliest, op.Key, chain.ReleaseTimer))
	return nil
}

// Take implements chain.Waiting.
func (q *queue) Take(argument int) (*chain.WaitingRecord, error) {
	e, key, forced, err := q.next()
	if err != nil || key == nil {
		return nil, err
	}
	value, _ := e.MapGet(string(key))
	if len(value) == 0 {
		return nil, errDamaged
	}
	r := &chain.WaitingRecord{
		Time:     timeOf(key),
		Number:   binary.BigEndian.Uint64(key[timeEnd:]),
		Argument: int(value[0] & secondArgument),
		Revision: value[0]&revision != 0,
		Forced:   forced,
		Value:    append([]byte{}, value[1:]...),
	}
	if argument != chain.AnyArgument && r.Argument != argument {
		return nil, nil
	}
	return r, q.entries.Remove(key)
}

// Earliest implements chain.Waiting.
func (q *queue) Earliest() (at int64, found bool) {
	if e, err := q.entries.Whole(); err == nil && e.MapLen() == 0 { // a held timer stays held
		return math.MaxInt64, false
	}
	_, _, record, err := q.first()
	if err != nil || record == nil { // the next read of the records reports the error
		return math.MaxInt64, false
	}
	return timeOf(record), true
}
