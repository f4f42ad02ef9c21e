package sqljob

import (
	"errors"
	"fmt"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/internal/lists"
	"github.com/holdfast-io/holdfast/internal/migration/storedplan"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/proto/traits"
)

// stored is what a job's specification and its savepoints keep of a script (rule Q11).
// Its state fits only that plan, and a later planner might choose another.
type stored struct {
	plan   *planv1.Plan
	script *holdfastv1.SqlScript
	// keyGroups is the maximum parallelism with which the plan has run.
	keyGroups uint32
	// `written` has the parts as the job has them, before their migration. A job that is submitted again must repeat those to join itself.
	// It is nil for a plan that is new or has changed.
	written []*holdfastv1.SqlOperator
}

// readStored returns nil if the operators are not those of a SQL job.
func readStored(operators []*holdfastv1.Operator) (*stored, error) { return readQuery(operators, "") }

// partsOf returns the operators of the program's query with a uid or, if that is empty, of a SQL job.
func partsOf(operators []*holdfastv1.Operator, query string) []*holdfastv1.Operator {
	return lists.Filter(operators, func(o *holdfastv1.Operator) bool { return o.GetSql() != nil && o.GetSql().GetQuery() == query })
}

// readQuery returns the plan of the operators that partsOf returns, or nil if there are none.
func readQuery(operators []*holdfastv1.Operator, query string) (*stored, error) {
	operators = partsOf(operators, query)
	if len(operators) == 0 || operators[0].GetSql().GetScript() == nil {
		return nil, nil
	}
	s := &stored{plan: &planv1.Plan{Session: &planv1.Session{}}, script: proto.CloneOf(operators[0].GetSql().GetScript())}
	s.keyGroups = operators[len(operators)-1].GetMaxParallelism()
	err := proto.Unmarshal(s.script.GetSession(), s.plan.Session)
	for _, o := range operators {
		part := &planv1.Operator{}
		err = errors.Join(err, proto.Unmarshal(o.GetSql().GetPlan(), part))
		part.Description = o.GetSql().GetDescription()
		s.plan.Operators = append(s.plan.Operators, part)
		s.written = append(s.written, o.GetSql())
	}
	if err != nil {
		return nil, fmt.Errorf("read the stored plan: %w", err)
	}
	storedplan.Migrate(s.plan, s.script, operators)
	return s, nil
}

// marshal gives equal plans equal bytes, so that a script can join its job.
var marshal = proto.MarshalOptions{Deterministic: true}.Marshal

// part returns the share of operator i.
func (s *stored) part(i int) (_ *holdfastv1.SqlOperator, err error) {
	if s.written != nil {
		part := proto.CloneOf(s.written[i])
		if part.Script != nil {
			part.Script.Overrides = s.script.GetOverrides()
		}
		return part, nil
	}
	o := proto.CloneOf(s.plan.GetOperators()[i])
	part := &holdfastv1.SqlOperator{Description: o.GetDescription()}
	o.Description = ""
	if part.Plan, err = marshal(o); err != nil || i > 0 {
		return part, err
	}
	part.Script = s.script
	part.Script.Session, err = marshal(s.plan.GetSession())
	return part, err
}

func (s *stored) bounded() bool {
	return !s.has(func(o *planv1.Operator) bool {
		return o.GetSource().GetConnector() != nil && !o.GetSource().GetBounded()
	})
}

// terminal returns the gate of a bare SELECT, or nil.
func (s *stored) terminal() *planv1.Operator {
	return lists.Find(s.plan.GetOperators(), func(o *planv1.Operator) bool {
		return traits.OfNamedSink(o.GetGate().GetConnector().GetName()).GetInProgram()
	})
}
