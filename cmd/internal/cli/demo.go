package cli

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/holdfast-io/holdfast/cmd/internal/cli/core"
	"github.com/holdfast-io/holdfast/cmd/internal/connect"
	"github.com/holdfast-io/holdfast/cmd/internal/demo"
	"github.com/holdfast-io/holdfast/cmd/internal/democheck"
	"github.com/holdfast-io/holdfast/cmd/internal/drill"
	"github.com/holdfast-io/holdfast/cmd/internal/exit"
	"github.com/holdfast-io/holdfast/cmd/internal/render"
)

func (a *app) demoCommand() *cobra.Command {
	cfg := demo.Config{}
	cmd := &cobra.Command{
		Use: "demo [flags]", GroupID: core.GroupStart, Short: "Watch a job count correctly while its processes are killed", Args: core.Exactly(),
		Long: `Starts an embedded Kafka broker, three nodes and a job that counts words; kills
the leader twice, the operator process and the node that hosts it, each with
SIGKILL and under traffic; then lets a separate process read the topic again and
compare it with the state and with what was printed. Takes less than 90 seconds
and leaves nothing behind. If the output is not a terminal, its last line is the result as
JSON. The exit code is 1 if a count is wrong or a process did not recover.`,
		Example: "  holdfast demo\n  holdfast demo --keep --records-per-second 50\n  holdfast demo views",
	}
	cmd.Flags().BoolVar(&cfg.Keep, "keep", false, "keep the demo running until Ctrl-C, and print commands to try")
	cmd.Flags().Float64Var(&cfg.RecordsPerSecond, "records-per-second", 200, "rate of the traffic")
	cmd.Flags().StringVar(&cfg.Dir, "dir", "", "empty directory for data and logs, which stay (default: a temporary one)")
	cmd.AddCommand(a.demoViewsCommand(), a.demoKafkaCommand(), a.demoWriteCommand(), a.demoReadCommand())
	cmd.RunE = a.Do(func(ctx context.Context, _ []string) error {
		if cfg.RecordsPerSecond < 1 || cfg.RecordsPerSecond > 10000 {
			return exit.Errorf(exit.Usage, "--records-per-second must be from 1 to 10000, got %g", cfg.RecordsPerSecond)
		}
		return a.demo(ctx, cfg)
	})
	return cmd
}

func (a *app) demo(ctx context.Context, cfg demo.Config) error {
	cfg.User, cfg.Host = core.UserName(), core.HostName()
	cfg.Timeline = a.timeline()
	cfg.Verdict = func(r demo.Result) { a.demoVerdict(r) }
	return demoError(demo.Run(ctx, cfg))
}

func (a *app) demoViewsCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "views", Short: "Watch a PostgreSQL view stay correct while nodes are killed", Args: core.Exactly(),
		Long: `Starts a temporary PostgreSQL server and three nodes, and creates a view of two
tables. While the tables change, it kills the node that maintains the view and
then the leader, each with SIGKILL. In the end it compares the view with
PostgreSQL's answer to the query. The exit code is 1 if they differ.

PostgreSQL 13 or newer must be installed; your own databases are not touched.
The demo leaves nothing behind, except the nodes' data and the logs if it fails.
If the output is not a terminal, its last line is the result as JSON.`,
		Example: "  holdfast demo views\n  holdfast demo views --postgres-bin /usr/lib/postgresql/17/bin",
	}
	bin := cmd.Flags().String("postgres-bin", "", "`directory` with initdb and postgres (default: the installed ones)")
	cmd.RunE = a.Do(func(ctx context.Context, _ []string) error {
		result, err := demo.RunViews(ctx, a.timeline(), *bin)
		a.demoVerdict(result)
		return demoError(err)
	})
	return cmd
}

func (a *app) timeline() *drill.Timeline {
	return &drill.Timeline{Out: a.Stdout, Style: a.Style, JSON: a.Format == render.FormatJSON}
}

// demoVerdict prints the result as JSON, unless a person is reading.
func (a *app) demoVerdict(result any) {
	if !render.IsTerminal(a.Stdout) || a.Format == render.FormatJSON {
		_ = render.JSONLine(a.Stdout, result) // nobody is reading a closed stdout
	}
}

func demoError(err error) error {
	if err == nil || errors.Is(err, context.Canceled) {
		return err
	}
	return exit.Errorf(exit.Failure, "the demo failed: %w", err)
}

// demoOperatorCommand returns the command that the demo's worker processes run. The demo starts and kills these processes.
func (a *app) demoOperatorCommand() *cobra.Command {
	cmd := &cobra.Command{Use: demo.OperatorCommand, Hidden: true, Short: "Count the words of the demo", Args: core.Exactly()}
	brokers := cmd.Flags().StringSlice("bootstrap-servers", nil, "Kafka brokers")
	cmd.RunE = a.Do(func(ctx context.Context, _ []string) error { return demo.Count(ctx, *brokers) })
	return cmd
}

func (a *app) demoCheckCommand() *cobra.Command {
	cfg := democheck.Config{}
	cmd := &cobra.Command{Use: "demo-check", Hidden: true, Short: "Check the results of a run of the demo", Args: core.Exactly()}
	flags := cmd.Flags()
	flags.StringSliceVar(&cfg.BootstrapServers, "bootstrap-servers", nil, "Kafka brokers")
	flags.StringVar(&cfg.Topic, "topic", "", "the topic that was counted")
	flags.StringVar(&cfg.Job, "job", "", "the job that counted")
	flags.StringVar(&cfg.UID, "uid", "", "uid of the operator with the counts")
	flags.StringVar(&cfg.State, "state", "", "name of the state with the counts")
	flags.StringVar(&cfg.OutputDir, "output-dir", "", "directory of the .out files")
	flags.IntVar(&cfg.Replicas, "replicas", 3, "replicas that must be equal")
	cmd.RunE = a.Do(func(ctx context.Context, _ []string) error {
		for name, value := range map[string]string{"topic": cfg.Topic, "job": cfg.Job, "uid": cfg.UID, "state": cfg.State, "output-dir": cfg.OutputDir} {
			if value == "" {
				return exit.Errorf(exit.Usage, "--%s is needed", name)
			}
		}
		return a.demoCheck(ctx, cfg)
	})
	return cmd
}

func (a *app) demoCheck(ctx context.Context, cfg democheck.Config) error {
	var report *democheck.Report
	err := a.WithCluster("checking", func(c *connect.Cluster) (err error) {
		report, err = democheck.Run(ctx, cfg, c)
		return err
	})
	if err != nil {
		return err
	}
	err = a.Print(report, func(w io.Writer) error {
		for _, p := range report.Problems {
			fmt.Fprintln(w, p)
		}
		_, err := fmt.Fprintf(w, "%d records, %d lost, %d counted twice\n", report.Records, report.Lost, report.DoubleCounted)
		return err
	})
	if err == nil && !report.OK {
		return exit.Errorf(exit.Failure, "the results of the run are wrong")
	}
	return err
}
