package sql

import (
	"context"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/holdfast-io/holdfast/cmd/internal/cli/core"
	"github.com/holdfast-io/holdfast/cmd/internal/connect"
	"github.com/holdfast-io/holdfast/cmd/internal/exit"
	"github.com/holdfast-io/holdfast/cmd/internal/jobs"
	"github.com/holdfast-io/holdfast/cmd/internal/render"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/jobview"
)

func healthCommand(app *core.App) *cobra.Command {
	c := &command{App: app}
	cmd := &cobra.Command{
		Use: "health", Short: "Check that a database is served", Args: cobra.NoArgs,
		Long: `Exits with 0 if the job of holdfast sql serve runs or stands by, and with 1 if it does not. It
also prints the state of each view.

A view that is delayed or has failed does not make the job unhealthy, because a restart would
not repair it. Add --current to check the views too.`,
		Example: `  holdfast sql health --local --database postgres://app@localhost/shop
  holdfast sql health --name serve-shop --current`,
	}
	c.servedFlags(cmd)
	cmd.Flags().BoolVar(&c.local, "local", false, "check a job that another command runs with --local in this directory")
	current := cmd.Flags().Bool("current", false, "also exit with 1 unless every view is current")
	cmd.RunE = app.Do(func(ctx context.Context, _ []string) error {
		err := c.checkHealth(ctx, *current)
		if code := exit.CodeOf(err); code == exit.NotFound || code == exit.Unavailable { // container runtimes expect 1
			return exit.Errorf(exit.Failure, "%v", err)
		}
		return err
	})
	return cmd
}

func (c *command) checkHealth(ctx context.Context, current bool) error {
	err := c.findServed(false)
	if err == nil && c.local {
		err = c.FindLocalSQL(c.name)
	}
	if err != nil {
		return err
	}
	cluster, _, err := c.Open()
	if err != nil {
		return err
	}
	defer cluster.Close()
	job, err := summaryOf(ctx, cluster, c.name)
	if err != nil {
		return err
	}
	if why := ailment(job); why != "" {
		return exit.Errorf(exit.Failure, "%s: %s", c.name, render.Printable(why))
	}
	err = c.Print(jobview.ResultsOf(job), func(w io.Writer) error {
		for _, line := range new(viewStates).update(job.Results, time.Now()) {
			fmt.Fprintln(w, render.Printable(line))
		}
		return nil
	})
	if current && !allCurrent(job.Results) {
		return exit.Errorf(exit.Failure, "not every view is current")
	}
	return err
}

func allCurrent(results *holdfastv1.ResultStatus) bool {
	lags := slices.ContainsFunc(results.Views, func(v *holdfastv1.ViewStatus) bool { return v.State != jobview.Current })
	return !lags && (results.Standby || results.State == jobview.Current)
}

// summaryOf returns the newest job of a name, or nil. A description would be far larger, because it has the plans of all views.
func summaryOf(ctx context.Context, cluster *connect.Cluster, name string) (newest *holdfastv1.JobSummary, _ error) {
	all, err := jobs.List(ctx, cluster)
	for _, job := range all {
		if job.GetName() == name && (newest == nil || jobs.Ended(newest.GetStatus())) {
			newest = job
		}
	}
	return newest, err
}

// ailment says why a served job is not healthy, or returns "".
func ailment(job *holdfastv1.JobSummary) string {
	switch results := job.GetResults(); {
	case job == nil:
		return "the job has not been submitted"
	case jobs.Ended(job.GetStatus()):
		return stateLine("the job", jobview.Stopped, results.GetCause())
	case job.GetStatus() == holdfastv1.JobStatus_JOB_STATUS_SUSPENDED:
		return stateLine("the job", "suspended", results.GetCause())
	case results == nil:
		return "the job is starting"
	case results.State == jobview.Stopped && !results.Standby:
		return stateLine("the job", jobview.Stopped, results.Cause)
	}
	return ""
}
