package coordinator

import (
	"fmt"
	"slices"
	"strconv"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/coordinator/feature"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// maxSplitBytes limits the total size of a source's splits, so that the positions of all splits fit into one log entry.
const maxSplitBytes = 192 << 10

// applyRecordSplits records the first result of split discovery and creates the subtasks' state. Later results add the splits that
// are new.
func (m *Machine) applyRecordSplits(index uint64, c *internalv1.RecordSplits) *internalv1.CommandResult {
	j := m.byID[c.JobId]
	if j == nil || Ended(j.Status) {
		return refusal(Failure(holdfastv1.ErrorReason_ERROR_REASON_JOB_NOT_FOUND, "no such running job"))
	}
	if len(c.CreatedTopics) > 0 {
		m.noteCreated(j, c.CreatedTopics)
		m.touch(j)
	}
	v := vertexOf(j, c.OperatorUid)
	switch {
	case v == nil:
		return refusal(Failure(holdfastv1.ErrorReason_ERROR_REASON_INVALID_REQUEST, "no source "+strconv.Quote(c.OperatorUid)))
	case c.Added:
		return m.addSplits(index, j, v, c)
	case v.SplitsRecorded:
		return &internalv1.CommandResult{Joined: true}
	case c.Error != nil:
		m.failAtStart(index, j, v, c.Error, c.TimeMs)
		return &internalv1.CommandResult{}
	}
	startAtRestore(j, v, c.Splits)
	stopAtRestore(j, v, c.Splits)
	e := checkSplits(j, v, c.Splits)
	if e == nil && m.Has(feature.PartitionChecks) {
		e = checkPartitions(j, v, c.Splits)
	}
	if e != nil {
		m.failAtStart(index, j, v, e, c.TimeMs)
		return refusal(e)
	}
	m.recordSplits(j, v, c.Splits)
	if e := movedElsewhere(j, v); e != nil && m.Has(feature.SeekSources) {
		m.suspend(index, j, nil, e)
	}
	m.touch(j)
	return &internalv1.CommandResult{}
}

// failAtStart fails a job whose source cannot be read. A snapshot that the job claimed is kept, because no checkpoint has replaced
// that snapshot.
func (m *Machine) failAtStart(index uint64, j jobState, v vertexState, e *holdfastv1.Error, timeMs int64) {
	m.remember(SubtaskRef{j, v, &internalv1.Subtask{}}, e, holdfastv1.ExceptionClass_EXCEPTION_CLASS_EXTERNAL, timeMs)
	if claims(j) && m.Has(feature.RestoreFailures) {
		j.RestoreSubsumed = true
	}
	m.endJob(index, j, holdfastv1.JobStatus_JOB_STATUS_FAILED, e, timeMs)
}

// vertexOf returns the vertex that runs the source with the given uid.
func vertexOf(j jobState, uid string) vertexState {
	for _, v := range j.Vertices {
		if v.OperatorUid == uid && hasSource(v) {
			return v
		}
	}
	return nil
}

func sameSplit(a, b *holdfastv1.Split) bool { return a.Topic == b.Topic && a.Partition == b.Partition }

// startAtRestore sets the start of each split that has a position in the restored snapshot. Discovery does not look up the starts
// of such splits.
func startAtRestore(j jobState, v vertexState, splits []*holdfastv1.Split) {
	for _, p := range restorePositions(j, v.OperatorUid) {
		for _, s := range splits {
			if s.StartOffset == nil && s.Topic == p.Topic && s.Partition == p.Partition {
				s.StartOffset = proto.Int64(p.NextOffset)
			}
		}
	}
}

// restorePositions returns a source's positions in the restore point of a job that takes checkpoints.
func restorePositions(j jobState, uid string) []*holdfastv1.Position {
	if !CheckpointsEnabled(j) {
		return nil
	}
	for _, r := range j.Restore.GetPositions() {
		if r.OperatorUid == uid {
			return r.Positions
		}
	}
	return nil
}

// addSplits records splits that were discovered while the job runs. The new splits are appended, so that no existing split moves to
// another subtask. This log entry also records the start of each new split. An attempt reads from that start if its restore point
// has no position for the split.
func (m *Machine) addSplits(index uint64, j jobState, v vertexState, c *internalv1.RecordSplits) *internalv1.CommandResult {
	var added []*holdfastv1.Split
	for _, s := range c.Splits {
		if !slices.ContainsFunc(v.Splits, func(x *holdfastv1.Split) bool { return sameSplit(x, s) }) {
			if !CheckpointsEnabled(j) {
				s.StartOffset = nil // each attempt resolves it
			}
			added = append(added, s)
		}
	}
	all := slices.Concat(v.Splits, added)
	switch {
	case !v.SplitsRecorded || !Assignable(j.Status):
		return refusal(jobStateError(j, "splits are added to a job that runs"))
	case len(added) == 0:
		return &internalv1.CommandResult{Joined: true}
	case v.CoPartitioned:
		return m.refuseSplits(index, j, v, added, c.TimeMs)
	case slices.ContainsFunc(v.Splits, func(s *holdfastv1.Split) bool { return s.StopOffset != nil }) || anyFinished(v):
		return refusal(Failure(holdfastv1.ErrorReason_ERROR_REASON_INVALID_REQUEST, fmt.Sprintf("the source %q is bounded, and its splits are fixed", v.OperatorUid)))
	}
	if e := checkSplits(j, v, all); e != nil {
		return refusal(e)
	}
	v.Splits = all
	noteStarts(j, v, false)
	m.touch(j)
	return &internalv1.CommandResult{}
}

func anyFinished(v vertexState) bool {
	return slices.ContainsFunc(v.Subtasks, func(st subtaskState) bool {
		return st.Status == holdfastv1.SubtaskStatus_SUBTASK_STATUS_FINISHED
	})
}

// KnownSplits returns the splits whose positions are already known when a source is asked to discover its splits. These are the
// recorded splits or, before the first answer, the splits of the snapshot that the job was submitted with.
func (view *View) KnownSplits(jobID, uid string) (out []*holdfastv1.Split) {
	j := view.byID[jobID]
	if j == nil {
		return nil
	}
	v := vertexOf(j, uid)
	if v == nil {
		return nil
	}
	for _, s := range v.Splits {
		out = append(out, &holdfastv1.Split{Topic: s.Topic, Partition: s.Partition})
	}
	if v.SplitsRecorded {
		return out
	}
	for _, p := range restorePositions(j, uid) {
		out = append(out, &holdfastv1.Split{Topic: p.Topic, Partition: p.Partition})
	}
	return out
}

// SplitsOf holds what a subtask's stream needs to know about splits in addition to the subtask's Assign message.
type SplitsOf struct {
	// First counts the subtask's splits from the first discovery. Added lists the subtask's later splits in order, each with its
	// recorded start.
	First int
	Added []*holdfastv1.Split
	// Discover is how often this stream looks for new splits, or 0 for never. Only one stream of each source does so.
	Discover time.Duration
}

// SplitsOf returns the splits that were added to a subtask after the subtask was assigned.
func (view *View) SplitsOf(subtask uint64) (out SplitsOf) {
	ref, ok := view.bySubtask[subtask]
	if !ok {
		return out
	}
	v := ref.Vertex
	var o origins
	for i, s := range v.Splits {
		topicID, cluster := o.next(s.Topic, s.TopicId, s.ClusterId)
		switch {
		case !hasSplit(v, ref.Subtask, i):
		case i < int(v.FirstSplits):
			out.First++
		default:
			added := proto.CloneOf(s)
			added.TopicId, added.ClusterId = topicID, cluster
			out.Added = append(out.Added, added)
		}
	}
	if ref.Subtask.Index == 0 && Assignable(ref.Job.Status) {
		out.Discover = time.Duration(sourceOf(ref.Job, v).GetDiscoveryIntervalMs()) * time.Millisecond
	}
	return out
}

func sourceOf(j jobState, v vertexState) *holdfastv1.SourceSpec {
	for _, o := range j.Spec.Operators {
		if o.Uid == v.OperatorUid {
			return o.Source
		}
	}
	return nil
}

// The key groups of a co-partitioned job are the partitions of the job's source. If a key moves to another partition, the job is
// therefore SUSPENDED with STATE_INCOMPATIBLE. partitioningKey in the error's metadata names one of two causes.
const (
	partitioningKey = "partitioning"
	// partitionsAdded means that the source has more partitions than the job started with.
	partitionsAdded = "partitions_added"
	// keysSpread means that a client found records of one key in several partitions (protocol 4.9).
	keysSpread = "keys_spread"
)

// refuseSplits suspends a job whose source has new partitions that the job cannot read, because keys have moved to those
// partitions. The user may let the job continue without those partitions.
func (m *Machine) refuseSplits(index uint64, j jobState, v vertexState, added []*holdfastv1.Split, timeMs int64) *internalv1.CommandResult {
	before := fmt.Sprintf(
		"the source %q has %d splits more, beginning with %s/%d, and this job does not read them: it is co-partitioned, so that its key groups are the partitions that it began with, and keys have moved to the new ones; stop it with a savepoint and begin a new job",
		v.OperatorUid, len(added), added[0].Topic, added[0].Partition)
	e := Failure(holdfastv1.ErrorReason_ERROR_REASON_STATE_INCOMPATIBLE, m.wording(before, fmt.Sprintf(
		"the source %q has %d new partitions, starting with %s[%d], and keys have moved to them. A co-partitioned job keeps its state by "+
			"partition and does not read them. Stop it with a savepoint, and start the program from that savepoint with KeyBy "+
			"(key_by) in place of KeyByCoPartitioned. `holdfast resume --accept-gap` continues without the new partitions",
		v.OperatorUid, len(added), added[0].Topic, added[0].Partition)), "operator", v.OperatorUid)
	if uint32(len(added)) <= v.RefusedSplits {
		return refusal(e)
	}
	v.RefusedSplits = uint32(len(added))
	m.remember(SubtaskRef{j, v, &internalv1.Subtask{}}, e, holdfastv1.ExceptionClass_EXCEPTION_CLASS_EXTERNAL, timeMs)
	if m.Has(feature.PartitionChecks) {
		e.Metadata[partitioningKey] = partitionsAdded
		m.suspend(index, j, nil, e)
	}
	m.touch(j)
	return refusal(e)
}

// partitioningOf returns the partitioning problem that suspended a job, or "". Without feature.PartitionChecks it always returns
// "": a current client may report such a problem, but older nodes would not recognize it.
func (m *Machine) partitioningOf(j jobState) string {
	if !m.Has(feature.PartitionChecks) {
		return ""
	}
	return j.Reason.GetMetadata()[partitioningKey]
}

// checkPartitions refuses to begin a co-partitioned job from state whose keys were in other partitions.
func checkPartitions(j jobState, v vertexState, splits []*holdfastv1.Split) *holdfastv1.Error {
	var restored *internalv1.RestorePositions
	for _, r := range j.Restore.GetPositions() {
		if r.OperatorUid == v.OperatorUid {
			restored = r
		}
	}
	if !v.CoPartitioned || restored.GetKeyGroups() == 0 {
		return nil
	}
	was, is := map[string]uint32{}, map[string]uint32{}
	for _, p := range restored.Positions {
		was[p.Topic]++
	}
	groups := uint32(0)
	for _, s := range splits {
		is[s.Topic]++
		groups = max(groups, s.Partition+1)
	}
	moved := groups != restored.KeyGroups
	for topic, n := range is {
		moved = moved || was[topic] != 0 && was[topic] != n
	}
	if !moved {
		return nil
	}
	return Failure(holdfastv1.ErrorReason_ERROR_REASON_STATE_INCOMPATIBLE, fmt.Sprintf(
		"the source %q had %d partitions when the snapshot was made, and has %d: keys have moved to others, and the state of a co-partitioned job is kept by partition. "+
			"Start the program from the snapshot with KeyBy (key_by) in place of KeyByCoPartitioned, which finds the state of every key",
		v.OperatorUid, max(uint32(len(restored.Positions)), restored.KeyGroups), len(splits)), "operator", v.OperatorUid)
}
