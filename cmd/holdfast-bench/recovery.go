package main

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/holdfast-io/holdfast/cmd/holdfast-bench/internal/bench"
	"github.com/holdfast-io/holdfast/cmd/internal/exit"
	"github.com/holdfast-io/holdfast/cmd/internal/render"
)

func (p *program) benchRecoveryCommand() *cobra.Command {
	var f bench.RecoveryConfig
	cmd := &cobra.Command{
		Use: "recovery", Short: "Kill the operator of a job, and leaders, and measure what the job sees of it", Args: cobra.NoArgs,
		Long: `A job on the filesystem backend counts a topic by key, which is written to at an even rate.
First its operator is killed with SIGKILL and started again at once, as holdfast run does;
the time is from the kill to the first record that the new process has processed. Then
leaders are killed, which are other nodes than the one that has the state and the operator's
connection: the records of the second after the kill are compared with those of the seconds
before. In the end every count is compared with what was written.`,
		Example: "  holdfast bench recovery --bootstrap-servers localhost:9092 --kills 10",
	}
	cmd.Flags().StringSliceVar(&f.Servers, "bootstrap-servers", nil, "Kafka brokers, without TLS (needed)")
	cmd.Flags().IntVar(&f.Keys, "keys", 1_000_000, "keys in the state before the first kill")
	cmd.Flags().IntVar(&f.Rate, "rate", 10_000, "records a second")
	cmd.Flags().IntVar(&f.Kills, "kills", 5, "how often to kill the operator, and how often to kill the leader")
	cmd.Flags().IntVar(&f.Parallelism, "parallelism", 1, "subtasks that read, and subtasks that count; above 1, all of them restart together")
	cmd.Flags().DurationVar(&f.Interval, "interval", time.Second, "time between checkpoints")
	cmd.RunE = p.Do(func(ctx context.Context, _ []string) error {
		if len(f.Servers) == 0 {
			return exit.Errorf(exit.Usage, "--bootstrap-servers is needed: give the addresses of Kafka, as in --bootstrap-servers localhost:9092")
		}
		err := firstError(within("keys", f.Keys, 1, 10_000_000), within("rate", f.Rate, 100, 1_000_000), within("kills", f.Kills, 1, 1000),
			within("parallelism", f.Parallelism, 1, 4), within("interval", f.Interval, 10*time.Millisecond, time.Minute))
		if err != nil {
			return err
		}
		if f.Operator, err = self(operatorName); err != nil {
			return err
		}
		return p.benched(func(cfg bench.Config) error {
			r, err := bench.Recovery(ctx, cfg, f)
			if err != nil {
				return err
			}
			t := render.Table{Header: []string{"KILLED", "WHAT", "MEDIAN", "LEAST", "MOST"}}
			add := func(killed, what, format string, s bench.Spread) {
				t.Add(killed, what, fmt.Sprintf(format, s.Median), fmt.Sprintf(format, s.Min), fmt.Sprintf(format, s.Max))
			}
			add("operator", "until the next one has processed a record", "%.0f ms", r.FirstRecord)
			add("leader", "records of the next second by those before", "%.2f", r.Ratio)
			add("leader", "longest time without a record in it", "%.0f ms", r.Pause)
			return p.printBench(r.Machine, r, t, "", fmt.Sprintf("%d kills of each, %d keys, %d records a second, checkpoints each %.0f ms, %d nodes; the counts of %d records were compared",
				r.FirstRecord.Rounds, r.Keys, r.Rate, r.IntervalMs, r.Nodes, r.Counted))
		})
	})
	return cmd
}
