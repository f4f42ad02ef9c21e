package holdfasttest

import (
	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/internal/engine/statecodec"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/statevalue"
)

// Value returns what an operator has stored for a key in a ValueState or a ReducingState, or the accumulator in an
// AggregatingState. The result `found` is false if the key has no value.
func Value[T any, K holdfast.Key](test *Test, uid, state string, key K) (value T, found bool) {
	test.t.Helper()
	b, rules, found := stored(test, uid, state, key)
	if !found {
		return value, false
	}
	if rules.TTLMs > 0 {
		b = b[statevalue.TimeBytes:]
	}
	return decode[T](test, b), true
}

// List returns the elements that an operator has stored for a key in a ListState.
func List[T any, K holdfast.Key](test *Test, uid, state string, key K) (elements []T) {
	test.t.Helper()
	b, rules, _ := stored(test, uid, state, key)
	for len(b) > 0 {
		e, rest, err := statevalue.NextElement(b, rules.TTLMs > 0)
		require.NoError(test.t, err)
		elements, b = append(elements, decode[T](test, e.Value)), rest
	}
	return elements
}

// MapKey is the constraint for keys that both a MapState and a Go map can have.
type MapKey interface {
	holdfast.Key
	comparable
}

// Map returns the entries that an operator has stored for a key in a MapState.
func Map[MK MapKey, V any, K holdfast.Key](test *Test, uid, state string, key K) map[MK]V {
	test.t.Helper()
	b, rules, _ := stored(test, uid, state, key)
	entries := map[MK]V{}
	for len(b) > 0 {
		e, rest, err := statevalue.NextEntry(b, rules.TTLMs > 0)
		require.NoError(test.t, err)
		entries[decode[MK](test, e.Key)], b = decode[V](test, e.Value), rest
	}
	return entries
}

// Timers returns the timers that an operator has set for a key: first the event-time timers, then the processing-time timers, each
// in firing order.
func Timers[K holdfast.Key](test *Test, uid string, key K) (timers []holdfast.Timer) {
	test.t.Helper()
	n, of := test.start(), string(statecodec.KeyEncoder[K]()(nil, key))
	n.checkpoint()
	for _, domain := range []holdfast.TimeDomain{holdfast.EventTime, holdfast.ProcessingTime} {
		for _, id := range n.state.ids {
			if d, ok := n.state.timers[id.GetId()]; !ok || d != domain || id.GetOperatorUid() != uid {
				continue
			}
			for _, t := range n.state.sorted(id.GetId()) {
				if t.key == of {
					timers = append(timers, holdfast.Timer{Timestamp: t.time, TimeDomain: domain, Name: t.name})
				}
			}
		}
	}
	return timers
}

// Metrics returns the metrics of all functions since the last restart, keyed by their dot-separated groups and names. A histogram
// appears as NAME.count and NAME.sum. Metrics of the same name in several functions are added up.
func (test *Test) Metrics() map[string]float64 {
	test.t.Helper()
	test.start().checkpoint() // makes sure that the functions are open and idle
	registry, values := &test.probe.Load().Metrics, map[string]float64{}
	registry.ReadGauges()
	all, _ := registry.Values()
	for _, m := range all {
		name, h := m.GetName(), m.GetHistogram()
		if m.GetGroup() != "" {
			name = m.GetGroup() + "." + name
		}
		if h == nil {
			values[name] += float64(m.GetCounter()) + m.GetGauge()
			continue
		}
		for _, n := range h.GetCounts() {
			values[name+".count"] += float64(n)
		}
		values[name+".sum"] += h.GetSum()
	}
	return values
}

func stored[K holdfast.Key](test *Test, uid, state string, key K) ([]byte, statevalue.State, bool) {
	test.t.Helper()
	n := test.start()
	id, err := n.state.find(uid, state)
	require.NoError(test.t, err)
	n.checkpoint()
	return n.state.live(id, statecodec.KeyEncoder[K]()(nil, key), test.clock.Now())
}

func decode[T any](test *Test, b []byte) T {
	test.t.Helper()
	c, err := statecodec.New[T]()
	require.NoError(test.t, err)
	v, err := c.Decode(b)
	require.NoError(test.t, err)
	return v
}
