package chain

import (
	"errors"
	"fmt"
	"log/slog"

	"github.com/holdfast-io/holdfast/internal/engine/slot"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Builder connects the operators of one attempt.
type Builder struct {
	graph   *Graph
	jobName string
	log     *slog.Logger
	Runtime *slot.Runtime
	Task    *Task
	// Shared caches the operators with several inputs, so that each is built only once.
	Shared map[any]any
}

// Place registers an operator with the task, so that failures in the operator's code can be attributed to that operator.
func (b *Builder) Place(uid string) Place {
	b.Task.operators = append(b.Task.operators, uid)
	return Place{b.Task, len(b.Task.operators) - 1}
}

// Context returns a new Operator for a node in this attempt.
func (b *Builder) Context(n *Node, keyed bool) *Operator {
	return &Operator{
		graph: b.graph, guard: b.Task.Guard, jobName: b.jobName, UID: n.UID, Keyed: keyed, Runtime: b.Runtime, Log: b.log.With("operator", n.UID), Restored: b.Runtime.OperatorState,
		Task: b.Task, Node: n, counts: b.Task.Counts.operator(n),
	}
}

// Open opens fn for this attempt, and closes fn when the attempt ends.
func (b *Builder) Open(op *Operator, fn any) error {
	b.Task.Closers = append(b.Task.Closers, func() error { return CloseFunction(fn) })
	if err := op.Open(fn); err != nil {
		return fmt.Errorf("open %s: %w", op.UID, err)
	}
	if op.stateful(fn) {
		b.Task.Snapshots = append(b.Task.Snapshots, func(n uint64) ([]*holdfastv1.OperatorState, error) { return op.Snapshot(n, fn) })
	}
	return nil
}

// A `program` creates the task for each attempt that a slot runs.
type program struct {
	jobName  string
	nodes    map[string]*Node
	policies policies
	graph    *Graph
}

// NewTask implements slot.Program.
func (p *program) NewTask(rt *slot.Runtime) (slot.Task, error) {
	n := p.nodes[rt.OperatorUID()]
	if n == nil || n.Source == nil && len(rt.Inputs()) == 0 {
		return nil, fmt.Errorf("this program has no source %q", rt.OperatorUID())
	}
	t := &Task{Runtime: rt, Counts: Counts{senders: map[string]string{}}}
	t.Counts.operator(n)
	rt.CountWith(func() []*holdfastv1.OperatorTotals { return t.Counts.totals(t.FailedRecords()) })
	b := &Builder{graph: p.graph, jobName: p.jobName, log: rt.Logger(), Runtime: rt, Task: t, Shared: map[any]any{}}
	if p.policies.tolerate(n) {
		t.Guard = newGuard(t, p.policies, p.jobName, b.log)
	}
	var made slot.Task = b.Task
	var err error
	switch {
	case p.graph.NewScheduler != nil:
		made, err = p.graph.NewScheduler(b, n)
	case len(rt.Inputs()) > 0:
		b.Task.head, err = n.receive(b)
	default:
		b.Task.head, err = n.Source.Build(b)
	}
	if err == nil && t.Guard != nil {
		b.Task.Guard.fanOut = fanOutBefore(n, map[*Node]bool{})
		b.Task.Guard.letters, err = b.openDeadLetters(n.deadLetters)
	}
	if err != nil {
		return nil, errors.Join(err, b.Task.Close())
	}
	uids := make([]string, len(t.operators))
	for i, uid := range t.operators {
		uids[i] = t.Counts.blamed(uid).node.UID
	}
	rt.MeasureTimes(uids, &t.At)
	return made, nil
}

// NewProgram returns the factory of a submitted job's tasks, for the given operators.
func (g *Graph) NewProgram(spec *holdfastv1.JobSpec, nodes map[string]*Node) slot.Program {
	return &program{graph: g, jobName: spec.GetName(), nodes: nodes, policies: g.policiesOf(spec)}
}
