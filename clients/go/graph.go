package holdfast

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"math"
	"regexp"
	"slices"

	"github.com/holdfast-io/holdfast/clients/go/sink"
	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/internal/engine/slot"
	simplev1 "github.com/holdfast-io/holdfast/proto/holdfast/simple/v1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// node is one operator of the job graph.
type node struct {
	uid  string
	name string
	// order is its place among the operators: each comes behind those whose output it takes.
	order  int
	inputs []edge
	// source, and build, which makes the operators of an attempt, are set for a
	// source.
	source source.Source
	build  func(b *builder) (func(*slot.Run) (int, error), error)
	// buildTake takes the place of build in the simple mode: see hostedTask.take.
	buildTake func(b *builder) (func(i int) error, error)
	// sides are the side outputs that somebody wants, by ID.
	sides map[string]any
	// parallelism and maxParallel are 0 where the environment's count.
	parallelism, maxParallel int
	// ends: it has the parallelism of the stream that it takes, which mostly ends there.
	ends bool
	// leads: it has the parallelism of the operator behind it.
	leads bool
	// startsChain: it begins a chain, whatever comes before it; endsChain: so do all operators behind it.
	startsChain, endsChain bool
	// writes: it is a sink of any kind.
	writes bool
	// definition is set for a window or a join.
	definition *holdfastv1.OperatorDefinition
	// takesLetters: it writes the dead letters of the chain that it is in.
	takesLetters bool
	// plan opens a copy of the function to learn its states; nil where there is
	// no function.
	plan func(op *operatorContext) error
	// sink is set for a sink that is one.
	sink     sink.Sink
	sinkSpec *holdfastv1.SinkSpec // once the job is planned
	// watermarks is what the program says of a source, and assigns the operator behind which its values get their timestamps.
	watermarks *holdfastv1.WatermarkStrategy
	assigns    *node
	// single: it makes one value of each, or none.
	single bool
	// table: it is read to its end before it tells the time.
	table bool
	// timed: its function needs the time.
	timed bool
	// elsewhere is set for an operator that another program runs, with its states.
	elsewhere *holdfastv1.Elsewhere
	states    []*holdfastv1.StateDescriptor
	// onNodes is set for a source that nodes read.
	onNodes *simplev1.KafkaSource
	// attached: it runs here for the job of another program.
	attached bool
	// deadLetters are where records go that fail in a chain which begins with this operator.
	deadLetters map[letterRoute]*node
}

// apart tells whether the program wants the operator to begin a chain.
func (n *node) apart() bool {
	return n.startsChain || !n.takesLetters && slices.ContainsFunc(n.inputs, func(in edge) bool { return in.from.endsChain })
}

func (n *node) keyed() bool {
	for _, in := range n.inputs {
		if in.keyed() {
			return true
		}
	}
	return false
}

func (e *StreamExecutionEnvironment) add(n *node) *node {
	n.order = len(e.nodes)
	e.nodes = append(e.nodes, n)
	return n
}

// sinkUID makes a uid for a sink, which has none of its own.
func (e *StreamExecutionEnvironment) sinkUID(of string) string {
	uid := of + "-print"
	for i := 2; ; i++ {
		taken := false
		for _, n := range e.nodes {
			taken = taken || n.uid == uid
		}
		if !taken {
			return uid
		}
		uid = fmt.Sprintf("%s-print-%d", of, i)
	}
}

// writer shares one writer between all sinks that write to it.
func (e *StreamExecutionEnvironment) writer(w io.Writer) io.Writer {
	if isNilValue(w) {
		return io.Discard
	}
	if l := e.writers[w]; l != nil {
		return l
	}
	l := &lineWriter{w: w}
	e.writers[w] = l
	return l
}

var jobNamePattern = regexp.MustCompile(`^[A-Za-z0-9_-][A-Za-z0-9._ -]{0,127}$`)

// spec checks the graph and makes the job's specification.
func (e *StreamExecutionEnvironment) spec(name string) (*holdfastv1.JobSpec, error) {
	problems := append([]error{}, e.problems...)
	problems = append(problems, e.checkPolicies(), e.addDeadLetters())
	if !jobNamePattern.MatchString(name) {
		problems = append(problems, fmt.Errorf(
			"the job name %q must be 1 to 128 of the characters A-Z a-z 0-9 . _ - and space, the first one neither dot nor space", name))
	}
	if e.parallelism != AutoParallelism {
		problems = append(problems, within("the parallelism", e.parallelism, 1, maxParallelism))
	}
	problems = append(problems, within("the max parallelism", e.maxParallel, 0, maxParallelism),
		within("the number of task slots", e.slots, 0, maxParallelism), within("the size of the working copy", e.copyBytes, 0, math.MaxInt))
	problems = append(problems, e.checkGraph()...)
	if err := errors.Join(problems...); err != nil {
		return nil, fmt.Errorf("the job cannot run: %w", err)
	}
	spec := &holdfastv1.JobSpec{
		Name: name, Checkpoint: e.checkpoint, StateBackend: e.stateBackend(), RestartStrategy: e.restartStrategy(),
		RecordErrorAction: e.recordErrorAction().action, StrictTime: e.strictTime, MaxIdleLagMs: milliseconds(e.maxIdleLag),
	}
	for _, n := range e.nodes {
		op, err := e.operator(name, n)
		if err != nil {
			return nil, fmt.Errorf("the job cannot run: operator %q: %w", n.uid, err)
		}
		spec.Operators = append(spec.Operators, op)
	}
	e.addWatermarks(spec.Operators)
	return spec, e.checkThrough(spec.Operators)
}

