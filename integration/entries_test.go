//go:build full

package integration

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/clients/go/datagen"
	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/internal/require"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// TestLargeValues has one key whose list and map outgrow a value by far. The program compares them with what it has put
// there, loses its attempt now and then, and continues on another backend from a savepoint.
func TestLargeValues(t *testing.T) {
	c := harness.InProcess(t, harness.Options{Size: 1})
	for _, v := range c.ClientEnv() {
		name, value, _ := strings.Cut(v, "=")
		t.Setenv(name, value)
	}
	path := ""
	for i, backend := range []holdfast.StateBackend{holdfast.MemoryStateBackend{}, holdfast.FilesystemStateBackend{}, holdfast.RocksDBStateBackend{}, holdfast.MemoryStateBackend{}} {
		path = runLarge(t, c, fmt.Sprintf("large-%d", i), backend, int64(4000*(i+1)), path)
	}
}

// runLarge runs the program until its states have as many elements, and stops it with a savepoint.
func runLarge(t *testing.T, c *harness.Cluster, job string, backend holdfast.StateBackend, until int64, from string) (savepoint string) {
	t.Helper()
	options := []holdfast.Option{holdfast.WithAddresses(c.Addresses()[0]), holdfast.WithLogger(slog.New(slog.DiscardHandler))}
	if from != "" {
		options = append(options, holdfast.WithRestore(holdfast.Restore{Path: from}))
	}
	env := holdfast.GetExecutionEnvironment(options...)
	env.EnableCheckpointing(200 * time.Millisecond)
	env.SetCheckpointStorage(c.CheckpointDir("large"))
	env.SetStateBackend(backend)
	env.SetRestartStrategy(holdfast.FixedDelayRestart(10, time.Millisecond))
	records := holdfast.FromSource(env, "source", datagen.NewSource(datagen.Options{Keys: 1, RecordsPerSecond: 4000}),
		func(r holdfast.Record) (string, error) { return string(r.Key), nil })
	f := &growing{until: until, now: new(atomic.Int64), failures: new(atomic.Int64)}
	holdfast.FlatMap(holdfast.KeyBy(records, func(k string) string { return k }), "grower", f).Print()
	ended := make(chan error, 1)
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	go func() { ended <- env.Execute(ctx, job) }()
	c.Until(job+" to grow", func() error {
		select {
		case err := <-ended:
			t.Fatalf("%s ended: %v", job, err)
		default:
		}
		if n := f.now.Load(); n < until {
			return fmt.Errorf("it has %d of %d elements", n, until)
		}
		return nil
	})
	c.WaitStatus(job, holdfastv1.JobStatus_JOB_STATUS_RUNNING)
	savepoint = c.StopWithSavepoint(job, c.CheckpointDir("savepoints"), false)
	if err := <-ended; err != nil {
		t.Fatalf("%s: %v", job, err)
	}
	return savepoint
}

// growing puts each number into a list and a map, and looks at what is there.
type growing struct {
	until         int64
	now, failures *atomic.Int64 // of all attempts

	next  *holdfast.ValueState[int64]
	list  *holdfast.ListState[int64]
	names *holdfast.MapState[int64, string]
	timed *holdfast.MapState[string, int64]
}

func (g *growing) Open(ctx holdfast.RuntimeContext) error {
	var errs [4]error
	g.next, errs[0] = holdfast.GetState(ctx, holdfast.ValueStateDescriptor[int64]{Name: "next"})
	g.list, errs[1] = holdfast.GetListState(ctx, holdfast.ListStateDescriptor[int64]{Name: "list"})
	g.names, errs[2] = holdfast.GetMapState(ctx, holdfast.MapStateDescriptor[int64, string]{Name: "names"})
	g.timed, errs[3] = holdfast.GetMapState(ctx, holdfast.MapStateDescriptor[string, int64]{Name: "timed", TTL: holdfast.NewStateTTLConfig(time.Hour)})
	return errors.Join(errs[:]...)
}

func nameOf(n int64) string { return fmt.Sprintf("the number %d, %040d", n, n) }

