package snapshots

import (
	"bytes"
	"context"
	"errors"
	"fmt"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/keyedstate"
	"github.com/holdfast-io/holdfast/stateserver/backend"
)

// ErrKeySpread means that a co-partitioned job had the same key in two partitions, so that the job's state has two values for that
// key.
var ErrKeySpread = errors.New("the snapshot has two values for one key")

// EntriesFor is like [Reader.Entries] for the key groups of a subtask, with states converted to the form that the subtask's job
// declares. If the snapshot is partitioned by source partition and the subtask by key hash, the entries are sorted again. Entries
// that do not fit into memory are sorted in the directory `scratch` ("" means the system's default). EntriesFor may also return
// [ErrKeySpread].
func (r *Reader) EntriesFor(ctx context.Context, wanted []Wanted, space *keyedstate.SpaceConfig, scratch string) (backend.Entries, error) {
	moved := map[uint32]bool{}
	for _, w := range wanted {
		if !space.CoPartitioned && r.ByPartition(w.OperatorUID) {
			moved[w.Number] = true
		}
	}
	if len(moved) == 0 {
		return r.EntriesAs(ctx, wanted, space.Start, space.End), nil
	}
	es := r.EntriesAs(ctx, wanted, 0, coordinator.MaxParallelism)
	k := &rekeyed{space: space, wanted: wanted, takenMs: r.snap.Metadata.TimestampMs, sorted: sorter{dir: scratch, room: sortBytes, disk: r.Disk}}
	err := k.sort(es, moved)
	if err = errors.Join(err, es.Close()); err != nil {
		return nil, errors.Join(err, k.Close())
	}
	return k, nil
}

// EntriesAs is like [Reader.Entries], but converts each state to its Wanted.As.
func (r *Reader) EntriesAs(ctx context.Context, wanted []Wanted, start, end uint32) backend.Entries {
	return Evolve(r.Entries(ctx, wanted, start, end), r.evolutions(wanted))
}

// `evolutions` returns the conversions of the states whose declaration has changed, by state number.
func (r *Reader) evolutions(wanted []Wanted) map[uint32]*Evolution {
	by := map[uint32]*Evolution{}
	for _, w := range wanted {
		if was := r.State(w.OperatorUID, w.StateName); was != nil && w.As != nil {
			if e := NewEvolution(was, w.As, r.snap.Metadata.TimestampMs, w.NowMs); e != nil {
				by[w.Number] = e
			}
		}
	}
	return by
}

// rekeyed implements [backend.Entries].
type rekeyed struct {
	space   *keyedstate.SpaceConfig
	wanted  []Wanted
	takenMs int64 // when the snapshot was taken
	sorted  sorter
	entry   record
	err     error
}

func (k *rekeyed) sort(es backend.Entries, moved map[uint32]bool) error {
	for es.Next() {
		e := es.Entry()
		r := record{state: e.StateID, group: e.KeyGroup, from: e.KeyGroup, key: e.Key, value: e.Value}
		if moved[e.StateID] {
			r.group = keyedstate.KeyGroup(e.Key, k.space.NumGroups)
		}
		if r.group < k.space.Start || r.group >= k.space.End {
			continue
		}
		if err := k.sorted.add(r); err != nil {
			return err
		}
	}
	if err := es.Err(); err != nil {
		return err
	}
	return k.sorted.end()
}

// Next implements [backend.Entries].
func (k *rekeyed) Next() bool {
	if k.err != nil {
		return false
	}
	var more bool
	if k.entry, more, k.err = k.sorted.next(); !more || k.err != nil {
		return false
	}
	for {
		other := k.sorted.head()
		if other == nil || other.state != k.entry.state || !bytes.Equal(other.key, k.entry.key) {
			return true
		}
		// Values that had expired when the snapshot was taken are ignored.
		switch {
		case k.expired(&k.entry):
			k.entry, _, k.err = k.sorted.next()
		case k.expired(other):
			_, _, k.err = k.sorted.next()
		default:
			k.err = k.spread(other)
		}
		if k.err != nil {
			return false
		}
	}
}

func (k *rekeyed) expired(r *record) bool {
	i, err := k.space.StateIndex(r.state)
	if err != nil {
		return false
	}
	_, live := k.space.States[i].Live(nil, r.value, k.takenMs)
	return !live
}

func (k *rekeyed) spread(other *record) error {
	of := Wanted{}
	for _, w := range k.wanted {
		if w.Number == other.state {
			of = w
		}
	}
	return fmt.Errorf("%w: state %q of operator %q has the key %q in the partitions %d and %d, which were processed separately. Start the program from an older snapshot, or without state",
		ErrKeySpread, of.StateName, of.OperatorUID, other.key, k.entry.from, other.from)
}

// Entry implements [backend.Entries].
func (k *rekeyed) Entry() backend.Entry {
	return backend.Entry{StateID: k.entry.state, KeyGroup: k.entry.group, Key: k.entry.key, Value: k.entry.value}
}

// Err implements [backend.Entries].
func (k *rekeyed) Err() error { return k.err }

// Close implements [backend.Entries].
func (k *rekeyed) Close() error { return k.sorted.close() }
