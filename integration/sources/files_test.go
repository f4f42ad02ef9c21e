//go:build full

package sources

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/clients/go/filesystem"
	"github.com/holdfast-io/holdfast/clients/go/format"
	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/internal/require"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

type order struct {
	Customer string `json:"customer"`
	At       int64  `json:"at"`
}

func customer(o order) string { return o.Customer }

// write makes a CSV file of orders appear at once.
func (r *rig) write(name string, lines ...string) {
	hidden := filepath.Join(r.dir, "."+name)
	require.NoError(r.t, os.WriteFile(hidden, []byte("customer,at\n"+strings.Join(lines, "\n")+"\n"), 0o600))
	require.NoError(r.t, os.Rename(hidden, filepath.Join(r.dir, name)))
}

func (r *rig) files(pattern string) *filesystem.Source {
	return filesystem.NewSource(filepath.Join(r.dir, pattern), format.CSV())
}

func (r *rig) orders(src *filesystem.Source) *holdfast.DataStream[order] {
	return holdfast.FromSource(r.env, "orders", src, holdfast.FromRow[order])
}

// perSecond prints how many orders each customer has in each second.
func (r *rig) perSecond(orders *holdfast.DataStream[order]) {
	counts := holdfast.AggregateWindow(holdfast.Window(holdfast.KeyBy(orders, customer), holdfast.TumblingEventTimeWindows(time.Second)), "count", holdfast.Count[order]())
	holdfast.Map(counts, "text", holdfast.MapFunc[holdfast.WindowResult[string, int64], string](func(w holdfast.WindowResult[string, int64]) (string, error) {
		return fmt.Sprint(w.Key, " ", w.Window.Start, w.Value), nil
	})).PrintTo(r.out)
}

func (r *rig) refused(parts ...string) {
	r.t.Helper()
	err := r.execute()
	r.contains(err, parts...)
	if holdfast.ExitCode(err) != holdfast.ExitRefused {
		r.t.Fatalf("the program ended with the status %d: %v", holdfast.ExitCode(err), err)
	}
}

func TestFiles_ASecondRunReadsOnlyNewFiles(t *testing.T) {
	r := newRig(t)
	for run := range 3 {
		var want []string
		for i := range 10 {
			r.write(fmt.Sprintf("%d-%d.csv", run, i), fmt.Sprint("c,", 10*run+i))
			want = append(want, fmt.Sprintf("{c %d}", 10*run+i))
		}
		r.newProgram()
		r.env.SetParallelism([]int{2, 3, 1}[run])
		r.orders(r.files("*.csv")).PrintTo(r.out)
		r.finish(want...)
	}
}

func TestFiles_ABoundedSourceHoldsTimeBack(t *testing.T) {
	r := newRig(t)
	const many = 300_000
	r.write("a.csv", strings.Repeat("ann,900000\n", many))
	r.write("b.csv", "ann,1000", "bob,1999")
	r.env.EnableCheckpointing(20 * time.Millisecond) // each cut would report the time
	r.perSecond(r.orders(r.files("").WithEventTime("at")))
	r.finish(fmt.Sprint("ann 900000 ", many), "ann 1000 1", "bob 1000 1")

	r.write("c.csv", "ann,990000")
	r.newProgram()
	r.perSecond(r.orders(r.files("").WithEventTime("at")))
	r.finish("ann 990000 1")
}

func TestFiles_WatchedFilesMoveStrictTime(t *testing.T) {
	for _, from := range []string{"column", "assigner"} {
		t.Run(from, func(t *testing.T) {
			r := newRig(t)
			r.env.EnableStrictTime()
			r.env.OnRecordError(holdfast.Skip())
			src, strategy := r.files("").Watch(20*time.Millisecond), holdfast.ForMonotonousTimestamps[order]()
			if from == "column" {
				src = src.WithEventTime("at")
			} else {
				strategy = strategy.WithTimestampAssigner(func(o order, _ int64) int64 { return o.At })
			}
			r.perSecond(holdfast.AssignTimestampsAndWatermarks(r.orders(src), strategy))
			r.start()
			r.write("1.csv", "ann,1000", "ann,soon", "ann,1500", "ann,2000")
			r.await("ann 1000 2")
			r.write("2.csv", "ann,2500", "bob,2600", "bob,3000")
			r.await("ann 1000 2", "ann 2000 2", "bob 2000 1")
		})
	}
}

func TestFiles_AreTheTableOfAJoin(t *testing.T) {
	for _, watched := range []bool{false, true} {
		t.Run(fmt.Sprint("watched=", watched), func(t *testing.T) {
			r := newRig(t)
			r.env.SetParallelism(2)
			r.write("table.csv", strings.Repeat("ann,1\n", 50_000), "ann,7")
			r.write("orders.csv", "ann,100", "bob,200")
			src := r.files("table.csv")
			if watched {
				src = src.Watch(time.Hour)
			}
			table := holdfast.Map(holdfast.FromSource(r.env, "table", src, holdfast.FromRow[order]), "rows",
				holdfast.MapFunc[order, holdfast.TableRow[string, int64]](func(o order) (holdfast.TableRow[string, int64], error) {
					return holdfast.TableRow[string, int64]{Key: o.Customer, Value: &o.At}, nil
				}))
			sum := holdfast.InnerJoin(func(o order, row int64) (int64, error) { return o.At + row, nil })
			holdfast.TableJoin(holdfast.KeyBy(r.orders(r.files("orders.csv")), customer), table, "join", sum).PrintTo(r.out)
			r.start()
			r.await("107")
			if !strings.Contains(r.log.String(), "several rows with the key") {
				t.Error("the log does not say that the table has replaced rows")
			}
		})
	}
}

