package main

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"

	"github.com/holdfast-io/holdfast/cmd/holdfast-bench/internal/bench"
	"github.com/holdfast-io/holdfast/cmd/internal/exit"
	"github.com/holdfast-io/holdfast/cmd/internal/render"
)

// countFlags are those of bench count.
type countFlags struct {
	keys   []string
	topic  bench.TopicConfig
	copyMB int
}

func (p *program) benchCountCommand() *cobra.Command {
	f := &countFlags{}
	cmd := &cobra.Command{
		Use: "count", Short: "Count records by key, with checkpoints", Args: cobra.NoArgs,
		Long: `The command writes a topic of small records and has several variants
(peers) count them by key in turn: a job with checkpoints, on each backend; a job with a batch
function; a plain loop over a Go map, without nodes or checkpoints; and the job without
checkpoints. The peers chained and exchange emit each record with its count, at parallelism 1
and 2. The peer minutes counts in event-time windows of a minute, and hours in windows of an
hour that slide by a minute. The peer simple is the job in the simple mode. --other adds a
system of your own, and --client the same job in another language. With several values of
--interval, the job runs with each and is compared with its run at the longest. Each turn is a
separate process. The first half of the records is a warm-up. For the second half, the CPU
time of the operator and the nodes is measured, without the broker's. Then every count is
compared with what was written. Profiles cover the same period, for the first peer.`,
		Example: `  holdfast bench count --bootstrap-servers localhost:9092 --keys 100000,zipf:100000
  holdfast bench count --bootstrap-servers localhost:9092 --peers job --interval 100ms,1s,1h
  holdfast bench count --bootstrap-servers localhost:9092 --peers chained,exchange --other flink=./flink.sh
  holdfast bench count --bootstrap-servers localhost:9092 --peers job,minutes,hours
  holdfast bench count --bootstrap-servers localhost:9092 --peers job --rounds 1 --cpu-profile count.pprof`,
	}
	flags := cmd.Flags()
	flags.SortFlags = false
	flags.StringSliceVar(&f.keys, "keys", []string{"100000"}, "numbers of keys, or zipf:NUMBER; each has a topic")
	flags.DurationSliceVar(&f.topic.Intervals, "interval", []time.Duration{time.Second}, "times between checkpoints; 1h is as good as none")
	t := &f.topic
	flags.StringSliceVar(&t.Servers, "bootstrap-servers", nil, "Kafka brokers, without TLS")
	flags.IntVar(&t.Records, "records", 10_000_000, "records in each topic; the first half is the warm-up")
	flags.IntVar(&t.Rounds, "rounds", 3, "turns of each peer")
	flags.IntVar(&t.Partitions, "partitions", 4, "of each topic")
	flags.StringVar(&t.Codec, "codec", "none", "compression of the topic: "+strings.Join(bench.IntakeCodecs(), ", "))
	flags.BoolVar(&t.KeepTopics, "keep-topics", false, "leave the topics there, and count those of an earlier measurement again")
	flags.StringSliceVar(&t.Peers, "peers", bench.TopicPeers(), "the variants to compare, from "+strings.Join(bench.OptionalPeers(), ", ")+", too")
	flags.StringToStringVar(&t.Others, "other", nil, "NAME=COMMAND of another system that takes turns; it gets the operator's flags and says what the loop says, or with a name that ends in -minutes or -hours what that peer says")
	flags.StringToStringVar(&t.Clients, "client", nil, "NAME=COMMAND of the test operator of a client, which takes turns; then only the peers that --peers names do, too")
	flags.StringSliceVar(&t.Backends, "backends", []string{"filesystem"}, "state backends to measure: filesystem, rocksdb, memory")
	flags.IntVar(&f.copyMB, "working-copy-mb", 0, "MiB of state that the operator keeps; 0 is the client's default")
	flags.StringVar(&t.Profiles.CPU, "cpu-profile", "", "file for a CPU profile of the operator; the second round adds .2 to its name, and so on")
	flags.StringVar(&t.Profiles.Memory, "memory-profile", "", "file for the allocations of the operator; those of its warm-up are in FILE.before")
	flags.StringVar(&t.Profiles.Node, "node-cpu-profile", "", "file for a CPU profile of the node that took most")
	cmd.RunE = p.Do(func(ctx context.Context, _ []string) error {
		if len(t.Intervals) == 0 {
			return exit.Errorf(exit.Usage, "--interval needs a time")
		}
		if len(t.Clients) > 0 && !flags.Changed("peers") {
			t.Peers = nil
		}
		if len(t.Servers) == 0 {
			return exit.Errorf(exit.Usage, "--bootstrap-servers must name a Kafka broker")
		}
		return p.countTopics(ctx, f)
	})
	return cmd
}

func (f *countFlags) spreads() (out []bench.KeySpread, err error) {
	for _, text := range f.keys {
		s, err := bench.ParseKeySpread(text)
		if err != nil {
			return nil, exit.Errorf(exit.Usage, "%s", err)
		}
		out = append(out, s)
	}
	return out, nil
}

