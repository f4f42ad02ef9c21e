package coordinator

import (
	"github.com/holdfast-io/holdfast/coordinator/feature"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// A chain is a group of operators whose records stay within one subtask; a vertex runs one chain. All other edges move records
// between subtasks. Vertices that are connected by such edges form a region (docs/internals/exchange.md).

// MaxRegion is the maximum number of subtasks in a region. The limit exists because one log entry assigns all subtasks of a region.
const MaxRegion = 512

// ChainHeads maps the uid of each operator to the first operator of that operator's chain. Operators must be listed after their
// inputs.
func ChainHeads(operators []*holdfastv1.Operator) map[string]string {
	heads := make(map[string]string, len(operators))
	parallelism := make(map[string]uint32, len(operators))
	for _, o := range operators {
		heads[o.Uid], parallelism[o.Uid] = chainOf(o, heads, parallelism), o.Parallelism
		if o.Elsewhere != nil {
			parallelism[o.Uid] = 0 // no operator has parallelism 0, so none joins this chain
		}
	}
	return heads
}

func chainOf(o *holdfastv1.Operator, heads map[string]string, parallelism map[string]uint32) string {
	head := o.Uid
	if o.Elsewhere != nil || o.StartsChain || o.NewChain || o.Definition.GetWaitsForTable() {
		return head
	}
	for i, in := range o.Inputs {
		from := heads[in.OperatorUid]
		if parallelism[in.OperatorUid] != o.Parallelism || !staysInSubtask(in, o.Parallelism) || i > 0 && from != head {
			return o.Uid
		}
		head = from
	}
	return head
}

// staysInSubtask reports whether the records of an input stay within their subtask when both operators have the given parallelism.
func staysInSubtask(in *holdfastv1.OperatorInput, parallelism uint32) bool {
	switch in.Partitioning {
	case holdfastv1.Partitioning_PARTITIONING_FORWARD, holdfastv1.Partitioning_PARTITIONING_CO_PARTITIONED:
		return true
	case holdfastv1.Partitioning_PARTITIONING_HASH:
		return parallelism == 1
	}
	return false
}

// chainsAt is like ChainHeads, but for the given cluster version. Below version 5, every operator is in the chain of its first
// input.
func chainsAt(operators []*holdfastv1.Operator, version uint32) map[string]string {
	if feature.Exchange.EnabledAt(version) {
		return ChainHeads(operators)
	}
	heads := make(map[string]string, len(operators))
	for _, o := range operators {
		heads[o.Uid] = o.Uid
		if o.Source == nil && len(o.Inputs) > 0 {
			heads[o.Uid] = heads[o.Inputs[0].OperatorUid]
		}
	}
	return heads
}

// hasSource reports whether the chain of a vertex begins with a source. Other vertices receive their records over edges.
func hasSource(v vertexState) bool { return len(v.GetInputs()) == 0 }

// setRegions groups the vertices that are connected by edges into regions.
func setRegions(vs []vertexState) {
	label := func(v vertexState) uint32 {
		if v.Region != 0 {
			return v.Region
		}
		return v.Id
	}
	for _, v := range vs {
		for _, e := range v.Inputs {
			from := vs[e.From-1]
			a, b := label(v), label(from)
			v.Region, from.Region = a, b
			for _, x := range vs {
				if x.Region == max(a, b) {
					x.Region = min(a, b)
				}
			}
		}
	}
}

// LargestRegion returns the number of subtasks in a job's largest region, or 0 if no records move between the job's subtasks.
func LargestRegion(s *holdfastv1.JobSpec) (subtasks uint64) {
	sizes := map[uint32]uint64{}
	for _, v := range makeVertices(s, ChainHeads(s.Operators)) {
		if v.Region != 0 {
			sizes[v.Region] += uint64(v.Parallelism)
			subtasks = max(subtasks, sizes[v.Region])
		}
	}
	return subtasks
}

// makeVertices makes a vertex for each chain of a normalized specification. It does not create the subtasks.
func makeVertices(s *holdfastv1.JobSpec, heads map[string]string) []vertexState {
	var vs []vertexState
	of := map[string]vertexState{}
	nextState, nextEdge := uint32(1), uint32(1)
	for _, o := range s.Operators {
		v := of[heads[o.Uid]]
		if v == nil {
			v = &internalv1.Vertex{Id: uint32(len(vs) + 1), OperatorUid: o.Uid, Parallelism: o.Parallelism, KeyGroups: o.MaxParallelism, SplitsRecorded: o.Source == nil}
			vs = append(vs, v)
			for i, in := range o.Inputs {
				v.Inputs = append(v.Inputs, &internalv1.Edge{
					Id: nextEdge, From: of[in.OperatorUid].Id, FromUid: in.OperatorUid, OperatorUid: o.Uid, Input: uint32(i), Partitioning: in.Partitioning,
				})
				nextEdge++
			}
		}
		of[o.Uid] = v
		v.Chain = append(v.Chain, o.Uid)
		for _, in := range o.Inputs {
			v.CoPartitioned = v.CoPartitioned || in.Partitioning == holdfastv1.Partitioning_PARTITIONING_CO_PARTITIONED
			if in.Partitioning != holdfastv1.Partitioning_PARTITIONING_FORWARD {
				v.KeyGroups = o.MaxParallelism
			}
		}
		for _, d := range o.States {
			v.StateIds = append(v.StateIds, &holdfastv1.StateId{OperatorUid: o.Uid, StateName: d.Name, Id: nextState})
			nextState++
		}
	}
	setRegions(vs)
	return vs
}

// EdgeView describes an edge over which a running subtask exchanges records with other subtasks.
type EdgeView struct {
	ID uint32
	// OperatorUID is the receiving operator, Input is the index of the input on that operator, and FromUID is the sending operator.
	OperatorUID  string
	Input        uint32
	FromUID      string
	Partitioning holdfastv1.Partitioning
	// KeyGroups is the number of key groups of the receiving vertex.
	KeyGroups uint32
	// ChainUID is the first operator of the chain at the other end of the edge.
	ChainUID string
	// These fields apply to inputs only. If the input carries the table of a join, TableOf is the kind of that join. Loads is set
	// if the senders wait for a table at startup.
	TableOf holdfastv1.OperatorKind
	Loads   bool
	// Waits is set for the inputs of a join that waits for its table. Awaited is set if the receiver's output reaches such a table.
	Waits, Awaited bool
	// Subtasks lists the subtasks at the other end, by index: the senders of an input, or the targets of an output.
	Subtasks []EdgeSubtask
}

// EdgeSubtask is a subtask at the other end of an edge.
type EdgeSubtask struct {
	ID                         uint64
	NodeID                     string
	KeyGroupStart, KeyGroupEnd uint32
}

// EdgesOf returns the edges of a subtask's vertex, according to the newest Assign command of the subtask's region.
func (view *View) EdgesOf(subtask uint64) (inputs, outputs []EdgeView) {
	ref, ok := view.bySubtask[subtask]
	if !ok {
		return nil, nil
	}
	for _, e := range ref.Vertex.Inputs {
		inputs = append(inputs, viewOfEdge(e, ref.Vertex, vertexOfID(ref.Job, e.From)))
	}
	markTables(ref.Job.Spec, inputs)
	for _, v := range ref.Job.Vertices {
		for _, e := range v.Inputs {
			if e.From == ref.Vertex.Id {
				outputs = append(outputs, viewOfEdge(e, v, v))
			}
		}
	}
	return inputs, outputs
}

// viewOfEdge describes an edge. `to` is the receiving vertex, and `other` is the vertex whose subtasks are listed.
func viewOfEdge(e *internalv1.Edge, to, other vertexState) EdgeView {
	out := EdgeView{ID: e.Id, OperatorUID: e.OperatorUid, Input: e.Input, FromUID: e.FromUid, Partitioning: e.Partitioning, KeyGroups: to.KeyGroups}
	out.ChainUID = other.GetOperatorUid()
	for _, st := range other.GetSubtasks() {
		out.Subtasks = append(out.Subtasks, EdgeSubtask{ID: st.Id, NodeID: st.NodeId, KeyGroupStart: st.KeyGroupStart, KeyGroupEnd: st.KeyGroupEnd})
	}
	return out
}

func vertexOfID(j jobState, id uint32) vertexState {
	for _, v := range j.Vertices {
		if v.Id == id {
			return v
		}
	}
	return nil
}

// edgeIDs converts edges to the form that clients see. The parallelism of an edge is the number of subtasks that receive from the
// edge.
func edgeIDs(edges []EdgeView, parallelism func(EdgeView) uint32) (out []*holdfastv1.EdgeId) {
	for _, e := range edges {
		out = append(out, &holdfastv1.EdgeId{
			Id: e.ID, OperatorUid: e.OperatorUID, Input: e.Input, FromUid: e.FromUID, Partitioning: e.Partitioning, Parallelism: parallelism(e),
		})
	}
	return out
}
