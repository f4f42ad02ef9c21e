package reading

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"time"

	"github.com/holdfast-io/holdfast/clients/go/source"
)

const (
	// originalRecords is how many records are read from the source again in order to find one failed record. Reading many pays off
	// because a failed record often has other failed records nearby.
	originalRecords = 512
	// originalWithin is the timeout of one try to read those records.
	originalWithin = 5 * time.Second
)

// Address names a record of a source.
type Address struct {
	// Source is the uid of the source's operator.
	Source    string
	Topic     string
	Partition uint32
	Offset    int64
}

// Originals reads a record from its source again, after a value derived from that record has failed in another subtask. The most
// recently read records are cached. The zero value is ready to use.
type Originals struct {
	source string
	split  source.Split
	batch  source.Batch
}

// Find returns the record at the given address. The record is valid until the next call. `found` is false if the source no longer
// holds the record.
func (o *Originals) Find(ctx context.Context, src source.Source, at Address, log *slog.Logger) (r source.Record, found bool, err error) {
	if _, stateful := src.(source.Stateful); stateful {
		return r, false, nil // an offset is not enough to find its record
	}
	if r, found = o.cached(at); found {
		return r, true, nil
	}
	// At the end of a compacted topic, reading a range of offsets may block forever. The second try therefore asks only for the
	// record's own offset.
	for _, records := range []int64{originalRecords, 1} {
		err = o.read(ctx, src, at, records, log)
		r, found = o.cached(at)
		if found || !errors.Is(err, context.DeadlineExceeded) {
			break
		}
	}
	if _, gone := errors.AsType[*source.OffsetOutOfRangeError](err); gone {
		return r, false, nil
	}
	return r, found, err
}

func (o *Originals) cached(at Address) (r source.Record, found bool) {
	if o.source != at.Source || o.split.Topic != at.Topic || o.split.Partition != at.Partition {
		return r, false
	}
	for i := range o.batch.Len() {
		if o.batch.Offset(i) == at.Offset {
			return o.batch.Record(i, &o.split), true
		}
	}
	return r, false
}

// `read` reads one batch from a range of offsets that starts at the given address.
func (o *Originals) read(ctx context.Context, src source.Source, at Address, records int64, log *slog.Logger) error {
	ctx, cancel := context.WithTimeout(ctx, originalWithin)
	defer cancel()
	o.source = at.Source
	o.split = source.Split{
		Topic: at.Topic, Partition: at.Partition, StartOffset: at.Offset, Resolved: true,
		StopOffset: at.Offset + records, Bounded: true, LeaderEpoch: -1,
	}
	o.batch.Reset()
	reader, err := src.Open(ctx, source.OpenOptions{Splits: []source.Split{o.split}, CheckpointsEnabled: true, Logger: log})
	if err != nil {
		return err
	}
	defer closeReader(reader, log)
	for o.batch.Len() == 0 {
		err := reader.Poll(ctx, &o.batch, originalRecords)
		switch {
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return err
		case ctx.Err() != nil:
			return ctx.Err()
		}
	}
	return nil
}