func TestFiles_ABadLineEndsTheProgramUntilItIsMended(t *testing.T) {
	r := newRig(t)
	r.env.EnableCheckpointing(time.Hour)
	r.write("orders.csv", "ann,1", "bob,two")
	r.orders(r.files("")).PrintTo(r.out)
	r.refused("orders.csv line 3", "column at", "bob,two", "execution.record-errors.action")
	r.write("orders.csv", "ann,1", "bob,2")
	r.newProgram()
	r.env.EnableCheckpointing(time.Hour)
	r.orders(r.files("")).PrintTo(r.out)
	r.finish("{ann 1}", "{bob 2}")
}

func TestFiles_MistakesEndTheProgram(t *testing.T) {
	for said, source := range map[string]func(*rig) *filesystem.Source{
		"find no file": func(r *rig) *filesystem.Source { return r.files("*.tsv") },
		"add the directory to connector.allowed-roots": func(r *rig) *filesystem.Source { return filesystem.NewSource(r.t.TempDir(), format.CSV()) },
		"csv.delimiter": func(r *rig) *filesystem.Source { return r.files("").With("csv.delimiter", ";") },
		"price":         func(r *rig) *filesystem.Source { return r.files("").With("columns", "at INT, price INT NOT NULL") },
		"--accept-gap":  func(r *rig) *filesystem.Source { return r.files("").With("format", "parquet") },
	} {
		t.Run(said, func(t *testing.T) {
			r := newRig(t)
			r.write("orders.csv", "ann,1")
			r.orders(source(r)).PrintTo(r.out)
			err := r.execute()
			r.contains(strings.ReplaceAll(fmt.Sprint(err), r.dir, ""), said)
		})
	}
}

func TestFiles_ProgressIsLogged(t *testing.T) {
	r := newRig(t)
	r.env.EnableCheckpointing(100 * time.Millisecond)
	r.write("orders.csv", strings.Repeat("ann,1\n", 1<<20))
	pace := time.Tick(100 * time.Microsecond)
	holdfast.Filter(r.orders(r.files("")), "slow", holdfast.FilterFunc[order](func(order) (bool, error) { <-pace; return false, nil })).PrintTo(r.out)
	r.start()
	harness.Until(t, "progress in the log", func() error {
		if !strings.Contains(r.log.String(), "of 6.0 MiB)") {
			return errors.New("there is none")
		}
		return nil
	})
}

func TestSinkCommitted_TheProgramEndsAfterItsOutput(t *testing.T) {
	r := newRig(t)
	var ids []string
	holdfast.SinkCommitted(holdfast.FromElements(r.env, "list", order{"ann", 1}, order{"bob", 2}), "out", func(_ context.Context, b holdfast.Committed[order]) error {
		if ids = append(ids, b.ID); len(ids) == 1 {
			panic("the service is away")
		}
		fmt.Fprintln(r.out, b.Values, b.ID == ids[0], b.ValueID(0) != b.ValueID(1))
		return nil
	})
	r.finish("[{ann 1} {bob 2}] true true")
}

func TestSinkCommitted_ARejectedValueEndsABoundedProgram(t *testing.T) {
	r := newRig(t)
	holdfast.SinkCommitted(holdfast.FromElements(r.env, "list", 1, 2), "out", func(_ context.Context, b holdfast.Committed[int]) error {
		b.Reject(1, "it is even")
		return nil
	})
	r.refused(`sink "out"`, "discard")
}

func TestSinkCommitted_SkippedValuesAreCountedAtTheEnd(t *testing.T) {
	r := newRig(t)
	r.env.OnRecordError(holdfast.Skip())
	holdfast.SinkCommitted(holdfast.FromElements(r.env, "list", 1, 2), "out", func(_ context.Context, b holdfast.Committed[int]) error {
		for i := range b.Values {
			b.Reject(i, "it is a number")
		}
		return nil
	})
	r.finish()
	if !strings.Contains(r.log.String(), "has rejected 2 rows") {
		t.Error("the log does not count the rejected values")
	}
}

// A batch of full size would take minutes here.
func TestFiles_ASlowFunctionDoesNotStarveCheckpoints(t *testing.T) {
	r := newRig(t)
	r.env.EnableCheckpointing(100 * time.Millisecond)
	r.write("orders.csv", strings.Repeat(strings.Repeat("x", 200)+",1\n", 20_000))
	pace := time.Tick(20 * time.Millisecond)
	holdfast.Filter(r.orders(r.files("")), "slow", holdfast.FilterFunc[order](func(order) (bool, error) { <-pace; return false, nil })).PrintTo(r.out)
	r.start()
	r.cluster.WaitStatus(job, holdfastv1.JobStatus_JOB_STATUS_RUNNING)
	r.cluster.WaitCheckpoint(job, 5)
	if read := r.cluster.MustDescribe(job).GetTotals()[0].GetRecordsIn(); read > 2000 {
		t.Errorf("the source has read %d records, far ahead of the function", read)
	}
}

func TestFiles_TheLimitOnTheirNumberIsExact(t *testing.T) {
	r := newRig(t)
	var want []string
	for i := range 10_240 {
		r.write(fmt.Sprint(i), fmt.Sprint("c,", i))
		want = append(want, fmt.Sprintf("{c %d}", i))
	}
	r.orders(r.files("")).PrintTo(r.out)
	r.finish(want...)
	r.write("one more", "c,0")
	r.newProgram()
	r.orders(r.files("")).PrintTo(r.out)
	r.refused("can remember 10240 files")
}
