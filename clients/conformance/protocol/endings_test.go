//go:build full

package protocol

import (
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/holdfast-io/holdfast/internal/engine/faketest"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// messages are section 3 from rule 3.6.
var messages = []scenario{
	{"3.6", "GoAway: the operator closes its side and resumes elsewhere", func(r *rig) {
		r.checkpointed()
		r.produce("a")
		r.prints("a=1")
		old := r.stream
		old.GoAway()
		r.await("the half-close", old.HalfClosed.Load)
		r.resumes()
		r.produce("a")
		r.prints("a=2")
	}},
	{"3.6", "GoAway names the node to go to", func(r *rig) {
		home := faketest.NewHost(r.t)
		r.checkpointed()
		r.produce("a")
		r.prints("a=1")
		r.stream.GoAwayTo(home.Address)
		r.asksToResume(r.connect(home))
		r.resume()
		r.produce("a")
		r.prints("a=2")
	}},
	{"3.6", "JobEnded with FINISHED ends the program with 0", func(r *rig) {
		r.run()
		r.stream.JobEnded(holdfastv1.JobStatus_JOB_STATUS_FINISHED)
		r.exits(0)
	}},
	{"3.6", "JobEnded with CANCELED ends the program with 1", func(r *rig) {
		r.run()
		r.stream.JobEnded(holdfastv1.JobStatus_JOB_STATUS_CANCELED)
		r.exits(1)
	}},
	{"3.7", "unknown messages and fields are ignored", func(r *rig) {
		r.start("--checkpoint-interval", "1000")
		r.unknown(&holdfastv1.HostMessage{})
		a := r.assignment()
		a.ProtoReflect().SetUnknown(later)
		a.Splits[0].ProtoReflect().SetUnknown(later)
		r.note(a)
		r.unknown(down(&holdfastv1.HostMessage_Assign{Assign: a}))
		r.produce("a")
		r.prints("a=1")
		r.unknown(&holdfastv1.HostMessage{})
		r.barriers[1] = true
		r.unknown(down(&holdfastv1.HostMessage_Barrier{Barrier: &holdfastv1.Barrier{FencingToken: r.token, CheckpointId: 1, Kind: 99}}))
		r.cuts(1, 1)
	}},
	{"3.8", "messages under another token are ignored", func(r *rig) {
		r.run()
		r.holdGets = true
		r.produce("a")
		r.await("a Get", func() bool { return len(r.gets) > 0 })
		old := r.token - 1
		wrong := faketest.AnswerGet(r.gets[0], func(*holdfastv1.KeySection, string) (string, bool) { return string(number(40)), true })
		wrong.FencingToken = old
		r.stream.Values(wrong)
		r.stream.Barrier(old, 1)
		r.stream.Refused(old, 1)
		r.stream.Revoke(old)
		r.sync()
		r.holdAcks = true
		r.answer()
		r.await("the flush", func() bool { return r.seq > 0 })
		r.stream.Ack(old, r.seq)
		r.sync()
		r.printsNothing("and its flush was acknowledged under another token")
		r.ack()
		r.prints("a=1")
	}},
}

// later is a field that a later release may have.
var later = protowire.AppendString(protowire.AppendTag(nil, 2000, protowire.BytesType), "later")

// unknown sends a message with such a field.
func (r *rig) unknown(m *holdfastv1.HostMessage) {
	m.ProtoReflect().SetUnknown(later)
	r.stream.Send(m)
}
