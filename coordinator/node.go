package coordinator

import (
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/coordinator/feature"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// applyRegisterNode records a node's description of itself. A new incarnation means that the node's previous process has died and
// lost the state that it held in memory.
func (m *Machine) applyRegisterNode(index uint64, c *internalv1.RegisterNode) *internalv1.CommandResult {
	rec := &internalv1.Node{
		NodeId: c.NodeId, Name: c.Name, ClientAddress: c.ClientAddress, Version: c.Version,
		MinClusterVersion: c.MinClusterVersion, MaxClusterVersion: c.MaxClusterVersion,
		Incarnation: c.Incarnation, StateBackends: c.StateBackends,
	}
	if m.Has(feature.Agents) {
		rec.Agent = c.Agent
	}
	if m.Has(feature.ConnectorTraits) {
		rec.SourceConnectors = c.SourceConnectors
		rec.SinkConnectors = c.SinkConnectors
	}
	was := m.NodeRecord(c.NodeId)
	another := was.GetIncarnation() != c.Incarnation
	if another && was.GetIncarnation() != c.PreviousIncarnation {
		return refusal(notApplied(holdfastv1.ErrorReason_ERROR_REASON_FENCED, "another process of the node has registered meanwhile",
			"incarnation", was.GetIncarnation()))
	}
	if was == nil {
		m.nodes = append(m.nodes, rec)
		return &internalv1.CommandResult{}
	}
	m.nodes[slices.Index(m.nodes, was)] = rec
	if another {
		m.countRestartedHost(index, c.NodeId, c.TimeMs)
		m.loseHomes(index, c.TimeMs, processGone(was), func(st subtaskState) bool { return st.HomeNodeId == c.NodeId })
		m.endRegionsOf(index, c.NodeId, c.TimeMs, finishedThere(was))
	}
	return &internalv1.CommandResult{}
}

// applyForgetNode drops the record of a former member. Subtasks that the node hosts keep their tokens, because the node may keep
// serving those subtasks until their streams have moved. State that exists only on that node counts as lost.
func (m *Machine) applyForgetNode(index uint64, c *internalv1.ForgetNode) *internalv1.CommandResult {
	was := m.NodeRecord(c.NodeId)
	m.nodes = slices.DeleteFunc(m.nodes, func(n *internalv1.Node) bool { return n.NodeId == c.NodeId })
	m.loseHomes(index, c.TimeMs, processGone(was), func(st subtaskState) bool { return st.HomeNodeId == c.NodeId })
	m.endRegionsOf(index, c.NodeId, c.TimeMs, finishedThere(was))
	return &internalv1.CommandResult{}
}

func finishedThere(was *internalv1.Node) *holdfastv1.Error {
	return Failure(holdfastv1.ErrorReason_ERROR_REASON_OPERATOR_LOST,
		fmt.Sprintf("the process of node %s is gone, and with it what a subtask that has finished there sent to others", was.GetName()), "node", was.GetNodeId())
}

// NodeOf returns a copy of a member's registration, or nil if the member has not registered.
func (view *View) NodeOf(id string) *internalv1.Node { return proto.CloneOf(view.NodeRecord(id)) }

// NodeRecord returns the machine's own record of a node, or nil.
func (view *View) NodeRecord(id string) *internalv1.Node {
	for _, n := range view.nodes {
		if n.NodeId == id {
			return n
		}
	}
	return nil
}

// NodeName returns the name that a member registered, or "" if the member has not registered.
func (view *View) NodeName(id string) string {
	for _, n := range view.nodes {
		if n.NodeId == id {
			return n.Name
		}
	}
	return ""
}

// ClientAddresses returns the client addresses of the registered nodes. It omits agents, which serve their own machine and often
// cannot be reached from other machines.
func (view *View) ClientAddresses() []string {
	var out []string
	for _, n := range view.SortedNodes() {
		if !n.Agent {
			out = append(out, n.ClientAddress)
		}
	}
	return out
}

// MemoryBackend is the name of the backend that keeps state in the log, on every node. All other backends keep state on the
// subtask's host.
const MemoryBackend = "memory"

// oldNames maps each backend to its former name. Messages show the former name next to the current name.
var oldNames = map[string]string{MemoryBackend: "jobmanager", "filesystem": "hashmap"}

// OnHost reports whether a job keeps its working state on the state hosts of its subtasks.
func OnHost(j jobState) bool { return j.Spec.GetStateBackend().GetName() != MemoryBackend }

// checkBackend refuses a job whose backend is missing on any registered node, because the job's subtasks may be hosted on any node.
func (m *Machine) checkBackend(s *holdfastv1.JobSpec) *holdfastv1.Error {
	name := s.StateBackend.Name
	if name == MemoryBackend {
		return nil
	}
	var lacking []string
	for _, n := range m.SortedNodes() {
		if !slices.Contains(n.StateBackends, name) {
			lacking = append(lacking, n.Name)
		}
	}
	known := m.knownBackends()
	switch {
	case !slices.Contains(known, name):
		return invalid("state_backend.name", fmt.Sprintf("unknown state backend %s; the nodes have: %s", Quote(name), describeBackends(known)))
	case len(lacking) > 0:
		return invalid("state_backend.name", fmt.Sprintf("the state backend %q is not on node %s, and every node may have to host the job; run a build that has it there, or choose one of: %s",
			name, strings.Join(lacking, ", "), describeBackends(m.commonBackends(known))))
	}
	return nil
}

// knownBackends lists the backends that at least one registered node supports.
func (m *Machine) knownBackends() []string {
	out := []string{MemoryBackend}
	for _, n := range m.nodes {
		out = append(out, n.StateBackends...)
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// commonBackends returns the backends in `known` that every registered node supports.
func (m *Machine) commonBackends(known []string) []string {
	return slices.DeleteFunc(slices.Clone(known), func(name string) bool {
		return name != MemoryBackend && slices.ContainsFunc(m.nodes, func(n *internalv1.Node) bool { return !slices.Contains(n.StateBackends, name) })
	})
}

func describeBackends(names []string) string {
	out := make([]string, len(names))
	for i, n := range names {
		out[i] = n
		if oldNames[n] != "" {
			out[i] = fmt.Sprintf("%s (or %s)", n, oldNames[n])
		}
	}
	return strings.Join(out, ", ")
}

// CheckpointIDStep is added to the checkpoint ids of a job when its cluster is restored from a log snapshot. The lost cluster kept
// running after the snapshot, and ids must never be reused (invariant 3). The step covers a year of checkpoints at one every 10 ms.
const CheckpointIDStep = 1 << 32

// Refound turns the state of a lost cluster into the state of a new cluster, whose log continues after `index`. Everything after
// the log snapshot is missing, so no process may resume where it was. Refound therefore ends every attempt with a token that nobody
// holds, aborts every pending checkpoint, and forgets the old members. Refound keeps the jobs, their keyed state, completed
// checkpoints and request results.
func (m *Machine) Refound(index uint64) {
	m.nodes = nil
	for _, j := range m.jobs {
		for _, s := range j.Sinks {
			s.NodeId, s.Incarnation, s.Token = "", "", index
			// The user's decision applied to Kafka's state at the time of the decision, which may have changed since.
			s.Resolved, s.Problem = nil, nil
		}
		if Ended(j.Status) {
			continue
		}
		if p := j.Pending; p != nil {
			m.abortPending(j, Failure(holdfastv1.ErrorReason_ERROR_REASON_OPERATOR_LOST, "the cluster was restored from a snapshot"), p.TriggeredMs)
		}
		j.NextCheckpointId += CheckpointIDStep
		ForSubtasks(j, func(_ vertexState, st subtaskState) {
			switch {
			case st.Status == holdfastv1.SubtaskStatus_SUBTASK_STATUS_FINISHED:
				// The subtask has finished permanently, but no stream of the lost cluster may match the subtask.
				st.NodeId, st.InstanceId, st.ProcessId = "", "", ""
				m.setSession(st, "")
			case st.Attempt != 0:
				m.fence(index, st, holdfastv1.SubtaskStatus_SUBTASK_STATUS_WAITING)
			}
		})
		m.settleStatus(j)
		m.touch(j)
	}
	m.loseHomes(index, 0, Failure(holdfastv1.ErrorReason_ERROR_REASON_STATE_LOST, "the cluster was restored from a snapshot, and the state was on a node of the lost one"),
		func(subtaskState) bool { return true })
}

// SubtasksOf returns the ids of a job's subtasks. It returns none for an ended job.
func (view *View) SubtasksOf(jobID string) []uint64 {
	j := view.byID[jobID]
	if j == nil || Ended(j.Status) {
		return nil
	}
	var ids []uint64
	ForSubtasks(j, func(_ vertexState, st subtaskState) { ids = append(ids, st.Id) })
	return ids
}

// Nodes returns the ids of the nodes that have a record.
func (view *View) Nodes() []string {
	var ids []string
	for _, n := range view.nodes {
		ids = append(ids, n.NodeId)
	}
	return ids
}
