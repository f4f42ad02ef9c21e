package job

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/holdfast-io/holdfast/cmd/internal/cli/core"
	"github.com/holdfast-io/holdfast/cmd/internal/connect"
	"github.com/holdfast-io/holdfast/cmd/internal/exit"
	"github.com/holdfast-io/holdfast/cmd/internal/jobs"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

const (
	// rescalePoll is the polling interval while a job is being rescaled.
	rescalePoll = 100 * time.Millisecond
	// rescaleWait is how long to wait for a rescaled job to run again. It exceeds the time that the job waits for its final
	// checkpoint. joinWait is how long to wait for the job's processes to rejoin.
	rescaleWait, joinWait = time.Minute, 10 * time.Second
)

// Rescale returns `holdfast rescale`.
func (a *Commands) Rescale() *cobra.Command {
	var parallelism uint32
	var reset bool
	cmd := &cobra.Command{
		Use: "rescale JOB [OPERATOR]", GroupID: core.GroupJobs, Short: "Change the parallelism of a job while it runs", Args: core.Between(1, "JOB", "OPERATOR"),
		Long: `The job pauses at a checkpoint, which includes the records in flight between its operators,
and continues with its state at the new parallelism. Its processes keep running; start more
processes if you need more capacity.

OPERATOR is an operator's uid, which ` + "`holdfast describe`" + ` shows. The operators
chained to it change too. Without OPERATOR, all operators change except those whose
parallelism the program sets explicitly.

The job keeps the new parallelism until the next rescale, or until you start a program that
changes its declared parallelism. --reset returns to the parallelism that the program
declares.`,
		Example:           "  holdfast rescale CheckpointExample -p 4\n  holdfast rescale CheckpointExample counter -p 4\n  holdfast rescale CheckpointExample --reset",
		ValidArgsFunction: a.CompleteJobs(core.NotEnded, nil),
	}
	cmd.Flags().Uint32VarP(&parallelism, "parallelism", "p", 0, "`number` of subtasks")
	cmd.Flags().BoolVar(&reset, "reset", false, "return to the parallelism that the program declares")
	cmd.RunE = a.DoJob(func(ctx context.Context, args []string) error {
		if (parallelism == 0) != reset {
			return exit.Errorf(exit.Usage, "`%s` needs -p with a number of at least 1, or --reset; see `%s --help`", cmd.CommandPath(), cmd.CommandPath())
		}
		request := &holdfastv1.RescaleRequest{Job: args[0], RequestId: jobs.RequestID(), Parallelism: parallelism}
		if len(args) > 1 {
			request.OperatorUid = args[1]
		}
		return a.rescale(ctx, request)
	})
	return cmd
}

// rescaleView is the result of a rescale.
type rescaleView struct {
	Job     string                  `json:"job"`
	JobID   string                  `json:"job_id"`
	Changes []parallelismChangeView `json:"changes"`
	// Running is set once every subtask runs at the new parallelism.
	Running bool `json:"running"`
	reset   bool
}

type parallelismChangeView struct {
	OperatorUID string `json:"operator_uid"`
	From        uint32 `json:"from"`
	To          uint32 `json:"to"`
	// Declared is the parallelism that the program declares.
	Declared uint32 `json:"declared"`
}

func (a *Commands) rescale(ctx context.Context, r *holdfastv1.RescaleRequest) error {
	v := rescaleView{Job: r.Job, Changes: []parallelismChangeView{}, reset: r.Parallelism == 0}
	err := a.WithCluster("rescaling the job", func(c *connect.Cluster) error {
		answer, err := jobs.Call(ctx, c, func(ctx context.Context, s holdfastv1.JobServiceClient) (*holdfastv1.RescaleResponse, error) {
			return s.Rescale(ctx, r)
		})
		if err != nil {
			return err
		}
		v.JobID = answer.GetJobId()
		for _, x := range answer.GetChanges() {
			v.Changes = append(v.Changes, parallelismChangeView{x.GetOperatorUid(), x.GetFrom(), x.GetTo(), x.GetDeclared()})
		}
		v.Running, err = awaitRescaled(ctx, c, v.JobID)
		return err
	})
	if err != nil {
		return err
	}
	return a.Print(v, v.write)
}

// awaitRescaled waits until a rescaled job is running again.
func awaitRescaled(ctx context.Context, c *connect.Cluster, id string) (bool, error) {
	missing := time.Time{}
	for end := time.Now().Add(rescaleWait); time.Now().Before(end); {
		d, err := jobs.Describe(ctx, c, id)
		switch {
		case err != nil:
			return false, err
		case d.GetSummary().GetStatus() == holdfastv1.JobStatus_JOB_STATUS_RUNNING:
			return true, nil
		case jobs.Ended(d.GetSummary().GetStatus()):
			return false, exit.Errorf(exit.Refused, "the job was not rescaled: %s", d.GetReason().GetMessage())
		case d.GetWaitsFor() == "":
			missing = time.Time{}
		case missing.IsZero():
			missing = time.Now()
		case time.Since(missing) > joinWait:
			return false, nil
		}
		if err := jobs.Pause(ctx, rescalePoll); err != nil {
			return false, err
		}
	}
	return false, nil
}

func (v *rescaleView) write(w io.Writer) error {
	for _, c := range v.Changes {
		if _, err := fmt.Fprintf(w, "%s  %d -> %d\n", c.OperatorUID, c.From, c.To); err != nil {
			return err
		}
	}
	said := "%[1]s runs at the new parallelism, until a program is started that declares another one than before\n"
	switch {
	case len(v.Changes) == 0:
		said = "%[1]s has this parallelism already\n"
	case !v.Running:
		said = "%[1]s does not run yet: `holdfast describe %[1]s` says what it waits for\n"
	case v.reset:
		said = "%[1]s runs at the parallelism that its program declares\n"
	}
	_, err := fmt.Fprintf(w, said, v.Job)
	return err
}
