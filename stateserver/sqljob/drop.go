package sqljob

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/internal/backoff"
	"github.com/holdfast-io/holdfast/internal/lists"
	"github.com/holdfast-io/holdfast/internal/shell"
	"github.com/holdfast-io/holdfast/internal/sql/catalog"
	"github.com/holdfast-io/holdfast/internal/sql/plan"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/proto/traits"
	"github.com/holdfast-io/holdfast/stateserver/access"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres"
	"github.com/holdfast-io/holdfast/stateserver/failure"
)

// releaseWait is how long a call waits for the leader to drop the replication slots of a job.
const releaseWait = 20 * time.Second

// mayEnd returns an error unless the caller may end a job.
func mayEnd(ctx context.Context, d *holdfastv1.JobDescription) error {
	name := d.GetSummary().GetName()
	if e := access.Require(ctx, roleToEnd(d.GetSpec()), name); e != nil {
		return failure.Status(e)
	}
	if d.GetLocked() {
		return fmt.Errorf("the job %s is locked; `holdfast unlock %[1]s` ends that", shell.Word(name))
	}
	return nil
}

// abandon ends a job for good, and waits until its replication slots are dropped.
func (x *submission) abandon(ctx context.Context, d *holdfastv1.JobDescription) error {
	if err := mayEnd(ctx, d); err != nil {
		return err
	}
	if err := x.node.Planned().Abandon(ctx, d.GetSummary()); err != nil {
		return err
	}
	return x.awaitSlots(ctx, d.GetSummary().GetName())
}

func (x *submission) awaitSlots(ctx context.Context, name string) error {
	waiting, cancel := context.WithTimeout(ctx, releaseWait)
	defer cancel()
	holdsSlots := func(view *coordinator.View) bool {
		return slices.ContainsFunc(view.SlotHolders(), func(h coordinator.SlotHolder) bool { return h.JobName == name })
	}
	for fromView(x.node, holdsSlots) {
		if backoff.Sleep(waiting, 50*time.Millisecond) != nil {
			x.warnf("the replication slot of the job %s is not dropped yet; the leader keeps trying", name)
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
	if err := x.abandon(ctx, x.current); err != nil {
		return err
	}
	x.leave(ctx, x.found)
	return nil
}

// drop drops the tables of some views. It ends their jobs only once the database has agreed, and commits after that (rule Q34).
func (x *submission) drop(ctx context.Context, views []plan.Drop) error {
	if len(views) == 0 {
		return nil
	}
	if _, err := x.catalog.open(ctx, x.request.GetDatabase(), true); err != nil {
		return err
	}
	dropped := postgres.Owner{Cluster: x.node.Link().ClusterID()}
	for _, v := range views {
		dropped.Results = append(dropped.Results, &planv1.Result{Schema: v.Schema, Name: v.Name})
		x.response.Dropped = append(x.response.Dropped, v.Schema+"."+v.Name)
	}
	ending, absent, err := x.ownersOf(ctx, views)
	if err != nil {
		return err
	}
	registry, err := postgres.OpenRegistry(ctx, x.request.GetDatabase(), x.catalog.table.Env, dropped)
	if err != nil {
		return err
	}
	defer registry.Close()
	if err := registry.BeginDrop(ctx); err != nil {
		return err
	}
	jobs := lists.Map(ending, (*holdfastv1.JobDescription).GetSummary)
	if err := lists.Each(jobs, func(j *holdfastv1.JobSummary) error { return x.node.Planned().Abandon(ctx, j) }); err != nil {
		return err
	}
	slots, err := registry.Commit(ctx)
	if err == nil {
		err = lists.Each(jobs, func(j *holdfastv1.JobSummary) error { return x.awaitSlots(ctx, j.GetName()) })
	}
	if len(slots) < len(absent) {
		x.warnf("the job %s is not here. If it exists elsewhere, use --remove there, or its replication slot stays", strings.Join(absent, ", "))
	}
	return err
}

// ownersOf returns the jobs that end with some views, and the names of the views' jobs that this cluster does not know.
func (x *submission) ownersOf(ctx context.Context, views []plan.Drop) (ending []*holdfastv1.JobDescription, absent []string, _ error) {
	byJob := map[string][]string{}
	for _, v := range views {
		byJob[v.Job] = append(byJob[v.Job], postgres.QualifiedName(v.Schema, v.Name))
	}
	for job, tables := range byJob {
		if job == catalog.UnknownJob {
			job = x.response.Name
		}
		if e := access.Require(ctx, access.Operate, job); e != nil {
			return nil, nil, failure.Status(e)
		}
		d, err := x.node.Planned().Describe(ctx, job)
		ends := false
		if err == nil {
			ends, err = x.endsWith(ctx, d, tables)
		}
		switch {
		case err != nil:
			return nil, nil, err
		case ends:
			ending = append(ending, d)
		case d == nil:
			absent = append(absent, job)
		}
	}
	return ending, absent, nil
}

// endsWith reports whether a job maintains any of some tables. It refuses to end a job that has other results too.
func (x *submission) endsWith(ctx context.Context, d *holdfastv1.JobDescription, dropped []string) (bool, error) {
	s, err := readStored(d.GetSpec().GetOperators())
	if s == nil {
		return false, err
	}
	others := s.resultNames()
	for _, gate := range s.operators(writesDatabase) {
		if !x.catalog.sameDatabase(ctx, connectorOf(gate).GetProperties(), x.request.GetDatabase()) {
			continue
		}
		connectorOf(gate).Properties = x.request.GetDatabase() // the job's own login may no longer work
		registry, err := x.registry(ctx, s, gate)
		if err != nil {
			return false, err
		}
		tables, err := registry.Tables(ctx)
		if err != nil {
			return false, err
		}
		for i, r := range gate.GetGate().GetResults() {
			if slices.Contains(dropped, tables[i].Name) {
				others = slices.DeleteFunc(others, func(name string) bool { return name == nameOf(r) })
			}
		}
	}
	switch {
	case len(others) == len(s.results()):
		return false, nil
	case len(others) > 0 && (!coordinator.Ended(d.GetSummary().GetStatus()) || x.keepsState(d) && !s.bounded()):
		return false, fmt.Errorf("the job %s also maintains %s; drop its views in one statement, or first submit its script without %s",
			d.GetSummary().GetName(), strings.Join(others, ", "), dropped[0])
	}
	return true, mayEnd(ctx, d)
}
