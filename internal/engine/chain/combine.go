package chain

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/maphash"
)

// Combiner aggregates values on the sending side of an edge, so that the values of one key and one time slice are sent as one
// record. A Combiner belongs to one attempt.
type Combiner[T any] interface {
	// Slice returns the slice of time for a timestamp. If ok is false, the value is sent by itself.
	Slice(timestamp int64) (slice int64, ok bool)
	// Accumulate adds v to the old accumulator, and appends the result to dst. The old accumulator is nil for the first value, and
	// may share memory with dst.
	Accumulate(dst, old []byte, v T) ([]byte, error)
}

// Combining describes how senders may combine an operator's input.
type Combining struct {
	// New returns a Combiner for the type of the operator's input. New is nil if senders must not combine values. The operator then
	// still accepts combined records that an earlier version of the program left in flight.
	New func() any
	// Form identifies the windows and the aggregate. An accumulator of another form cannot be merged.
	Form uint32
	// Spans is set for session windows. A combined record for a session window also carries the time range of the combined values.
	// Such a record holds only values that are ahead of the sender's watermark, because late values in one slice may be treated
	// differently from each other.
	Spans bool
}

// Combined holds the part of a combined record that follows the record's first value.
type Combined struct {
	Form uint32
	// Others is the number of values that the record represents, not counting the first.
	Others int
	// Accumulator is the aggregate of all the values, including the first.
	Accumulator []byte
	// If Spans is set, Earliest and Latest are the lowest and the highest timestamp of the values.
	Spans            bool
	Earliest, Latest int64
}

func (c *Combined) append(dst []byte) []byte {
	dst = binary.LittleEndian.AppendUint32(dst, c.Form)
	dst = binary.LittleEndian.AppendUint32(dst, uint32(c.Others))
	dst = append(dst, c.Accumulator...)
	if !c.Spans {
		return dst
	}
	dst = binary.LittleEndian.AppendUint64(dst, uint64(c.Earliest))
	return binary.LittleEndian.AppendUint64(dst, uint64(c.Latest))
}

// combinedBytes is the size of an encoded Combined, whose accumulator is always a number.
const combinedBytes = 4 + 4 + 8

// spanBytes is the size of the two timestamps that follow an encoded Combined if Spans is set.
const spanBytes = 8 + 8

var errCombined = errors.New("a record has extra bytes after its value: another version of the program wrote it, perhaps for a window that this version does not have")

// noteCombined stores the combined part of the current record, for use by the head of the chain.
func (t *Task) noteCombined(head *Node, b []byte) error {
	if head.combining() == nil || len(b) != combinedBytes && len(b) != combinedBytes+spanBytes {
		return errCombined
	}
	t.combined = append(t.combined, make([]Combined, max(t.Record+1-len(t.combined), 0))...)
	c := Combined{Form: binary.LittleEndian.Uint32(b), Others: int(binary.LittleEndian.Uint32(b[4:])), Accumulator: b[8:combinedBytes]}
	if span := b[combinedBytes:]; len(span) > 0 {
		c.Spans = true
		c.Earliest = int64(binary.LittleEndian.Uint64(span))
		c.Latest = int64(binary.LittleEndian.Uint64(span[8:]))
	}
	t.combined[t.Record] = c
	return nil
}

// TakeCombined returns the other values that the current record stands for, and counts those values as the operator's input. It
// returns nil for an ordinary record.
func (op *Operator) TakeCombined() *Combined {
	t := op.Task
	if t.Record >= len(t.combined) || t.combined[t.Record].Others == 0 || op.counts != 0 { // the counts of the head come first
		return nil
	}
	c := &t.combined[t.Record]
	t.Counts.values[countCombined] += uint64(c.Others)
	return c
}

// combiningStage sends values to other subtasks, combining them where possible. The stage keeps nothing from one call of `process`
// to the next, so no barrier or watermark ever overtakes a value.
type combiningStage[T any] struct {
	unkeyedStage[T]
	here     Place
	key      func(dst []byte, v T) []byte
	combiner Combiner[T]
	form     uint32
	spans    bool
	send     func(v T, more *Combined) error

	groups []group[T]
	// `places` maps the hash of a key and a time slice to the index of the group for that key and slice.
	places map[uint64]int
	seed   maphash.Seed
	keys   []byte
}

// A `group` collects the values of one key within one time slice.
type group[T any] struct {
	first          T
	record, others int
	keyFrom, keyTo int
	slice          int64
	accumulator    [8]byte
	// earliest and latest are the lowest and the highest timestamp.
	earliest, latest int64
}

func combiningInput[T any](b *Builder, here Place, c consumer[T], send func(T, *Combined) error) func(T) error {
	s := &combiningStage[T]{
		here: here, key: c.by.Encode, combiner: c.to.combining().New().(Combiner[T]), form: c.to.combining().Form, send: send,
		spans: c.to.combining().Spans, places: map[uint64]int{}, seed: maphash.MakeSeed(),
	}
	s.task, s.call = b.Task, s.add
	b.Task.stages = append(b.Task.stages, s)
	b.Runtime.PrefersLongRuns()
	return s.collect
}

func (s *combiningStage[T]) add(v T) error {
	at := s.task.Timestamp()
	slice, ok := s.combiner.Slice(at)
	if !ok || s.task.Label() != nil || s.spans && at <= s.task.Runtime.PassedWatermark() {
		return s.send(v, nil)
	}
	s.here.Enter()
	from := len(s.keys)
	s.keys = s.key(s.keys, v)
	key := s.keys[from:]
	hash := maphash.Bytes(s.seed, key) + uint64(slice)
	if i, found := s.places[hash]; found {
		if g := &s.groups[i]; g.slice == slice && bytes.Equal(s.keys[g.keyFrom:g.keyTo], key) {
			s.keys = s.keys[:from]
			g.others++
			g.earliest = min(g.earliest, at)
			g.latest = max(g.latest, at)
			_, err := s.combiner.Accumulate(g.accumulator[:0], g.accumulator[:], v)
			return err
		}
	}
	s.places[hash] = len(s.groups)
	s.groups = append(s.groups, group[T]{first: v, record: s.task.Record, keyFrom: from, keyTo: len(s.keys), slice: slice, earliest: at, latest: at})
	_, err := s.combiner.Accumulate(s.groups[len(s.groups)-1].accumulator[:0], nil, v)
	return err
}

func (s *combiningStage[T]) process(from, to int) (int, error) {
	next, err := s.unkeyedStage.process(from, to)
	if err != nil || len(s.groups) == 0 {
		return next, err
	}
	last := s.task.Record
	more := &Combined{Form: s.form, Spans: s.spans}
	for i := range s.groups {
		g := &s.groups[i]
		s.task.Record = g.record // the current record determines the timestamp and the origin
		more.Others, more.Accumulator = g.others, g.accumulator[:]
		more.Earliest, more.Latest = g.earliest, g.latest
		if err := s.send(g.first, more); err != nil {
			return g.record, err
		}
	}
	clear(s.groups)
	clear(s.places)
	s.task.Record, s.groups, s.keys = last, s.groups[:0], s.keys[:0]
	return next, nil
}
