//go:build full

package integration

import (
	"flag"
	"fmt"
	"log/slog"
	"sync/atomic"
	"testing"
	"time"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/clients/go/datagen"
	"github.com/holdfast-io/holdfast/integration/harness"
)

var (
	joinsBackend = flag.String("joins-backend", "rocksdb", "the state backend of BenchmarkGoJoins_ThreeKeys")
	joinsRecords = flag.Int64("joins-records", 1_000_000, "the smaller input of BenchmarkGoJoins_ThreeKeys")
)

// A backfill has three keys. Each millisecond has one value. The values come in ascending runs that are in no order, as from
// several files, so a join has to keep them all.
type backfilled struct{ Key, At int64 }

func backfill(env *holdfast.StreamExecutionEnvironment, uid string, records, step int64) *holdfast.DataStream[backfilled] {
	const runs, stride = 100, 37
	values := holdfast.FromSource(env, uid, datagen.NewSource(datagen.Options{Records: records}), func(r holdfast.Record) (backfilled, error) {
		length := records / runs
		n := r.Offset/length*stride%runs*length + r.Offset%length
		return backfilled{n * step % 3, n * step}, nil
	})
	times := holdfast.ForBoundedOutOfOrderness[backfilled](24 * time.Hour)
	return holdfast.AssignTimestampsAndWatermarks(values, times.WithTimestampAssigner(func(v backfilled, _ int64) int64 { return v.At }))
}

// BenchmarkGoJoins_ThreeKeys shows that the time for a record does not depend on how much its key holds. Both sizes are far above what
// a join holds in memory. Run it with -benchtime=1x; it takes about 12 minutes.
func BenchmarkGoJoins_ThreeKeys(b *testing.B) {
	type (
		stream = *holdfast.DataStream[backfilled]
		pairs  = *holdfast.DataStream[int64]
		row    = holdfast.TableRow[int64, int64]
	)
	byKey := func(s stream) *holdfast.KeyedStream[int64, backfilled] {
		return holdfast.KeyBy(s, func(v backfilled) int64 { return v.Key })
	}
	rows := func(s stream) *holdfast.DataStream[row] {
		return holdfast.Map(s, "rows", holdfast.MapFunc[backfilled, row](func(v backfilled) (row, error) { return row{Key: v.Key, Value: &v.At}, nil }))
	}
	pair := holdfast.LeftJoin(func(backfilled, *backfilled) (int64, error) { return 1, nil })
	withRow := holdfast.LeftJoin(func(backfilled, *int64) (int64, error) { return 1, nil })
	for name, join := range map[string]func(left, right stream) pairs{
		"interval": func(l, r stream) pairs {
			return holdfast.IntervalJoin(byKey(l), byKey(r), "join", holdfast.Interval{Upper: 9 * time.Millisecond}, pair)
		},
		"window": func(l, r stream) pairs {
			return holdfast.WindowJoin(byKey(l), byKey(r), "join", holdfast.TumblingEventTimeWindows(30*time.Millisecond), pair)
		},
		"table": func(l, r stream) pairs { return holdfast.TableJoin(byKey(l), rows(r), "join", withRow) },
		"as-of": func(l, r stream) pairs { return holdfast.TableJoinAsOf(byKey(l), rows(r), "join", withRow) },
	} {
		for _, records := range []int64{*joinsRecords, 10 * *joinsRecords} {
			b.Run(fmt.Sprint(name, "/", records), func(b *testing.B) {
				c := harness.Processes(b, harness.Options{})
				log := slog.New(slog.NewTextHandler(b.Output(), &slog.HandlerOptions{Level: slog.LevelWarn}))
				for b.Loop() {
					env := holdfast.GetExecutionEnvironment(holdfast.WithAddresses(c.Addresses()...), holdfast.WithLogger(log))
					env.EnableCheckpointing(time.Second)
					env.SetStateBackend(holdfast.NamedStateBackend{Name: *joinsBackend})
					env.SetCheckpointStorage(c.CheckpointDir("join"))
					env.SetRestartStrategy(holdfast.NoRestart()) // a restart would count results again
					var results atomic.Int64
					joined := join(backfill(env, "left", records, 1), backfill(env, "right", records/10, 10))
					holdfast.Filter(joined, "count", holdfast.FilterFunc[int64](func(n int64) (bool, error) { return results.Add(n) < 0, nil })).Print()
					if err := env.Execute(b.Context(), harness.RandomName("join")); err != nil || results.Load() != records {
						b.Fatalf("%d results for %d values, and the error %v", results.Load(), records, err)
					}
				}
				b.ReportMetric(float64(b.Elapsed())/float64(b.N)/float64(records), "ns/record")
			})
		}
	}
}
