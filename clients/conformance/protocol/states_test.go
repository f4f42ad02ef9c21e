//go:build full

package protocol

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-io/holdfast/internal/engine/faketest"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// states are section 5.
var states = slices.Concat([]scenario{
	{"5.2", "Gets stay within get_keys", func(r *rig) {
		r.limits.GetKeys = 2
		r.start("--checkpoint-interval", "1000")
		r.produce("a", "b", "c", "d", "e")
		r.assign()
		r.prints("a=1", "b=1", "c=1", "d=1", "e=1")
	}},
	{"5.2", "an answer in several Values is one answer", func(r *rig) {
		r.start("--checkpoint-interval", "1000")
		r.produce("a", "b", "c")
		r.restored("a", "c", "c")
		r.holdGets = true
		r.assign()
		for range 3 {
			r.await("a Get, or the end", func() bool { return len(r.gets) > 0 || len(r.op.Lines()) == 3 })
			for _, g := range r.gets {
				r.answerInPages(g)
			}
			r.gets = nil
		}
		r.prints("a=2", "b=1", "c=3")
	}},
	{"5.3", "no record is processed before the answer to its Get", func(r *rig) {
		r.checkpointed()
		r.holdGets = true
		r.restored("a")
		r.assign()
		r.produce("a")
		r.await("a Get", func() bool { return len(r.gets) > 0 })
		r.printsNothing("before the answer to its Get")
		r.answer()
		r.prints("a=2")
	}},
	{"5.3", "Values that come again fill nothing that has changed", func(r *rig) {
		r.start("--checkpoint-interval", "1000")
		r.restored("a", "a")
		r.holdGets = true
		r.assign()
		r.produce("a")
		r.await("a Get", func() bool { return len(r.gets) > 0 })
		answer := r.values(r.gets[0])
		r.answer()
		r.prints("a=3")
		r.stream.Values(answer)
		r.sync()
		r.produce("a")
		r.prints("a=4")
		r.stream.Values(answer)
		r.barrier(1)
		r.cuts(1, 2)
	}},
	{"5.4", "frames without an acknowledgement stay within the window", func(r *rig) {
		r.limits.FlushBytes, r.limits.FlushesInFlight = 40, 2
		r.start()
		r.holdAcks = true
		r.produce("a", "b", "c", "d", "e", "f", "g")
		r.assign()
		r.await("the first flush", func() bool { return r.seq > 0 })
		r.quiet(func() string { return "" }) // more than the window is told by the host
		r.ack()
		r.prints("a=1", "b=1", "c=1", "d=1", "e=1", "f=1", "g=1")
	}},
	{"5.4", "bytes without an acknowledgement stay within the window", func(r *rig) {
		r.limits.FlushBytes, r.limits.FlushBytesInFlight = 40, 60
		r.start()
		r.holdAcks = true
		r.produce("a", "b", "c", "d", "e", "f", "g")
		r.assign()
		r.await("the first flush", func() bool { return r.seq > 0 })
		r.quiet(func() string { return "" })
		r.ack()
		r.prints("a=1", "b=1", "c=1", "d=1", "e=1", "f=1", "g=1")
	}},
	{"5.5", "acknowledgements that come again or late change nothing", func(r *rig) {
		r.run()
		r.produce("a")
		r.prints("a=1")
		r.produce("b")
		r.prints("b=1")
		r.stream.Ack(r.token, r.seq)
		r.stream.Ack(r.token, 1)
		r.sync()
		r.holdAcks = true
		r.produce("a")
		r.await("the next flush", func() bool { return r.seq > r.acked })
		r.stream.Ack(r.token, 1)
		r.sync()
		r.printsNothing("before its flush was acknowledged")
		r.ack()
		r.prints("a=2")
	}},
	{"5.5", "a changed key stays in the working copy until it is flushed", func(r *rig) {
		keys, once, twice := many(400)
		r.checkpointed("--cache-bytes", "2000")
		r.produce(keys...)
		r.prints(once...)
		r.produce(keys...)
		r.prints(twice...)
		r.barrier(1)
		r.cuts(1, 800)
	}},
	{"5.5", "a key in flight stays readable", func(r *rig) {
		keys, once, twice := many(400)
		r.checkpointed("--cache-bytes", "2000")
		r.produce(keys...)
		r.prints(once...)
		r.loseFrames = true
		r.barrier(1)
		r.await("a frame that is lost", func() bool { return len(r.frames) > int(r.seq) })
		r.produce(keys...)
		r.prints(twice...)
		r.breakStream()
		r.resumes()
		r.cuts(1, 400)
	}},
	{"5.7", "a refused flush ends the attempt", func(r *rig) {
		r.run()
		r.refuse = true
		r.produce("a")
		r.await("a flush to refuse", func() bool { return !r.refuse })
		r.sync()
		r.printsNothing("and its flush was refused")
		r.breakStream()
		r.want("5.7", "Hello.resume", fmt.Sprint(r.reconnect().GetResume()), "<nil>")
		r.assign()
		r.prints("a=1")
	}},
	{"5.5", "a notice of the host is in the program's log", func(r *rig) {
		r.run()
		r.stream.Send(&holdfastv1.HostMessage{Message: &holdfastv1.HostMessage_FlushAck{FlushAck: &holdfastv1.FlushAck{FencingToken: r.token, Notice: "nearly full"}}})
		r.await("the notice in the log", func() bool { return strings.Contains(r.op.Log(), "nearly full") })
	}},
	{"5.8", "without checkpoints output waits for its flush", func(r *rig) {
		r.run()
		r.holdAcks = true
		r.produce("a")
		r.await("the flush", func() bool { return r.seq > 0 })
		r.printsNothing("before its flush was acknowledged")
		r.ack()
		r.prints("a=1")
	}},
	{"5.10", "what has a TTL is over by the host's clock", func(r *rig) {
		r.restored("a", "a")
		r.checkpointed("--state", "ttl")
		r.produce("a")
		r.prints("a=3")
		r.clock = 2 * time.Hour
		r.produce("b")
		r.prints("b=1")
		r.produce("a")
		r.prints("a=1")
	}},
	{"10", "a key above key_bytes fails the attempt", func(r *rig) {
		r.limits.KeyBytes = 16
		r.checkpointed()
		r.failing = true
		r.produce("0123456789abcdef")
		r.prints("0123456789abcdef=1")
		r.produce("0123456789abcdefg")
		r.await("Failed", func() bool { return r.failure != nil })
		r.want("10", "the reason", r.failure.GetError().GetReason(), holdfastv1.ErrorReason_ERROR_REASON_VALUE_TOO_LARGE)
	}},
}, kinds(), divided())

