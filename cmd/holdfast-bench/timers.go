package main

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/holdfast-io/holdfast/cmd/holdfast-bench/internal/bench"
	"github.com/holdfast-io/holdfast/cmd/internal/render"
)

func (p *program) benchTimersCommand() *cobra.Command {
	var f bench.TimersConfig
	cmd := &cobra.Command{
		Use: "timers", Short: "Let many timers fire that are due at the same time", Args: cobra.NoArgs,
		Long: `A job sets a timer for each of its keys. When its input is at its end all of them are due:
the time is from the last record until the last timer has fired. That each fired once is checked.`,
		Example: "  holdfast bench timers --timers 1000000 --backends rocksdb",
	}
	cmd.Flags().IntVar(&f.Timers, "timers", 1_000_000, "number of timers that are due at the same time")
	cmd.Flags().IntVar(&f.Rounds, "rounds", 3, "turns of each backend")
	cmd.Flags().StringSliceVar(&f.Backends, "backends", []string{"filesystem"}, "state backends to measure: filesystem, rocksdb, memory")
	cmd.Flags().DurationVar(&f.Interval, "interval", time.Second, "time between checkpoints")
	cmd.Flags().StringVar(&f.Profiles.CPU, "cpu-profile", "", "file for a CPU profile of the operator while they fire, of the first backend")
	cmd.Flags().StringVar(&f.Profiles.Node, "node-cpu-profile", "", "file for a CPU profile of the node that took most, of the first 3 s")
	cmd.RunE = p.Do(func(ctx context.Context, _ []string) error {
		err := firstError(within("timers", f.Timers, 1000, 100_000_000), within("rounds", f.Rounds, 1, 1000), within("interval", f.Interval, 10*time.Millisecond, time.Hour),
			among("backends", f.Backends, []string{"filesystem", "rocksdb", "memory"}))
		if err != nil {
			return err
		}
		if f.Operator, err = operatorCommand(); err != nil {
			return err
		}
		return p.benched(true, func(cfg bench.Config) error {
			r, err := bench.Timers(ctx, cfg, f)
			if err != nil {
				return err
			}
			t := render.Table{Header: []string{"BACKEND", "ALL HAVE FIRED AFTER", "CORE-SECONDS"}}
			for _, x := range r.Rows {
				t.Add(x.Backend, fmt.Sprintf("%.0f ms (%.0f to %.0f)", x.Ms.Median, x.Ms.Min, x.Ms.Max), spread(x.CPUSeconds))
			}
			return p.printBench(r.Machine, r, t, "", fmt.Sprintf("%d timers due at the same time; median of %d rounds (least to most)", r.Timers, f.Rounds))
		})
	})
	return cmd
}
