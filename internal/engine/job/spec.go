package job

import (
	"errors"
	"fmt"
	"math"
	"regexp"
	"slices"

	"github.com/holdfast-io/holdfast/internal/engine/chain"
	"github.com/holdfast-io/holdfast/internal/engine/slot"
	"github.com/holdfast-io/holdfast/internal/engine/through"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

var jobNamePattern = regexp.MustCompile(`^[A-Za-z0-9_-][A-Za-z0-9._ -]{0,127}$`)

// impliedIntervalMs is the checkpoint interval of a job that sets none, but whose connectors need checkpoints.
const impliedIntervalMs = 10_000

// Spec checks the graph and builds the job's specification.
func (e *Environment) Spec(name string) (*holdfastv1.JobSpec, error) {
	e.ApplyExactlyOnce()
	e.SettleQueries()
	if e.Checkpoint.GetIntervalMs() == 0 && e.ImpliesCheckpoints() {
		e.Checkpoint.IntervalMs = impliedIntervalMs
	}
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
	if notice := e.ProvisionalNotice(); notice != "" {
		e.Log.Warn(notice)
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

// checkMigrations returns an error if the cluster has dropped the migrations from the job's specification. A node of an earlier
// release drops migrations because that release does not support them, and the program would then misread old values.
func checkMigrations(spec, taken *holdfastv1.JobSpec) error {
	known := map[string]bool{}
	each := func(s *holdfastv1.JobSpec, do func(name string, older []*holdfastv1.MigratedType)) {
		for _, o := range s.GetOperators() {
			for _, d := range o.GetStates() {
				do(o.GetUid()+"\x00"+d.GetName(), d.GetMigrates())
			}
			for _, d := range o.GetOperatorStates() {
				do(o.GetUid()+"\x00"+d.GetName(), d.GetMigrates())
			}
		}
	}
	each(taken, func(name string, older []*holdfastv1.MigratedType) { known[name] = len(older) > 0 })
	var err error
	each(spec, func(name string, older []*holdfastv1.MigratedType) {
		if len(older) > 0 && !known[name] {
			err = &slot.FatalError{Reason: holdfastv1.ErrorReason_ERROR_REASON_VERSION_NOT_SUPPORTED,
				Message: "the node runs an earlier release, which does not support state migrations; upgrade all nodes first"}
		}
	})
	return err
}

// checkStrictTime returns an error if the cluster has dropped strict time from the job's specification.
func checkStrictTime(spec, taken *holdfastv1.JobSpec) error {
	if !spec.GetStrictTime() || taken.GetStrictTime() {
		return nil
	}
	return &slot.FatalError{Reason: holdfastv1.ErrorReason_ERROR_REASON_VERSION_NOT_SUPPORTED,
		Message: "the node runs an earlier release, which does not support strict time; upgrade all nodes first"}
}

// checkFullJoins returns an error if the cluster has dropped the right side of a full outer join from the job's specification.
func checkFullJoins(spec, taken *holdfastv1.JobSpec) error {
	isFull := func(o *holdfastv1.Operator) bool { return o.GetDefinition().GetRightOuter() }
	if !slices.ContainsFunc(spec.GetOperators(), isFull) || slices.ContainsFunc(taken.GetOperators(), isFull) {
		return nil
	}
	return &slot.FatalError{Reason: holdfastv1.ErrorReason_ERROR_REASON_VERSION_NOT_SUPPORTED,
		Message: "the cluster has nodes of an earlier release, which does not support full outer joins; upgrade all nodes first"}
}

// checkWaitingJoins returns an error if the cluster has dropped the wait of a table join from the job's specification.
func checkWaitingJoins(spec, taken *holdfastv1.JobSpec) error {
	waits := func(o *holdfastv1.Operator) bool { return o.GetDefinition().GetWaitsForTable() }
	if !slices.ContainsFunc(spec.GetOperators(), waits) || slices.ContainsFunc(taken.GetOperators(), waits) {
		return nil
	}
	return &slot.FatalError{Reason: holdfastv1.ErrorReason_ERROR_REASON_VERSION_NOT_SUPPORTED,
		Message: "the cluster has nodes of an earlier release, whose table joins cannot wait for their tables; upgrade all nodes first"}
}

// checkWithdrawals returns an error if the job asks for final results but the cluster has dropped withdrawals from the job's
// specification.
func (e *Environment) checkWithdrawals(spec, taken *holdfastv1.JobSpec) error {
	withdraws := func(o *holdfastv1.Operator) bool { return o.GetDefinition().GetWithdraws() }
	if !e.NeedsWithdrawals || !slices.ContainsFunc(spec.GetOperators(), withdraws) || slices.ContainsFunc(taken.GetOperators(), withdraws) {
		return nil
	}
	return &slot.FatalError{Reason: holdfastv1.ErrorReason_ERROR_REASON_VERSION_NOT_SUPPORTED,
		Message: "the cluster has nodes of an earlier release, which does not support final(); upgrade all nodes first"}
}
