// Package waiting keeps records from overtaking the event timers of their key (rule 15.12 of docs/protocol.md).
//
// Records can be far ahead of the watermark. A function that got such a record at once could move or delete a timer that was due before it.
package waiting

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/holdfast-io/holdfast/internal/engine/chain"
	"github.com/holdfast-io/holdfast/internal/engine/slot"
	"github.com/holdfast-io/holdfast/internal/engine/state"
	"github.com/holdfast-io/holdfast/internal/engine/workingcopy"
)

// State is the map that has the event timers of a key and the records that wait for them. Its entries are, in big endian:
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

const (
	// mostKeyBytes limits the size of one key's map, which has to fit into the working copy.
	mostKeyBytes = 32 << 20
	// entryBytes is the approximate overhead of an entry in state, in addition to its value.
	entryBytes = 64
	// farAhead is how far a timestamp must be ahead of the clock to count as wrong. Such a record could wait for ever.
	farAhead = 24 * time.Hour
)

var errDamaged = errors.New("the records that wait for timers are damaged")

// queue implements chain.Waiting.
type queue struct {
	op      *chain.Operator
	entries *state.Map[[]byte, []byte]
	// used is about how many bytes this attempt has added to the state.
	used int
	key  []byte
}

// Open declares the state, and returns nil if the job does not have it. A job in strict time has it only if an earlier version had it.
func Open(op *chain.Operator, strictTime bool) (chain.Waiting, error) {
	if op.Runtime != nil && !op.Runtime.HasState(op.UID, State) {
		return nil, nil
	}
	entries, err := state.NewMap[[]byte](op, state.Spec[[]byte]{Name: State})
	if err != nil {
		return nil, err
	}
	op.States[len(op.States)-1].OnlyIfRestored = strictTime
	return &queue{op: op, entries: entries}, nil
}

// keyOf returns the prefix of the map keys with one kind and time. The result is valid until the next call.
func (q *queue) keyOf(kind byte, at int64) []byte {
	q.key = append(q.key[:0], kind)
	q.key = binary.BigEndian.AppendUint64(q.key, uint64(at)^1<<63)
	return q.key
}

func timeOf(key string) int64 { return int64(binary.BigEndian.Uint64([]byte(key[1:timeEnd])) ^ 1<<63) }

// sorted returns the keys of the current key's timers and records, each in their order. They are valid until the map changes.
func (q *queue) sorted() (e workingcopy.Entry, timers, records []string, err error) {
	e, err = q.entries.Whole()
	if err != nil || e.MapLen() == 0 {
		return e, nil, nil, err
	}
	timers = e.MapRange("\x00", "\x01")
	if len(timers) < e.MapLen() {
		records = e.MapRange("\x01", "\x02")
	}
	if len(timers) > 0 && len(timers[0]) < timeEnd || len(records) > 0 && len(records[0]) != recordKeyBytes {
		return e, nil, nil, errDamaged
	}
	return e, timers, records, nil
}

// hasRoom reports whether the map of the current key may grow.
func (q *queue) hasRoom(e workingcopy.Entry) bool {
	rt, size := q.op.Runtime, e.StoredBytes()
	if size > mostKeyBytes || !rt.HasRoom(q.used) {
		return false
	}
	return rt.Divides() || rt.CheckValueBytes(2*size) == nil
}

func (q *queue) put(key, value []byte) error {
	q.used += entryBytes + len(value)
	return q.entries.Put(key, value)
}

func (q *queue) remove(key []byte, valueBytes int) error {
	q.used = max(q.used-entryBytes-valueBytes, 0)
	return q.entries.Remove(key)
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
	key := append(q.keyOf(timerEntry, at), name...)
	if _, known := e.MapGet(string(key)); known {
		return nil
	}
	if !q.hasRoom(e) {
		q.noticeNoRoom()
		return nil
	}
	return q.put(key, nil)
}

