//go:build full

package simple

import (
	"fmt"
	"strings"

	simplev1 "github.com/holdfast-io/holdfast/proto/holdfast/simple/v1"
)

// calls are rules S6 to S12.
var calls = []scenario{
	{"S6", "each attempt has instances of its own", func(r *rig) {
		r.run("--state", "operator")
		one := r.instances
		r.feed("a", "b")
		r.prints("a=1", "b=2")
		r.open()
		two := r.instances
		r.feed("c")
		r.prints("c=1")
		r.instances = one
		r.feed("d")
		r.prints("d=3")
		r.close()
		r.instances = two
		r.feed("e")
		r.prints("e=2")
	}},
	{"S6", "calls of two attempts are open together", func(r *rig) {
		r.run("--state", "operator")
		one := r.instances
		r.open(upTo(2)...)
		two := r.instances
		var other *answer
		r.whileHeld("x", func() {
			r.instances = one
			other = r.ask(r.step("counter"), &simplev1.Call{Kind: simplev1.CallKind_CALL_KIND_SNAPSHOT, CheckpointId: 1})
			r.instances = two
			r.heartbeat(&simplev1.Heartbeat{})
		})
		r.feed("hold:x")
		r.prints("hold:x=3")
		r.want("the operator state of the other attempt", r.answered(other).parts[0].GetOperatorStates(), [][]byte{{}})
	}},
	{"S7", "texts are UTF-8, may be empty, and numbers have 8 bytes", func(r *rig) {
		r.run()
		r.state["é😀"] = number(1 << 40)
		r.state["minus"] = number(-3)
		r.feed("é😀", "", "minus", "")
		r.prints("é😀=1099511627777", "=1", "minus=-2", "=2")
		r.has(map[string][]byte{"é😀": number(1<<40 + 1), "": number(2), "minus": number(-2)})
	}},
	{"S8", "records are taken in their order, under the keys that the step before has made", func(r *rig) {
		r.run()
		r.feed("c", "pair:a:first", "b", "a", "pair:c:last")
		r.prints("c=1", "pair:a:first=1", "b=1", "a=2", "pair:c:last=2")
		r.has(map[string][]byte{"a": number(2), "b": number(1), "c": number(2)})
	}},
	{"S8", "output names the record that caused it", func(r *rig) {
		r.run("--sink", "exactly-once")
		r.feed("mute:x", "a", "mute:x", "b")
		r.prints("a=1", "b=1")
		r.want("the causes of what is written", r.written(func(x row) any { return x.origin }), "[a b]")
		r.has(map[string][]byte{"a": number(1), "b": number(1), "mute:x": number(2)})
	}},
	{"S8", "a large call is accepted, and a large answer goes in several messages", func(r *rig) {
		r.run()
		var records, lines []string
		for i := range 3000 {
			records = append(records, fmt.Sprintf("pair:%d:%s", i%1500, strings.Repeat("x", 3000)))
			lines = append(lines, fmt.Sprintf("%s=%d", records[i], 1+i/1500))
		}
		r.feed(records...)
		r.prints(lines...)
		r.want("the number of keys", len(r.state), 1500)
		r.want("the state of the last one", r.state["1499"], number(2))
	}},
	{"S9", "a function sees its own changes within a call", func(r *rig) {
		r.run()
		r.state["b"] = number(4)
		r.feed("a", "b", "a", "b", "a")
		r.prints("a=1", "b=5", "a=2", "b=6", "a=3")
		r.has(map[string][]byte{"a": number(3), "b": number(6)})
	}},
	{"S9", "nothing is kept for the next call", func(r *rig) {
		r.run()
		r.feed("a", "b")
		r.prints("a=1", "b=1")
		r.state = map[string][]byte{"a": number(40)} // b has expired
		r.feed("a", "b")
		r.prints("a=41", "b=1")
	}},
	{"S10", "a Failure names the record, and the instance continues", func(r *rig) {
		r.run()
		r.failing = true
		r.feed("a", "b", "bad:the reason", "c")
		r.want("the record that failed", r.failed.origin, "bad:the reason")
		r.want("whether the message says why", strings.Contains(r.failure.GetMessage(), "the reason"), true)
		r.failing = false
		r.feed("a", "b", "c")
		r.prints("a=1", "b=1", "c=1")
	}},
	{"S11", "timers are set in answers, and come in calls of their own", func(r *rig) {
		r.run("--state", "timers")
		r.watermark = 50
		r.feed("300", "100", "x", "200")
		r.prints("300=50", "100=50", "x=50", "200=50")
		r.want("the timers", r.timers, map[timer]bool{{key: "100", time: 100}: true, {key: "200", time: 200}: true, {key: "300", time: 300}: true})
		r.fire(250)
		r.prints("fired:100=100", "fired:200=200")
		r.feed("x")
		r.prints("x=250")
	}},
	{"S12", "operator state begins with OPEN, and SNAPSHOT has all of it", func(r *rig) {
		r.start("--state", "operator")
		r.want("the operator states", describe(r.counter().GetFunction().GetOperatorStates()), "[seen OPERATOR_LIST int64]")
		r.open(upTo(2)...)
		r.want("the snapshot before any record", r.snapshot(), upTo(2))
		r.feed("a", "b")
		r.prints("a=3", "b=4")
		r.want("the snapshot", r.snapshot(), upTo(4))
		r.close()
		r.open()
		r.want("the snapshot of an attempt that began without any", r.snapshot(), []byte{})
	}},
}

// kinds count in each kind of keyed state, with what was there before.
func kinds() (out []scenario) {
	value := func(n int, _ string) []byte { return number(n) }
	for _, k := range []struct {
		state, declared string
		// stored is the state of a key with so many records, by the last of them.
		stored func(n int, last string) []byte
	}{
		{"value", "VALUE int64", value},
		{"reducing", "REDUCING int64", value},
		{"aggregating", "AGGREGATING int64", value},
		{"ttl", "VALUE int64 for 3600000 ms", value},
		{"list", "LIST int64", func(n int, _ string) []byte { return upTo(n) }},
		{"map", "MAP int64 by string", func(n int, last string) []byte {
			return list([]byte("last"), number(len(last)), []byte("n"), number(n))
		}},
	} {
		out = append(out, scenario{"S9", "a state of " + k.state, func(r *rig) {
			r.run("--state", k.state)
			r.want("the states", describe(r.counter().GetFunction().GetStates()), "[count "+k.declared+"]")
			r.state["a"], r.state["bb"] = k.stored(2, "a"), k.stored(1, "bb")
			r.feed("a", "pair:a:second", "bb", "c", "c")
			r.prints("a=3", "pair:a:second=4", "bb=2", "c=1", "c=2")
			r.has(map[string][]byte{"a": k.stored(4, "pair:a:second"), "bb": k.stored(2, "bb"), "c": k.stored(2, "c")})
		}})
	}
	return out
}

func describe(states []*simplev1.State) (out []string) {
	for _, s := range states {
		text := fmt.Sprint(s.GetName(), " ", strings.TrimPrefix(s.GetKind().String(), "STATE_KIND_"), " ", s.GetType())
		if s.GetMapKeyType() != "" {
			text += " by " + s.GetMapKeyType()
		}
		if s.GetTtlMs() > 0 {
			text += fmt.Sprintf(" for %d ms", s.GetTtlMs())
		}
		out = append(out, text)
	}
	return out
}
