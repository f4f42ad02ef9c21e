package runner

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/holdfast-io/holdfast/internal/config"
	"github.com/holdfast-io/holdfast/internal/engine/chain"
	"github.com/holdfast-io/holdfast/internal/engine/job"
	"github.com/holdfast-io/holdfast/internal/engine/probe"
	"github.com/holdfast-io/holdfast/internal/engine/rounds"
	"github.com/holdfast-io/holdfast/internal/engine/slot"
	"github.com/holdfast-io/holdfast/internal/lists"
	"github.com/holdfast-io/holdfast/internal/version"
	simplev1 "github.com/holdfast-io/holdfast/proto/holdfast/simple/v1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/proto/traits"
)

// These constants limit the size of a plan.
const (
	maxSteps, maxInputs   = 1000, 4000
	maxOutputs, maxStates = 256, 256
	maxVariables          = 1000
	// maxName limits the lengths of the release and the client's name.
	maxName = 128
)

type (
	row    = rounds.Row
	stream = chain.Stream[row]
	keyed  = chain.KeyedStream[string, row]
)

// planner builds the graph of a job from a plan.
type planner struct {
	session *session
	plan    *simplev1.Plan
	env     *job.Environment
	graph   *rounds.Graph
	// `attached` collects the functions of a plan that attaches to the job of another program.
	attached *job.Attached
	// `job` is the job's name, which determines the secrets that the job may use.
	job string
	// `submitted` is the job's specification, if the program submitted the job itself.
	submitted *holdfastv1.JobSpec
	// `outputs` and `uses` are indexed by step, and then by the number of the output.
	outputs [][]*stream
	uses    []map[uint32]*use
	// `functions` holds the functions that have been added, by step.
	functions map[uint32]*rounds.Function
	// `folds` lists the steps that windows name as their fold.
	folds []int
}

// `use` describes what the steps that read an output need from that output's records.
type use struct {
	// keyTypes lists the key types of the keyed inputs that read the output.
	keyTypes      []string
	kafka, custom bool
	// `takers` lists the uids of the steps that the output's values reach. `kept` is set if the node may inspect the values or
	// store the values beyond the current round.
	takers []string
	kept   bool
}

// run builds the job of a plan, and runs that job until ctx ends.
func run(ctx context.Context, x *session, plan *simplev1.Plan) error {
	if err := checkPlan(plan); err != nil {
		return refusal{fmt.Errorf("the plan cannot run: %w", err)}
	}
	env := job.OnNode(options(x, plan))
	b := &planner{session: x, plan: plan, env: env, graph: rounds.New(env.Graph), functions: map[uint32]*rounds.Function{}}
	x.graph = env.Graph
	x.change(func() {
		x.ready, x.job = env.Ready, env.JobName
		x.reports = reports{wanted: plan.GetReports(), instances: map[uint32]*probe.Remote{}, log: env.LogLines}
	})
	if err := b.findJob(ctx); err != nil {
		return err
	}
	switch {
	case plan.GetSubmitted() != nil:
		return b.runSubmitted(ctx)
	case plan.GetAttach():
		b.attached = env.AttachTo(env.JobName)
		if err := b.eachStep(b.attach); err != nil {
			return err
		}
		return b.attached.ExecuteOnNode(ctx)
	}
	if err := b.build(); err != nil {
		return err
	}
	return env.ExecuteOnNode(ctx)
}

// findJob finds the name of the job that the slots will work for. Permissions and secrets depend on that name, whatever else the
// plan says.
func (b *planner) findJob(ctx context.Context) (err error) {
	b.job = b.env.JobName
	if b.plan.GetSubmitted() != nil {
		b.submitted, err = b.specOf(ctx, b.plan.GetSubmitted().GetJobId())
		b.job = b.submitted.GetName()
	}
	if err == nil {
		err = b.session.cfg.Node().MayRun(b.session.ctx, b.job)
	}
	if err == nil || ctx.Err() != nil {
		return ctx.Err()
	}
	b.session.leaveFor(err)
	return slot.NewFatal(err)
}

func (b *planner) specOf(ctx context.Context, jobID string) (*holdfastv1.JobSpec, error) {
	conn, err := link{b.session}.Dial(job.ThisNode)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	found, err := holdfastv1.NewJobServiceClient(conn).Describe(ctx, &holdfastv1.DescribeRequest{Job: jobID})
	return found.GetJob().GetSpec(), err
}