// FlatMap implements holdfast.FlatMapFunction.
func (g *growing) FlatMap(string, holdfast.Collector[string]) error {
	n, err := g.next.Value()
	if err != nil || n >= g.until {
		return err
	}
	if n%1500 == 1499 && g.failures.Add(1)%3 != 0 {
		return errors.New("the program fails now and then")
	}
	for _, i := range []int64{n / 2, n - 1, n} {
		name, found, err := g.names.Get(i)
		if want := i >= 0 && i < n && (i%10 != 7 || i == n-1); err != nil || found != want || found && name != nameOf(i) {
			return fmt.Errorf("of %d names the %d-th is %q, %v: %w", n, i, name, found, err)
		}
		if at, found, err := g.timed.Get(nameOf(i)); err != nil || found != (i >= 0 && i < n) || found && at != i {
			return fmt.Errorf("of %d times the %d-th is %d, %v: %w", n, i, at, found, err)
		}
	}
	err = errors.Join(g.names.Put(n, nameOf(n)), g.timed.Put(nameOf(n), n), g.list.Add(n), g.next.Update(n+1))
	if n%10 == 8 {
		err = errors.Join(err, g.names.Remove(n-1))
	}
	if n%500 == 499 && err == nil {
		err = g.lookAtAll(n + 1)
	}
	g.now.Store(n + 1)
	return err
}

// lookAtAll reads the whole list and map.
func (g *growing) lookAtAll(n int64) error {
	list, err := g.list.Get()
	if err != nil || int64(len(list)) != n {
		return fmt.Errorf("the list has %d elements, want %d: %w", len(list), n, err)
	}
	for i, v := range list {
		if v != int64(i) {
			return fmt.Errorf("element %d of %d is %d", i, n, v)
		}
	}
	names, err := g.names.Entries()
	if err != nil {
		return err
	}
	count := int64(0)
	for i, name := range names {
		if name != nameOf(i) || i%10 == 7 && i != n-1 {
			return fmt.Errorf("name %d of %d is %q", i, n, name)
		}
		count++
	}
	if want := n - n/10; count != want {
		return fmt.Errorf("there are %d of %d names", count, want)
	}
	return nil
}

// manyElements is how many elements a list and a map of one key get.
const manyElements = 1_000_000

// TestManyElements fills a list and a map of one key, many elements a record, and reads all of them.
func TestManyElements(t *testing.T) {
	c := harness.InProcess(t, harness.Options{Size: 1})
	for _, v := range c.ClientEnv() {
		name, value, _ := strings.Cut(v, "=")
		t.Setenv(name, value)
	}
	for _, backend := range []holdfast.StateBackend{holdfast.FilesystemStateBackend{}, holdfast.RocksDBStateBackend{}} {
		t.Run(strings.TrimPrefix(fmt.Sprintf("%T", backend), "holdfast."), func(t *testing.T) {
			env := holdfast.GetExecutionEnvironment(holdfast.WithAddresses(c.Addresses()[0]), holdfast.WithLogger(slog.New(slog.DiscardHandler)))
			env.EnableCheckpointing(time.Second)
			env.SetCheckpointStorage(c.CheckpointDir("many"))
			env.SetStateBackend(backend)
			env.SetRestartStrategy(holdfast.FixedDelayRestart(3, time.Millisecond))
			records := holdfast.FromSource(env, "source", datagen.NewSource(datagen.Options{Keys: 1, Records: manyElements/1000 + 1}),
				func(r holdfast.Record) (string, error) { return string(r.Key), nil })
			f := &filling{log: t.Logf}
			holdfast.FlatMap(holdfast.KeyBy(records, func(k string) string { return k }), "filler", f).Print()
			began := time.Now()
			require.NoError(t, env.Execute(t.Context(), strings.ToLower(strings.ReplaceAll(t.Name(), "/", "-"))))
			t.Logf("all of it took %s", time.Since(began).Round(time.Millisecond))
		})
	}
}

type filling struct {
	log  func(format string, args ...any)
	next *holdfast.ValueState[int64]
	list *holdfast.ListState[int64]
	all  *holdfast.MapState[int64, int64]
}

func (f *filling) Open(ctx holdfast.RuntimeContext) error {
	var errs [3]error
	f.next, errs[0] = holdfast.GetState(ctx, holdfast.ValueStateDescriptor[int64]{Name: "next"})
	f.list, errs[1] = holdfast.GetListState(ctx, holdfast.ListStateDescriptor[int64]{Name: "list"})
	f.all, errs[2] = holdfast.GetMapState(ctx, holdfast.MapStateDescriptor[int64, int64]{Name: "all"})
	return errors.Join(errs[:]...)
}

