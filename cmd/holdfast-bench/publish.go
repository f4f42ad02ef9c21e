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

func (p *program) benchPublishCommand() *cobra.Command {
	var f bench.PublishConfig
	cmd := &cobra.Command{
		Use: "publish", Short: "Output into Kafka: exactly-once beside a producer without guarantee", Args: cobra.NoArgs,
		Long: `A job reads a topic and writes each of its records to another one. By turns it has
the guarantee exactly-once, whose output the nodes publish, and none, whose output a
producer in the operator writes; each turn is a new job. Its time is from the first
record in the operator to the last one that a reader with isolation.level=read_committed
sees. Then the same job is fed at an even rate, with at-least-once, too, and the time from
the timestamp of each record to such a reader is reported. In each turn every record must
appear exactly once, or the measurement fails. Topics are made at --bootstrap-servers, and
removed again.`,
		Example: "  holdfast bench publish --bootstrap-servers localhost:9092",
	}
	cmd.Flags().StringSliceVar(&f.Servers, "bootstrap-servers", nil, "Kafka brokers, without TLS (needed)")
	cmd.Flags().DurationVar(&f.Interval, "interval", time.Second, "time between checkpoints")
	cmd.Flags().IntVar(&f.Records, "records", 1_000_000, "length of each round")
	cmd.Flags().IntVar(&f.Rounds, "rounds", 5, "measured rounds, after one warm-up round")
	cmd.Flags().IntVar(&f.Partitions, "partitions", 4, "of each topic")
	cmd.Flags().IntVar(&f.Rate, "rate", 1000, "records a second, where times are measured")
	cmd.Flags().DurationVar(&f.Duration, "duration", 20*time.Second, "how long times are measured; 0: not at all, 10 min at most")
	cmd.Flags().IntVar(&f.Exchanges, "exchanges", 0, "how often records move between two subtasks, in one more measurement of times; 0: none")
	cmd.RunE = p.Do(func(ctx context.Context, _ []string) error {
		if len(f.Servers) == 0 {
			return exit.Errorf(exit.Usage, "--bootstrap-servers is needed: give the addresses of Kafka, as in --bootstrap-servers localhost:9092")
		}
		err := firstError(within("interval", f.Interval, 10*time.Millisecond, time.Minute), within("records", f.Records, 1, 1_000_000_000),
			within("rounds", f.Rounds, 1, 1000), within("partitions", f.Partitions, 1, 1000),
			within("rate", f.Rate, 1, 1_000_000), within("duration", f.Duration, 0, longestBench), within("exchanges", f.Exchanges, 0, 10))
		if err != nil {
			return err
		}
		if f.Operator, err = self(operatorName); err != nil {
			return err
		}
		return p.benched(func(cfg bench.Config) error {
			r, err := bench.Publish(ctx, cfg, f)
			if err != nil {
				return err
			}
			return p.printPublish(r)
		})
	})
	return cmd
}

func (p *program) printPublish(r *bench.PublishReport) error {
	thousands := func(s bench.Spread) string {
		return fmt.Sprintf("%.0f k (%.0f to %.0f)", s.Median/1e3, s.Min/1e3, s.Max/1e3)
	}
	t := render.Table{Header: []string{"GUARANTEE", "RECORDS/S", "RECORDS/CORE-S", "CPU S/M OPERATOR", "CPU S/M NODES"}}
	for _, x := range r.Rows {
		t.Add(x.Guarantee, thousands(x.PerSecond), thousands(x.PerCoreSecond), spread(x.OperatorCPU), spread(x.NodeCPU))
	}
	after := []string{"",
		fmt.Sprintf("%d records of %d bytes a turn, %d partitions, checkpoints each %.0f ms; median of %d rounds (least to most), the broker's CPU time apart",
			r.Records, r.RecordBytes, r.Partitions, r.IntervalMs, r.Ratio.Rounds),
		fmt.Sprintf("exactly-once to none: %s of its records a second, %s of those a core-second", spread(r.Ratio), spread(r.CoreRatio)),
	}
	for _, l := range r.Latency {
		if l.Exchanges > 0 {
			l.Guarantee += fmt.Sprintf(" through %d exchanges", l.Exchanges)
		}
		after = append(after, fmt.Sprintf("seen by readers of committed records, %s, %d a second: p50 %.0f ms, p90 %.0f ms, p99 %.0f ms, most %.0f ms",
			l.Guarantee, l.Rate, l.Seen.P50, l.Seen.P90, l.Seen.P99, l.Seen.Max))
	}
	return p.printBench(r.Machine, r, t, after...)
}
