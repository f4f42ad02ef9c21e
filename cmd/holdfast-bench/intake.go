package main

import (
	"context"
	"fmt"
	"runtime/debug"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/holdfast-io/holdfast/cmd/holdfast-bench/internal/bench"
	"github.com/holdfast-io/holdfast/cmd/internal/exit"
	"github.com/holdfast-io/holdfast/cmd/internal/render"
)

func (p *program) benchIntakeCommand() *cobra.Command {
	var f bench.IntakeConfig
	cmd := &cobra.Command{
		Use: "intake", Short: "Reading Kafka: the engine columnar beside librdkafka and franz-go", Args: cobra.NoArgs,
		Long: `A topic of small records is read to its end, by turns with each engine of the Go
client's source and with the consumer of franz-go, whose records are used again. Each turn
is a process that does nothing else, and all must have read the same. Topics are made at
--bootstrap-servers, and removed again.`,
		Example: "  holdfast bench intake --bootstrap-servers localhost:9092 --codecs none,zstd",
	}
	cmd.Flags().StringSliceVar(&f.Servers, "bootstrap-servers", nil, "Kafka brokers, without TLS (needed)")
	cmd.Flags().IntVar(&f.Records, "records", 5_000_000, "of a topic")
	cmd.Flags().IntVar(&f.Rounds, "rounds", 5, "measured rounds of each reader, after one warm-up round")
	cmd.Flags().IntVar(&f.Partitions, "partitions", 4, "of each topic")
	cmd.Flags().StringSliceVar(&f.Codecs, "codecs", []string{"none", "lz4", "zstd"}, "compressions, each with a topic: "+strings.Join(bench.IntakeCodecs(), ", "))
	cmd.RunE = p.Do(func(ctx context.Context, _ []string) error {
		if len(f.Servers) == 0 {
			return exit.Errorf(exit.Usage, "--bootstrap-servers is needed: give the addresses of Kafka, as in --bootstrap-servers localhost:9092")
		}
		for _, c := range f.Codecs {
			if !slices.Contains(bench.IntakeCodecs(), c) {
				return exit.Errorf(exit.Usage, "--codecs got %q, but takes only %s", c, strings.Join(bench.IntakeCodecs(), ", "))
			}
		}
		err := firstError(within("records", f.Records, 1000, 1_000_000_000), within("rounds", f.Rounds, 1, 1000), within("partitions", f.Partitions, 1, 1000))
		if err != nil {
			return err
		}
		if f.Operator, err = self(operatorName); err != nil {
			return err
		}
		if len(f.Operator) > 1 && !hasLibrdkafka() {
			return exit.Errorf(exit.Failure, "one of the readers is librdkafka, which this build does not have; `scripts/bench-kafka.sh intake` builds one that does")
		}
		return p.benched(func(cfg bench.Config) error {
			r, err := bench.Intake(ctx, cfg, f)
			if err != nil {
				return err
			}
			return p.printIntake(r)
		})
	})
	return cmd
}

// hasLibrdkafka says whether this program was built with that engine: see scripts/with-librdkafka.sh.
func hasLibrdkafka() bool {
	info, ok := debug.ReadBuildInfo()
	return ok && slices.ContainsFunc(info.Deps, func(m *debug.Module) bool { return strings.HasSuffix(m.Path, "/clients/go/kafka/librdkafka") })
}

func (p *program) printIntake(r *bench.IntakeReport) error {
	millions := func(s bench.Spread) string {
		return fmt.Sprintf("%.1f M (%.1f to %.1f)", s.Median/1e6, s.Min/1e6, s.Max/1e6)
	}
	t := render.Table{Header: []string{"COMPRESSION", "READER", "RECORDS/CORE-S", "RECORDS/S", "COLUMNAR IS"}}
	for _, x := range r.Rows {
		t.Add(x.Codec, x.Reader, millions(x.PerCoreSecond), millions(x.PerSecond), spread(x.Ratio)+" x")
	}
	return p.printBench(r.Machine, r, t, "", fmt.Sprintf(
		"%d records of %d bytes in batches of %d bytes, %d partitions; median of %d rounds (least to most), the CPU time of the reading process",
		r.Records, r.RecordBytes, r.BatchBytes, r.Partitions, r.Rows[0].Ratio.Rounds))
}
