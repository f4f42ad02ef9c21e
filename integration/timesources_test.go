//go:build full

package integration

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/clients/go/datagen"
	"github.com/holdfast-io/holdfast/clients/go/kafka"
	"github.com/holdfast-io/holdfast/integration/harness"
)

// Time where several sources or subtasks read at different paces.

// execute runs a program until the test caughtUp.
func execute(t *testing.T, env *holdfast.StreamExecutionEnvironment) (job string) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	job, ended := harness.RandomName("timed"), make(chan error, 1)
	go func() { ended <- env.Execute(ctx, job) }()
	t.Cleanup(func() { cancel(); t.Log("stopped:", <-ended) })
	return job
}

// TestTime_ThroughATopic: one writer of the topic is a minute behind the other one, and none of its records is late for that.
func TestTime_ThroughATopic(t *testing.T) {
	for name, mode := range map[string]holdfast.CheckpointingMode{"exactly once": holdfast.ExactlyOnce, "at least once": holdfast.AtLeastOnce} {
		t.Run(name, func(t *testing.T) {
			p := newTimed(t, 2, strategy())
			if _, err := kadm.NewClient(p.client).CreateTopic(t.Context(), 1, 1, nil, "between"); err != nil {
				t.Fatal(err)
			}
			env, properties := windowsEnv(t, p.c, 2), kafka.Properties{"bootstrap.servers": p.servers}
			env.EnableCheckpointing(100*time.Millisecond, mode)
			source := kafka.NewSource("times", properties).WithStartingOffsets(kafka.Earliest())
			times := holdfast.FromSource(env, "times", source, func(r holdfast.Record) (int64, error) {
				if r.Partition == 1 {
					time.Sleep(20 * time.Millisecond) // user code that is busy
				}
				return strconv.ParseInt(string(r.Value), 10, 64)
			})
			times = holdfast.AssignTimestampsAndWatermarks(times, strategy().WithTimestampAssigner(func(at, _ int64) int64 { return at }))
			keyed := holdfast.KeyBy(times, func(at int64) string { return "all" }).Through(kafka.NewTopic("between", properties))
			counts := holdfast.AggregateWindow(holdfast.Window(keyed, holdfast.TumblingEventTimeWindows(time.Second)), "counts", holdfast.Count[int64]()).SetParallelism(1)
			holdfast.Map(counts, "lines", holdfast.MapFunc[holdfast.WindowResult[string, int64], string](func(r holdfast.WindowResult[string, int64]) (string, error) {
				return fmt.Sprintf("%d:%d", r.Window.Start, r.Value), nil
			})).SetParallelism(1).PrintTo(p.out)
			p.send(0, 1100, 60_000)
			p.send(1, append(slices.Repeat([]int64{1200}, 100), 2000)...)
			execute(t, env)
			p.expect("1000:101")
			p.send(1, 61_000)
			p.expect("1000:101", "2000:1", "60000:1")
		})
	}
}

// everyMs adds a source of two splits, whose records are left out once they have a time.
func everyMs(env *holdfast.StreamExecutionEnvironment, uid string, records int64, rate float64, strategy holdfast.WatermarkStrategy[int64], at func(offset int64) int64) {
	source := datagen.NewSource(datagen.Options{Splits: 2, Records: records, RecordsPerSecond: rate})
	times := holdfast.FromSource(env, uid, source, func(r holdfast.Record) (int64, error) { return at(r.Offset), nil })
	times = holdfast.AssignTimestampsAndWatermarks(times, strategy.WithTimestampAssigner(func(at, _ int64) int64 { return at }))
	holdfast.Filter(times, uid+"-none", holdfast.FilterFunc[int64](func(int64) (bool, error) { return false, nil })).Print()
}

// TestTime_Alignment: a source waits for a slower one of its group, with checkpoints meanwhile, and reads on when that has caught up.
func TestTime_Alignment(t *testing.T) {
	const records = 1 << 40 // they never end
	c := harness.InProcess(t, harness.Options{})
	env, aligned := windowsEnv(t, c, 2), holdfast.ForMonotonousTimestamps[int64]().WithWatermarkAlignment("both", time.Second)
	var fast atomic.Int64
	var caughtUp atomic.Bool
	everyMs(env, "fast", records, 10_000, aligned, func(offset int64) int64 { fast.Add(1); return offset })
	everyMs(env, "slow", records, 100, aligned, func(offset int64) int64 {
		if caughtUp.Load() {
			return offset + 3_600_000
		}
		return offset
	})
	job := execute(t, env)
	read := int64(0)
	c.Until("five checkpoints without a record of the fast source", func() error {
		if read = fast.Load(); read > 0 {
			c.WaitCheckpoint(job, c.Completed(job)+5)
		}
		if n := fast.Load(); n == 0 || n > read {
			return fmt.Errorf("%d records are read", n)
		}
		return nil
	})
	caughtUp.Store(true)
	c.Until("ten seconds more of the fast source", func() error {
		if n := fast.Load(); n < read+20_000 {
			return fmt.Errorf("%d records are read", n)
		}
		return nil
	})
}
