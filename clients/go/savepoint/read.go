// Package savepoint reads the state in savepoints and checkpoints as typed entries, and writes savepoints from which jobs can start.
// A new savepoint is either a changed copy of an existing one or is built from scratch, for example from a database. Flink calls
// this the State Processor API.
//
// A node reads and writes the files, so the program needs no access to the storage. Paths have the same form as for
// `holdfast savepoint`, and must be below the node's allowed roots.
package savepoint

import (
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"strings"
	"time"

	"google.golang.org/grpc"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/internal/engine/slot"
	"github.com/holdfast-io/holdfast/internal/engine/statecodec"
	"github.com/holdfast-io/holdfast/internal/statevalue"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Savepoint is a savepoint or checkpoint that is open for reading. It is safe for concurrent use.
type Savepoint struct {
	conn        *grpc.ClientConn
	client      holdfastv1.StateServiceClient
	path        string
	description *holdfastv1.SnapshotDescription
}

// Open opens the savepoint in the directory `path`. It finds a node as holdfast.GetExecutionEnvironment does. The caller must close
// the Savepoint.
func Open(ctx context.Context, path string, options ...holdfast.Option) (*Savepoint, error) {
	conn, err := holdfast.Connect(ctx, options...)
	if err != nil {
		return nil, err
	}
	s := &Savepoint{conn: conn, client: holdfastv1.NewStateServiceClient(conn), path: urlOf(path)}
	d, err := s.client.DescribeSnapshot(ctx, &holdfastv1.DescribeSnapshotRequest{Path: s.path})
	if err != nil {
		return nil, errors.Join(refused(err), conn.Close())
	}
	s.description = d.Snapshot
	return s, nil
}

// urlOf converts a path, which must be valid on every node, into the URL that the nodes use.
func urlOf(path string) string {
	if strings.HasPrefix(path, "/") {
		return "file://" + path
	}
	return path
}

// `refused` converts a node's error into a holdfast.StatusError.
func refused(err error) error {
	if err == nil || errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded) {
		return err
	}
	f := slot.NewFatal(err)
	return &holdfast.StatusError{Reason: f.Reason, Message: f.Message, Metadata: f.Metadata}
}

// Description returns the savepoint's job, the job's operators with their states, and the positions of the job's sources.
func (s *Savepoint) Description() *holdfastv1.SnapshotDescription { return s.description }

// Close closes the connection to the node. It does not delete the savepoint.
func (s *Savepoint) Close() error { return s.conn.Close() }

// State is a descriptor of a state that keeps values or lists: ValueStateDescriptor, ListStateDescriptor,
// ReducingStateDescriptor, or AggregatingStateDescriptor, whose values are the accumulators.
type State[T any] interface {
	Stored() (statecodec.State[T], error)
}

// Entry is the value of a key, or one element of the key's list.
type Entry[K holdfast.Key, T any] struct {
	Key   K
	Value T
	// Updated is the time of the last write, for a state with a TTL. When writing an entry, zero means now.
	Updated time.Time
	// Partition is the source partition of the key if the stream is co-partitioned. Otherwise it has no meaning.
	Partition uint32
}

// Read iterates over the entries of the state that d describes. It applies the TTL, type widening and migrations of d, as a
// restored job would. K is the type of the stream's keys. A list yields one entry for each element, in order, and the elements of a
// key are adjacent. The iteration stops after an error.
func Read[K holdfast.Key, T any](ctx context.Context, s *Savepoint, operator string, d State[T]) iter.Seq2[Entry[K, T], error] {
	return func(yield func(Entry[K, T], error) bool) {
		state, err := d.Stored()
		if err != nil {
			yield(Entry[K, T]{}, fmt.Errorf("state %q: %w", state.Descriptor.GetName(), err))
			return
		}
		if err := checkKeys[K](s, operator); err != nil {
			yield(Entry[K, T]{}, err)
			return
		}
		keys := newKeys[K]()
		timed, isList := state.Descriptor.GetTtl() != nil, state.Descriptor.GetKind() == holdfastv1.StateKind_STATE_KIND_LIST
		each(ctx, s, operator, state.Descriptor, func(x *holdfastv1.StateEntry) (bool, error) {
			e := Entry[K, T]{Partition: x.KeyGroup}
			if e.Key, err = keys.decode(x.Key); err != nil {
				return false, fmt.Errorf("a key: %w", err)
			}
			for rest := x.Value; ; {
				value := rest
				var at int64
				switch {
				case isList:
					var element statevalue.Element
					element, rest, err = statevalue.NextElement(rest, timed)
					value, at = element.Value, element.TimeMs
				case timed:
					at, value, err = statevalue.Time(value)
				}
				if err == nil {
					e.Value, err = state.Values.Decode(value)
				}
				if err != nil {
					return false, err
				}
				if timed {
					e.Updated = time.UnixMilli(at)
				}
				if !yield(e, nil) {
					return false, nil
				}
				if !isList || len(rest) == 0 {
					return true, nil
				}
			}
		}, func(err error) { yield(Entry[K, T]{}, err) })
	}
}

// MapEntry is one entry of the map of a key.
type MapEntry[K, MK holdfast.Key, V any] struct {
	Key    K
	MapKey MK
	Value  V
	// Updated and Partition have the same meaning as in [Entry].
	Updated   time.Time
	Partition uint32
}

