package sqljob

import (
	"cmp"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/coordinator/jobspec"
	"github.com/holdfast-io/holdfast/internal/lists"
	"github.com/holdfast-io/holdfast/internal/sql/plan"
	"github.com/holdfast-io/holdfast/internal/sql/refusal"
	"github.com/holdfast-io/holdfast/internal/sql/relational"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/pgsource"
	"github.com/holdfast-io/holdfast/stateserver/link"
)

const (
	// A job gets up to defaultKeyGroups key groups by default. With many states, it must ask for fewKeyGroups.
	defaultKeyGroups, fewKeyGroups = 720, 128
	// defaultsBytes is room for the defaults that a node adds to each operator.
	defaultsBytes = 64
)

// graphOf adds the operators of a plan to a specification, without their connectors. It refuses a job that exceeds a limit of the cluster.
func graphOf(spec *holdfastv1.JobSpec, s *stored, parallelism, version uint32) (err error) {
	states, size := 0, 0
	for i, planned := range s.plan.GetOperators() {
		o := describeOperator(s.plan, planned, parallelism)
		if relational.Single(planned) {
			o.Parallelism = 1
		}
		if o.Sql, err = s.part(i); err != nil {
			return err
		}
		spec.Operators = append(spec.Operators, o)
		states += len(o.States)
		size += defaultsBytes + proto.Size(connectorOf(planned)) + proto.Size(planned.GetGate()) // its source or sink repeats these
	}
	if s.needsFewKeyGroups(states) {
		for _, o := range spec.Operators {
			o.MaxParallelism = max(fewKeyGroups, o.Parallelism)
		}
	}
	const divide = "divide the views among several jobs, such as scripts of their own"
	maxOperators, maxStates := coordinator.GraphLimits(spec, version)
	return cmp.Or(
		checkLimit(len(spec.Operators), maxOperators, "operators", divide),
		checkLimit(states, maxStates, "states", "a join takes five to eight; "+divide),
		checkLimit(size+proto.Size(spec), link.MaxSpecBytes(spec, version), "bytes", divide),
		checkLimit(int(coordinator.LargestRegion(spec)), coordinator.MaxRegion, "subtasks that exchange rows", "lower parallelism.default, or "+divide),
		checkTableCounts(s, coordinator.MayBeLarge(spec, version), divide),
		checkResultCounts(s, divide),
	)
}

// mayFillJob reports whether a number of views like the planned ones would take more than half of the states that a job may have.
func mayFillJob(planned []addition, views int) bool {
	operators := lists.FlatMap(planned, func(a addition) []*planv1.Operator { return a.Plan.GetOperators() })
	own := lists.Filter(operators, func(o *planv1.Operator) bool { return o.GetGate() == nil }) // the views share their gate
	return 2*relational.CountStates(own...)*views > coordinator.MaxSQLStates*len(planned)
}

func checkTableCounts(s *stored, large bool, hint string) (err error) {
	maxTables := pgsource.MaxTables
	if large {
		maxTables = pgsource.MaxSQLTables
	}
	for _, o := range s.operators(readsDatabase) {
		err = cmp.Or(err, checkLimit(len(connectorOf(o).GetTopics()), maxTables, "tables of one database", hint))
	}
	return err
}

func checkResultCounts(s *stored, hint string) (err error) {
	for _, o := range s.plan.GetOperators() {
		err = cmp.Or(err, checkLimit(len(o.GetGate().GetResults()), jobspec.MaxTopics, "results in one database", hint))
	}
	return err
}

func checkLimit(count, limit int, what, hint string) error {
	if count > limit {
		return refusal.At(-1, "54001", "the plan needs %d %s, and a job may have at most %d", count, what, limit).WithHint("%s", hint)
	}
	return nil
}

// checkLimits refuses the plan of an EXPLAIN if it would be too large to run.
func (x *submission) checkLimits(script *plan.Script) error {
	given, err := readSettings(script.Settings, x.request.GetSettings())
	if err != nil {
		return err
	}
	s := &stored{plan: script.Plan, script: &holdfastv1.SqlScript{Settings: script.Settings}}
	return graphOf(given.SpecWithoutOperators(x.response.Name), s, uint32(given.Parallelism), x.node.Link().ClusterVersion())
}

// maxStored limits a plan together with the texts of its script, so that these never make a job too large.
const maxStored = 1 << 20