// kinds count in each kind of state, with what was there before.
func kinds() (out []scenario) {
	for _, k := range []struct{ state, descriptor string }{
		{"value", "VALUE int64"}, {"list", "LIST int64"}, {"map", "MAP int64 by string"},
		{"reducing", "REDUCING int64"}, {"aggregating", "AGGREGATING int64"}, {"ttl", "VALUE int64 for 1h0m0s"},
	} {
		out = append(out, scenario{"5.9", "a state of " + k.state, func(r *rig) {
			r.start("--checkpoint-interval", "1000", "--state", k.state)
			r.want("5.9", "the descriptor", describe(r.descriptor()), k.descriptor)
			r.restored("a", "a", "bb")
			r.assign()
			r.produce("a", "pair:a:second", "bb", "c")
			r.prints("a=3", "pair:a:second=4", "bb=2", "c=1")
			r.barrier(1)
			r.cuts(1, 4)
			r.produce("a")
			r.prints("a=5")
			r.barrier(2)
			r.cuts(2, 5)
		}})
	}
	return out
}

func describe(d *holdfastv1.StateDescriptor) string {
	out := d.GetKind().String()[len("STATE_KIND_"):] + " " + d.GetType()
	if d.GetMapKeyType() != "" {
		out += " by " + d.GetMapKeyType()
	}
	if d.GetTtl() != nil {
		out += fmt.Sprint(" for ", time.Duration(d.GetTtl().GetTtlMs())*time.Millisecond)
	}
	return out
}

// many are keys, and what is printed of them the first and the second time.
func many(n int) (keys, once, twice []string) {
	for i := range n {
		k := fmt.Sprintf("key-%04d", i)
		keys, once, twice = append(keys, k), append(once, k+"=1"), append(twice, k+"=2")
	}
	return keys, once, twice
}

// answerInPages answers a Get with one Values for each key.
func (r *rig) answerInPages(g *holdfastv1.Get) {
	for i, sec := range g.GetSections() {
		keys := faketest.Cells(sec.GetKeys(), sec.GetKeyLengths())
		for k, key := range keys {
			one := &holdfastv1.Get{RequestId: g.GetRequestId(), Sections: []*holdfastv1.KeySection{
				{StateId: sec.GetStateId(), KeyGroup: sec.KeyGroup, KeyLengths: []uint32{uint32(len(key))}, Keys: []byte(key)},
			}}
			v := r.values(one)
			v.Sections[0].Section = uint32(i)
			v.Last = i == len(g.GetSections())-1 && k == len(keys)-1
			r.stream.Values(v)
		}
	}
}
