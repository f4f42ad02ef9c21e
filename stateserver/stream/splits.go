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

// `discovery` is the periodic search for new splits of a source, which one of the source's streams performs.
type discovery struct {
	x     *session
	next  time.Time // zero if this stream does not search
	asked uint64    // the id of the unanswered request, or 0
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

// tellSplits sends the client the splits that the client does not know yet. A cut that precedes the message has no positions for
// the new splits. That is safe, because a split without a position is read from its recorded start. The caller holds mu.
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

// splitsAfterResume sends the client all added splits, because this stream does not know which splits the client already has. The
// client ignores duplicates. The caller holds mu.
func (x *session) splitsAfterResume(f facts) {
	x.hold.toldSplits = f.splits.First
	for _, s := range f.splits.Added {
		x.hold.shape.splits[splitID{s.Topic, s.Partition}] = false
	}
}

// `ask` asks the client to look for new splits when a search is due. For a co-partitioned job the first search is immediate,
// because new partitions would move the job's keys.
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

// `hurry` starts a search now, if this stream is responsible for searching.
func (d *discovery) hurry() {
	if !d.next.IsZero() {
		d.next, d.holdsTime = time.Now(), true
		d.x.poke()
	}
}

// releaseTime lets event time continue after a search. If the search has found new splits, event time first waits until the
// subtasks that read those splits hold back the watermark.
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

// untilDiscovery returns the time until the client must next be asked to search for splits.
func (x *session) untilDiscovery() time.Duration {
	x.mu.Lock()
	defer x.mu.Unlock()
	d := x.hold.discovery
	if d.next.IsZero() || d.asked != 0 {
		return time.Hour
	}
	return max(time.Until(d.next), time.Millisecond)
}

// `answer` handles the result of a search for new splits.
func (d *discovery) answer(f *holdfastv1.SplitsFound) {
	if d.asked != f.RequestId {
		return // the answer belongs to an attempt that has ended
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
	coordinator.ShortenSplits(added)
	c := &internalv1.Command{Command: &internalv1.Command_RecordSplits{RecordSplits: &internalv1.RecordSplits{
		JobId: d.x.jobID, OperatorUid: f.OperatorUid, Splits: added, Added: true, TimeMs: d.x.node.Now().UnixMilli(),
	}}}
	b, err := proto.Marshal(c)
	if err != nil {
		d.x.fail(failure.FromStore(err))
		return
	}
	log := d.x.log // d is reset with the attempt
	// The result does not matter, because the next search finds the splits again.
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
