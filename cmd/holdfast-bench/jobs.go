package main

import (
	"context"
	"fmt"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"

	"github.com/holdfast-io/holdfast/cmd/holdfast-bench/internal/bench"
	"github.com/holdfast-io/holdfast/cmd/internal/render"
)

// jobsOperatorName is the command whose process is the operator of bench jobs.
const jobsOperatorName = "jobs-operator"

func (p *program) benchJobsCommand() *cobra.Command {
	f := bench.JobsConfig{Jobs: []int{10, 100, 500}}
	cmd := &cobra.Command{
		Use: "jobs", Short: "Many small jobs at a time", Args: cobra.NoArgs,
		Long: `Each job counts one record an interval on the memory backend, and takes a checkpoint an
interval. All jobs run in one process, each with connections of its own, and each number of
jobs has new nodes. Once they were measured some more jobs begin, one after the other. In the
end the counts of every job are compared with its positions.`,
		Example: "  holdfast bench jobs --jobs 10,100,500",
	}
	cmd.Flags().IntSliceVar(&f.Jobs, "jobs", f.Jobs, "numbers that run concurrently; each number is measured separately")
	cmd.Flags().DurationVar(&f.Interval, "interval", time.Second, "time between checkpoints, and between records of a job")
	cmd.Flags().DurationVar(&f.WarmUp, "warm-up", 35*time.Second, "time before each measurement: programs ask more often about their jobs in their first half minute")
	cmd.Flags().DurationVar(&f.Duration, "duration", 10*time.Second, "of a measurement")
	cmd.Flags().StringVar(&f.LeaderProfile, "leader-cpu-profile", "", "file for a CPU profile of the leader in the last measurement")
	cmd.RunE = p.Do(func(ctx context.Context, _ []string) (err error) {
		errs := []error{within("interval", f.Interval, 100*time.Millisecond, time.Minute), within("warm-up", f.WarmUp, time.Second, longestBench),
			within("duration", f.Duration, time.Second, longestBench)}
		for _, n := range f.Jobs {
			errs = append(errs, within("jobs", n, 1, 4000))
		}
		if err := firstError(errs...); err != nil {
			return err
		}
		if f.Operator, err = self(jobsOperatorName); err != nil {
			return err
		}
		return p.benched(func(cfg bench.Config) error {
			r, err := bench.Jobs(ctx, cfg, f)
			if err != nil {
				return err
			}
			return p.printJobs(r)
		})
	})
	return cmd
}

func (p *program) printJobs(r *bench.JobsReport) error {
	t := render.Table{Header: []string{"JOBS", "ALL WORK AFTER", "CHECKPOINT", "CHECKPOINTS/S", "ONE MORE JOB WORKS AFTER", "CORES OF THE NODES", "MOST STREAMS", "LARGEST NODE"}}
	for _, x := range r.Rows {
		t.Add(x.Jobs, fmt.Sprintf("%.0f ms", x.AllWork), fmt.Sprintf("%.0f ms", x.Checkpoint), fmt.Sprintf("%.0f", x.CheckpointsPerSecond),
			fmt.Sprintf("%.0f ms (%.0f to %.0f)", x.OneMore.Median, x.OneMore.Min, x.OneMore.Max), fmt.Sprintf("%.2f", x.Cores),
			fmt.Sprintf("%.0f %%", 100*x.MostStreams), humanize.IBytes(x.Resident))
	}
	return p.printBench(r.Machine, r, t, "", fmt.Sprintf("a record and a checkpoint of each job every %.0f ms, %d nodes; the checkpoint is the mean time from its trigger to its last acknowledgement, "+
		"the streams are those of the node with the most, relative to all; the counts of every job were compared with its positions", r.IntervalMs, r.Nodes))
}

// benchJobsOperatorCommand returns the operator process of `bench jobs`.
func (p *program) benchJobsOperatorCommand() *cobra.Command {
	var f bench.JobsOperatorConfig
	cmd := &cobra.Command{Use: jobsOperatorName, Hidden: true, Short: "The operator of bench jobs", Args: cobra.NoArgs}
	cmd.Flags().StringVar(&f.Job, "job", "", "begins the names of the jobs")
	cmd.Flags().IntVar(&f.Jobs, "jobs", 1, "number of jobs")
	cmd.Flags().DurationVar(&f.Interval, "interval", time.Second, "time between checkpoints, and between records of a job")
	cmd.Flags().DurationVar(&f.Quiet, "quiet", 0, "time in which no job begins")
	cmd.RunE = p.Do(func(ctx context.Context, _ []string) error { return bench.JobsOperator(ctx, f, p.Stdout) })
	return cmd
}
