package chain

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/holdfast-io/holdfast/clients/go/sink"
	"github.com/holdfast-io/holdfast/internal/engine/slot"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// extendsUID returns the operator whose uid, with one more word after a hyphen, is the given uid. Steps that the engine adds have such uids.
func (g *Graph) extendsUID(uid string) string {
	base := uid[:max(strings.LastIndexByte(uid, '-'), 0)]
	if slices.ContainsFunc(g.Nodes, func(n *Node) bool { return n.UID == base }) {
		return base
	}
	return ""
}

// CheckGraph returns the mistakes in the graph's structure. Some of the errors may be nil.
func (g *Graph) CheckGraph() []error {
	var problems []error
	sources, seen := 0, map[string]bool{}
	for _, n := range g.Nodes {
		if n.Source != nil || n.Declares != nil {
			sources++
		}
		switch {
		case n.UID == "":
			problems = append(problems, fmt.Errorf("the operator %q needs a uid", n.Name))
		case seen[n.UID] && g.extendsUID(n.UID) != "":
			problems = append(problems, fmt.Errorf("two operators have the uid %q; give each its own. Holdfast may use this uid for a step of %q", n.UID, g.extendsUID(n.UID)))
		case seen[n.UID]:
			problems = append(problems, fmt.Errorf("two operators have the uid %q; give each its own", n.UID))
		}
		seen[n.UID] = true
		if n.apart() && slices.ContainsFunc(n.Inputs, func(in Edge) bool { return in.partitioning == holdfastv1.Partitioning_PARTITIONING_CO_PARTITIONED }) {
			problems = append(problems, fmt.Errorf("operator %q cannot start a chain, because its input is co-partitioned and must stay in the chain of the source; use KeyBy instead of KeyByCoPartitioned", n.UID))
		}
	}
	if sources == 0 {
		problems = append(problems, errors.New("the job has no source"))
	}
	return slices.Concat(problems, g.checkAssigners(), g.checkOnNodes(), []error{g.checkCrossing()})
}

// DescribeOperator describes a node for the job's specification. The node's function is opened to find out which states it
// declares.
func (g *Graph) DescribeOperator(jobName string, n *Node) (*holdfastv1.Operator, error) {
	op := &holdfastv1.Operator{
		Uid: n.UID, Name: n.Name, NewChain: n.apart(), Parallelism: uint32(g.ParallelismOf(n)), MaxParallelism: uint32(cmp.Or(n.MaxParallel, g.MaxParallel)),
	}
	op.AutoParallelism, op.Definition, op.Hold = g.isAuto(n), n.Definition(), n.hold()
	for _, in := range n.Inputs {
		op.Inputs = append(op.Inputs, &holdfastv1.OperatorInput{
			OperatorUid: in.From.UID, Partitioning: in.partitioning, KeyType: in.KeyType, Table: in.Table, Functions: in.functions,
		})
	}
	if n.Source != nil {
		s, err := n.Source.Connector.Spec()
		if err != nil {
			return nil, err
		}
		op.Source = &holdfastv1.SourceSpec{
			Connector: s.Connector, Topics: s.Topics, Properties: s.Properties,
			TopicPattern: s.TopicPattern, DiscoveryIntervalMs: uint64(s.DiscoveryInterval.Milliseconds()),
		}
	}
	if n.hasSourceState() {
		op.OperatorStates = []*holdfastv1.OperatorStateDescriptor{{Name: slot.SourceStateName, Mode: holdfastv1.OperatorStateMode_OPERATOR_STATE_MODE_UNION, Type: "bytes"}}
	}
	if n.SinkConnector() != nil {
		s, err := g.sinkSpec(n.Sink.Connector)
		if err != nil {
			return nil, err
		}
		op.Sink = s
		n.Sink.Spec = s
	}
	if n.Plan != nil {
		ctx := g.Planning(jobName, n.UID, n.Keyed())
		ctx.Node = n
		if err := n.Plan(ctx); err != nil {
			return nil, err
		}
		if err := n.checkSides(ctx); err != nil {
			return nil, err
		}
		op.States, op.OperatorStates, n.Timed = append(ctx.States, ctx.timerStates()...), ctx.operatorStates, ctx.Timed
		op.Schemas = map[string]string{"accumulators": ctx.AccumulatorSchema, "values": n.ValueSchema}
		maps.DeleteFunc(op.Schemas, func(_, schema string) bool { return schema == "" })
	}
	op.BuiltIn = n.Declares
	if n.Elsewhere != nil && n.Declares == nil {
		if len(n.sides) > 0 {
			return nil, errors.New("an operator that runs in another program cannot have side outputs")
		}
		op.Elsewhere, op.States = n.Elsewhere, n.States
	}
	return op, nil
}

// sinkSpec describes a sink of this job.
func (g *Graph) sinkSpec(sk sink.Sink) (*holdfastv1.SinkSpec, error) {
	s, err := sk.Spec()
	if err != nil {
		return nil, err
	}
	out := &holdfastv1.SinkSpec{Connector: s.Connector, Topics: s.Topics, Properties: s.Properties, Managed: s.Managed}
	if s.Guarantee == sink.None && followsJob(sk) && !g.runsWith(writing(s.Topics, holdfastv1.DeliveryGuarantee_DELIVERY_GUARANTEE_NONE)) {
		// A type of the program embeds the sink, and may have its own Open. So the program writes, and checkpoints wait for it.
		s.Guarantee = min(g.guarantee(), sink.AtLeastOnce)
	}
	switch s.Guarantee {
	case sink.None:
		out.DeliveryGuarantee = holdfastv1.DeliveryGuarantee_DELIVERY_GUARANTEE_NONE
	case sink.AtLeastOnce:
		out.DeliveryGuarantee = holdfastv1.DeliveryGuarantee_DELIVERY_GUARANTEE_AT_LEAST_ONCE
	case sink.ExactlyOnce:
		out.DeliveryGuarantee = holdfastv1.DeliveryGuarantee_DELIVERY_GUARANTEE_EXACTLY_ONCE
		if g.Checkpoint.GetIntervalMs() == 0 {
			return nil, errors.New("the delivery guarantee exactly-once needs checkpoints, but the job has none; enable them (EnableCheckpointing, execution.checkpointing.interval), or use the guarantee none")
		}
	default:
		return nil, fmt.Errorf("the delivery guarantee must be none, at-least-once or exactly-once, got %s", s.Guarantee)
	}
	return out, nil
}

// Describe returns the description of every operator for the job's specification.
func (g *Graph) Describe(jobName string) (operators []*holdfastv1.Operator, _ error) {
	for _, n := range g.Nodes {
		g.planWithdrawals(n)
		op, err := g.DescribeOperator(jobName, n)
		if err != nil {
			return nil, fmt.Errorf("operator %q: %w", n.UID, err)
		}
		n.Flow.Role = n.role() // opening a function may have shown that it has state
		operators = append(operators, op)
	}
	g.addWatermarks(operators)
	g.routeWithdrawals(operators)
	return operators, nil
}

// Planning returns an Operator that processes no records. Opening a function with this Operator reveals which states the function
// declares.
func (g *Graph) Planning(jobName, uid string, keyed bool) *Operator {
	return &Operator{graph: g, jobName: jobName, UID: uid, Node: &Node{UID: uid}, Keyed: keyed, Log: g.Log.With("operator", uid)}
}