func checkPlan(plan *simplev1.Plan) error {
	inputs := 0
	for _, s := range plan.GetSteps() {
		inputs += len(s.GetInputs())
	}
	switch n := len(plan.GetSteps()); {
	case n == 0 || n > maxSteps:
		return fmt.Errorf("the plan has %d steps, but must have 1 to %d", n, maxSteps)
	case inputs > maxInputs:
		return fmt.Errorf("the plan's steps have %d inputs, but the limit is %d", inputs, maxInputs)
	case len(plan.GetEnvironment()) > maxVariables || len(plan.GetSettings()) > maxVariables:
		return fmt.Errorf("the plan has more than %d variables or settings", maxVariables)
	case len(plan.GetRelease()) > maxName || len(plan.GetClient()) > maxName:
		return fmt.Errorf("its release name and its client name may have at most %d bytes each", maxName)
	case plan.GetAttach() && plan.GetSubmitted() != nil:
		return errors.New("the plan sets both attach and submitted, but may set only one")
	}
	name, release, _ := strings.Cut(plan.GetClient(), " ")
	return version.CheckClient(name, release)
}

// `options` returns the program's description of its process.
func options(x *session, plan *simplev1.Plan) *job.NodeOptions {
	variables := plan.GetEnvironment()
	from := config.Sources{Reader: config.ForProgram, Program: plan.GetSettings()}
	if file := plan.GetConfigFile(); file != "" {
		from.File, from.FileText = cmp.Or(variables[config.FileVariable], config.FileVariable), []byte(file)
	}
	for name, value := range variables {
		if len(name) <= maxName { // longer names cannot be keys, and suggesting a correction for such a name is slow
			from.Environ = append(from.Environ, name+"="+value)
		}
	}
	_, own := plan.GetSettings()["parallelism.default"]
	name, release, _ := strings.Cut(cmp.Or(plan.GetClient(), "simple-mode"), " ")
	var t ticket
	x.change(func() { t = x.ticket })
	return &job.NodeOptions{
		JobName: plan.GetJobName(), Release: plan.GetRelease(), Getenv: func(name string) string { return variables[name] },
		Configuration: config.Load(from), OwnParallelism: own, ProcessID: t.process, ClientName: name, ClientVersion: release,
		Admitted: t.stage == stageAdmitted, StandsBy: t.stage != stageNew, Embedder: link{x}, Logger: x.log, Memory: x.cfg.Memory,
		Reports: plan.GetReports() || plan.GetSubmitted() != nil, Host: probe.Cut(plan.GetHost(), maxName), PID: plan.GetPid(),
	}
}

// eachStep calls `add` for each step, and names the step in any error.
func (b *planner) eachStep(add func(index int, s *simplev1.Step, step rounds.Step) error) error {
	for i, s := range b.plan.GetSteps() {
		step := rounds.Step{
			UID: cmp.Or(s.GetUid(), fmt.Sprintf("step-%d", i)), Name: s.GetName(),
			Parallelism: int(s.GetParallelism()), MaxParallelism: int(s.GetMaxParallelism()), NewChain: s.GetNewChain(),
		}
		b.env.DescribeClasses(step.UID, b.schemasOf(s))
		if err := add(i, s, step); err != nil {
			return refusal{fmt.Errorf("the plan cannot run: step %d (%.128q): %w", i, step.UID, err)}
		}
	}
	return nil
}

// schemasOf returns the schemas of a step, with the program's offer to sort the fields of its keys (rule S35).
func (b *planner) schemasOf(s *simplev1.Step) map[string]string {
	schemas := maps.Clone(s.GetSchemas())
	if b.plan.GetSortsKeys() && schemas["keys"] != "" {
		schemas[traits.SortedKeys] = `{"type":"any"}`
	}
	return schemas
}

