package slot

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/holdfast-io/holdfast/clients/go/source"
)

// Bounds of reading records of a source again: for how many of them the source is asked at a time, and how long for one.
const (
	originalRecords = 512
	originalWithin  = 10 * time.Second
)

// originals are records that were read again, because what came from one of them failed in another subtask. Mostly there are more
// such close to it.
type originals struct {
	split source.Split
	key   splitKey
	batch source.Batch
}

// Original reads a record from its source again; found is false if the source no longer has it. The record is valid until the next call.
func (rt *Runtime) Original(o Origin) (r source.Record, found bool, err error) {
	if o.Split == nil {
		return r, false, nil
	}
	src := rt.a.slot.cfg.Sources[o.Split.GetOperatorUid()]
	if _, stateful := src.(source.Stateful); src == nil || stateful { // an offset is not enough to find its record
		return r, false, nil
	}
	got := &rt.a.originals
	if r, found = got.find(o); found {
		return r, true, nil
	}
	ctx, cancel := context.WithTimeout(rt.a.ctx, originalWithin)
	defer cancel()
	// The first records from it on, or where there are none, as at the end of a topic that is compacted, what is at its own offset.
	for _, records := range []int64{originalRecords, 1} {
		attempt, cancel := context.WithTimeout(ctx, originalWithin/2)
		err = got.read(attempt, rt.a, src, o, records)
		cancel()
		if r, found = got.find(o); found || err == nil || !errors.Is(err, context.DeadlineExceeded) {
			break
		}
	}
	if gap := (*source.OffsetOutOfRangeError)(nil); errors.As(err, &gap) {
		return r, false, nil
	}
	if err != nil {
		err = fmt.Errorf("read %s again: %w", o, err)
	}
	return r, found, err
}

func (g *originals) find(o Origin) (r source.Record, found bool) {
	if g.key != o.key() {
		return r, false
	}
	for i := range g.batch.Len() {
		if g.batch.Offset(i) == o.Offset {
			return g.batch.Record(i, &g.split), true
		}
	}
	return r, false
}

// read reads some records from one on.
func (g *originals) read(ctx context.Context, a *attempt, src source.Source, o Origin, records int64) error {
	g.key, g.split = o.key(), source.Split{
		Topic: o.Split.GetTopic(), Partition: o.Split.GetPartition(), StartOffset: o.Offset, Resolved: true,
		StopOffset: o.Offset + records, Bounded: true, LeaderEpoch: -1,
	}
	g.batch.Reset()
	reader, err := src.Open(ctx, source.OpenOptions{Splits: []source.Split{g.split}, CheckpointsEnabled: true, Logger: a.log})
	if err != nil {
		return err
	}
	defer closeReader(reader, a.log)
	for g.batch.Len() == 0 {
		if err := reader.Poll(ctx, &g.batch, originalRecords); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		if ctx.Err() != nil {
			return ctx.Err()
		}
	}
	return nil
}
