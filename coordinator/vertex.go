package coordinator

import (
	"fmt"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/coordinator/feature"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Limits of a job's graph, as in Flink. The machine enforces them, so changing one needs a new cluster version.
const (
	// MaxParallelism is the maximum number of subtasks, and of key groups, that an operator may have.
	MaxParallelism = 1 << 15
	// MaxOperators and MaxStates limit the number of a job's operators and named states. MaxTables limits the number of states
	// multiplied by the number of key groups.
	MaxOperators = 256
	MaxStates    = 256
	MaxTables    = 1 << 20
)

// BuildVertices creates the vertices and subtasks for a normalized specification, without assigning ids.
func BuildVertices(s *holdfastv1.JobSpec, version uint32) []vertexState {
	vs := makeVertices(s, chainsAt(s.Operators, version))
	for _, v := range vs {
		for i := range v.Parallelism {
			v.Subtasks = append(v.Subtasks, &internalv1.Subtask{Index: i, Status: holdfastv1.SubtaskStatus_SUBTASK_STATUS_WAITING})
		}
		setKeyGroups(v)
	}
	return vs
}

// CheckGraph refuses a specification from which the machine cannot build vertices. All other checks were made by the node that received the
// submission.
func CheckGraph(s *holdfastv1.JobSpec, version uint32) *holdfastv1.Error {
	maxOperators, _ := GraphLimits(s, version)
	if s.GetName() == "" || s.Checkpoint == nil || s.StateBackend == nil || s.RestartStrategy == nil || len(s.Operators) > maxOperators {
		return invalid("spec", "the job specification is not normalized")
	}
	subtasks := uint64(0)
	seen, heads := map[string]*holdfastv1.Operator{}, chainsAt(s.Operators, version)
	for _, o := range s.Operators {
		if seen[o.Uid] != nil || o.Parallelism == 0 || o.MaxParallelism < o.Parallelism || o.MaxParallelism > MaxParallelism || !fits(o, seen, heads, version) {
			return invalid("operators", fmt.Sprintf("the operator %s does not fit into the graph of the job", Quote(o.Uid)))
		}
		seen[o.Uid] = o
		if heads[o.Uid] == o.Uid {
			subtasks += uint64(o.Parallelism)
		}
	}
	if subtasks == 0 || subtasks > MaxParallelism {
		return invalid("operators", fmt.Sprintf("the job has %d subtasks, from 1 to %d are allowed", subtasks, MaxParallelism))
	}
	if feature.Exchange.EnabledAt(version) {
		if n := LargestRegion(s); n > MaxRegion {
			return invalid("operators", fmt.Sprintf("records move between %d subtasks of the job, at most %d are allowed", n, MaxRegion))
		}
	}
	return nil
}

// `fits` reports whether an operator is valid, given the operators that precede it.
func fits(o *holdfastv1.Operator, seen map[string]*holdfastv1.Operator, heads map[string]string, version uint32) bool {
	if !feature.Exchange.EnabledAt(version) {
		if o.Source != nil {
			return true
		}
		return len(o.Inputs) > 0 && seen[o.Inputs[0].OperatorUid] != nil && seen[o.Inputs[0].OperatorUid].Parallelism == o.Parallelism
	}
	if (o.Source == nil) == (len(o.Inputs) == 0) {
		return false
	}
	for _, in := range o.Inputs {
		from := seen[in.OperatorUid]
		if from == nil || in.Partitioning == holdfastv1.Partitioning_PARTITIONING_FORWARD && from.Parallelism != o.Parallelism ||
			in.Partitioning == holdfastv1.Partitioning_PARTITIONING_CO_PARTITIONED && seen[heads[o.Uid]].GetSource() == nil {
			return false
		}
	}
	return true
}

// isAckOf reports whether an ack comes from one of the vertex's subtasks.
func isAckOf(v vertexState, a *holdfastv1.SubtaskAck) bool {
	return int(a.SubtaskIndex) < len(v.Subtasks) && v.Subtasks[a.SubtaskIndex].Id == a.SubtaskId
}

// setKeyGroups gives each subtask its range of key groups (Flink's KeyGroupRangeAssignment). If the key groups are source
// partitions, there is one key group for each partition, so that the subtasks share the partitions evenly.
func setKeyGroups(v vertexState) {
	if v.CoPartitioned && v.SplitsRecorded {
		v.KeyGroups = 1
		for _, s := range v.Splits {
			v.KeyGroups = max(v.KeyGroups, s.Partition+1)
		}
	}
	p, g := uint64(v.Parallelism), uint64(v.KeyGroups)
	for i, st := range v.Subtasks {
		st.KeyGroupStart = uint32((uint64(i)*g + p - 1) / p)
		st.KeyGroupEnd = uint32((uint64(i+1)*g + p - 1) / p)
	}
}

// checkSplits refuses discovered splits that the job cannot run on.
func checkSplits(j jobState, v vertexState, splits []*holdfastv1.Split) *holdfastv1.Error {
	if src := sourceOf(j, v); len(splits) == 0 && (src.GetTopicPattern() == "" || src.GetDiscoveryIntervalMs() == 0) {
		return Failure(holdfastv1.ErrorReason_ERROR_REASON_SOURCE_NOT_FOUND, fmt.Sprintf("the source %q has no splits", v.OperatorUid))
	}
	seen := map[splitKey]bool{}
	groups := 0
	for _, s := range splits {
		groups = max(groups, int(s.Partition)+1)
		k := splitKey{s.Topic, s.Partition}
		switch {
		case seen[k]:
			return invalid("splits", fmt.Sprintf("source %q names the split %s/%d twice", v.OperatorUid, s.Topic, s.Partition))
		case CheckpointsEnabled(j) && s.StartOffset == nil:
			return invalid("splits", fmt.Sprintf("source %q: split %s/%d has no start offset, and with checkpoints every one needs it", v.OperatorUid, s.Topic, s.Partition))
		case s.GetStartOffset() < 0:
			return invalid("splits", fmt.Sprintf("source %q: split %s/%d has the start offset %d; it must be the number of a record", v.OperatorUid, s.Topic, s.Partition, s.GetStartOffset()))
		case s.GetStopOffset() < 0:
			return invalid("splits", fmt.Sprintf("source %q: split %s/%d has the stop offset %d; it must be the number of a record, or absent", v.OperatorUid, s.Topic, s.Partition, s.GetStopOffset()))
		case v.CoPartitioned && s.Partition >= MaxParallelism:
			return invalid("splits", fmt.Sprintf("source %q: partition %d is above the %d key groups that there can be", v.OperatorUid, s.Partition, MaxParallelism))
		}
		seen[k] = true
	}
	if n := proto.Size(&internalv1.Vertex{Splits: splits}); n > maxSplitBytes {
		return invalid("splits", fmt.Sprintf("source %q: its %d splits take %d bytes, at most %d are allowed; read fewer partitions, or spread them over sources", v.OperatorUid, len(splits), n, maxSplitBytes))
	}
	if v.CoPartitioned && groups*len(v.StateIds) > MaxTables {
		return invalid("splits", fmt.Sprintf("source %q: %d partitions times %d states are more than the %d tables that are allowed", v.OperatorUid, groups, len(v.StateIds), MaxTables))
	}
	return nil
}

// spaceOf describes the keyed state of a subtask.
func spaceOf(j jobState, v vertexState, st subtaskState) Space {
	sp := Space{KeyGroupStart: st.KeyGroupStart, KeyGroupEnd: st.KeyGroupEnd, KeyGroups: v.KeyGroups, ByPartition: v.CoPartitioned}
	for _, id := range v.StateIds {
		if d := descriptor(j, id); d != nil {
			sp.States = append(sp.States, SpaceState{ID: id.Id, Descriptor: d, MaxBytes: j.Spec.StateBackend.MemoryMaxSize})
		}
	}
	return sp
}

func descriptor(j jobState, id *holdfastv1.StateId) *holdfastv1.StateDescriptor {
	for _, o := range j.Spec.Operators {
		if o.Uid != id.OperatorUid {
			continue
		}
		for _, d := range o.States {
			if d.Name == id.StateName {
				return d
			}
		}
	}
	return nil
}

// splitsOf returns the splits of one subtask. In a job keyed by partition the splits follow the key groups. Otherwise the splits
// are distributed round-robin.
func splitsOf(v vertexState, st subtaskState) []*holdfastv1.Split {
	if v.Parallelism == 1 {
		return v.Splits
	}
	var out []*holdfastv1.Split
	for i, s := range v.Splits {
		if hasSplit(v, st, i) {
			out = append(out, s)
		}
	}
	return out
}

// hasSplit reports whether split i belongs to a subtask. The answer never changes, because new splits are only appended.
func hasSplit(v vertexState, st subtaskState, i int) bool {
	if v.CoPartitioned {
		p := v.Splits[i].Partition
		return p >= st.KeyGroupStart && p < st.KeyGroupEnd
	}
	return uint32(i)%v.Parallelism == st.Index
}

// startSplits returns the splits of a subtask, with the offsets at which a new attempt starts and the ids that those offsets refer
// to. An offset is the position in the restored checkpoint or else the recorded start. If the user has accepted a gap, the offset
// is the end of the gap instead.
func startSplits(j jobState, v vertexState, st subtaskState) []*holdfastv1.Split {
	out := make([]*holdfastv1.Split, 0, len(v.Splits))
	own := map[splitKey]*holdfastv1.Split{}
	var o origins
	for i, s := range v.Splits {
		topicID, cluster := o.next(s.Topic, s.TopicId, s.ClusterId)
		if v.Parallelism > 1 && !hasSplit(v, st, i) {
			continue
		}
		n := &holdfastv1.Split{Topic: s.Topic, Partition: s.Partition, StartOffset: s.StartOffset, StopOffset: s.StopOffset,
			LeaderEpoch: s.LeaderEpoch, TopicId: topicID, ClusterId: cluster}
		out = append(out, n)
		own[splitKey{s.Topic, s.Partition}] = n
	}
	o = origins{}
	for _, p := range restoredPositions(j, v, st) {
		topicID, cluster := o.next(p.Topic, p.TopicId, p.ClusterId)
		if n := own[splitKey{p.Topic, p.Partition}]; n != nil {
			n.StartOffset, n.LeaderEpoch, n.TopicId, n.ClusterId = &p.NextOffset, nil, topicID, cluster
			if p.LeaderEpoch >= 0 {
				n.LeaderEpoch = &p.LeaderEpoch
			}
		}
	}
	for _, g := range j.AcceptedGaps { // the newest gap wins, even if it is lower because the topic was recreated
		if n := own[splitKey{g.Topic, g.Partition}]; n != nil && n.StartOffset != nil {
			n.StartOffset, n.LeaderEpoch, n.TopicId, n.ClusterId = &g.NextOffset, nil, nil, ""
		}
	}
	return out
}

// splitKey names a split of a source.
type splitKey struct {
	topic     string
	partition uint32
}

// restoredPositions collects the positions of a vertex in the newest completed checkpoint, or in the job's restore point.
func restoredPositions(j jobState, v vertexState, st subtaskState) []*holdfastv1.Position {
	if fromRestore(j, st) {
		for _, r := range j.Restore.Positions {
			if r.OperatorUid == v.OperatorUid {
				return r.Positions
			}
		}
		return nil
	}
	c := completedCheckpoint(j)
	if !CheckpointsEnabled(j) && st.RestoredCheckpoint != 0 {
		c = remembered(j, st.RestoredCheckpoint)
	}
	if c == nil || !CheckpointsEnabled(j) && st.RestoredCheckpoint == 0 {
		return nil
	}
	var out []*holdfastv1.Position
	for _, a := range c.Acks {
		if isAckOf(v, a) {
			out = append(out, a.Positions...)
		}
	}
	return out
}

// RunsAll reports whether a stream that offers the given operators can run a whole chain.
func RunsAll(uids, chain []string) bool {
	for _, c := range chain {
		if !slices.Contains(uids, c) {
			return false
		}
	}
	return true
}
