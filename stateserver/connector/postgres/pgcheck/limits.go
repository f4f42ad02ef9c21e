package pgcheck

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/coordinator/jobspec"
	"github.com/holdfast-io/holdfast/internal/lists"
	"github.com/holdfast-io/holdfast/internal/sql/bind"
	"github.com/holdfast-io/holdfast/internal/sql/plan"
	"github.com/holdfast-io/holdfast/internal/sql/relational"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/pgcatalog"
)

// A member is a view with the plan that it adds to the job.
type member struct {
	*View
	source pgcatalog.MaterializedView
	plan   *planv1.Plan
}

// manyBytes is the size of a plan from which the job, which adds its own description of each operator, may exceed its 2 MiB.
const manyBytes = 1 << 20

// fit changes the modes as `serve` does if the views do not fit into one job: it refuses the last ones, and recomputes the largest.
func (a *adopted) fit(ctx context.Context) error {
	members := a.members
	slices.SortStableFunc(members, func(x, y *member) int { return strings.Compare(x.Name, y.Name) })
	if len(members) > jobspec.MaxTopics {
		for _, m := range members[jobspec.MaxTopics:] {
			m.Mode = Refused
			m.Reasons = []string{fmt.Sprintf("a job may have at most %d views; leave out this one or another", jobspec.MaxTopics)}
		}
		members = members[:jobspec.MaxTopics]
	}
	for {
		additions := lists.Map(members, func(m *member) plan.Addition { return plan.Addition{Plan: m.plan, Build: &planv1.Build{}, Paged: true} })
		job := plan.Graft(plan.NoViews(a.properties, true), additions...)
		excess := excessOf(job)
		largest := largestIncremental(members)
		if excess == "" || largest == nil {
			if proto.Size(job) > manyBytes {
				a.report.Warnings = append(a.report.Warnings, "together the views may exceed the 2 MiB of a job; if so, the largest ones are recomputed")
			}
			return nil
		}
		p, err := a.compile(ctx, largest.source, largest.View, bind.Recomputed)
		if err != nil {
			return err
		}
		if p == nil {
			members = slices.DeleteFunc(members, func(m *member) bool { return m == largest })
			continue
		}
		largest.plan = p
		largest.Reasons = []string{excess}
	}
}

// excessOf names a limit that a job exceeds, or returns an empty string.
func excessOf(job *planv1.Plan) string {
	const format = "with this view, the job of all views needs %d %s, and may have at most %d"
	switch states := relational.CountStates(job.Operators...); {
	case len(job.Operators) > coordinator.MaxSQLOperators:
		return fmt.Sprintf(format, len(job.Operators), "operators", coordinator.MaxSQLOperators)
	case states > coordinator.MaxSQLStates:
		return fmt.Sprintf(format, states, "states", coordinator.MaxSQLStates)
	}
	return ""
}

// largestIncremental returns the last of the incremental views with the most operators, or nil.
func largestIncremental(members []*member) (largest *member) {
	for _, m := range members {
		if m.Mode == bind.Incremental && (largest == nil || len(m.plan.Operators) >= len(largest.plan.Operators)) {
			largest = m
		}
	}
	return largest
}
