package sqljob

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-io/holdfast/internal/sql/bind"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// qualifiedName returns the name schema.view for a script's job if such a job exists, or if a view in another schema has taken the plain
// name. Otherwise it returns "".
func (x *submission) qualifiedName(ctx context.Context) (string, error) {
	if x.request.GetName() != "" || x.request.GetRemove() || len(x.request.GetDatabase()) == 0 {
		return "", nil
	}
	schema, view := bind.FirstResult(x.request.GetText())
	if view == "" || x.before != nil && x.before.script.GetDigest() == digestOf(x.request) {
		return "", nil
	}
	if schema == "" {
		db, err := x.catalog.open(ctx, x.request.GetDatabase(), false)
		if err != nil {
			return "", nil // planning reports the error
		}
		schema = db.Info().Schema
	}
	name := bind.JobName(schema + "." + view)
	if x.before != nil && slices.Contains(x.before.resultNames(), schema+"."+view) {
		return "", nil
	}
	if x.before != nil && slices.ContainsFunc(x.before.results(), func(r *planv1.Result) bool { return r.Name == view }) {
		return name, nil
	}
	if d, err := x.node.Planned().Describe(ctx, name); d == nil {
		return "", err
	}
	return name, nil
}

// checkRelated refuses a script that has nothing but its name in common with the current job, unless the user clearly means to replace that job.
func (x *submission) checkRelated(next *stored) error {
	if x.before == nil || x.grafts || x.request.GetRebuild() && x.request.GetName() != "" {
		return nil
	}
	was := x.before.resultNames()
	if slices.ContainsFunc(next.resultNames(), func(name string) bool { return slices.Contains(was, name) }) || continues(next.plan, x.before.plan) {
		return nil
	}
	return fmt.Errorf("the job %s maintains %s, which this script lacks; give the script another name with --name", x.response.Name, strings.Join(was, ", "))
}