// countTopics counts records of Kafka.
func (p *program) countTopics(ctx context.Context, f *countFlags) (err error) {
	t := f.topic
	if t.Keys, err = f.spreads(); err != nil {
		return err
	}
	err = firstError(within("interval", slices.Min(t.Intervals), 10*time.Millisecond, time.Hour), within("interval", slices.Max(t.Intervals), 10*time.Millisecond, time.Hour),
		within("records", t.Records, 1000, 1_000_000_000), within("rounds", t.Rounds, 1, 1000), within("partitions", t.Partitions, 1, 1000),
		within("working-copy-mb", f.copyMB, 0, 1<<20), checkPeers(t), among("codec", []string{t.Codec}, bench.IntakeCodecs()),
		among("backends", t.Backends, []string{"filesystem", "rocksdb", "memory"}))
	if err != nil {
		return err
	}
	t.WorkingCopy = f.copyMB << 20
	if t.Operator, err = self(operatorName); err != nil {
		return err
	}
	return p.benched(func(cfg bench.Config) error {
		r, err := bench.CountTopics(ctx, cfg, t)
		if err != nil {
			return err
		}
		return p.printTopics(r)
	})
}

// checkPeers refuses peers that there are not, clients that could be taken for one, and a measurement without either.
func checkPeers(t bench.TopicConfig) error {
	known := slices.Concat(bench.TopicPeers(), bench.OptionalPeers())
	for name, command := range t.Clients {
		if slices.Contains(known, name) || t.Others[name] != "" || strings.TrimSpace(command) == "" {
			return exit.Errorf(exit.Usage, "--client %s needs a command, and a name that no peer has", name)
		}
	}
	if len(t.Clients) > 0 && len(t.Peers) == 0 {
		return nil
	}
	return among("peers", t.Peers, known)
}

// among refuses values that are none of those that there are, and no values.
func among(flag string, values, known []string) error {
	for _, v := range values {
		if !slices.Contains(known, v) {
			return exit.Errorf(exit.Usage, "--%s got %q, but takes only %s", flag, v, strings.Join(known, ", "))
		}
	}
	if len(values) == 0 {
		return exit.Errorf(exit.Usage, "--%s needs one of %s", flag, strings.Join(known, ", "))
	}
	return nil
}

func (p *program) printTopics(r *bench.TopicReport) error {
	t := render.Table{Header: []string{"KEYS", "PEER", "BACKEND", "INTERVAL", "RECORDS/CORE-S", "BY THE LOOP'S", "OPERATOR ALONE", "RECORDS/S", "LOG ENTRIES/S", "RECORDS/CHECKPOINT", "ITS BYTES"}}
	var ratios []string
	for _, x := range r.Rows {
		toLoop, each := "-", "-"
		if x.Ratio.Rounds > 0 {
			toLoop = spread(x.Ratio)
		}
		checkpoints, records, bytes := uint64(0), 0.0, 0.0
		for i, turn := range x.Turns {
			if turn.Elections > 0 {
				ratios = append(ratios, fmt.Sprintf("keys %s, %s: %d elections of leaders in round %d", x.Keys, x.Peer, turn.Elections, i+1))
			}
		}
		for _, turn := range x.Turns {
			checkpoints, records, bytes = checkpoints+turn.Checkpoints, records+turn.Records, bytes+turn.CheckpointBytes/float64(len(x.Turns))
		}
		if checkpoints > 0 {
			each = fmt.Sprintf("%.0f", records/float64(checkpoints))
		}
		interval := "-"
		if x.IntervalMs > 0 {
			interval = fmt.Sprintf("%.0f ms", x.IntervalMs)
		}
		if x.IntervalRatio.Rounds > 0 {
			ratios = append(ratios, fmt.Sprintf("keys %s, %s, checkpoints each %s by the longest interval: %s of the records a second, %s of those a core-second",
				x.Keys, x.Backend, interval, spread(x.IntervalRatio), spread(x.IntervalCoreRatio)))
		}
		t.Add(x.Keys, x.Peer, x.Backend, interval, perSecond(x.PerCoreSecond), toLoop, perSecond(x.PerOperatorSecond), perSecond(x.PerSecond),
			fmt.Sprintf("%.1f", x.EntriesPerSecond.Median), each, humanize.IBytes(uint64(bytes)))
	}
	after := []string{"", fmt.Sprintf(
		"%d records of %d bytes, the second half measured; %d partitions, compression %s, %d nodes; median of %d rounds (least to most)",
		r.Records, r.RecordBytes, r.Partitions, r.Codec, r.Nodes, len(r.Rows[0].Turns)),
		"records a core-second are by the CPU time of operator and nodes; every count was compared with what was written"}
	if idle := r.IdleNodes(); idle > 0 {
		after = append(after, fmt.Sprintf("without a job the nodes take %.3f of a core, which counts, too", idle))
	}
	for _, x := range r.Peers {
		ratios = append(ratios, fmt.Sprintf("keys %s: %s by %s, records a core-second: %s", x.Keys, x.Peer, x.To, spread(x.Ratio)))
	}
	return p.printBench(r.Machine, r, t, append(after, ratios...)...)
}
