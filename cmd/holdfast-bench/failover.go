package main

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/holdfast-io/holdfast/cmd/holdfast-bench/internal/bench"
	"github.com/holdfast-io/holdfast/cmd/internal/render"
)

func (p *program) benchFailoverCommand() *cobra.Command {
	var f bench.FailoverConfig
	cmd := &cobra.Command{
		Use: "failover", Short: "Kill leaders and measure the time to the next commit", Args: cobra.NoArgs,
		Long: `Kills leader after leader with SIGKILL while another node has a stream of flushes,
and reports how long it took until a flush that was sent after the kill was durable.`,
		Example: "  holdfast bench failover --kills 30",
	}
	cmd.Flags().IntVar(&f.Kills, "kills", 10, "leaders to kill, 1 to 1000")
	cmd.RunE = p.Do(func(ctx context.Context, _ []string) error {
		if err := within("kills", f.Kills, 1, 1000); err != nil {
			return err
		}
		return p.benched(func(cfg bench.Config) error {
			r, err := bench.Failover(ctx, cfg, f)
			if err != nil {
				return err
			}
			t := render.Table{Header: distributionHeader("WHAT")}
			t.Add(append([]any{"leader killed to first new commit"}, r.Gap.Cells()...)...)
			return p.printBench(r.Machine, r, t)
		})
	})
	return cmd
}
