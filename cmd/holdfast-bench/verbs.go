package main

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/holdfast-io/holdfast/cmd/holdfast-bench/internal/bench"
	"github.com/holdfast-io/holdfast/cmd/internal/connect"
	"github.com/holdfast-io/holdfast/cmd/internal/contexts"
	"github.com/holdfast-io/holdfast/cmd/internal/exit"
	"github.com/holdfast-io/holdfast/cmd/internal/procs"
	"github.com/holdfast-io/holdfast/cmd/internal/render"
	"github.com/holdfast-io/holdfast/internal/bytesize"
	"github.com/holdfast-io/holdfast/internal/machine"
)

// longestBench bounds the duration flags: a slip of the keyboard should not
// occupy a machine for a day.
const longestBench = 10 * time.Minute

// benched runs a measurement with its progress on stderr.
func (p *program) benched(own bool, run func(bench.Config) error) error {
	progress := render.StartProgress(p.Stderr, "measuring")
	cfg := bench.Config{Patience: p.Patience, Note: progress.Set}
	if p.Addresses != "" {
		if own {
			progress.Stop()
			return exit.Errorf(exit.Usage, "this measurement needs nodes of its own; leave --address out")
		}
		addresses, err := connect.Split(p.Addresses)
		if err == nil {
			cfg.TLS = p.TLSFlags.Settings(contexts.Context{})
			cfg.Client, err = cfg.TLS.Open()
		}
		if err != nil {
			progress.Stop()
			return err
		}
		cfg.Addresses = addresses
	}
	var err error
	if len(cfg.Addresses) == 0 {
		cfg.Binary, err = procs.Find("holdfastd", "HOLDFASTD")
	}
	if err == nil {
		err = run(cfg)
	}
	progress.Stop()
	return err
}

// within refuses values outside of bounds.
func within[T int | int64 | time.Duration](flag string, v, least, most T) error {
	if v < least || v > most {
		return exit.Errorf(exit.Usage, "--%s must be from %v to %v, got %v", flag, least, most, v)
	}
	return nil
}

func firstError(errs ...error) error {
	for _, err := range errs {
		if err != nil {
			return err
		}
	}
	return nil
}

// printBench prints a report: the machine, then the table.
func (p *program) printBench(m machine.Description, report any, t render.Table, after ...string) error {
	return p.Print(report, func(w io.Writer) error {
		fmt.Fprintf(w, "machine: %s\n\n", m)
		if err := p.Table(w, t); err != nil {
			return err
		}
		for _, line := range after {
			fmt.Fprintln(w, line)
		}
		return nil
	})
}

// distributionHeader goes before Distribution.Cells.
func distributionHeader(first ...string) []string {
	return append(first, "COUNT", "MIN", "P50", "P90", "P99", "MAX")
}

func (p *program) benchStateCommand() *cobra.Command {
	var f bench.StateConfig
	cmd := &cobra.Command{
		Use: "state", Short: "Read, change and write batches of keys, one batch at a time", Args: cobra.NoArgs,
		Example: "  holdfast bench state --batch 1000",
	}
	cmd.Flags().IntVar(&f.Keys, "keys", 100_000, "number of keys")
	cmd.Flags().IntVar(&f.Batch, "batch", 1000, "keys of a batch, 1 to 5000")
	cmd.Flags().DurationVar(&f.Duration, "duration", 10*time.Second, "length of the measurement, at most 10 min: half on the leader, half on another node")
	cmd.RunE = p.Do(func(ctx context.Context, _ []string) error {
		if err := firstError(within("keys", f.Keys, f.Batch, 1_000_000), within("batch", f.Batch, 1, 5000), within("duration", f.Duration, time.Second, longestBench)); err != nil {
			return err
		}
		return p.benched(false, func(cfg bench.Config) error {
			r, err := bench.State(ctx, cfg, f)
			if err != nil {
				return err
			}
			t := render.Table{Header: distributionHeader("NODE", "WHAT")}
			for _, x := range []struct {
				name string
				t    bench.StateTimes
			}{{"leader", r.Leader}, {"another", r.Other}} {
				t.Add(append([]any{x.name, "Get"}, x.t.Get.Cells()...)...)
				t.Add(append([]any{x.name, "Flush"}, x.t.Flush.Cells()...)...)
			}
			return p.printBench(r.Machine, r, t, "", fmt.Sprintf("read and written: %.0f keys a second on the leader, %.0f on another node, in batches of %d", r.Leader.Rate, r.Other.Rate, r.Batch))
		})
	})
	return cmd
}

