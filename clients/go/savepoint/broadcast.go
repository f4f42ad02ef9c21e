package savepoint

import (
	"context"
	"fmt"
	"iter"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// ReadBroadcast iterates over the entries of a broadcast state. It reads the copy of one subtask, since all copies are equal.
func ReadBroadcast[K holdfast.Key, V any](ctx context.Context, s *Savepoint, operator string, d holdfast.BroadcastStateDescriptor[K, V]) iter.Seq2[Entry[K, V], error] {
	return func(yield func(Entry[K, V], error) bool) {
		failed := func(err error) {
			yield(Entry[K, V]{}, fmt.Errorf("operator state %q of operator %q: %w", d.Name, operator, err))
		}
		state, err := d.Stored()
		if err != nil {
			failed(err)
			return
		}
		first := true
		var subtask uint32
		request := &holdfastv1.ReadSnapshotRequest{Path: s.path, OperatorUid: operator, StateName: d.Name, DeclaredOperator: state.Descriptor}
		s.read(ctx, request, func(x *holdfastv1.StateEntry) (bool, error) {
			if first {
				first, subtask = false, x.KeyGroup
			}
			if x.KeyGroup != subtask {
				return false, nil
			}
			key, err := state.Keys.Decode(x.Key)
			if err != nil {
				return false, fmt.Errorf("a key: %w", err)
			}
			value, err := state.Values.Decode(x.Value)
			return err == nil && yield(Entry[K, V]{Key: key, Value: value}, nil), err
		}, failed)
	}
}

// WriteBroadcast writes a state that every subtask gets from holdfast.GetBroadcastState. To pass a Go map, use maps.All.
func WriteBroadcast[K holdfast.Key, V any](to *Draft, operator string, d holdfast.BroadcastStateDescriptor[K, V], entries iter.Seq2[K, V]) error {
	state, err := d.Stored()
	if err == nil {
		err = to.change(&holdfastv1.OperatorChange{OperatorUid: operator, OperatorStates: []*holdfastv1.OperatorStateDescriptor{state.Descriptor}})
	}
	var b batch
	b.begin(to, operator, d.Name)
	keys := newKeys[K]()
	for k, v := range entries {
		var value []byte
		if err == nil {
			value, err = state.Values.Encode(nil, v)
		}
		if err == nil {
			err = b.add(keys.encode(nil, k), value, 0, false)
		}
	}
	if err != nil {
		return fmt.Errorf("operator state %q of operator %q: %w", d.Name, operator, err)
	}
	return nil
}
