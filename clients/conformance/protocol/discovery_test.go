//go:build full

package protocol

import (
	"fmt"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// discoveries are rule 4.1.
var discoveries = []scenario{
	{"4.1", "start offsets are those of the group, else of auto.offset.reset", func(r *rig) {
		r.start("--checkpoint-interval", "1000")
		r.produce("a", "b")
		r.want("4.1", "without resolve_offsets", r.discover(&holdfastv1.DiscoverSplits{}), "input[0]")
		r.want("4.1", "from the earliest offset", r.discover(&holdfastv1.DiscoverSplits{ResolveOffsets: true}), "input[0] from 0")
		r.broker.commit(1)
		r.want("4.1", "with a committed offset", r.discover(&holdfastv1.DiscoverSplits{ResolveOffsets: true}), "input[0] from 1")
	}},
	{"4.1", "a new split begins at its first offset", func(r *rig) {
		r.partitions(2)
		r.start("--checkpoint-interval", "1000", "--auto-offset-reset", "latest")
		r.broker.produce(1, "a")
		known := []*holdfastv1.Split{{Topic: inputTopic}}
		got := r.found1(&holdfastv1.DiscoverSplits{ResolveOffsets: true, NewAtFirstOffset: true, Known: known})
		for _, s := range got.GetSplits() {
			if s.GetPartition() == 1 && (s.StartOffset == nil || s.GetStartOffset() != 0) {
				r.fail("4.1", "the new split is %v, want its first offset 0", s)
			}
		}
		r.want("4.1", "the number of splits", len(got.GetSplits()), 2)
	}},
	{"4.1", "of a bounded source every split has its stop_offset", func(r *rig) {
		r.broker = newBroker(r.t, 1)
		r.produce("a", "b")
		r.start("--bounded")
		r.want("4.1", "without resolve_offsets", r.discover(&holdfastv1.DiscoverSplits{}), "input[0] to 2")
		r.want("4.1", "with resolve_offsets", r.discover(&holdfastv1.DiscoverSplits{ResolveOffsets: true}), "input[0] from 0 to 2")
	}},
	{"4.1", "a topic that does not exist is SOURCE_NOT_FOUND", func(r *rig) {
		r.start("--topic", "none")
		f := r.found1(&holdfastv1.DiscoverSplits{})
		r.want("4.1", "the reason", f.GetError().GetReason(), holdfastv1.ErrorReason_ERROR_REASON_SOURCE_NOT_FOUND)
		r.want("4.1", "the number of splits", len(f.GetSplits()), 0)
	}},
	{"4.10", "a source that a person moves says where that is", func(r *rig) {
		r.start("--checkpoint-interval", "1000")
		r.produce("a", "b", "c")
		r.broker.commit(1)
		for want, to := range map[string]*holdfastv1.SeekTarget{
			"input[0] from 0": {To: &holdfastv1.SeekTarget_Earliest{Earliest: true}},
			"input[0] from 3": {To: &holdfastv1.SeekTarget_Latest{Latest: true}},
			"input[0] from 2": {To: &holdfastv1.SeekTarget_Offsets{Offsets: &holdfastv1.SeekOffsets{Positions: []*holdfastv1.Position{{Topic: inputTopic, NextOffset: 2}}}}},
		} {
			r.want("4.10", fmt.Sprint("sought ", to), r.discover(&holdfastv1.DiscoverSplits{ResolveOffsets: true, RequestId: 1 << 33, Sought: to}), want)
			r.want("4.10", "SplitsFound.sought", r.found[0].GetSought(), true)
		}
		beyond := &holdfastv1.SeekTarget{To: &holdfastv1.SeekTarget_Offsets{Offsets: &holdfastv1.SeekOffsets{Positions: []*holdfastv1.Position{{Topic: inputTopic, NextOffset: 9}}}}}
		if f := r.found1(&holdfastv1.DiscoverSplits{ResolveOffsets: true, Sought: beyond}); f.GetError() == nil {
			r.fail("4.10", "offset 9 is not there, and the answer is %v", f)
		}
	}},
}

// found1 asks for splits and waits for the one answer.
func (r *rig) found1(ask *holdfastv1.DiscoverSplits) *holdfastv1.SplitsFound {
	r.t.Helper()
	ask.OperatorUid, r.found = "source", nil
	r.send(&holdfastv1.HostMessage_DiscoverSplits{DiscoverSplits: ask})
	r.await("SplitsFound", func() bool { return len(r.found) > 0 })
	r.want("4.1", "operator_uid", r.found[0].GetOperatorUid(), "source")
	return r.found[0]
}

// discover is found1, in short.
func (r *rig) discover(ask *holdfastv1.DiscoverSplits) string {
	r.t.Helper()
	out := ""
	for _, s := range r.found1(ask).GetSplits() {
		out += fmt.Sprintf("%s[%d]", s.GetTopic(), s.GetPartition())
		if s.StartOffset != nil {
			out += fmt.Sprintf(" from %d", s.GetStartOffset())
		}
		if s.StopOffset != nil {
			out += fmt.Sprintf(" to %d", s.GetStopOffset())
		}
	}
	return out
}
