//go:build full

package simple

import (
	"fmt"
	"maps"
	"slices"

	simplev1 "github.com/holdfast-io/holdfast/proto/holdfast/simple/v1"
)

// change applies the changes of a keyed state.
func (r *rig) change(f *simplev1.Function, c *simplev1.Changes, keys []string) {
	r.t.Helper()
	n := len(c.GetKeyIndexes())
	switch {
	case int(c.GetState()) >= len(f.GetStates()):
		r.fail("S9", "there are changes of state %d, and the function has %d", c.GetState(), len(f.GetStates()))
	case len(c.GetOperations()) != 0 && len(c.GetOperations()) != n:
		r.fail("S7", "%d changes have %d operations", n, len(c.GetOperations()))
	}
	kind := f.GetStates()[c.GetState()].GetKind()
	values, mapKeys := r.cells("the values of changes", c.GetValues(), n), r.cells("map keys", c.GetMapKeys(), n)
	for i, index := range c.GetKeyIndexes() {
		key, op := r.keyAt("S9", keys, index), simplev1.Operation_OPERATION_SET
		if len(c.GetOperations()) > 0 {
			op = c.GetOperations()[i]
		}
		r.state[key] = r.changed(kind, op, r.state[key], mapKeys[i], values[i])
		if len(r.state[key]) == 0 {
			delete(r.state, key)
		}
	}
}

// changed returns the state of a key after an operation.
func (r *rig) changed(kind simplev1.StateKind, op simplev1.Operation, old, mapKey, value []byte) []byte {
	r.t.Helper()
	isMap := kind == simplev1.StateKind_STATE_KIND_MAP
	switch {
	case op == simplev1.Operation_OPERATION_SET && isMap:
		return r.sortedMap(r.elements(value))
	case op == simplev1.Operation_OPERATION_SET:
		return value
	case op == simplev1.Operation_OPERATION_ADD && kind == simplev1.StateKind_STATE_KIND_LIST && value != nil:
		return slices.Concat(old, list(value))
	case op == simplev1.Operation_OPERATION_PUT && isMap && mapKey != nil:
		return r.sortedMap(append(r.elements(old), mapKey, value))
	}
	r.fail("S9", "a state of %s cannot take %s with the value %x and the map key %x", kind, op, value, mapKey)
	return nil
}

// sortedMap encodes keys and values. Of a key the last one counts, and nil removes it.
func (r *rig) sortedMap(pairs [][]byte) (out []byte) {
	r.t.Helper()
	if len(pairs)%2 != 0 {
		r.fail("S7", "a map has a key without a value: %x", pairs)
	}
	entries := map[string][]byte{}
	for pair := range slices.Chunk(pairs, 2) {
		entries[string(pair[0])] = pair[1]
	}
	for _, k := range slices.Sorted(maps.Keys(entries)) {
		if entries[k] != nil {
			out = append(out, list([]byte(k), entries[k])...)
		}
	}
	return out
}

func (r *rig) keyAt(rule string, keys []string, index uint32) string {
	r.t.Helper()
	if int(index) >= len(keys) {
		r.fail(rule, "an answer names key %d of a call with %d", index, len(keys))
	}
	return keys[index]
}

// reply answers a read.
func (r *rig) reply(read *simplev1.Read) {
	r.t.Helper()
	if !r.leavesOut {
		r.fail("S22", "the program reads a state that its call has")
	}
	key := r.keyAt("S22", r.keys, read.GetKeyIndex())
	found := &simplev1.Found{Instance: r.keyedCall.GetInstance(), Value: r.state[key], Whole: true, Error: r.readError}
	if read.MapKey != nil {
		key += "/" + string(read.GetMapKey())
	}
	if read.MapKey != nil && !r.sendsWhole {
		entries := r.elements(found.GetValue())
		found.Value, found.Whole = nil, false
		for entry := range slices.Chunk(entries, 2) {
			if slices.Equal(entry[0], read.GetMapKey()) {
				found.Value = entry[1]
			}
		}
	}
	r.reads = append(r.reads, key)
	if !r.ignoresReads {
		r.stream.send(&simplev1.RunResponse{Message: &simplev1.RunResponse_Found{Found: found}})
	}
}

// has compares the whole state of the counter.
func (r *rig) has(want map[string][]byte) {
	r.t.Helper()
	r.want("the state", fmt.Sprintf("%q", r.state), fmt.Sprintf("%q", want))
}

// timer is one of event time.
type timer struct {
	key  string
	time int64
	name string
}

// setTimers sets and deletes those of an answer. The test operator has none of processing time.
func (r *rig) setTimers(f *simplev1.Function, m *simplev1.Timers, keys []string) {
	r.t.Helper()
	n := len(m.GetKeyIndexes())
	switch {
	case n > 0 && !f.GetTimers():
		r.fail("S11", "a function without timers sets some")
	case len(m.GetTimes()) != n || len(m.GetOperations()) != n:
		r.fail("S7", "%d timers have %d times and %d operations", n, len(m.GetTimes()), len(m.GetOperations()))
	}
	names := r.cells("the names of timers", m.GetNames(), n)
	for i, index := range m.GetKeyIndexes() {
		t := timer{r.keyAt("S11", keys, index), m.GetTimes()[i], string(names[i])}
		switch op := m.GetOperations()[i]; op {
		case simplev1.TimerOperation_TIMER_OPERATION_SET_EVENT:
			r.timers[t] = true
		case simplev1.TimerOperation_TIMER_OPERATION_DELETE_EVENT:
			delete(r.timers, t)
		default:
			r.fail("S11", "a timer has the operation %s, and the program has only timers of event time", op)
		}
	}
}

// fire lets time come so far, and calls the counter with the timers that are due.
func (r *rig) fire(watermark int64) {
	r.t.Helper()
	r.watermark = watermark
	var rows []row
	for t := range r.timers {
		if t.time <= watermark {
			rows = append(rows, row{key: []byte(t.key), value: []byte(t.name), time: t.time})
			delete(r.timers, t)
		}
	}
	slices.SortFunc(rows, func(a, b row) int { return int(a.time - b.time) })
	c := r.recordsCall(nil, rows)
	c.Kind = simplev1.CallKind_CALL_KIND_EVENT_TIMERS
	r.process(r.step("counter"), c, rows, true)
}