func (p *program) benchFlushCommand() *cobra.Command {
	var f bench.FlushConfig
	cmd := &cobra.Command{
		Use: "flush", Short: "Latency of a flush, and a steady stream of updates", Args: cobra.NoArgs,
		Long: `First one flush at a time, from its send to its ack, on the leader and on another
node; then updates on schedule through another node than the leader, whatever is
acknowledged: a queue that grows shows in the flushes in flight and in the second
half.`,
		Example: "  holdfast bench flush --count 500",
	}
	cmd.Flags().IntVar(&f.Count, "count", 300, "flushes one at a time, on each of two nodes")
	cmd.Flags().IntVar(&f.Changes, "changes", 256, "changes of such a flush, 1 to 5000")
	cmd.Flags().IntVar(&f.Rate, "rate", 100_000, "updates a second of the stream, by thousands; 0 leaves it out")
	cmd.Flags().DurationVar(&f.Duration, "duration", 10*time.Second, "length of the steady stream, at most 10 min")
	cmd.RunE = p.Do(func(ctx context.Context, _ []string) error {
		if err := firstError(within("count", f.Count, 1, 100_000), within("changes", f.Changes, 1, 5000), within("rate", f.Rate, 0, 10_000_000),
			within("duration", f.Duration, time.Second, longestBench)); err != nil {
			return err
		}
		if f.Rate%1000 != 0 {
			return exit.Errorf(exit.Usage, "--rate must be a multiple of 1000, the number of changes in one flush")
		}
		return p.benched(false, func(cfg bench.Config) error {
			r, err := bench.Flush(ctx, cfg, f)
			if err != nil {
				return err
			}
			t := render.Table{Header: distributionHeader("NODE", "CHANGES")}
			t.Add(append([]any{"leader", r.Changes}, r.Leader.Cells()...)...)
			t.Add(append([]any{"another", r.Changes}, r.Other.Cells()...)...)
			after := ""
			if u := r.Updates; u != nil {
				t.Add(append([]any{"another, first half", 1000}, u.FirstHalf.Cells()...)...)
				t.Add(append([]any{"another, second half", 1000}, u.SecondHalf.Cells()...)...)
				after = fmt.Sprintf("\n%.0f of %d updates a second, at most %d flushes in flight", u.Rate, u.Wanted, u.MostInFlight)
			}
			return p.printBench(r.Machine, r, t, after)
		})
	})
	return cmd
}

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
		return p.benched(true, func(cfg bench.Config) error {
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

func (p *program) benchMemoryCommand() *cobra.Command {
	var f bench.MemoryConfig
	cmd := &cobra.Command{
		Use: "memory", Short: "Memory of nodes whose one job has no records", Args: cobra.NoArgs,
		Long: `Resident memory is what counts against a limit. Of it, memory of files is that of
the program and of the log, which the kernel takes back when it needs room.`,
		Example: "  holdfast bench memory --duration 1m",
	}
	cmd.Flags().DurationVar(&f.Duration, "duration", 30*time.Second, "how long the job runs; 10 min at most")
	cmd.Flags().DurationVar(&f.Interval, "interval", time.Second, "time between checkpoints")
	cmd.RunE = p.Do(func(ctx context.Context, _ []string) error {
		if err := firstError(within("duration", f.Duration, time.Second, longestBench), within("interval", f.Interval, 10*time.Millisecond, time.Minute)); err != nil {
			return err
		}
		return p.benched(true, func(cfg bench.Config) error {
			r, err := bench.MemoryOfEmptyJob(ctx, cfg, f)
			if err != nil {
				return err
			}
			t := render.Table{Header: []string{"NODE", "LEADS", "RESIDENT", "PEAK", "ANONYMOUS", "FILES"}}
			for _, n := range r.Nodes {
				t.Add(n.Name, n.Leader, bytesize.Format(n.Resident), bytesize.Format(n.Peak), bytesize.Format(n.Anonymous), bytesize.Format(n.File))
			}
			return p.printBench(r.Machine, r, t, fmt.Sprintf("\n%d checkpoints of an empty job in %.0f s", r.Checkpoints, r.Seconds))
		})
	})
	return cmd
}

func (p *program) benchCheckpointsCommand() *cobra.Command {
	var f bench.CheckpointsConfig
	cmd := &cobra.Command{
		Use: "checkpoints", Short: "What many checkpoints in a row leave behind", Args: cobra.NoArgs,
		Long: `Takes checkpoints, of each job one as soon as the one before is complete, and reports the
sizes of the log, of the snapshots, of the coordinator's records, of the keyed state with the
versions that checkpoints keep, of the data directory and of the processes: the largest of the
three nodes. Each is compared with its bound, and in a run of minutes the fourth quarter with
the third; one that rises is an error. Without --fsync the nodes do not wait for the disk, so
that 100,000 take minutes.`,
		Example: "  holdfast bench checkpoints --checkpoints 100000",
	}
	cmd.Flags().IntVar(&f.Checkpoints, "checkpoints", 2000, "number of checkpoints, 1 to 10,000,000")
	cmd.Flags().IntVar(&f.Jobs, "jobs", 1, "number of jobs that share the checkpoints, 1 to 64")
	cmd.Flags().IntVar(&f.Rows, "rows", 20, "rows of the curve")
	cmd.Flags().BoolVar(&f.Fsync, "fsync", false, "wait for the disk, as nodes do")
	cmd.RunE = p.Do(func(ctx context.Context, _ []string) error {
		if err := firstError(within("checkpoints", f.Checkpoints, 1, 10_000_000), within("jobs", f.Jobs, 1, 64), within("rows", f.Rows, 1, 1000)); err != nil {
			return err
		}
		return p.benched(true, func(cfg bench.Config) error {
			r, err := bench.Checkpoints(ctx, cfg, f)
			if err != nil {
				return err
			}
			if err := p.printCheckpoints(r); err != nil {
				return err
			}
			return r.Verdict()
		})
	})
	return cmd
}

// printCheckpoints prints the curve, and below it the bounds.
func (p *program) printCheckpoints(r *bench.CheckpointsReport) error {
	curve := render.Table{Header: []string{"CHECKPOINTS", "SECONDS", "LOG INDEX", "RAFT.DB", "SNAPSHOTS", "", "RECORDS", "VERSIONS", "STATE", "DIRECTORY",
		"RESIDENT", "ANONYMOUS", "FILES", "PEAK"}}
	for _, x := range r.Curve {
		curve.Add(x.Checkpoints, fmt.Sprintf("%.0f", x.Seconds), x.LogIndex, bytesize.Format(x.LogBytes), x.SnapshotFiles, bytesize.Format(x.SnapshotBytes),
			bytesize.Format(x.RecordBytes), x.Versions, bytesize.Format(x.StateBytes), bytesize.Format(x.DirectoryBytes),
			bytesize.Format(x.Resident), bytesize.Format(x.Anonymous), bytesize.Format(x.File), bytesize.Format(x.Peak))
	}
	bounds := render.Table{Header: []string{"CURVE", "MOST", "BOUND", "3RD QUARTER", "4TH QUARTER", "WHERE THE BOUND COMES FROM"}}
	for _, b := range r.Bounds {
		size := func(n uint64) any { return bytesize.Format(n) }
		if b.Number {
			size = func(n uint64) any { return n }
		}
		bounds.Add(b.Curve, size(b.Most), size(b.Bound), size(b.Third), size(b.Fourth), b.Why)
	}
	return p.Print(r, func(w io.Writer) error {
		fmt.Fprintf(w, "machine: %s\n\n", r.Machine)
		if err := p.Table(w, curve); err != nil {
			return err
		}
		fmt.Fprintln(w)
		if err := p.Table(w, bounds); err != nil {
			return err
		}
		level := "every curve is compared with its bound; the run was too short to tell whether they are level"
		if r.Level {
			level = "every curve is compared with its bound, and its fourth quarter with its third"
		}
		fmt.Fprintf(w, "\n%.0f checkpoints a second; %s\n", r.PerSecond, level)
		return nil
	})
}
