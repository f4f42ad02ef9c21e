package job

import (
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/holdfast-io/holdfast/cmd/internal/cli/core"
	"github.com/holdfast-io/holdfast/cmd/internal/cli/view"
	"github.com/holdfast-io/holdfast/cmd/internal/connect"
	"github.com/holdfast-io/holdfast/cmd/internal/exit"
	"github.com/holdfast-io/holdfast/cmd/internal/jobs"
	"github.com/holdfast-io/holdfast/cmd/internal/render"
	"github.com/holdfast-io/holdfast/coordinator/jobspec"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/jobview"
)

// generationView describes one version of the program that runs under a job's name.
type generationView struct {
	Number  uint32 `json:"number"`
	JobID   string `json:"job_id"`
	Release string `json:"release,omitempty"`
	// Status is CANDIDATE, ON_TRIAL, CURRENT, REPLACED or GIVEN_UP.
	Status             string `json:"status"`
	SubmittedMs        int64  `json:"submitted_ms"`
	BeganMs            int64  `json:"began_ms,omitempty"`
	EndedMs            int64  `json:"ended_ms,omitempty"`
	RestoredGeneration uint32 `json:"restored_generation,omitempty"`
	RestoredCheckpoint uint64 `json:"restored_checkpoint,omitempty"`
	// Difference describes how the generation differs from the previous one.
	Difference string `json:"difference,omitempty"`
	// WithoutOutputMs is the time from the previous generation's last record to this generation's first.
	WithoutOutputMs uint64      `json:"without_output_ms,omitempty"`
	Reason          *view.Error `json:"reason,omitempty"`
}

func viewGenerations(list []*holdfastv1.Generation) (out []generationView) {
	for _, g := range list {
		out = append(out, generationView{
			Number: g.GetNumber(), JobID: g.GetJobId(), Release: g.GetRelease(), Status: strings.TrimPrefix(g.GetStatus().String(), "GENERATION_STATUS_"),
			SubmittedMs: g.GetSubmittedMs(), BeganMs: g.GetBeganMs(), EndedMs: g.GetEndedMs(),
			RestoredGeneration: g.GetRestoredGeneration(), RestoredCheckpoint: g.GetRestoredCheckpoint(),
			Difference: g.GetDifference(), WithoutOutputMs: g.GetWithoutOutputMs(), Reason: view.ErrorOf(g.GetReason()),
		})
	}
	return out
}

// generationTable returns a table of the job's generations. The table has no rows if there is only one generation.
func generationTable(list []generationView) render.Table {
	t := render.Table{Header: []string{"GENERATION", "STATUS", "RELEASE", "BEGAN", "FROM", "WITHOUT OUTPUT", "WHAT"}, Spare: []string{"RELEASE"}}
	if len(list) < 2 {
		return t
	}
	for _, g := range list {
		began, from, without := "-", "-", "-"
		if g.BeganMs != 0 {
			began = render.Time(g.BeganMs)
		}
		if g.RestoredCheckpoint != 0 {
			from = fmt.Sprintf("checkpoint %d", g.RestoredCheckpoint)
		}
		if g.WithoutOutputMs != 0 {
			without = view.DurationText(g.WithoutOutputMs)
		}
		what := view.OrDash(g.Difference)
		if g.Reason != nil && g.Reason.Reason != "SUPERSEDED" {
			what += "; " + g.Reason.Line()
		}
		t.Add(g.Number, g.Status, view.OrDash(g.Release), began, from, without, what)
	}
	return t
}

// Rollback returns `holdfast rollback`.
func (a *Commands) Rollback() *cobra.Command {
	var to uint32
	var then bool
	cmd := &cobra.Command{
		Use: "rollback JOB", GroupID: core.GroupJobs, Short: "Roll a job back to an earlier version of its program", Args: core.Exactly("JOB"),
		Long: `An earlier version continues with the current state: by default the newest other version that
has worked, or else the generation given with --to. ` + "`holdfast describe`" + ` shows the
generations. If processes of that version are on standby, they take over within seconds;
otherwise start that program.

With --from-take-over, the earlier version continues from the state that the current version
took over. That state is kept until the next version takes over. Output that the current
version has emitted since then appears again.

If a sink refuses the first output of the current version, and none of its output is published,
the rollback drops that output. The earlier version then processes the same input again.`,
		Example:           "  holdfast rollback CheckpointExample\n  holdfast rollback CheckpointExample --to 3 --from-take-over",
		ValidArgsFunction: a.CompleteJobs(core.NotEnded, nil),
	}
	cmd.Flags().Uint32Var(&to, "to", 0, "`number` of the generation whose program continues (default: the newest other version that has worked)")
	cmd.Flags().BoolVar(&then, "from-take-over", false, "continue from the state that the current version took over; output since then appears again")
	cmd.RunE = a.DoJob(func(ctx context.Context, args []string) error {
		request := &holdfastv1.RollbackRequest{Job: args[0], RequestId: jobs.RequestID(), Generation: to, FromTakeOver: then}
		var answer *holdfastv1.RollbackResponse
		err := a.WithCluster("asking for the earlier version", func(c *connect.Cluster) (err error) {
			if err = a.checkRollback(ctx, c, request); err != nil {
				return err
			}
			if err = a.announce(ctx, c, request); err != nil {
				return err
			}
			answer, err = jobs.Call(ctx, c, func(ctx context.Context, s holdfastv1.JobServiceClient) (*holdfastv1.RollbackResponse, error) {
				return s.Rollback(ctx, request)
			})
			return err
		})
		if err != nil {
			return err
		}
		return a.Print(map[string]any{"job": args[0], "generation": answer.GetGeneration(), "job_id": answer.GetJobId()}, func(w io.Writer) error {
			_, err := fmt.Fprintf(w, "generation %d of %s has the earlier program, and takes over as soon as its processes are there: `holdfast describe %s` shows it\n", answer.GetGeneration(), args[0], args[0])
			return err
		})
	})
	return cmd
}

