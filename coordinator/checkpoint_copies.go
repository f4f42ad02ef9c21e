package coordinator

import (
	"fmt"
	"maps"
	"slices"

	"github.com/cespare/xxhash/v2"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Nodes keep copies of checkpoint files on their disks (rules F1 and F5 of stateserver/backend/LARGE-STATE.md). The log does not
// record the copies; it only indicates which nodes are expected to hold the copies.

// KeeperBytes is a threshold for the total size of a subtask's files. Above the threshold, a second node keeps a copy of the files.
const KeeperBytes = 64 << 20

// FileBytes returns the total size of the given snapshot parts.
func FileBytes(handles []*holdfastv1.StateHandle) (n uint64) {
	for _, h := range handles {
		n += h.GetSize()
	}
	return n
}

// goldenRatio is a multiplier that mixes the bits of a hash.
const goldenRatio = 0x9e3779b97f4a7c15

// keeperOf returns a subtask's keeper, the node that keeps a standby copy of the subtask's files, or "" if there is none. It
// prefers the node that noteHost recorded, and otherwise chooses one by rendezvous hashing.
func (view *View) keeperOf(ref SubtaskRef, handles []*holdfastv1.StateHandle) (keeper string) {
	host := ref.Subtask.AckNodeId
	if host == "" || !ref.Job.Spec.Checkpoint.GetIncremental() || FileBytes(handles) <= KeeperBytes {
		return ""
	}
	best, subtask := uint64(0), xxhash.Sum64String(fmt.Sprint(ref.Job.Spec.Name, "/", ref.Vertex.OperatorUid, "/", ref.Subtask.Index))
	for _, n := range view.nodes {
		if n.NodeId == host || !slices.Contains(n.StateBackends, RocksDBBackend) {
			continue
		}
		if n.NodeId == ref.Subtask.KeeperNodeId {
			return n.NodeId
		}
		if weight := (subtask ^ xxhash.Sum64String(n.NodeId)) * goldenRatio; weight >= best {
			keeper, best = n.NodeId, weight
		}
	}
	return keeper
}

// noteHost records the node on which a subtask acknowledged a checkpoint. If the subtask has moved, noteHost also chooses a new
// keeper for the standby copy of the subtask's files. It picks the node, other than the new host, that already holds most of the
// files, so that no third node has to download the files.
func (m *Machine) noteHost(ref SubtaskRef, handles []*holdfastv1.StateHandle) {
	st := ref.Subtask
	if st.AckNodeId != st.NodeId && FileBytes(handles) > KeeperBytes {
		holders, keeper := m.Holders(st.Id), ""
		for _, node := range slices.Sorted(maps.Keys(holders)) {
			if node != st.NodeId && holders[node] > holders[keeper] {
				keeper = node
			}
		}
		st.KeeperNodeId = keeper
	}
	st.AckNodeId = st.NodeId
}

// Holders returns the nodes that are expected to hold the files from which a subtask would start. It maps each node to the
// approximate number of bytes that the node holds.
func (view *View) Holders(subtask uint64) map[string]uint64 {
	ref, ok := view.bySubtask[subtask]
	if !ok || !sharesFiles(ref.Job) {
		return nil
	}
	holders := map[string]uint64{}
	add := func(of SubtaskRef, c *holdfastv1.Checkpoint) {
		was, is := of.Subtask, ref.Subtask
		start, end := max(was.KeyGroupStart, is.KeyGroupStart), min(was.KeyGroupEnd, is.KeyGroupEnd)
		if start >= end || was.AckNodeId == "" {
			return
		}
		handles := ackOf(c, was.Id).GetHandles()
		bytes := FileBytes(handles) * uint64(end-start) / uint64(was.KeyGroupEnd-was.KeyGroupStart)
		holders[was.AckNodeId] += bytes
		if keeper := view.keeperOf(of, handles); keeper != "" {
			holders[keeper] += bytes - bytes/10 // a keeper lacks the newest files
		}
	}
	origin := view.byID[originOf(ref.Job)]
	if origin == nil {
		add(ref, completedCheckpoint(ref.Job))
		return holders
	}
	ForSubtasks(origin, func(v vertexState, st subtaskState) {
		if slices.ContainsFunc(v.StateIds, func(s *holdfastv1.StateId) bool { return slices.Contains(ref.Vertex.Chain, s.OperatorUid) }) {
			add(SubtaskRef{origin, v, st}, remembered(origin, ref.Job.Restore.CheckpointId))
		}
	})
	return holders
}

// NamedFiles lists the files of one subtask in a retained or pending checkpoint. The fields are shared with the machine and must
// not be changed.
type NamedFiles struct {
	Subtask     uint64
	DirectoryID string
	Config      *holdfastv1.CheckpointConfig
	Handles     []*holdfastv1.StateHandle
	// Keeper is the node that should download the files, or "" if there is none.
	Keeper string
}

// NamedFiles lists all files that may be worth copying to a node.
func (view *View) NamedFiles() (out []NamedFiles) {
	for _, j := range view.jobs {
		if !sharesFiles(j) || Ended(j.Status) && !view.stateNeeded(j) {
			continue
		}
		for _, c := range append(slices.Clip(j.History), j.Pending) {
			if !c.GetRetained() && c != j.Pending {
				continue
			}
			for _, a := range c.GetAcks() {
				f := NamedFiles{Subtask: a.SubtaskId, DirectoryID: directoryID(j), Config: j.Spec.Checkpoint, Handles: a.Handles}
				if c.Id == j.LatestCompleted && !Ended(j.Status) {
					f.Keeper = view.keeperOf(view.bySubtask[a.SubtaskId], a.Handles)
				}
				out = append(out, f)
			}
		}
	}
	return out
}
