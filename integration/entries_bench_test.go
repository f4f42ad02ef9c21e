//go:build full

package integration

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/clients/go/datagen"
	"github.com/holdfast-io/holdfast/integration/harness"
)

// BenchmarkMapEntry reads and changes one entry a record, in maps of 10 and of 5,000 entries of more keys than the working
// copy holds. node-B/op is what the node sends, cpu-ns/op the processor time of node and program.
func BenchmarkMapEntry(b *testing.B) {
	for _, m := range []struct{ keys, entries int64 }{{100_000, 10}, {200, 5000}} {
		b.Run(fmt.Sprint(m.entries), func(b *testing.B) {
			c := harness.InProcess(b, harness.Options{Size: 1})
			for _, v := range c.ClientEnv() {
				name, value, _ := strings.Cut(v, "=")
				b.Setenv(name, value)
			}
			env := holdfast.GetExecutionEnvironment(holdfast.WithAddresses(c.Addresses()[0]), holdfast.WithLogger(slog.New(slog.DiscardHandler)))
			env.SetWorkingCopySize(64 << 10)
			env.EnableCheckpointing(10 * time.Second)
			env.SetCheckpointStorage(c.CheckpointDir("bench"))
			env.SetStateBackend(holdfast.FilesystemStateBackend{})
			records := holdfast.FromSource(env, "source", datagen.NewSource(datagen.Options{Keys: m.keys}),
				func(r holdfast.Record) (keyAndOffset, error) { return keyAndOffset{string(r.Key), r.Offset}, nil })
			f := &changing{entries: m.entries, steady: new(atomic.Int64), filled: new(atomic.Int64)}
			holdfast.FlatMap(holdfast.KeyBy(records, func(k keyAndOffset) string { return k.key }), "changer", f).Print()
			ctx, stop := context.WithCancel(b.Context())
			ended := make(chan error, 1)
			go func() { ended <- env.Execute(ctx, "bench") }()
			for f.filled.Load() < m.keys*9/10 {
				time.Sleep(10 * time.Millisecond)
			}
			before, sent, cpu := f.steady.Load(), sentBytes(c), processorTime(b)
			b.ResetTimer()
			for f.steady.Load() < before+int64(b.N) {
				time.Sleep(time.Millisecond)
			}
			b.StopTimer()
			done := float64(f.steady.Load() - before)
			b.ReportMetric(float64(processorTime(b)-cpu)/done, "cpu-ns/op")
			b.ReportMetric((sentBytes(c)-sent)/done, "node-B/op")
			stop()
			if err := <-ended; err != nil && !errors.Is(err, context.Canceled) {
				b.Fatal(err)
			}
		})
	}
}

func sentBytes(c *harness.Cluster) (sum float64) {
	for name, n := range c.Metrics(0) {
		if strings.HasPrefix(name, "holdfast_stateserver_sent_bytes_total") {
			sum += n
		}
	}
	return sum
}

func processorTime(b *testing.B) time.Duration {
	b.Helper()
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		b.Fatal(err)
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

type keyAndOffset struct {
	key    string
	offset int64
}

type changing struct {
	entries        int64
	steady, filled *atomic.Int64
	full           *holdfast.ValueState[bool]
	all            *holdfast.MapState[int64, int64]
}

func (f *changing) Open(ctx holdfast.RuntimeContext) error {
	var errs [2]error
	f.full, errs[0] = holdfast.GetState(ctx, holdfast.ValueStateDescriptor[bool]{Name: "full"})
	f.all, errs[1] = holdfast.GetMapState(ctx, holdfast.MapStateDescriptor[int64, int64]{Name: "all"})
	if errs[1] == nil {
		holdfast.Prefetch(f.all, func(k keyAndOffset) int64 { return f.entryOf(k) })
	}
	return errors.Join(errs[:]...)
}

func (f *changing) entryOf(k keyAndOffset) int64 { return k.offset * 7919 % f.entries }

// FlatMap implements holdfast.FlatMapFunction.
func (f *changing) FlatMap(k keyAndOffset, _ holdfast.Collector[string]) error {
	full, err := f.full.Value()
	if err != nil {
		return err
	}
	if !full {
		for i := range f.entries {
			err = errors.Join(err, f.all.Put(i, i))
		}
		f.filled.Add(1)
		return errors.Join(err, f.full.Update(true))
	}
	n, _, err := f.all.Get(f.entryOf(k))
	f.steady.Add(1)
	return errors.Join(err, f.all.Put(f.entryOf(k), n+1))
}