// build creates the graph of a job.
func (b *planner) build() error {
	b.env.MaxParallel = int(b.plan.GetMaxParallelism())
	b.env.NeedsCheckpoints = slices.ContainsFunc(b.plan.GetSteps(), needsCheckpoints)
	to, err := b.letterSink(b.plan.GetDeadLetters(), b.plan.GetDeadLetterRows())
	if err != nil {
		return refusal{fmt.Errorf("the plan cannot run: %w", err)}
	}
	if to != nil {
		b.env.RecordErrors = new(chain.DeadLetter(to, ""))
	}
	if err := b.eachStep(b.noteUses); err != nil {
		return err
	}
	return b.eachStep(func(i int, s *simplev1.Step, step rounds.Step) error {
		outputs, err := b.step(i, s, step)
		b.outputs = append(b.outputs, outputs)
		if err != nil || s.GetOnError() == nil {
			return err
		}
		return b.setPolicy(step.UID, s.GetOnError())
	})
}

// needsCheckpoints reports whether a step turns checkpoints on. Flink runs such a step without them, and loses records or state at a failure.
func needsCheckpoints(s *simplev1.Step) bool {
	return len(s.GetFunction().GetOperatorStates()) > 0 || s.GetKafkaSink().GetGuarantee() == "at-least-once"
}

// setPolicy sets a step's own policy for records that fail.
func (b *planner) setPolicy(uid string, e *simplev1.RecordErrors) error {
	var action chain.ErrorAction
	var d durations
	switch e.GetAction() {
	case "fail":
	case "skip":
		action = chain.Skip()
	case "retry":
		action = chain.Retry().WithBackoff(d.of("initial_backoff_ms", e.GetInitialBackoffMs()), d.of("max_backoff_ms", e.GetMaxBackoffMs())).
			WithTimeout(d.of("timeout_ms", e.GetTimeoutMs()))
	case "dead-letter":
		to, err := b.letterSink(e.GetDeadLetters(), e.GetDeadLetterRows())
		if err != nil {
			return err
		}
		action = chain.DeadLetter(nil, e.GetDeadLetterTopic())
		if to != nil {
			action = chain.DeadLetter(to, "")
		}
	default:
		return fmt.Errorf("the action of on_error must be fail, retry, skip or dead-letter, got %.40q", e.GetAction())
	}
	b.env.Policies[uid] = action
	return d.err
}

// noteUses records which outputs a step reads, and how.
func (b *planner) noteUses(i int, s *simplev1.Step, step rounds.Step) error {
	for _, in := range s.GetInputs() {
		if int(in.GetStep()) >= i || in.GetOutput() >= maxOutputs {
			return fmt.Errorf("its input is output %d of step %d, but the output number must be less than %d, and the step must be an earlier one", in.GetOutput(), in.GetStep(), maxOutputs)
		}
		uses := b.uses[in.GetStep()]
		u := cmp.Or(uses[in.GetOutput()], &use{})
		uses[in.GetOutput()] = u
		if isKeyed(in) && !slices.Contains(u.keyTypes, keyType(in)) {
			u.keyTypes = append(u.keyTypes, keyType(in))
		}
		u.kafka, u.custom = u.kafka || s.GetKafkaSink() != nil, u.custom || in.GetPartitioning() == simplev1.Partitioning_PARTITIONING_CUSTOM
		b.noteTaker(u, in, s, step.UID)
	}
	if w := s.GetWindow(); w != nil && w.Fold != nil {
		if int(w.GetFold()) >= i {
			return fmt.Errorf("its fold must be an earlier step, got step %d", w.GetFold())
		}
		b.folds = append(b.folds, int(w.GetFold()))
	}
	b.uses = append(b.uses, map[uint32]*use{})
	return nil
}

// noteTaker notes that step s, which has the given uid, reads the output that u describes.
func (b *planner) noteTaker(u *use, in *simplev1.Input, s *simplev1.Step, uid string) {
	w := s.GetWindow()
	passesOn := s.GetFunction() != nil && !s.GetFunction().GetSink() && !s.GetFunction().GetTimers() // records may wait for timers
	u.takers, u.kept = append(u.takers, uid), u.kept || !passesOn && (w == nil || w.Fold == nil && w.GetAccumulatorType() == "")
	// A window passes its input values on as late records. A window with accumulators also passes them on in its results.
	from := b.plan.GetSteps()[in.GetStep()]
	if from.GetWindow() == nil || in.GetOutput() == 0 && from.GetWindow().GetAccumulatorType() == "" {
		return
	}
	for _, before := range from.GetInputs() {
		v := b.uses[before.GetStep()][before.GetOutput()]
		v.takers, v.kept = append(v.takers, uid), v.kept || !passesOn || in.GetOutput() != 0
	}
}