// maxParallelism is Flink's and the server's.
const maxParallelism = 1 << 15

func within(what string, n, least, most int) error {
	switch {
	case n < least:
		return fmt.Errorf("%s must be at least %d, and is %d", what, least, n)
	case n > most:
		return fmt.Errorf("%s must be at most %d, and is %d", what, most, n)
	}
	return nil
}

func (e *StreamExecutionEnvironment) checkGraph() []error {
	var problems []error
	sources, seen := 0, map[string]bool{}
	for _, n := range e.nodes {
		if n.source != nil {
			sources++
		}
		switch {
		case n.uid == "":
			problems = append(problems, fmt.Errorf("the operator %q needs a uid", n.name))
		case seen[n.uid]:
			problems = append(problems, fmt.Errorf("two operators have the uid %q; give each its own", n.uid))
		}
		seen[n.uid] = true
		if n.apart() && slices.ContainsFunc(n.inputs, func(in edge) bool { return in.partitioning == holdfastv1.Partitioning_PARTITIONING_CO_PARTITIONED }) {
			problems = append(problems, fmt.Errorf("the operator %q has the state of the source's partitions, and so it is in the chain of the source: a chain of its own needs a stream that is keyed, and not co-partitioned", n.uid))
		}
	}
	if sources == 0 {
		problems = append(problems, errors.New("it has no source"))
	}
	return slices.Concat(problems, e.checkAssigners(), e.checkOnNodes(), []error{e.checkCrossing()})
}

func (e *StreamExecutionEnvironment) parallelismOf(n *node) int {
	if n.ends && len(n.inputs) > 0 {
		return e.parallelismOf(n.inputs[0].from)
	}
	if n.leads {
		return cmp.Or(n.parallelism, e.parallelismBehind(n))
	}
	return cmp.Or(n.parallelism, max(e.parallelism, 1)) // with AutoParallelism it begins at 1
}

// isAuto tells whether the cluster finds the parallelism of an operator.
func (e *StreamExecutionEnvironment) isAuto(n *node) bool {
	if n.ends && len(n.inputs) > 0 {
		return e.isAuto(n.inputs[0].from)
	}
	return n.parallelism == 0 && e.parallelism == AutoParallelism
}

// ownParallelism lists the operators whose parallelism the program sets by itself.
func (e *StreamExecutionEnvironment) ownParallelism() (uids []string) {
	for _, n := range e.nodes {
		of := n
		for of.ends && len(of.inputs) > 0 {
			of = of.inputs[0].from
		}
		if of.parallelism != 0 {
			uids = append(uids, n.uid)
		}
	}
	return uids
}

// operator describes one node; opening its function tells the states.
func (e *StreamExecutionEnvironment) operator(jobName string, n *node) (*holdfastv1.Operator, error) {
	op := &holdfastv1.Operator{
		Uid: n.uid, Name: n.name, NewChain: n.apart(), Parallelism: uint32(e.parallelismOf(n)), MaxParallelism: uint32(cmp.Or(n.maxParallel, e.maxParallel)),
	}
	op.AutoParallelism, op.Definition = e.isAuto(n), n.definition
	for _, in := range n.inputs {
		op.Inputs = append(op.Inputs, &holdfastv1.OperatorInput{OperatorUid: in.from.uid, Partitioning: in.partitioning, KeyType: in.keyType, Table: in.table})
	}
	if n.source != nil {
		s, err := n.source.Spec()
		if err != nil {
			return nil, err
		}
		op.Source = &holdfastv1.SourceSpec{
			Connector: s.Connector, Topics: s.Topics, Properties: s.Properties,
			TopicPattern: s.TopicPattern, DiscoveryIntervalMs: uint64(s.DiscoveryInterval.Milliseconds()),
		}
	}
	if n.sink != nil {
		s, err := e.sinkSpec(n.sink)
		if err != nil {
			return nil, err
		}
		op.Sink, n.sinkSpec = s, s
	}
	if n.plan != nil {
		ctx := &operatorContext{jobName: jobName, uid: n.uid, keyed: n.keyed(), log: e.log.With("operator", n.uid)}
		if err := n.plan(ctx); err != nil {
			return nil, err
		}
		if err := n.checkSides(ctx); err != nil {
			return nil, err
		}
		op.States, op.OperatorStates, n.timed = append(ctx.states, ctx.timerStates()...), ctx.operatorStates, ctx.timed
	}
	if n.elsewhere != nil {
		if len(n.sides) > 0 {
			return nil, errors.New("it runs in another program, and has no side outputs")
		}
		op.Elsewhere, op.States = n.elsewhere, n.states
	}
	return op, nil
}
