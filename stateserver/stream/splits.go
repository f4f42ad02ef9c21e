package stream

import (
	"fmt"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/coordinator"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/failure"
	"github.com/holdfast-io/holdfast/stateserver/link"
)

// discovery is the search for splits that were added to a source, which one of its
// streams is asked for.
type discovery struct {
	x     *session
	next  time.Time // zero: it is not this stream's
	asked uint64    // the request that is not answered, or 0
	count uint64
	// holdsTime is set while the source may have splits that nobody reads yet. Event time waits for the search (rule U7).
	holdsTime bool
}

func (f *facts) setKnown(uid string, splits []*holdfastv1.Split) {
	if f.knownSplits == nil {
		f.knownSplits = map[string][]*holdfastv1.Split{}
	}
	f.knownSplits[uid] = splits
}

// tellSplits gives the client the splits that it was not told of. A cut that it made
// before has no position of them, which is right: where a checkpoint has none, reading
// begins at the split's stored start. The caller holds mu.
func (x *session) tellSplits(f facts) {
	h := &x.hold
	if f.subtask.Token != h.token {
		return
	}
	from := h.toldSplits - f.splits.First
	if from < 0 || from >= len(f.splits.Added) {
		return
	}
	add := f.splits.Added[from:]
	for _, s := range add {
		id := splitID{s.Topic, s.Partition}
		h.shape.splits[id] = false
		if _, known := h.shape.order[id]; !known {
			h.shape.order[id] = len(h.shape.order)
		}
	}
	h.toldSplits += len(add)
	x.hold.time.addSplits(len(h.shape.order))
	x.log.Info("splits were added to a subtask", "subtask", f.assign.SubtaskIndex, "splits", len(add))
	x.push(&holdfastv1.HostMessage{Message: &holdfastv1.HostMessage_AddSplits{AddSplits: &holdfastv1.AddSplits{
		FencingToken: h.token, Splits: add}}})
}

// splitsAfterResume: which of the added splits the client knows is not known here. It is
// told of all, and ignores those that it has. The caller holds mu.
func (x *session) splitsAfterResume(f facts) {
	x.hold.toldSplits = f.splits.First
	for _, s := range f.splits.Added {
		x.hold.shape.splits[splitID{s.Topic, s.Partition}] = false
	}
}

// ask asks the client for splits that were added, when it is time: of a co-partitioned
// job at once, because its keys are in other partitions then.
func (d *discovery) ask(f facts) {
	every, now := f.splits.Discover, time.Now()
	switch {
	case every == 0:
		d.next = time.Time{}
		d.releaseTime(false)
		return
	case d.next.IsZero() && f.assign.RestoredCheckpointId != 0 && f.time.MaxIdleLag > 0 && f.watermarks.GetFollowsSink() == "":
		d.holdsTime = true // splits may have been added while the job was down
	case d.next.IsZero() && !f.assign.CoPartitioned:
		d.next = now.Add(every)
		return
	case d.asked != 0 || now.Before(d.next):
		return
	}
	d.next = now.Add(every)
	d.count++
	d.asked = d.count
	var known []*holdfastv1.Split
	d.x.view(func(view *coordinator.View) { known = view.KnownSplits(d.x.jobID, f.assign.OperatorUid) })
	d.x.push(&holdfastv1.HostMessage{Message: &holdfastv1.HostMessage_DiscoverSplits{DiscoverSplits: &holdfastv1.DiscoverSplits{
		OperatorUid: f.assign.OperatorUid, ResolveOffsets: f.subtask.CheckpointsEnabled, Known: known, NewAtFirstOffset: true, RequestId: d.asked}}})
}

// hurry searches now, if this stream is the one that searches.
func (d *discovery) hurry() {
	if !d.next.IsZero() {
		d.next, d.holdsTime = time.Now(), true
		d.x.poke()
	}
}

// releaseTime lets event time continue after a search. If that has found splits, time first waits for their subtasks to hold it.
func (d *discovery) releaseTime(found bool) {
	if !d.holdsTime {
		return
	}
	d.holdsTime = false
	t := d.x.hold.time
	if t == nil || t.source == nil {
		return
	}
	if found {
		t.source.Wake(d.x.node.Now())
	}
	t.tell()
}

// untilDiscovery returns how long until the client is to be asked.
func (x *session) untilDiscovery() time.Duration {
	x.mu.Lock()
	defer x.mu.Unlock()
	d := x.hold.discovery
	if d.next.IsZero() || d.asked != 0 {
		return time.Hour
	}
	return max(time.Until(d.next), time.Millisecond)
}

// answer takes the answer to a search for added splits.
func (d *discovery) answer(f *holdfastv1.SplitsFound) {
	if d.asked != f.RequestId {
		return // of an attempt that is over
	}
	d.asked = 0
	d.x.poke()
	if f.Error != nil {
		d.releaseTime(false)
		d.x.log.Warn("the search for added partitions failed", "operator", f.OperatorUid, "why", failure.Clip(f.Error).Message)
		return
	}
	var known []*holdfastv1.Split
	d.x.view(func(view *coordinator.View) { known = view.KnownSplits(d.x.jobID, f.OperatorUid) })
	have := make(map[splitID]bool, len(known))
	for _, s := range known {
		have[splitID{s.Topic, s.Partition}] = true
	}
	coordinator.FillSplits(f.Splits)
	added := slices.DeleteFunc(f.Splits, func(s *holdfastv1.Split) bool { return have[splitID{s.Topic, s.Partition}] })
	d.releaseTime(len(added) > 0)
	if len(added) == 0 {
		return
	}
	coordinator.ShortenSplits(added, d.x.node.ClusterVersion())
	c := &internalv1.Command{Command: &internalv1.Command_RecordSplits{RecordSplits: &internalv1.RecordSplits{
		JobId: d.x.jobID, OperatorUid: f.OperatorUid, Splits: added, Added: true, TimeMs: d.x.node.Now().UnixMilli(),
	}}}
	b, err := proto.Marshal(c)
	if err != nil {
		d.x.fail(failure.FromStore(err))
		return
	}
	log := d.x.log // d is reset with the attempt
	// Whatever becomes of it: the next search finds them again.
	d.x.node.Submit(d.x.node.Context(), b, func(a link.Answer) {
		if why := refusalOf(a); why != "" {
			log.Warn("added partitions are not read", "operator", f.OperatorUid, "splits", fmt.Sprint(len(added)), "why", why)
		}
	})
}

func refusalOf(a link.Answer) string {
	if a.Err != nil {
		return a.Err.Message
	}
	return a.Result.GetError().GetMessage()
}
