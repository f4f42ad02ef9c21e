package sqljob

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/internal/backoff"
	"github.com/holdfast-io/holdfast/internal/shell"
	"github.com/holdfast-io/holdfast/internal/sql/plan"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/proto/traits"
	"github.com/holdfast-io/holdfast/raftstore/keyed"
	"github.com/holdfast-io/holdfast/stateserver/access"
	"github.com/holdfast-io/holdfast/stateserver/failure"
)

// releaseWait is how long a call waits for the leader to drop the replication slots of a job.
const releaseWait = 20 * time.Second

// abandon ends a job for good, and waits until its replication slots are dropped.
func (x *submission) abandon(ctx context.Context, d *holdfastv1.JobDescription) error {
	name := d.GetSummary().GetName()
	if e := access.Require(ctx, roleToEnd(d.GetSpec()), name); e != nil {
		return failure.Status(e)
	}
	if d.GetLocked() {
		return fmt.Errorf("the job %s is locked; `holdfast unlock %[1]s` ends that", shell.Word(name))
	}
	if err := x.node.Planned().Abandon(ctx, d.GetSummary()); err != nil {
		return err
	}
	waiting, cancel := context.WithTimeout(ctx, releaseWait)
	defer cancel()
	for x.holdsSlots(name) {
		if backoff.Sleep(waiting, 50*time.Millisecond) != nil {
			x.response.Warnings = append(x.response.Warnings, fmt.Sprintf("the replication slot of the job %s is not dropped yet; the leader keeps trying", name))
			break
		}
	}
	return ctx.Err()
}

// roleToEnd returns the role that may end a job. Whoever may start a bare SELECT may also end it.
func roleToEnd(spec *holdfastv1.JobSpec) access.Role {
	if slices.ContainsFunc(spec.GetOperators(), func(o *holdfastv1.Operator) bool { return traits.OfSink(o.GetSink()).GetInProgram() }) {
		return access.RunJobs
	}
	return access.Operate
}

func (x *submission) remove(ctx context.Context) error {
	if !traits.IsSQL(x.current.GetSpec()) {
		return fmt.Errorf("there is no SQL job %s", x.response.Name)
	}
	return x.abandon(ctx, x.current)
}

func (x *submission) holdsSlots(name string) (holds bool) {
	x.node.Link().Read(func(view *coordinator.View, _ *keyed.Store) {
		holds = slices.ContainsFunc(view.SlotHolders(), func(h coordinator.SlotHolder) bool { return h.JobName == name })
	})
	return holds
}

// drop ends the jobs of some views, and drops their tables.
func (x *submission) drop(ctx context.Context, views []plan.Drop) error {
	if len(views) == 0 {
		return nil
	}
	db, err := x.catalog.open(ctx, x.request.GetDatabase(), true)
	if err != nil {
		return err
	}
	owners := map[string]*holdfastv1.JobDescription{}
	for _, v := range views {
		if owners[v.Job], err = x.ownerOf(ctx, v, views); err != nil {
			return err
		}
	}
	for name, d := range owners {
		if d == nil {
			x.response.Warnings = append(x.response.Warnings, fmt.Sprintf(
				"the job %s is not here. If it exists elsewhere, use --remove there, or its replication slot stays", name))
		} else if err := x.abandon(ctx, d); err != nil {
			return err
		}
	}
	for _, v := range views {
		if err := db.DropView(ctx, v.Schema, v.Name); err != nil {
			return err
		}
		x.response.Dropped = append(x.response.Dropped, v.Schema+"."+v.Name)
	}
	return nil
}

// ownerOf returns the job that maintains a view, or nil. It refuses to end a job that has results besides the dropped views.
func (x *submission) ownerOf(ctx context.Context, v plan.Drop, dropped []plan.Drop) (*holdfastv1.JobDescription, error) {
	if e := access.Require(ctx, access.Operate, v.Job); e != nil {
		return nil, failure.Status(e)
	}
	d, err := x.node.Planned().Describe(ctx, v.Job)
	if err != nil {
		return nil, err
	}
	s, err := readStored(d.GetSpec().GetOperators())
	if s == nil {
		return nil, err
	}
	var others []string
	maintains := false
	for _, o := range s.plan.GetOperators() {
		for _, r := range o.GetGate().GetResults() {
			result := plan.Drop{Schema: r.GetSchema(), Name: r.GetName(), Job: v.Job}
			maintains = maintains || result == v && x.catalog.sameDatabase(ctx, o.GetGate().GetConnector().GetProperties(), x.request.GetDatabase())
			if !slices.Contains(dropped, result) {
				others = append(others, r.GetName())
			}
		}
	}
	switch {
	case !maintains:
		return nil, nil
	case len(others) > 0 && !coordinator.Ended(d.GetSummary().GetStatus()):
		return nil, fmt.Errorf("the job %s also maintains %s; drop its views in one statement, or first submit its script without %s, with --rebuild",
			v.Job, strings.Join(others, ", "), v.Name)
	}
	return d, nil
}
