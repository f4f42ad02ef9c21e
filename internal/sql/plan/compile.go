// Package plan turns a script into the stored plan of a job, and explains such plans.
//
// It rewrites each bound query with the passes of passes.go. Then operators.go emits the operators, and shares equal ones. There are no
// statistics, so the same script and catalog always give the same plan.
package plan

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/holdfast-io/holdfast/internal/sql/bind"
	"github.com/holdfast-io/holdfast/internal/sql/expr"
	"github.com/holdfast-io/holdfast/internal/sql/logical"
	"github.com/holdfast-io/holdfast/internal/sql/refusal"
	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// Request is a script with its surroundings.
type Request = bind.Request

// Drop names the table of a materialized view, and the job that maintains it.
type Drop = bind.Drop

// Script is a planned script.
type Script struct {
	// Plan is nil for DROP.
	Plan *planv1.Plan
	// Name is the name of the first materialized view or target of INSERT, as a valid name of a job. It is empty for a bare SELECT.
	Name string
	// Settings has the values of SET, except for the time zone. They are not validated.
	Settings map[string]string
	// Explain is set if any statement has EXPLAIN, and Bounded if all sources end.
	Explain, Bounded bool
	Drop             []Drop
	Warnings         []string
	// `needless` has the warnings that the plan alone would give, but that the queries rule out.
	needless []string
}

// Outline only parses a script. It returns the job name for the first view that the script creates or drops, or for its first target of
// INSERT, or else "". It also reports whether the script has a bare SELECT or an EXPLAIN.
func Outline(text string) (name string, selects bool, err error) {
	defer contain(&err)
	return bind.Outline(text)
}

// Compile plans a script, and changes nothing. An error is a *refusal.Error, unless it comes from the catalog, the context or a panic.
func Compile(ctx context.Context, r Request) (_ *Script, err error) {
	defer contain(&err)
	s, refused := compile(ctx, r)
	if !errors.As(refused, new(*refusal.Error)) {
		return s, refused
	}
	r.Reasons, err = bind.Survey(ctx, r, func(view *bind.Script) error { return new(Script).planOutputs(view, nil) })
	if len(r.Reasons) == 0 {
		return nil, cmp.Or(err, refused)
	}
	return compile(ctx, r)
}

func compile(ctx context.Context, r Request) (*Script, error) {
	bound, err := bind.Bind(ctx, r)
	if err != nil {
		return nil, err
	}
	s := &Script{Name: bound.Name, Settings: bound.Settings, Explain: bound.Explain, Drop: bound.Drop, Warnings: bound.Warnings}
	if len(bound.Outputs) == 0 {
		return s, nil
	}
	err = s.planOutputs(bound, r.Observe)
	if errors.As(err, new(*refusal.Error)) && bound.MayFollowClock && !r.FollowsClock { // rule Q172
		r.FollowsClock = true
		return compile(ctx, r)
	}
	if err != nil {
		return nil, err
	}
	return s, nil
}

// planOutputs sets the plan for the outputs of a bound script, and adds its warnings. It replaces the query of each output.
func (s *Script) planOutputs(bound *bind.Script, observe logical.Observer) error {
	keepFirstRows(bound.Outputs)
	if err := rewrite(bound, observe); err != nil {
		return err
	}
	if err := s.build(bound); err != nil {
		return err
	}
	if err := s.checkOrder(bound.Outputs); err != nil {
		return err
	}
	s.Plan.Session = bound.Session
	if err := checkExpressions(s.Plan); err != nil {
		return err
	}
	if bound.InlinesQueries && !slices.ContainsFunc(s.Plan.Operators, checksDefinitions) { // nothing would notice a replaced function
		return refusal.Unsupported(-1, "the query of a function in a view that reads no table of the database", "")
	}
	s.Bounded = true
	operators := describe(s.Plan)
	warnOfLastingState(operators, bound.TimeToLive)
	warnOfGrowth(operators, bound.Outputs)
	for i, op := range operators {
		s.Plan.Operators[i].Description = shorten(strings.TrimSpace(op.Description+" "+op.summary), maxDescription)
		s.Bounded = s.Bounded && op.ends
		s.Warnings = append(s.Warnings, s.Plan.Operators[i].GetSource().GetDeclaration().GetNotices()...)
		for _, warning := range op.warnings {
			if !slices.Contains(s.needless, warning) {
				s.Warnings = append(s.Warnings, op.locate(warning))
			}
		}
	}
	return nil
}

func checksDefinitions(o *planv1.Operator) bool {
	return len(o.GetSource().GetAssumptions().GetDefinitions()) > 0
}

// checkExpressions compiles the expressions of a plan. A rewrite may have turned an argument into a constant that its function refuses.
func checkExpressions(p *planv1.Plan) error {
	session, err := value.NewSession(p.Session)
	if err != nil {
		return err
	}
	var all []*planv1.Expr
	for _, op := range p.Operators {
		all = append(all, joinExpressions(op)...)
		for _, call := range op.GetDelegate().GetCalls() {
			all = append(all, call.Arguments...)
		}
		for _, r := range op.GetGate().GetResults() {
			all = append(all, logical.Map(r.Stamps, (*planv1.Stamp).GetValue)...)
		}
		for _, in := range op.Inputs {
			for _, step := range in.Steps {
				all = append(append(all, step.GetFilter()), step.GetProject().GetValues()...)
				all = append(all, step.GetExpand().GetCalls()...)
			}
		}
	}
	for _, e := range all {
		if e.GetCall() == nil {
			continue
		}
		if logical.Delegates(e) {
			return refusal.Unsupported(-1, "a generated column that only the database can compute", "compute it in the query")
		}
		_, err := expr.Compile(session, e)
		if failure, ok := errors.AsType[*value.Error](err); ok {
			return refusal.At(-1, failure.Code, "%s", failure.Message)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// Definitions returns the statements of a script that [ForDatabase] needs.
func Definitions(script string) (_ string, err error) {
	defer contain(&err)
	return bind.Definitions(script)
}

// ForDatabase returns the statements with which PostgreSQL answers the query of a materialized view.
func ForDatabase(definitions, defaultSchema string, view *planv1.Result, find bind.TableFinder) (_ bind.Question, err error) {
	defer contain(&err)
	return bind.ForDatabase(definitions, defaultSchema, view.Schema, view.Name, find)
}
