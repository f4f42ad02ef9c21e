package job

import (
	"errors"
	"fmt"
	"math"
	"regexp"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/internal/engine/chain"
	"github.com/holdfast-io/holdfast/internal/engine/slot"
	"github.com/holdfast-io/holdfast/internal/engine/through"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/proto/resultflow"
)

var jobNamePattern = regexp.MustCompile(`^[A-Za-z0-9_-][A-Za-z0-9._ -]{0,127}$`)

// Spec checks the graph and builds the job's specification.
func (e *Environment) Spec(name string) (*holdfastv1.JobSpec, error) {
	e.ApplyGuarantees()
	e.SettleQueries()
	problems := append([]error{}, e.Problems...)
	problems = append(problems, e.CheckPolicies(), e.AddDeadLetters())
	if !jobNamePattern.MatchString(name) {
		problems = append(problems, fmt.Errorf(
			"the job name %q must be 1 to 128 of the characters A-Z a-z 0-9 . _ - and space, and must not start with a dot or a space", name))
	}
	if e.Parallelism != chain.AutoParallelism {
		problems = append(problems, chain.CheckRange("the parallelism", e.Parallelism, 1, chain.MaxParallelism))
	}
	problems = append(problems, chain.CheckRange("the max parallelism", e.MaxParallel, 0, chain.MaxParallelism),
		chain.CheckRange("the number of task slots", e.Slots, 0, chain.MaxParallelism), chain.CheckRange("the size of the working copy", e.CopyBytes, 0, math.MaxInt))
	problems = append(problems, e.CheckGraph()...)
	if err := errors.Join(problems...); err != nil {
		return nil, fmt.Errorf("the job cannot run: %w", err)
	}
	spec := e.SpecWithoutOperators(name)
	var err error
	if spec.Operators, err = e.Describe(name); err != nil {
		return nil, fmt.Errorf("the job cannot run: %w", err)
	}
	for _, o := range spec.Operators {
		if e.onNode != nil {
			o.Schemas = e.schemas[o.Uid]
		}
	}
	return spec, through.Check(e.Graph, spec.Operators)
}

// SpecWithoutOperators returns a specification that has only the job's settings.
func (e *Environment) SpecWithoutOperators(name string) *holdfastv1.JobSpec {
	return &holdfastv1.JobSpec{
		Name: name, Checkpoint: e.Checkpoint, StateBackend: e.stateBackend(), RestartStrategy: e.restartStrategy(),
		RecordErrorAction: e.RecordErrorAction().Action, StrictTime: e.StrictTime, MaxIdleLagMs: milliseconds(e.MaxIdleLag),
	}
}

// DescribeClasses sets the schemas of what an operator stores for a program in another language (Operator.schemas).
func (e *Environment) DescribeClasses(uid string, schemas map[string]string) {
	if e.schemas == nil {
		e.schemas = map[string]map[string]string{}
	}
	e.schemas[uid] = schemas
}

// settleJoins tells the table joins whether they wait in the job that the cluster has stored.
func (e *Environment) settleJoins(stored *holdfastv1.JobSpec) {
	waits := map[string]bool{}
	for _, o := range stored.GetOperators() {
		waits[o.GetUid()] = o.GetDefinition().GetWaitsForTable()
	}
	for _, n := range e.Nodes {
		if n.Definition().GetMayWaitForTable() {
			d := proto.CloneOf(n.Definition()) // the submission shares the definition, and may be sent again
			d.WaitsForTable, n.BuiltIn.Definition = waits[n.UID], d
		}
	}
}

// checkWithdrawals returns an error if a node of release 0.6.0 has let the program join a job that does not withdraw results. Later nodes
// make the program a new version.
func checkWithdrawals(spec, taken *holdfastv1.JobSpec) error {
	if !resultflow.Withdraws(spec) || resultflow.Withdraws(taken) || taken == nil {
		return nil
	}
	return &slot.FatalError{Reason: holdfastv1.ErrorReason_ERROR_REASON_VERSION_NOT_SUPPORTED,
		Message: "the job has the time rules of release 0.2.0, which this client lacks; upgrade the nodes, or deploy the program as a new release"}
}