// `step` adds a step to the graph, and returns its outputs.
func (b *planner) step(i int, s *simplev1.Step, step rounds.Step) ([]*stream, error) {
	if slices.Contains(b.folds, i) { // a fold is part of its window, not an operator of its own
		return nil, checkFold(s)
	}
	arguments, err := b.arguments(s)
	if err != nil {
		return nil, err
	}
	switch kind := s.GetKind().(type) {
	case *simplev1.Step_KafkaSource, *simplev1.Step_GivenSource, *simplev1.Step_ConnectorSource, *simplev1.Step_ProgramSource:
		if len(arguments) > 0 {
			return nil, errors.New("a source must have no inputs")
		}
		out, err := b.source(i, s, step)
		return []*stream{out}, err
	case *simplev1.Step_Function:
		return b.function(i, s, step, b.withHolds(s, step.UID, arguments))
	case *simplev1.Step_Window:
		return b.window(i, step, kind.Window, arguments, b.uses[i][1] != nil)
	case *simplev1.Step_Join:
		return b.join(step, kind.Join, arguments)
	case *simplev1.Step_OuterJoin:
		return b.join(step, kind.OuterJoin, arguments)
	case *simplev1.Step_WaitingJoin:
		return b.join(step, kind.WaitingJoin, arguments)
	case *simplev1.Step_Final:
		return b.final(step, kind.Final, arguments)
	case *simplev1.Step_BuiltIn:
		if traits.DeclaresSQL(kind.BuiltIn.GetName()) {
			return b.declareSQL(step, s, arguments)
		}
		return b.builtIn(step, kind.BuiltIn, arguments)
	case *simplev1.Step_Elsewhere:
		return b.elsewhere(step, kind.Elsewhere, b.withHolds(s, step.UID, arguments))
	case *simplev1.Step_KafkaSink, *simplev1.Step_ConnectorSink:
		return nil, b.sink(step, s, arguments)
	}
	return nil, errors.New("this node does not know the kind of the step; upgrade the nodes")
}

func isKeyed(in *simplev1.Input) bool {
	p := in.GetPartitioning()
	return p == simplev1.Partitioning_PARTITIONING_BY_KEY || p == simplev1.Partitioning_PARTITIONING_CO_PARTITIONED
}

func keyType(in *simplev1.Input) string { return cmp.Or(in.GetKeyType(), "bytes") }

// `arguments` returns the streams that a step takes: none, one or two.
func (b *planner) arguments(s *simplev1.Step) (arguments []chain.Input[row], err error) {
	var inputs [2][]*simplev1.Input
	for _, in := range s.GetInputs() {
		if in.GetArgument() > 1 {
			return nil, fmt.Errorf("the argument of an input must be 0 or 1, got %d", in.GetArgument())
		}
		inputs[in.GetArgument()] = append(inputs[in.GetArgument()], in)
	}
	if len(inputs[0]) == 0 && len(inputs[1]) > 0 {
		return nil, errors.New("the step has inputs for argument 1, but none for argument 0")
	}
	if len(inputs[1]) > 0 && isKeyed(inputs[0][0]) && isKeyed(inputs[1][0]) && keyType(inputs[0][0]) != keyType(inputs[1][0]) {
		return nil, fmt.Errorf("the keys of its arguments must have the same type, got %.20q and %.20q", keyType(inputs[0][0]), keyType(inputs[1][0]))
	}
	for i := 0; i < len(inputs) && len(inputs[i]) > 0; i++ {
		argument, err := b.argument(inputs[i])
		if err != nil {
			return nil, err
		}
		arguments = append(arguments, argument)
	}
	return arguments, nil
}

// `argument` returns the union of the given inputs.
func (b *planner) argument(inputs []*simplev1.Input) (chain.Input[row], error) {
	first := inputs[0]
	var parts []*stream
	for _, in := range inputs {
		if (isKeyed(in) || isKeyed(first)) && (in.GetPartitioning() != first.GetPartitioning() || keyType(in) != keyType(first)) {
			return nil, errors.New("if one input of an argument is keyed, all must be keyed in the same way and with the same key type")
		}
		part, err := b.input(in)
		if err != nil {
			return nil, err
		}
		if in.GetRevisions() {
			part = part.WithRevisions()
		}
		parts = append(parts, part)
	}
	all := chain.Union(parts[0], parts[1:]...)
	switch {
	case !isKeyed(first):
		return all, nil
	case first.GetPartitioning() == simplev1.Partitioning_PARTITIONING_BY_KEY:
		return rounds.KeyBy(all, keyType(first), holdfastv1.Partitioning_PARTITIONING_HASH), nil
	}
	return rounds.KeyBy(all, keyType(first), holdfastv1.Partitioning_PARTITIONING_CO_PARTITIONED), nil
}