// RemoveTimer implements chain.Waiting.
func (q *queue) RemoveTimer(at int64, name string) error {
	e, err := q.entries.Whole()
	if err != nil {
		return err
	}
	key := append(q.keyOf(timerEntry, at), name...)
	if _, known := e.MapGet(string(key)); !known {
		return nil
	}
	if err := q.remove(key, 0); err != nil {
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
	_, timers, records, err := q.sorted()
	if err != nil {
		return false, err
	}
	blocked := len(records) > 0 && timeOf(records[0]) <= at
	for _, timer := range timers {
		if due := timeOf(timer); due > watermark {
			blocked = blocked || due < at
			break
		}
	}
	return blocked && !isFarAhead(at), nil
}

// isFarAhead reports whether a timestamp is more than farAhead in the future. It uses the real clock, because a test's clock may
// begin in 1970.
func isFarAhead(at int64) bool { return at > time.Now().Add(farAhead).UnixMilli() }

// BlocksAgain implements chain.Waiting.
func (q *queue) BlocksAgain(r *chain.WaitingRecord) (bool, error) {
	_, timers, records, err := q.sorted()
	if err != nil || r.Forced {
		return false, err
	}
	behindTimer := len(timers) > 0 && timeOf(timers[0]) < r.Time
	behindRecord := len(records) > 0 && records[0] < string(q.recordKey(r))
	return behindTimer || behindRecord, nil
}

func (q *queue) recordKey(r *chain.WaitingRecord) []byte {
	return binary.BigEndian.AppendUint64(q.keyOf(recordEntry, r.Time), r.Number)
}

// Hold implements chain.Waiting.
func (q *queue) Hold(r chain.WaitingRecord) error {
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
	if err := q.put(q.recordKey(&r), append([]byte{flags}, r.Value...)); err != nil {
		return err
	}
	return q.Wake()
}

// Fits implements chain.Waiting.
func (q *queue) Fits(valueBytes int) bool {
	if !q.op.Runtime.Divides() {
		valueBytes *= 4 // the other entries of the key are in the same value
	}
	return valueBytes < mostKeyBytes && q.op.Runtime.CheckValueBytes(valueBytes+entryBytes) == nil
}

// forgetPastTimers removes the timers that the watermark has passed. They are about to fire, or someone has deleted them from a savepoint.
func (q *queue) forgetPastTimers() error {
	for {
		_, timers, _, err := q.sorted()
		if err != nil || len(timers) == 0 || timeOf(timers[0]) > q.op.Time.Watermark {
			return err
		}
		if err := q.remove([]byte(timers[0]), 0); err != nil {
			return err
		}
	}
}

// next returns the map key of the first record if that record may be released, and otherwise "". The result forced is set if the
// record is released although an earlier timer is still pending.
func (q *queue) next() (e workingcopy.Entry, key string, forced bool, err error) {
	e, timers, records, err := q.sorted()
	switch {
	case err != nil || len(records) == 0:
		return e, "", false, err
	case len(timers) == 0 || timeOf(records[0]) <= timeOf(timers[0]):
		return e, records[0], false, nil
	case !q.hasRoom(e) || isFarAhead(timeOf(records[0])):
		return e, records[0], true, nil
	}
	return e, "", false, nil
}

// Wake implements chain.Waiting.
func (q *queue) Wake() error {
	_, key, _, err := q.next()
	if err != nil || key == "" {
		return err
	}
	op := q.op
	op.Time.SetDueTimer(op.Runtime.NewTimer(op.Group(), slot.Earliest, op.Key, chain.ReleaseTimer))
	return nil
}

// Take implements chain.Waiting.
func (q *queue) Take(argument int) (*chain.WaitingRecord, error) {
	e, key, forced, err := q.next()
	if err != nil || key == "" {
		return nil, err
	}
	value, _ := e.MapGet(key)
	if len(value) == 0 {
		return nil, errDamaged
	}
	r := &chain.WaitingRecord{
		Time:     timeOf(key),
		Number:   binary.BigEndian.Uint64([]byte(key[timeEnd:])),
		Argument: int(value[0] & secondArgument),
		Revision: value[0]&revision != 0,
		Forced:   forced,
		Value:    append([]byte{}, value[1:]...),
	}
	if argument != chain.AnyArgument && r.Argument != argument {
		return nil, nil
	}
	if forced && !isFarAhead(r.Time) {
		q.noticeNoRoom()
	}
	return r, q.remove([]byte(key), len(value))
}

// Earliest implements chain.Waiting.
func (q *queue) Earliest() (at int64, found bool) {
	_, _, records, err := q.sorted()
	if err != nil || len(records) == 0 { // the next read of the records reports the error
		return math.MaxInt64, false
	}
	return timeOf(records[0]), true
}

func (q *queue) noticeNoRoom() {
	q.Overtakes("the state is near a limit. Use a state backend with more room (state.backend.type: rocksdb), or align the sources, so that fewer records wait")
}

// Overtakes implements chain.Waiting.
func (q *queue) Overtakes(why string) {
	q.op.Runtime.Notice(q.op.UID, "timer-overtaken", fmt.Sprintf("records of the key %s can reach the function before timers that are due earlier, because they cannot wait: %s",
		slot.ShownValue(q.op.ShownKey(q.op.Key)), why))
}
