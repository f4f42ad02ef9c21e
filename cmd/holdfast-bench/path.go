package main

import (
	"context"
	"fmt"
	"runtime"
	"time"

	"github.com/spf13/cobra"

	"github.com/holdfast-io/holdfast/cmd/holdfast-bench/internal/bench"
	"github.com/holdfast-io/holdfast/cmd/internal/procs"
	"github.com/holdfast-io/holdfast/cmd/internal/render"
	"github.com/holdfast-io/holdfast/internal/bytesize"
)

// perSecond, whole and spread are cells of a spread: the median, and the least and the most.
func perSecond(s bench.Spread) string {
	return fmt.Sprintf("%.2f M (%.2f to %.2f)", s.Median/1e6, s.Min/1e6, s.Max/1e6)
}

func whole(s bench.Spread) string {
	return fmt.Sprintf("%.0f (%.0f to %.0f)", s.Median, s.Min, s.Max)
}

func spread(s bench.Spread) string {
	return fmt.Sprintf("%.2f (%.2f to %.2f)", s.Median, s.Min, s.Max)
}

func (p *program) benchPathCommand() *cobra.Command {
	f := bench.PathConfig{Backends: []string{"filesystem", "rocksdb"}}
	cmd := &cobra.Command{
		Use: "path", Short: "Read, change and write batches of keys of state on a host, as fast as it goes", Args: cobra.NoArgs,
		Long: `Each slot reads a batch of keys over its stream, adds 1 to each, writes them, and goes
on: there is no working copy. One node hosts the state. The backends take turns,
round by round, with Pebble inside this process, which has the options of rocksdb
and the same batches. With --redis a Redis server without persistence takes turns,
too, with a connection for each slot; redis-server is found in PATH, or named by
HOLDFAST_REDIS_SERVER. In the end every key is read and compared.`,
		Example: "  holdfast bench path\n  holdfast bench path --redis --backends filesystem --pebble=false --batch 128\n  holdfast bench path --keys 10000000 --cache-mb 40 --backends rocksdb --rounds 3",
	}
	cacheMB := int64(256)
	cmd.Flags().IntVar(&f.Keys, "keys", 1_000_000, "number of keys, shared among the slots")
	cmd.Flags().IntVar(&f.Slots, "slots", min(runtime.NumCPU(), 2), "streams, and as many trees of Pebble")
	cmd.Flags().Int64Var(&cacheMB, "cache-mb", cacheMB, "MiB that rocksdb takes for its caches, and Pebble as well")
	cmd.Flags().IntVar(&f.Rounds, "rounds", 5, "measured rounds of each backend, after one warm-up round")
	cmd.Flags().IntVar(&f.Batches, "batches", 150, "batches of each slot in a round; filesystem gets eight times as many")
	cmd.Flags().StringSliceVar(&f.Backends, "backends", f.Backends, "that take turns")
	cmd.Flags().IntVar(&f.Batch, "batch", 1024, "keys of a batch, 1 to 1024")
	cmd.Flags().BoolVar(&f.Peer, "pebble", true, "Pebble inside this process, too")
	redis := cmd.Flags().Bool("redis", false, "a Redis server, too")
	cmd.RunE = p.Do(func(ctx context.Context, _ []string) error {
		if err := firstError(within("slots", f.Slots, 1, 64), within("keys", f.Keys, 1024*f.Slots, 100_000_000), within("cache-mb", cacheMB, 1, 1<<20),
			within("rounds", f.Rounds, 1, 1000), within("batches", f.Batches, 1, 100_000), within("batch", f.Batch, 1, 1024)); err != nil {
			return err
		}
		if *redis {
			var err error
			if f.Redis, err = procs.Find("redis-server", "HOLDFAST_REDIS_SERVER"); err != nil {
				return err
			}
		}
		f.CacheBytes = cacheMB << 20
		return p.benched(true, func(cfg bench.Config) error {
			r, err := bench.Path(ctx, cfg, f)
			if err != nil {
				return err
			}
			t := render.Table{Header: []string{"STATE IN", "READ-MODIFY-WRITES/S", "CPU S/M HERE", "CPU S/M NODE"}}
			for _, p := range r.Peers {
				t.Add(p.Name, perSecond(p.PerSecond), spread(p.ClientCPU), spread(p.HostCPU))
			}
			after := []string{"", fmt.Sprintf("%d keys, %d slots, batches of %d, a cache of %s; median of %d rounds (least to most)",
				r.Keys, r.Slots, r.Batch, bytesize.Format(uint64(r.CacheBytes)), f.Rounds)}
			if r.RocksDBToPebble != nil {
				after = append(after, fmt.Sprintf("rocksdb over the stream to Pebble embedded: %s of its rate, %s by CPU time", spread(*r.RocksDBToPebble), spread(*r.RocksDBToPebbleCPU)))
			}
			if r.FilesystemToRedis != nil {
				after = append(after, fmt.Sprintf("filesystem over the stream to Redis with a GET and a SET for each key: %s of its rate; to Redis with one command for a batch: %s", spread(*r.FilesystemToRedis), spread(*r.FilesystemToRedisMany)))
			}
			return p.printBench(r.Machine, r, t, after...)
		})
	})
	return cmd
}