// FlatMap implements holdfast.FlatMapFunction.
func (f *filling) FlatMap(string, holdfast.Collector[string]) error {
	n, err := f.next.Value()
	if err != nil || n == manyElements {
		return errors.Join(err, f.readAll())
	}
	for i := n; i < n+1000; i++ {
		err = errors.Join(err, f.list.Add(i), f.all.Put(i, -i))
	}
	return errors.Join(err, f.next.Update(n+1000))
}

func (f *filling) readAll() error {
	began, n := time.Now(), int64(0)
	list, err := f.list.Get()
	if err != nil || len(list) != manyElements || list[manyElements-1] != manyElements-1 {
		return fmt.Errorf("the list has %d elements: %w", len(list), err)
	}
	f.log("a list of %d elements is read in %s", len(list), time.Since(began).Round(time.Millisecond))
	began = time.Now()
	all, err := f.all.Entries()
	if err != nil {
		return err
	}
	for k, v := range all {
		if k != -v {
			return fmt.Errorf("the entry %d is %d", k, v)
		}
		n++
	}
	if n != manyElements {
		return fmt.Errorf("the map has %d entries", n)
	}
	f.log("a map of %d entries is read in %s", n, time.Since(began).Round(time.Millisecond))
	return nil
}

// TestValueOfTenMiB changes a value of 10 MiB, loses the attempt, and finds it again.
func TestValueOfTenMiB(t *testing.T) {
	c := harness.InProcess(t, harness.Options{Size: 1})
	for _, v := range c.ClientEnv() {
		name, value, _ := strings.Cut(v, "=")
		t.Setenv(name, value)
	}
	for _, backend := range []holdfast.StateBackend{holdfast.FilesystemStateBackend{}, holdfast.RocksDBStateBackend{}} {
		t.Run(strings.TrimPrefix(fmt.Sprintf("%T", backend), "holdfast."), func(t *testing.T) {
			env := holdfast.GetExecutionEnvironment(holdfast.WithAddresses(c.Addresses()[0]), holdfast.WithLogger(slog.New(slog.DiscardHandler)))
			env.EnableCheckpointing(100 * time.Millisecond)
			env.SetCheckpointStorage(c.CheckpointDir("ten"))
			env.SetStateBackend(backend)
			env.SetRestartStrategy(holdfast.FixedDelayRestart(10, time.Millisecond))
			records := holdfast.FromSource(env, "source", datagen.NewSource(datagen.Options{Keys: 1, Records: 60, RecordsPerSecond: 30}),
				func(r holdfast.Record) (string, error) { return string(r.Key), nil })
			f := &blob{failures: new(atomic.Int64), records: new(atomic.Int64)}
			holdfast.FlatMap(holdfast.KeyBy(records, func(k string) string { return k }), "blob", f).Print()
			require.NoError(t, env.Execute(t.Context(), strings.ToLower(strings.ReplaceAll(t.Name(), "/", "-"))))
			if f.failures.Load() < 2 || f.records.Load() < 60 {
				t.Fatalf("%d failures, %d records", f.failures.Load(), f.records.Load())
			}
		})
	}
}

type blob struct {
	failures, records *atomic.Int64
	value             *holdfast.ValueState[[]byte]
	count             *holdfast.ValueState[int64]
}

func (b *blob) Open(ctx holdfast.RuntimeContext) error {
	var errs [2]error
	b.value, errs[0] = holdfast.GetState(ctx, holdfast.ValueStateDescriptor[[]byte]{Name: "value"})
	b.count, errs[1] = holdfast.GetState(ctx, holdfast.ValueStateDescriptor[int64]{Name: "count"})
	return errors.Join(errs[:]...)
}

// FlatMap implements holdfast.FlatMapFunction.
func (b *blob) FlatMap(string, holdfast.Collector[string]) error {
	n, err := b.count.Value()
	if err != nil {
		return err
	}
	old, err := b.value.Value()
	if err != nil {
		return err
	}
	if want := blobOf(n); !bytes.Equal(old, want) {
		return fmt.Errorf("the value after %d records has %d bytes, want %d", n, len(old), len(want))
	}
	if n%20 == 19 && b.failures.Add(1)%2 == 1 {
		return errors.New("the program fails now and then")
	}
	b.records.Add(1)
	return errors.Join(b.value.Update(blobOf(n+1)), b.count.Update(n+1))
}

// blobOf is small now and then, and has 10 MiB else.
func blobOf(n int64) []byte {
	if n == 0 {
		return nil
	}
	return bytes.Repeat([]byte(fmt.Sprintf("%010d", n)), 1<<20/int(1+n%5/4*1000))
}
