package builtin

import (
	"bytes"
	"encoding/binary"
	"errors"

	"github.com/holdfast-io/holdfast/internal/engine/state"
	"github.com/holdfast-io/holdfast/internal/engine/workingcopy"
)

// A `run` represents a sequence of final records of one key. Each record follows the previous one by less than the time to live.
type run struct {
	// `first` and `last` are the timestamps of the first and the last record.
	first, last int64
	// `record` holds the first record of the run. It is cleared once the record's result is final.
	record []byte
}

// `runs` stores the runs of the current key in a map. Each map key is timeKey(first). Each value holds `last` in 8 bytes, followed
// by the record.
type runs struct {
	stored *state.Map[[]byte, []byte]
}

var errRuns = errors.New("the stored runs of the distinct operator are damaged")

// timeKey encodes a time so that the bytes sort as the times do.
func timeKey(at int64) []byte { return binary.BigEndian.AppendUint64(nil, uint64(at)^1<<63) }

func timeOfKey(key []byte) int64 { return int64(binary.BigEndian.Uint64(key) ^ 1<<63) }

// latestThrough returns the last run that starts at or before the given time, or nil.
func (r runs) latestThrough(at int64) (*run, error) {
	e, err := r.stored.Whole()
	if err != nil {
		return nil, err
	}
	after := append(timeKey(at), 0)
	return runAt(e.MapSeek(after).Previous())
}

// earliestBetween returns the first run that starts between `from` and `to`, inclusive, or nil.
func (r runs) earliestBetween(from, to int64) (*run, error) {
	e, err := r.stored.Whole()
	if err != nil {
		return nil, err
	}
	found, err := runAt(e.MapSeek(timeKey(from)))
	if found == nil || found.first > to {
		return nil, err
	}
	return found, nil
}

// runAt returns a copy of the run at a cursor, or nil if the cursor is not valid.
func runAt(c workingcopy.Cursor) (*run, error) {
	if !c.Valid() {
		return nil, nil
	}
	value := c.Value()
	if len(c.Key()) != 8 || len(value) < 8 {
		return nil, errRuns
	}
	return &run{
		first:  timeOfKey(c.Key()),
		last:   int64(binary.BigEndian.Uint64(value)),
		record: bytes.Clone(value[8:]),
	}, nil
}

func (r runs) put(x *run) error {
	value := binary.BigEndian.AppendUint64(make([]byte, 0, 8+len(x.record)), uint64(x.last))
	return r.stored.Put(timeKey(x.first), append(value, x.record...))
}

func (r runs) remove(x *run) error { return r.stored.Remove(timeKey(x.first)) }
