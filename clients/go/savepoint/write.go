package savepoint

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"google.golang.org/grpc"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/internal/engine/statecodec"
	"github.com/holdfast-io/holdfast/internal/statevalue"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Draft is a savepoint that is being written. The savepoint exists only after [Draft.Commit]. A Draft is not safe for concurrent
// use.
type Draft struct {
	conn   *grpc.ClientConn // nil if the connection belongs to a Savepoint
	cancel context.CancelFunc
	stream grpc.ClientStreamingClient[holdfastv1.WriteSnapshotRequest, holdfastv1.WriteSnapshotResponse]
	flush  []func() error
}

// Create starts an empty savepoint in a new subdirectory of the given directory. It finds a node as [Open] does. If the node
// refuses the savepoint, Commit or an earlier call returns the error. The caller must close the Draft.
func Create(ctx context.Context, directory string, options ...holdfast.Option) (*Draft, error) {
	conn, err := holdfast.Connect(ctx, options...)
	if err != nil {
		return nil, err
	}
	d, err := begin(ctx, conn, &holdfastv1.BeginSnapshot{Directory: urlOf(directory)})
	if err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	d.conn = conn
	return d, nil
}

// Change starts a new savepoint in a new subdirectory of `directory`. The new savepoint is a copy of s, including the positions and
// the unpublished output. The program can then replace or remove parts of the copy; s is not modified. The caller must close the
// Draft before closing s.
func (s *Savepoint) Change(ctx context.Context, directory string) (*Draft, error) {
	return begin(ctx, s.conn, &holdfastv1.BeginSnapshot{Directory: urlOf(directory), Base: s.path})
}

func begin(ctx context.Context, conn *grpc.ClientConn, b *holdfastv1.BeginSnapshot) (*Draft, error) {
	ctx, cancel := context.WithCancel(ctx)
	stream, err := holdfastv1.NewStateServiceClient(conn).WriteSnapshot(ctx)
	if err != nil {
		cancel()
		return nil, refused(err)
	}
	d := &Draft{cancel: cancel, stream: stream}
	if err := d.send(&holdfastv1.WriteSnapshotRequest{Part: &holdfastv1.WriteSnapshotRequest_Begin{Begin: b}}); err != nil {
		cancel()
		return nil, err
	}
	return d, nil
}

func (d *Draft) send(m *holdfastv1.WriteSnapshotRequest) error {
	err := d.stream.Send(m)
	if errors.Is(err, io.EOF) {
		_, err = d.stream.CloseAndRecv() // the node has said why
	}
	return refused(err)
}

func (d *Draft) change(c *holdfastv1.OperatorChange) error {
	return d.send(&holdfastv1.WriteSnapshotRequest{Part: &holdfastv1.WriteSnapshotRequest_Operator{Operator: c}})
}

// Position is the offset of the next record to read in a partition.
type Position struct {
	Topic      string
	Partition  uint32
	NextOffset int64
}

// SetPositions replaces all positions of a source. Partitions without a position are read from their first offset.
func (d *Draft) SetPositions(source string, positions ...Position) error {
	c := &holdfastv1.OperatorChange{OperatorUid: source}
	for _, p := range positions {
		c.Positions = append(c.Positions, &holdfastv1.Position{Topic: p.Topic, Partition: p.Partition, NextOffset: p.NextOffset, LeaderEpoch: -1})
	}
	return d.change(c)
}

// SetMaxParallelism sets the number of key groups of an operator's state, which must match the restored job. The default is the
// number in the original savepoint, or 128.
func (d *Draft) SetMaxParallelism(operator string, n uint32) error {
	return d.change(&holdfastv1.OperatorChange{OperatorUid: operator, MaxParallelism: n})
}

// RemoveOperator removes an operator, with its states and positions.
func (d *Draft) RemoveOperator(operator string) error {
	return d.change(&holdfastv1.OperatorChange{OperatorUid: operator, Removed: true})
}

