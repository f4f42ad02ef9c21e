package main

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/holdfast-io/holdfast/cmd/holdfast-bench/internal/bench"
	"github.com/holdfast-io/holdfast/cmd/internal/exit"
	"github.com/holdfast-io/holdfast/cmd/internal/render"
	"github.com/holdfast-io/holdfast/internal/bytesize"
)

func (p *program) benchSlowCommand() *cobra.Command {
	var f bench.SlowConfig
	cmd := &cobra.Command{
		Use: "slow", Short: "Take a checkpoint and a savepoint while records wait before a slow function", Args: cobra.NoArgs,
		Long: `A function takes a while for each record of a topic that was written before: two subtasks
with keyed state, two without, two that take batches, and one without and one that takes
batches in the chain of the source.
HOLDFAST_BENCH_OPERATOR names a program to run in place of this one's operator.`,
		Example: "  holdfast bench slow --bootstrap-servers localhost:9092 --functions stateful",
	}
	cmd.Flags().StringSliceVar(&f.Servers, "bootstrap-servers", nil, "Kafka brokers, without TLS (needed)")
	cmd.Flags().StringSliceVar(&f.Functions, "functions", bench.SlowFunctions(), "functions to measure, one after the other")
	cmd.Flags().DurationVar(&f.Takes, "takes", 100*time.Millisecond, "time that the function takes for a record")
	cmd.Flags().IntVar(&f.Waiting, "waiting", 10_000, "records before the function")
	cmd.Flags().DurationVar(&f.Give, "give", 30*time.Second, "longest time of a checkpoint, and of a savepoint")
	cmd.RunE = p.Do(func(ctx context.Context, _ []string) error {
		if len(f.Servers) == 0 {
			return exit.Errorf(exit.Usage, "--bootstrap-servers is needed: give the addresses of Kafka, as in --bootstrap-servers localhost:9092")
		}
		err := firstError(among("functions", f.Functions, bench.SlowFunctions()), within("takes", f.Takes, time.Millisecond, time.Minute),
			within("waiting", f.Waiting, 100, 10_000_000), within("give", f.Give, time.Second, longestBench))
		if err != nil {
			return err
		}
		if f.Operator, err = operatorCommand(); err != nil {
			return err
		}
		return p.benched(true, func(cfg bench.Config) error {
			r, err := bench.Slow(ctx, cfg, f)
			if err != nil {
				return err
			}
			took := func(ms float64) string {
				if ms == 0 {
					return "more than " + f.Give.String()
				}
				return fmt.Sprintf("%.0f ms", ms)
			}
			t := render.Table{Header: []string{"FUNCTION", "CHECKPOINT", "SAVEPOINT", "MEMORY OF A NODE"}}
			for _, x := range r.Rows {
				t.Add(x.Function, took(x.CheckpointMs), took(x.SavepointMs), "+"+strings.TrimSpace(bytesize.Format(x.NodeBytes)))
			}
			return p.printBench(r.Machine, r, t, "", fmt.Sprintf("%s a record, %d records before the function", f.Takes, f.Waiting))
		})
	})
	return cmd
}
