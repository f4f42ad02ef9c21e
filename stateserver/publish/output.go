package publish

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/holdfast-io/holdfast/internal/budget"
	"github.com/holdfast-io/holdfast/internal/stamp"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/spool"
)

// keptInMemory is how many bytes of output [Output.Verify] caches in memory, so that the commit need not read that output again.
const keptInMemory = 4 << 20

// Output is the content of one commit: consecutive units, which can be read any number of times.
type Output struct {
	Units []Unit
	// Last is set if the job has finished and no output follows.
	Last bool
	// DroppedFields is the number of fields that the target left out because the target has no column for them. The target sets
	// DroppedFields.
	DroppedFields uint64

	from      Opener
	memory    *budget.Buffer
	kept      map[uint64][]byte
	discarded map[uint64][]uint64
	tolerance tolerance
	rejected  map[uint64]bool // by Row.Index
}

// NewOutput returns the Output for the given units, which must not be packed.
func NewOutput(from Opener, units []Unit) *Output {
	return &Output{Units: units, from: from, kept: map[uint64][]byte{}, rejected: map[uint64]bool{}}
}

// Batch is one frame of a unit.
type Batch struct {
	*holdfastv1.OutputBatch
	// Unit is the checkpoint ID. Frame is the batch's number within the unit, counted from 0. First is the number of the batch's
	// first record, counted from 1.
	Unit, Frame, First uint64
	// Discarded lists the unit's records that must not be published.
	Discarded []uint64

	index uint64 // the index of the first record in the whole output
}

// Row is one record. A null key or value is nil. The row's bytes stay valid, but retaining those bytes keeps the row's whole batch
// in memory.
type Row struct {
	// Unit is the checkpoint ID. Record is the record's number in that checkpoint's output, counted from 1.
	Unit, Record uint64
	Key, Value   []byte
	TimestampMs  int64
	// Index is the record's position in the whole output, counted from 0.
	Index uint64
	// Stamp is set for a provisional row of an upsert sink, and for the withdrawal of such a row. See [stamp.Row].
	Stamp []byte
}

// Records returns the number of records, including discarded ones.
func (o *Output) Records() (n uint64) {
	for _, u := range o.Units {
		n += u.Records
	}
	return n
}

// leastRoom is the minimum memory that a commit gets, even if the node's budget is used up.
const leastRoom = 2 << 20

// Room returns how many bytes of memory the target may use for the commit: the requested amount, or less if the node's budget is
// short. A later call replaces the earlier one.
func (o *Output) Room(wanted int) int { return int(o.memory.Fit(leastRoom, int64(wanted))) }

// Verify reads all units and checks their hashes. It is for targets that must not send any part of a damaged unit.
func (o *Output) Verify(ctx context.Context) error {
	room := uint64(keptInMemory)
	for _, u := range o.Units {
		if u.Size > room {
			if err := Copy(ctx, io.Discard, o.from, u); err != nil {
				return err
			}
			continue
		}
		kept := bytes.NewBuffer(make([]byte, 0, u.Size+bytes.MinRead))
		if err := Copy(ctx, kept, o.from, u); err != nil {
			return err
		}
		o.kept[u.ID], room = kept.Bytes(), room-u.Size
	}
	return nil
}

// Batches calls f with each batch in order. `topics` is the number of the sink's topics. The error for a damaged unit may come
// after the unit's last batch.
func (o *Output) Batches(ctx context.Context, topics int, f func(Batch) error) error {
	index := uint64(0)
	for _, u := range o.Units {
		read := func(r io.Reader) error {
			return readFrames(r, u, topics, Batch{Unit: u.ID, First: 1, Discarded: o.discarded[u.ID], index: index}, f)
		}
		var err error
		if kept, ok := o.kept[u.ID]; ok {
			err = read(bytes.NewReader(kept))
		} else {
			err = readChecked(ctx, o.from, u, func(r io.Reader) error { return read(bufio.NewReaderSize(r, int(min(u.Size, 256<<10)))) })
		}
		if err != nil {
			return err
		}
		index += u.Records
	}
	return nil
}

// readFrames calls f with the frames of a unit, starting at the position in b.
func readFrames(r io.Reader, u Unit, topics int, b Batch, f func(Batch) error) (err error) {
	for frames := spool.NewReader(r); ; b.Frame++ {
		if b.OutputBatch, err = frames.Next(); errors.Is(err, io.EOF) {
			break
		}
		if err == nil {
			err = spool.CheckBatch(b.OutputBatch, topics)
		}
		if err != nil {
			return &contentsError{u.ID, errors.Is(err, spool.ErrDamaged), err}
		}
		n := uint64(len(b.KeyLengths))
		if err := f(b); err != nil {
			return err
		}
		b.First, b.index = b.First+n, b.index+n
	}
	if b.First-1 != u.Records {
		return &contentsError{u.ID, true, fmt.Errorf("the output has %d records, but %d were acknowledged", b.First-1, u.Records)}
	}
	return nil
}

// Rows calls f with each record of a sink that has one topic, except for discarded records.
func (o *Output) Rows(ctx context.Context, f func(Row) error) error {
	return o.Batches(ctx, 1, func(b Batch) error {
		for r := range b.Rows {
			if err := f(r); err != nil {
				return err
			}
		}
		return ctx.Err()
	})
}

// Rows yields the batch's records, except for discarded ones.
func (b Batch) Rows(yield func(Row) bool) {
	keys, values, headers := b.Keys, b.Values, b.Headers
	for i, length := range b.KeyLengths {
		r := Row{Unit: b.Unit, Record: b.First + uint64(i), TimestampMs: b.TimestampsMs[i], Index: b.index + uint64(i)}
		r.Key, keys = take(keys, length)
		r.Value, values = take(values, b.ValueLengths[i])
		if len(headers) > 0 && int(headers[0].GetRecord()) == i {
			r.Stamp, headers = stampOf(headers[0]), headers[1:]
		}
		if !slices.Contains(b.Discarded, r.Record) && !yield(r) {
			return
		}
	}
}

func stampOf(record *holdfastv1.OutputHeaders) []byte {
	for _, h := range record.GetHeaders() {
		if h.GetKey() == stamp.Header {
			return h.GetValue()
		}
	}
	return nil
}

// take splits the next value off a column. `length` is the value's length plus one, or 0 for null.
func take(column []byte, length uint32) (value, rest []byte) {
	switch length {
	case 0:
		return nil, column
	case 1:
		return []byte{}, column
	}
	return column[: length-1 : length-1], column[length-1:]
}