func (p *program) benchMapCommand() *cobra.Command {
	var f bench.MapPeerConfig
	cmd := &cobra.Command{
		Use: "map", Short: "Count a generated source with checkpoints, beside the same loop on a plain map", Args: cobra.NoArgs,
		Long: `One operator process counts by key: a job on the filesystem backend with its working
copy and incremental checkpoints, and by turns with it the same source in the same
loop on a map of Go, without checkpoints. In the end every key of the job is read
from the node and compared with what the generator gives.`,
		Example: "  holdfast bench map --keys 100000,1000000",
	}
	cmd.Flags().Int64SliceVar(&f.Keys, "keys", []int64{100_000, 1_000_000}, "numbers of keys, one measurement each")
	cmd.Flags().DurationVar(&f.Interval, "interval", time.Second, "time between checkpoints")
	cmd.Flags().DurationVar(&f.WarmUp, "warm-up", 5*time.Second, "length of the warm-up round, which is not measured")
	cmd.Flags().DurationVar(&f.Duration, "duration", 2*time.Second, "length of each round, at most 10 min")
	cmd.Flags().IntVar(&f.Rounds, "rounds", 5, "turns of each")
	cmd.RunE = p.Do(func(ctx context.Context, _ []string) error {
		errs := []error{within("interval", f.Interval, 10*time.Millisecond, time.Minute), within("warm-up", f.WarmUp, time.Second, longestBench),
			within("duration", f.Duration, time.Second, longestBench), within("rounds", f.Rounds, 1, 1000)}
		for _, k := range f.Keys {
			errs = append(errs, within("keys", k, 1, 2_000_000))
		}
		if err := firstError(errs...); err != nil {
			return err
		}
		var err error
		if f.Operator, err = self("map-counter"); err != nil {
			return err
		}
		return p.benched(true, func(cfg bench.Config) error {
			r, err := bench.BesideMap(ctx, cfg, f)
			if err != nil {
				return err
			}
			t := render.Table{Header: []string{"KEYS", "RECORDS/S", "PLAIN MAP", "RATIO", "CPU S/M", "CPU S/M NODE", "CPU S/M PLAIN", "COUNTED AND COMPARED"}}
			for _, x := range r.Rows {
				t.Add(x.Keys, perSecond(x.PerSecond), perSecond(x.PlainPerSecond), spread(x.Ratio), spread(x.CPU), spread(x.NodeCPU), spread(x.PlainCPU), x.Counted)
			}
			return p.printBench(r.Machine, r, t)
		})
	})
	return cmd
}

// benchMapCounterCommand returns the operator process of `bench map`.
func (p *program) benchMapCounterCommand() *cobra.Command {
	var f bench.PlainMapConfig
	cmd := &cobra.Command{Use: "map-counter", Hidden: true, Short: "The operator of bench map", Args: cobra.NoArgs}
	cmd.Flags().StringVar(&f.Job, "job", "", "name of the job")
	cmd.Flags().StringVar(&f.Directory, "directory", "", "of its checkpoints")
	cmd.Flags().Int64Var(&f.Keys, "keys", 100_000, "number of keys")
	cmd.Flags().DurationVar(&f.Interval, "interval", time.Second, "time between checkpoints")
	cmd.Flags().DurationVar(&f.WarmUp, "warm-up", 5*time.Second, "first turn of each")
	cmd.Flags().DurationVar(&f.Duration, "duration", 2*time.Second, "length of each round")
	cmd.Flags().IntVar(&f.Rounds, "rounds", 5, "turns of each")
	cmd.Flags().IntVar(&f.NodePid, "node-pid", 0, "process of the node")
	cmd.RunE = p.Do(func(ctx context.Context, _ []string) error { return bench.CounterBesideMap(ctx, f, p.Stdout) })
	return cmd
}