// `announce` says what becomes of output that blocks a sink. It also warns before a rollback to older state, whose changes a replication
// slot no longer has.
func (a *Commands) announce(ctx context.Context, c *connect.Cluster, r *holdfastv1.RollbackRequest) error {
	now, err := jobs.Describe(ctx, c, r.GetJob())
	for _, line := range rollbackNotes(now, r.GetFromTakeOver()) {
		fmt.Fprintln(a.Stderr, render.Printable(line))
	}
	return err
}

func rollbackNotes(now *holdfastv1.JobDescription, fromTakeOver bool) (lines []string) {
	if jobview.RollbackUndoes(now) {
		return []string{"a sink refuses the output of the current version, and none of that output is published. " +
			"The rollback drops it, and the earlier version processes the same input again"}
	}
	for _, b := range jobview.Blockages(now) {
		lines = append(lines, "warning: also after the rollback, "+b.Text)
	}
	if fromTakeOver {
		for _, gap := range jobview.GapsOfOlderState(now.GetSpec()) {
			lines = append(lines, "warning: "+gap)
		}
	}
	return lines
}

// checkRollback refuses a rollback if the earlier version needs states that the current version has dropped, because those states
// would start empty. It warns of fields that the earlier version does not have.
func (a *Commands) checkRollback(ctx context.Context, c *connect.Cluster, r *holdfastv1.RollbackRequest) error {
	if r.GetFromTakeOver() {
		return nil
	}
	now, err := jobs.Describe(ctx, c, r.GetJob())
	if err != nil || jobview.RollbackUndoes(now) {
		return err
	}
	was, err := jobview.RollbackTarget(now, r.GetGeneration(), func(id string) (*holdfastv1.JobDescription, error) { return jobs.Describe(ctx, c, id) })
	if was == nil {
		return err
	}
	if err := was.CheckDroppedStates(now); err != nil { // before a warning that would not apply
		return exit.Errorf(exit.Refused, "%v", err)
	}
	lost := jobspec.CheckKeptStates(now.GetSpec().GetOperators(), was.Spec, jobspec.Accepted{})
	if lost.GetReason() == holdfastv1.ErrorReason_ERROR_REASON_NON_RESTORED_STATE {
		fmt.Fprintf(a.Stderr, "warning: generation %d does not have %s, so each value that it writes loses that field for good\n",
			was.Generation, render.Printable(lost.GetMetadata()["drop"]))
	}
	return nil
}

// Lock returns `holdfast lock`, or `holdfast unlock`.
func (a *Commands) Lock(unlock bool) *cobra.Command {
	cmd := &cobra.Command{
		Use: "lock JOB", GroupID: core.GroupJobs, Short: "Protect a job against being replaced by mistake", Args: core.Exactly("JOB"),
		Long: `A program that is started under the name of a running job takes it over if it is another
version. A locked job accepts only a version that names the generation it replaces, with
--replaces of ` + "`holdfast run`" + ` or HOLDFAST_REPLACES_GENERATION. This prevents
accidental replacements.`,
		Example:           "  holdfast lock CheckpointExample\n  holdfast run --replaces 3 -- ./my-program",
		ValidArgsFunction: a.CompleteJobs(core.NotEnded, nil),
	}
	if unlock {
		cmd.Use, cmd.Short = "unlock JOB", "Let any new version replace a job again"
		cmd.Long, cmd.Example = "Undoes `holdfast lock`.", "  holdfast unlock CheckpointExample"
	}
	cmd.RunE = a.DoJob(func(ctx context.Context, args []string) error {
		request := &holdfastv1.LockRequest{Job: args[0], RequestId: jobs.RequestID(), Unlock: unlock}
		var generation uint32
		err := a.WithCluster("asking for the job", func(c *connect.Cluster) error {
			answer, err := jobs.Call(ctx, c, func(ctx context.Context, s holdfastv1.JobServiceClient) (*holdfastv1.LockResponse, error) {
				return s.Lock(ctx, request)
			})
			generation = answer.GetGeneration()
			return err
		})
		if err != nil {
			return err
		}
		return a.Print(map[string]any{"job": args[0], "locked": !unlock, "generation": generation}, func(w io.Writer) error {
			what := fmt.Sprintf("is locked: a new version has to name generation %[1]d, which it replaces (`holdfast run --replaces %[1]d`, or HOLDFAST_REPLACES_GENERATION=%[1]d)", generation)
			if unlock {
				what = "takes any new version"
			}
			_, err := fmt.Fprintf(w, "%s %s\n", args[0], what)
			return err
		})
	})
	return cmd
}
