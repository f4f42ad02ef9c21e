package holdfast

import (
	"cmp"
	"context"
	"fmt"

	"github.com/holdfast-io/holdfast/internal/engine/chain"
	"github.com/holdfast-io/holdfast/internal/engine/job"
	"github.com/holdfast-io/holdfast/internal/engine/statecodec"
	"github.com/holdfast-io/holdfast/internal/statevalue"
	simplev1 "github.com/holdfast-io/holdfast/proto/holdfast/simple/v1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// QueryClient lets an application read the keyed state of jobs. The client and its queries are safe for concurrent use.
type QueryClient struct{ querier *job.Querier }

// NewQueryClient finds the nodes and the credentials as [GetExecutionEnvironment] does. It connects at the first query. The caller must
// close the client.
func NewQueryClient(options ...Option) (*QueryClient, error) {
	querier, err := GetExecutionEnvironment(options...).job.Querier()
	if err != nil {
		return nil, err
	}
	return &QueryClient{querier}, nil
}

// Close closes the connections to the nodes.
func (c *QueryClient) Close() error { return c.querier.Close() }

// StateQuery reads one state from the newest completed checkpoint, so a failure never invalidates an answer. K is the type of the
// stream's keys. While nodes fail, the query's methods retry until ctx ends, for at most 30 seconds. A refused query returns a
// [*StatusError].
type StateQuery[K Key, V any] struct {
	target queryTarget
	decode func([]byte) (V, error)
}

// queryTarget is the part of a StateQuery that does not depend on the type parameters.
type queryTarget struct {
	client        *QueryClient
	job, operator string
	state         *simplev1.State
	mapKey        []byte
	live          bool
	err           error // of the descriptor
}

// QueryEntry is the state of one key.
type QueryEntry[K Key, V any] struct {
	Key K
	// Value is the zero value unless Found is set. The descriptor's default does not apply.
	Value V
	Found bool
	// Checkpoint is the id of the checkpoint that was read. It is 0 for live state, and before the first checkpoint of a new job.
	Checkpoint uint64
}

// ValueDescriptor is a [ValueStateDescriptor], a [ReducingStateDescriptor], or an [AggregatingStateDescriptor] with accumulators of type T.
type ValueDescriptor[T any] interface {
	Stored() (statecodec.State[T], error)
}

// QueryValue returns a query for a state with one value for each key. The parameter `operator` is the uid of the operator that
// declares d.
//
//	totals := holdfast.QueryValue[int64](client, "shop", "customers", total)
//	entry, err := totals.Get(ctx, 7)
func QueryValue[K Key, T any](c *QueryClient, job, operator string, d ValueDescriptor[T]) StateQuery[K, T] {
	s, err := d.Stored()
	if s.Descriptor.GetKind() == holdfastv1.StateKind_STATE_KIND_LIST {
		err = fmt.Errorf("state %q is a list; use QueryList", s.Descriptor.Name)
	}
	return StateQuery[K, T]{c.target(job, operator, s.Descriptor, err), s.Values.Decode}
}

// QueryList is like [QueryValue] for a list state.
func QueryList[K Key, T any](c *QueryClient, job, operator string, d ListStateDescriptor[T]) StateQuery[K, []T] {
	s, err := d.Stored()
	return StateQuery[K, []T]{c.target(job, operator, s.Descriptor, err), func(b []byte) (list []T, _ error) {
		for len(b) > 0 {
			e, rest, err := statevalue.NextElement(b, false)
			if err != nil {
				return nil, err
			}
			value, err := s.Values.Decode(e.Value)
			if err != nil {
				return nil, err
			}
			list, b = append(list, value), rest
		}
		return list, nil
	}}
}

// MapEntry is one entry of a map state.
type MapEntry[K Key, V any] struct {
	Key   K
	Value V
}

// MapQuery is a [StateQuery] that can also read single entries of maps.
type MapQuery[K, MK Key, V any] struct {
	StateQuery[K, []MapEntry[MK, V]]
	codecs statecodec.MapState[MK, V]
}

// QueryMap is like [QueryValue] for a map state.
func QueryMap[K, MK Key, V any](c *QueryClient, job, operator string, d MapStateDescriptor[MK, V]) MapQuery[K, MK, V] {
	s, err := d.Stored()
	decode := func(b []byte) (entries []MapEntry[MK, V], _ error) {
		for len(b) > 0 {
			e, rest, err := statevalue.NextEntry(b, false)
			if err != nil {
				return nil, err
			}
			key, keyErr := s.Keys.Decode(e.Key)
			value, err := s.Values.Decode(e.Value)
			if err := cmp.Or(keyErr, err); err != nil {
				return nil, err
			}
			entries, b = append(entries, MapEntry[MK, V]{key, value}), rest
		}
		return entries, nil
	}
	return MapQuery[K, MK, V]{StateQuery[K, []MapEntry[MK, V]]{c.target(job, operator, s.Descriptor, err), decode}, s}
}

// Entry returns a query for one entry of each key's map. The map may be of any size.
func (q MapQuery[K, MK, V]) Entry(key MK) StateQuery[K, V] {
	t := q.target
	if t.err == nil {
		t.mapKey, t.err = q.codecs.Keys.Encode([]byte{}, key)
	}
	return StateQuery[K, V]{t, q.codecs.Values.Decode}
}

func (c *QueryClient) target(job, operator string, d *holdfastv1.StateDescriptor, err error) queryTarget {
	state := &simplev1.State{
		Name: d.GetName(), Kind: simplev1.StateKind(simplev1.StateKind_value[d.GetKind().String()]),
		Type: d.GetType(), MapKeyType: d.GetMapKeyType(), TypeVersion: d.GetTypeVersion(), Migrates: map[uint32]string{},
	}
	for _, m := range d.GetMigrates() {
		state.Migrates[m.TypeVersion] = m.Type
	}
	return queryTarget{client: c, job: job, operator: operator, state: state, err: err}
}

// Live returns a query for the working state, which is fresher but may be rolled back after a failure.
func (q StateQuery[K, V]) Live() StateQuery[K, V] {
	q.target.live = true
	return q
}

// Get returns the state of a key.
func (q StateQuery[K, V]) Get(ctx context.Context, key K) (QueryEntry[K, V], error) {
	entries, err := q.GetMany(ctx, key)
	if err != nil {
		return QueryEntry[K, V]{}, err
	}
	return entries[0], nil
}

// GetMany returns one entry for each of up to 10,000 keys, in order and from the same checkpoint.
func (q StateQuery[K, V]) GetMany(ctx context.Context, keys ...K) ([]QueryEntry[K, V], error) {
	if len(keys) == 0 {
		return nil, nil
	}
	r, encode := &simplev1.QueryRequest{}, statecodec.KeyEncoder[K]()
	for _, key := range keys {
		r.Keys = append(r.Keys, encode(nil, key))
	}
	entries, _, err := q.send(ctx, r)
	return entries, err
}

// Page returns up to `size` entries and the token of the next page. The token is "" for the first page and after the last one. A
// size of 0 means 1,000. A large list or map may continue on the next page, under the same key.
func (q StateQuery[K, V]) Page(ctx context.Context, token string, size uint32) (entries []QueryEntry[K, V], next string, err error) {
	return q.send(ctx, &simplev1.QueryRequest{PageToken: token, PageSize: size})
}

func (q StateQuery[K, V]) send(ctx context.Context, r *simplev1.QueryRequest) (entries []QueryEntry[K, V], next string, err error) {
	t := q.target
	if t.err != nil {
		return nil, "", t.err
	}
	r.Job, r.OperatorUid, r.State, r.KeyType, r.MapKey, r.Live = t.job, t.operator, t.state, statecodec.KeyType[K](), t.mapKey, t.live
	answer, err := t.client.querier.Query(ctx, r)
	if err != nil {
		return nil, "", publicError(err)
	}
	decodeKey := chain.KeyDecoder[K]()
	for _, x := range answer.Entries {
		e := QueryEntry[K, V]{Found: x.Value != nil, Checkpoint: answer.CheckpointId}
		if e.Key, err = decodeKey(x.Key); err == nil && e.Found {
			e.Value, err = q.decode(x.Value)
		}
		if err != nil {
			return nil, "", fmt.Errorf("decode key %q of state %q: %w", x.Key, t.state.Name, err)
		}
		entries = append(entries, e)
	}
	return entries, answer.NextPageToken, nil
}