// ReadMap is like [Read] for a map state. The entries of each map come in the order of their encoded keys.
func ReadMap[K, MK holdfast.Key, V any](ctx context.Context, s *Savepoint, operator string, d holdfast.MapStateDescriptor[MK, V]) iter.Seq2[MapEntry[K, MK, V], error] {
	return func(yield func(MapEntry[K, MK, V], error) bool) {
		state, err := d.Stored()
		if err != nil {
			yield(MapEntry[K, MK, V]{}, fmt.Errorf("state %q: %w", d.Name, err))
			return
		}
		if err := checkKeys[K](s, operator); err != nil {
			yield(MapEntry[K, MK, V]{}, err)
			return
		}
		keys := newKeys[K]()
		timed := state.Descriptor.GetTtl() != nil
		each(ctx, s, operator, state.Descriptor, func(x *holdfastv1.StateEntry) (bool, error) {
			e := MapEntry[K, MK, V]{Partition: x.KeyGroup}
			if e.Key, err = keys.decode(x.Key); err != nil {
				return false, fmt.Errorf("a key: %w", err)
			}
			for rest := x.Value; len(rest) > 0; {
				var entry statevalue.Entry
				if entry, rest, err = statevalue.NextEntry(rest, timed); err == nil {
					e.MapKey, err = state.Keys.Decode(entry.Key)
				}
				if err == nil {
					e.Value, err = state.Values.Decode(entry.Value)
				}
				if err != nil {
					return false, err
				}
				if timed {
					e.Updated = time.UnixMilli(entry.TimeMs)
				}
				if !yield(e, nil) {
					return false, nil
				}
			}
			return true, nil
		}, func(err error) { yield(MapEntry[K, MK, V]{}, err) })
	}
}

// ReadOperatorList iterates over the elements of an operator list, subtask by subtask.
func ReadOperatorList[T any](ctx context.Context, s *Savepoint, operator string, d holdfast.OperatorListStateDescriptor[T]) iter.Seq2[T, error] {
	return func(yield func(T, error) bool) {
		var none T
		state, err := d.Stored()
		if err != nil {
			yield(none, fmt.Errorf("operator state %q: %w", d.Name, err))
			return
		}
		state.Descriptor.Mode = s.modeOf(operator, d.Name)
		request := &holdfastv1.ReadSnapshotRequest{Path: s.path, OperatorUid: operator, StateName: d.Name, DeclaredOperator: state.Descriptor}
		s.read(ctx, request, func(x *holdfastv1.StateEntry) (bool, error) {
			v, err := state.Values.Decode(x.Value)
			return err == nil && yield(v, nil), err
		}, func(err error) {
			yield(none, fmt.Errorf("operator state %q of operator %q: %w", d.Name, operator, err))
		})
	}
}

// checkKeys returns an error if the savepoint records a key type other than K.
func checkKeys[K holdfast.Key](s *Savepoint, operator string) error {
	for _, o := range s.description.GetOperators() {
		for _, in := range o.GetOperator().GetInputs() {
			if was, now := in.GetKeyType(), statecodec.KeyType[K](); o.GetOperator().GetUid() == operator && was != "" && was != now {
				return fmt.Errorf("operator %q has keys of the type %s, but they are read as %s", operator, was, now)
			}
		}
	}
	return nil
}

// modeOf returns how an operator list is redistributed on a restore. A program's descriptor does not contain that information.
func (s *Savepoint) modeOf(operator, name string) holdfastv1.OperatorStateMode {
	for _, o := range s.description.GetOperators() {
		for _, d := range o.GetOperator().GetOperatorStates() {
			if o.GetOperator().GetUid() == operator && d.GetName() == name {
				return d.GetMode()
			}
		}
	}
	return holdfastv1.OperatorStateMode_OPERATOR_STATE_MODE_SPLIT_DISTRIBUTE
}

// `each` passes the entries of a keyed state to `take`, until `take` returns false or an error. Any error is passed to `failed`.
func each(ctx context.Context, s *Savepoint, operator string, d *holdfastv1.StateDescriptor, take func(*holdfastv1.StateEntry) (bool, error), failed func(error)) {
	request := &holdfastv1.ReadSnapshotRequest{Path: s.path, OperatorUid: operator, StateName: d.GetName(), InParts: true, Declared: d}
	s.read(ctx, request, take, func(err error) { failed(fmt.Errorf("state %q of operator %q: %w", d.GetName(), operator, err)) })
}

func (s *Savepoint) read(ctx context.Context, request *holdfastv1.ReadSnapshotRequest, take func(*holdfastv1.StateEntry) (bool, error), failed func(error)) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel() // ends the call if the caller stops early
	stream, err := s.client.ReadSnapshot(ctx, request)
	for err == nil {
		var m *holdfastv1.ReadSnapshotResponse
		if m, err = stream.Recv(); err != nil {
			break
		}
		for _, x := range m.Entries {
			more, err := take(x)
			if err != nil {
				failed(err)
			}
			if err != nil || !more {
				return
			}
		}
	}
	if !errors.Is(err, io.EOF) {
		failed(refused(err))
	}
}

// `keys` encodes and decodes the keys of a stream.
type keys[K any] struct {
	encode func(dst []byte, key K) []byte
	decode func(b []byte) (K, error)
}

func newKeys[K holdfast.Key]() keys[K] {
	c, err := statecodec.New[K]()
	decode := c.Decode
	if err != nil {
		decode = func([]byte) (k K, _ error) { return k, err }
	}
	return keys[K]{encode: statecodec.KeyEncoder[K](), decode: decode}
}
