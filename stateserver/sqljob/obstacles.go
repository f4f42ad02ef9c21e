package sqljob

import (
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/internal/lists"
	"github.com/holdfast-io/holdfast/internal/sql/expr"
	"github.com/holdfast-io/holdfast/internal/sql/plan"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/jobview"
)

// This file says which jobs and views Verify cannot compare with their database.

// obstacleOf returns why a job cannot be compared now, or nil.
func obstacleOf(d *holdfastv1.JobDescription) error {
	switch s := d.GetSummary(); {
	case coordinator.Ended(s.GetStatus()) || s.GetStatus() == holdfastv1.JobStatus_JOB_STATUS_SUSPENDED:
		return fmt.Errorf("it is %s, so its views are not being maintained", strings.TrimPrefix(s.GetStatus().String(), "JOB_STATUS_"))
	case s.GetSkipped()+s.GetDeadLettered() > 0:
		return fmt.Errorf("it has skipped rows (%d so far), which the database's answer does not leave out", s.GetSkipped()+s.GetDeadLettered())
	}
	for _, k := range d.GetSinks() {
		if k.GetProblem() != nil && k.GetConnector() == "postgres" {
			return fmt.Errorf("its results are not written: %s", k.GetProblem().GetMessage())
		}
	}
	return holdOf(d, true)
}

// holdOf returns why the results of a job wait, or nil. With `lasting`, it ignores the holds that end by themselves.
func holdOf(d *holdfastv1.JobDescription, lasting bool) error {
	for _, t := range d.GetTotals() {
		if held := t.GetHeld(); held != nil && (held.Failing || !lasting) {
			return fmt.Errorf("its results wait: %s", held.Reason)
		}
	}
	return nil
}

// partsBefore returns the operators whose rows reach one result of a gate.
func partsBefore(p *planv1.Plan, gate *planv1.Operator, side int) (parts []*planv1.Operator) {
	feeds := make([]bool, len(p.Operators))
	for i, o := range slices.Backward(p.Operators) {
		if feeds[i] {
			parts = append(parts, o)
		}
		for _, in := range o.Inputs {
			feeds[in.Operator] = feeds[in.Operator] || feeds[i] || o == gate && int(in.Side) == side
		}
	}
	return parts
}

// sourceOfView returns the one source that follows the tables of a view, or else why the database has no answer for that view.
func sourceOfView(parts []*planv1.Operator, gate *planv1.Operator, r *planv1.Result) (source *planv1.Operator, obstacle string) {
	if !r.Owned {
		return nil, "it is not a materialized view, so it may have other rows than its query"
	}
	for _, o := range parts {
		switch c := o.GetSource().GetConnector(); {
		case o.GetLookup() != nil:
			return nil, "it has a lookup, whose result depends on when each row arrived"
		case o.GetClock() != nil:
			return nil, "it uses now(), which has another value in the database"
		case o.GetSource().GetRecomputation() != nil:
			return nil, isRecomputed
		case c == nil:
		case o.GetSource().GetEncoding() != planv1.Encoding_ENCODING_TUPLES:
			return nil, fmt.Sprintf("it reads %s from a topic or from files, which the database does not have", o.GetSource().GetRelations()[0].GetName())
		case source != nil || c.Properties["url"] != gate.GetGate().GetConnector().GetProperties()["url"]:
			return nil, "it reads another server than the one that holds it"
		case o.GetSource().GetBounded():
			return nil, "it has read its tables only once"
		default:
			source = o
		}
	}
	if source == nil {
		return nil, "it reads no table"
	}
	return source, ""
}

// aggregatesOf returns the aggregates of a grouping or a window.
func aggregatesOf(o *planv1.Operator) []*planv1.AggregateCall {
	all := slices.Concat(o.GetAggregate().GetCalls(), lists.Map(o.GetWindow().GetCalls(), (*planv1.WindowCall).GetAggregate))
	return lists.Filter(all, func(c *planv1.AggregateCall) bool { return c != nil })
}

func dependsOnOrder(o *planv1.Operator) bool {
	return o.GetTop() != nil || o.GetWindow() != nil || slices.ContainsFunc(aggregatesOf(o), expr.Collects)
}

func sumsFloats(o *planv1.Operator) bool {
	return slices.ContainsFunc(aggregatesOf(o), func(c *planv1.AggregateCall) bool {
		_, isExtreme := expr.Extreme(c)
		return !isExtreme && !expr.Collects(c) && (c.Type.GetKind() == planv1.Kind_KIND_FLOAT4 || c.Type.GetKind() == planv1.Kind_KIND_FLOAT8)
	})
}

// caveatsOf returns the reasons for which a correct view with these operators may differ from the database's answer.
func caveatsOf(parts []*planv1.Operator) (caveats []string) {
	if slices.ContainsFunc(parts, sumsFloats) {
		caveats = append(caveats, "the query sums floats, whose rounding depends on their order in PostgreSQL; 9 digits were compared, and 4 of a real")
	}
	if slices.ContainsFunc(parts, dependsOnOrder) {
		caveats = append(caveats, "the query depends on an order, and among tied rows PostgreSQL may choose differently")
	}
	return caveats
}

const isRecomputed = "it is recomputed, so it has the database's own answer of an earlier moment"

// obstacleOfBuild says why a view may not have the position of its job, or returns "".
func (v *verification) obstacleOfBuild(r *planv1.Result) string {
	if plan.ViewOf(v.plan, r).Query != nil {
		return isRecomputed
	}
	for _, s := range v.job.GetSummary().GetResults().GetViews() {
		if plan.IsGrafted(r) && s.Name == nameOf(r) && s.State != jobview.Current && s.State != jobview.Altered {
			return fmt.Sprintf("its state is %s: %s", s.State, s.Cause)
		}
	}
	return ""
}