func (b *planner) input(in *simplev1.Input) (*stream, error) {
	from, outputs := b.plan.GetSteps()[in.GetStep()], b.outputs[in.GetStep()]
	if int(in.GetOutput()) >= len(outputs) {
		return nil, fmt.Errorf("step %d has no output %d", in.GetStep(), in.GetOutput())
	}
	s := outputs[in.GetOutput()]
	if from.GetFunction() != nil && len(in.GetFunctions()) > 0 {
		s.Out().Functions = lists.Map(in.GetFunctions(), func(kind simplev1.FunctionKind) holdfastv1.FunctionKind { return functionKinds[kind] })
	}
	switch in.GetPartitioning() {
	case simplev1.Partitioning_PARTITIONING_UNSPECIFIED:
		return s, nil
	case simplev1.Partitioning_PARTITIONING_BY_KEY, simplev1.Partitioning_PARTITIONING_CO_PARTITIONED:
		if _, known := keyBytes[keyType(in)]; !known {
			return nil, fmt.Errorf("the key type is %.40q, but must be one of %s", keyType(in), strings.Join(slices.Sorted(maps.Keys(keyBytes)), ", "))
		}
		if !hasKeys(from) {
			return nil, fmt.Errorf("this step reads the output of step %d by key, but that step's records have no keys; insert a function that sets the keys", in.GetStep())
		}
		return s, nil
	case simplev1.Partitioning_PARTITIONING_REBALANCE:
		return chain.Partitioned(s, holdfastv1.Partitioning_PARTITIONING_REBALANCE, nil), nil
	case simplev1.Partitioning_PARTITIONING_BROADCAST:
		return chain.Partitioned(s, holdfastv1.Partitioning_PARTITIONING_BROADCAST, nil), nil
	case simplev1.Partitioning_PARTITIONING_CUSTOM:
		if from.GetFunction() == nil {
			return nil, fmt.Errorf("PARTITIONING_CUSTOM needs the output of a function, but step %d is not a function", in.GetStep())
		}
		return chain.Partitioned(s, holdfastv1.Partitioning_PARTITIONING_REBALANCE, func(r row, subtasks int) int {
			return (int(r.More.Partition)%subtasks + subtasks) % subtasks
		}), nil
	}
	return nil, fmt.Errorf("this node does not know the partitioning %d", in.GetPartitioning())
}

var functionKinds = map[simplev1.FunctionKind]holdfastv1.FunctionKind{
	simplev1.FunctionKind_FUNCTION_KIND_MAP:               holdfastv1.FunctionKind_FUNCTION_KIND_MAP,
	simplev1.FunctionKind_FUNCTION_KIND_FILTER:            holdfastv1.FunctionKind_FUNCTION_KIND_FILTER,
	simplev1.FunctionKind_FUNCTION_KIND_ROLLING_AGGREGATE: holdfastv1.FunctionKind_FUNCTION_KIND_ROLLING_AGGREGATE,
	simplev1.FunctionKind_FUNCTION_KIND_EVENTS:            holdfastv1.FunctionKind_FUNCTION_KIND_EVENTS,
}

// keyBytes maps each key type to its fixed size, or to 0 if the size varies.
var keyBytes = map[string]int{"bytes": 0, "string": 0, "int64": 8, "float64": 8, "bool": 1}

func hasKeys(s *simplev1.Step) bool {
	switch kind := s.GetKind().(type) {
	case *simplev1.Step_KafkaSource:
		return kind.KafkaSource.GetWithKeys()
	case *simplev1.Step_GivenSource:
		return kind.GivenSource.GetRecords().GetKeys() != nil
	case *simplev1.Step_ConnectorSource, *simplev1.Step_ProgramSource, *simplev1.Step_Elsewhere, *simplev1.Step_Final, *simplev1.Step_BuiltIn:
		return false
	}
	return true
}
