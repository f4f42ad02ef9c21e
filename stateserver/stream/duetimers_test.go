package stream

import (
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/keyedstate"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

func TestCheckFlush_Timers(t *testing.T) {
	a := &holdfastv1.Assign{StateIds: []*holdfastv1.StateId{{Id: 1, OperatorUid: "op", StateName: "$event-time"}, {Id: 2, OperatorUid: "op", StateName: "count"}}, KeyGroupEnd: 8}
	s := shapeOf(a).withTimers(a, coordinator.Space{States: []coordinator.SpaceState{
		{ID: 1, Descriptor: &holdfastv1.StateDescriptor{Kind: holdfastv1.StateKind_STATE_KIND_TIMERS}}, {ID: 2, Descriptor: &holdfastv1.StateDescriptor{}}}})
	timer := func(key, name int) string {
		return string(keyedstate.TimerKey(nil, keyedstate.Timer{Key: []byte(strings.Repeat("k", key)), Name: []byte(strings.Repeat("n", name))}))
	}
	for _, c := range []struct {
		name, key, value string
		op               holdfastv1.FlushOp
		want             string
	}{
		{"a timer", timer(5, 0), "", holdfastv1.FlushOp_FLUSH_OP_PUT, ""},
		{"a deleted one", timer(5, 5), "", holdfastv1.FlushOp_FLUSH_OP_DELETE, ""},
		{"of the longest key", timer(int(Limits().KeyBytes), 1000), "", holdfastv1.FlushOp_FLUSH_OP_PUT, ""},
		{"a long name", timer(3, 9000), "", holdfastv1.FlushOp_FLUSH_OP_PUT, `state "$event-time" of operator "op": a timer of the key "kkk" has 9021 bytes with its name, at most 5120 are allowed`},
		{"a value", timer(5, 0), "v", holdfastv1.FlushOp_FLUSH_OP_PUT, `state "$event-time" of operator "op": keyed: malformed input: timers must have no values, got 1 bytes`},
		{"another key", "key", "", holdfastv1.FlushOp_FLUSH_OP_PUT, "key 0 is not a valid timer"},
		{"another op", timer(5, 0), "", holdfastv1.FlushOp_FLUSH_OP_ADD, "op 3 on a timer"},
	} {
		_, e := s.checkFlush(&holdfastv1.Flush{Seq: 1, Sections: []*holdfastv1.FlushSection{{StateId: 1, Ops: []byte{byte(c.op)},
			KeyLengths: []uint32{uint32(len(c.key))}, Keys: []byte(c.key), ValueLengths: []uint32{uint32(len(c.value))}, Values: []byte(c.value)}}}, Limits())
		if got := e.GetMessage(); (c.want == "") != (e == nil) || !strings.Contains(got, c.want) {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
	for _, c := range []struct {
		name string
		sec  *holdfastv1.KeySection
		want string
	}{
		{"timers", &holdfastv1.KeySection{StateId: 1, Due: &holdfastv1.DueTimers{After: []byte(timer(1, 1))}}, ""},
		{"of another state", &holdfastv1.KeySection{StateId: 2, Due: &holdfastv1.DueTimers{}}, "which is not a timer state"},
		{"of no state", &holdfastv1.KeySection{StateId: 3, Due: &holdfastv1.DueTimers{}}, "unknown state id 3"},
		{"of a key group", &holdfastv1.KeySection{StateId: 1, KeyGroup: new(uint32(1)), Due: &holdfastv1.DueTimers{}}, "over all key groups"},
		{"after no timer", &holdfastv1.KeySection{StateId: 1, Due: &holdfastv1.DueTimers{After: []byte("key")}}, "after is not a valid timer"},
	} {
		e := s.checkGet(&holdfastv1.Get{Sections: []*holdfastv1.KeySection{c.sec}}, Limits())
		if got := e.GetMessage(); (c.want == "") != (e == nil) || !strings.Contains(got, c.want) {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}