// RemoveState removes a keyed state or an operator state.
func (d *Draft) RemoveState(operator, name string) error {
	return d.change(&holdfastv1.OperatorChange{OperatorUid: operator, RemovedStates: []string{name}})
}

// Commit writes the savepoint and returns its directory.
func (d *Draft) Commit() (path string, err error) {
	for _, flush := range d.flush {
		if err := flush(); err != nil {
			return "", err
		}
	}
	answer, err := d.stream.CloseAndRecv()
	if err != nil {
		return "", refused(err)
	}
	return answer.Path, nil
}

// Close releases the Draft. If it was not committed, it is discarded.
func (d *Draft) Close() error {
	d.cancel()
	if d.conn == nil {
		return nil
	}
	return d.conn.Close()
}

// Writer writes the entries of a state, in any order.
type Writer[K holdfast.Key, T any] struct {
	batch
	keys  keys[K]
	state statecodec.State[T]
}

// Write returns a writer for the state that d declares in an operator. The written state replaces any existing state of the same
// name.
func Write[K holdfast.Key, T any](to *Draft, operator string, d State[T]) (*Writer[K, T], error) {
	state, err := d.Stored()
	if err == nil {
		err = to.change(&holdfastv1.OperatorChange{
			OperatorUid: operator, States: []*holdfastv1.StateDescriptor{state.Descriptor}, KeyType: statecodec.KeyType[K](),
		})
	}
	if err != nil {
		return nil, fmt.Errorf("state %q of operator %q: %w", state.Descriptor.GetName(), operator, err)
	}
	w := &Writer[K, T]{keys: newKeys[K](), state: state}
	w.begin(to, operator, state.Descriptor.GetName())
	return w, nil
}

// Put sets the value of a key or, for a list state, appends an element.
func (w *Writer[K, T]) Put(key K, value T) error {
	return w.PutEntry(Entry[K, T]{Key: key, Value: value})
}

// PutEntry is like Put, but also sets the entry's time and partition.
func (w *Writer[K, T]) PutEntry(e Entry[K, T]) error {
	value, err := w.state.Values.Encode(nil, e.Value)
	if err != nil {
		return fmt.Errorf("state %q: %w", w.name, err)
	}
	isList := w.state.Descriptor.GetKind() == holdfastv1.StateKind_STATE_KIND_LIST
	if isList {
		value = statevalue.AppendElement(nil, value)
	}
	return w.add(w.keys.encode(nil, e.Key), stamped(w.state.Descriptor, e.Updated, value), e.Partition, isList)
}

// `stamped` prefixes a value with the timestamp `at` if the state has a TTL.
func stamped(d *holdfastv1.StateDescriptor, at time.Time, value []byte) []byte {
	if d.GetTtl() == nil {
		return value
	}
	if at.IsZero() {
		at = time.Now()
	}
	return append(statevalue.AppendTime(nil, at.UnixMilli()), value...)
}

// MapWriter writes the entries of maps, in any order.
type MapWriter[K, MK holdfast.Key, V any] struct {
	batch
	keys    keys[K]
	mapKeys keys[MK]
	state   statecodec.MapState[MK, V]
}

// WriteMap is like [Write] for a map state.
func WriteMap[K, MK holdfast.Key, V any](to *Draft, operator string, d holdfast.MapStateDescriptor[MK, V]) (*MapWriter[K, MK, V], error) {
	state, err := d.Stored()
	if err == nil {
		err = to.change(&holdfastv1.OperatorChange{
			OperatorUid: operator, States: []*holdfastv1.StateDescriptor{state.Descriptor}, KeyType: statecodec.KeyType[K](),
		})
	}
	if err != nil {
		return nil, fmt.Errorf("state %q of operator %q: %w", d.Name, operator, err)
	}
	w := &MapWriter[K, MK, V]{keys: newKeys[K](), mapKeys: newKeys[MK](), state: state}
	w.begin(to, operator, d.Name)
	return w, nil
}

// Put sets the value for mapKey in the map that belongs to `key`.
func (w *MapWriter[K, MK, V]) Put(key K, mapKey MK, value V) error {
	return w.PutEntry(MapEntry[K, MK, V]{Key: key, MapKey: mapKey, Value: value})
}

// PutEntry is like Put, but also sets the entry's time and partition.
func (w *MapWriter[K, MK, V]) PutEntry(e MapEntry[K, MK, V]) error {
	value, err := w.state.Values.Encode(nil, e.Value)
	if err != nil {
		return fmt.Errorf("state %q: %w", w.name, err)
	}
	entry := statevalue.AppendEntry(nil, w.mapKeys.encode(nil, e.MapKey), value)
	return w.add(w.keys.encode(nil, e.Key), stamped(w.state.Descriptor, e.Updated, entry), e.Partition, false)
}

// WriteOperatorList writes a state for holdfast.GetOperatorListState. Its elements are distributed over the subtasks.
func WriteOperatorList[T any](to *Draft, operator string, d holdfast.OperatorListStateDescriptor[T], values ...T) error {
	return writeList(to, operator, d, holdfastv1.OperatorStateMode_OPERATOR_STATE_MODE_SPLIT_DISTRIBUTE, values)
}

// WriteUnionList writes a state for holdfast.GetUnionListState. Every subtask gets all the elements.
func WriteUnionList[T any](to *Draft, operator string, d holdfast.OperatorListStateDescriptor[T], values ...T) error {
	return writeList(to, operator, d, holdfastv1.OperatorStateMode_OPERATOR_STATE_MODE_UNION, values)
}

func writeList[T any](to *Draft, operator string, d holdfast.OperatorListStateDescriptor[T], mode holdfastv1.OperatorStateMode, values []T) error {
	state, err := d.Stored()
	if err != nil {
		return fmt.Errorf("operator state %q: %w", d.Name, err)
	}
	state.Descriptor.Mode = mode
	if err := to.change(&holdfastv1.OperatorChange{OperatorUid: operator, OperatorStates: []*holdfastv1.OperatorStateDescriptor{state.Descriptor}}); err != nil {
		return err
	}
	var b batch
	b.begin(to, operator, d.Name)
	for _, v := range values {
		value, err := state.Values.Encode(nil, v)
		if err == nil {
			err = b.add(nil, value, 0, false)
		}
		if err != nil {
			return fmt.Errorf("operator state %q: %w", d.Name, err)
		}
	}
	return nil
}

// batchBytes is the approximate size at which a batch of entries is sent to the node.
const batchBytes = 128 << 10

// batch holds the entries of one state that are waiting to be sent.
type batch struct {
	to             *Draft
	operator, name string
	entries        []*holdfastv1.StateEntry
	size           int
}

func (b *batch) begin(to *Draft, operator, name string) {
	b.to, b.operator, b.name = to, operator, name
	to.flush = append(to.flush, b.send)
}

// add adds an entry. If the flag `join` is set, the entry may be merged with the previous entry of the same key.
func (b *batch) add(key, value []byte, partition uint32, join bool) error {
	b.size += len(key) + len(value)
	if n := len(b.entries); join && n > 0 && bytes.Equal(b.entries[n-1].Key, key) && b.entries[n-1].KeyGroup == partition {
		b.entries[n-1].Value = append(b.entries[n-1].Value, value...)
	} else {
		b.entries = append(b.entries, &holdfastv1.StateEntry{Key: key, Value: value, KeyGroup: partition, Found: true})
	}
	if b.size < batchBytes {
		return nil
	}
	return b.send()
}

func (b *batch) send() error {
	if len(b.entries) == 0 {
		return nil
	}
	entries := &holdfastv1.EntriesOfState{OperatorUid: b.operator, StateName: b.name, Entries: b.entries}
	b.entries, b.size = nil, 0
	return b.to.send(&holdfastv1.WriteSnapshotRequest{Part: &holdfastv1.WriteSnapshotRequest_Entries{Entries: entries}})
}
