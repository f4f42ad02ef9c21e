package holdfast_test

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"strconv"
	"testing"
	"time"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/internal/engine/faketest"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// BenchmarkRecordPath is a counter by key with checkpoints of one second, without what
// reading its records and keeping its state take.
func BenchmarkRecordPath(b *testing.B) {
	for _, keys := range []int{1, 100_000, 1_000_000} {
		for _, path := range []struct {
			name string
			job  func(env *holdfast.StreamExecutionEnvironment, src source.Source)
		}{{"text", countTexts}, {"bytes", countBytes}, {"batches", countBatches}, {"text-out", pairsOfTexts}, {"bytes-out", pairsOfBytes}} {
			b.Run(fmt.Sprintf("keys=%d/%s", keys, path.name), func(b *testing.B) {
				src := newReady(keys, int64(b.N))
				b.ReportAllocs()
				runReady(b, time.Second, src, path.job)
				b.ReportMetric(float64(src.ended.Sub(src.began).Nanoseconds())/float64(b.N), "ns/record")
			})
		}
	}
}

// runReady runs a job with one source to its end.
func runReady(t testing.TB, interval time.Duration, src source.Source, job func(*holdfast.StreamExecutionEnvironment, source.Source)) {
	c := faketest.NewCluster(t, 1, 1)
	c.Interval, c.Forgetful = interval, true
	c.Splits = []*holdfastv1.Split{{Topic: "ready", StartOffset: new(int64(0))}}
	env := holdfast.GetExecutionEnvironment(holdfast.WithAddresses(c.Addresses...), holdfast.WithLogger(slog.New(slog.DiscardHandler)))
	env.EnableCheckpointing(interval)
	job(env, src)
	if err := env.Execute(t.Context(), "bench"); err != nil {
		t.Fatal(err)
	}
}

func countTexts(env *holdfast.StreamExecutionEnvironment, src source.Source) {
	values := holdfast.FromSource(env, "source", src, holdfast.SimpleStringSchema)
	holdfast.FlatMap(holdfast.KeyBy(values, func(v string) string { return v[:12] }), "count", &silent[string]{})
}

func keyedBytes(env *holdfast.StreamExecutionEnvironment, src source.Source) *holdfast.KeyedStream[[]byte, []byte] {
	return holdfast.KeyBy(holdfast.FromSource(env, "source", src, holdfast.SimpleBytesSchema), func(v []byte) []byte { return v[:12] })
}

func countBytes(env *holdfast.StreamExecutionEnvironment, src source.Source) {
	holdfast.FlatMap(keyedBytes(env, src), "count", &silent[[]byte]{})
}

func countBatches(env *holdfast.StreamExecutionEnvironment, src source.Source) {
	holdfast.ProcessBatch(keyedBytes(env, src), "count", &silent[[]byte]{})
}

// pairsOfTexts puts each record out with the count of its key.
func pairsOfTexts(env *holdfast.StreamExecutionEnvironment, src source.Source) {
	values := holdfast.FromSource(env, "source", src, holdfast.SimpleStringSchema)
	keyed := holdfast.KeyBy(values, func(v string) string { return v[:12] })
	holdfast.Filter(holdfast.FlatMap(keyed, "count", &pairs{}), "discard", holdfast.FilterFunc[string](func(string) (bool, error) { return false, nil }))
}

// pairsOfBytes is pairsOfTexts without making any text.
func pairsOfBytes(env *holdfast.StreamExecutionEnvironment, src source.Source) {
	out := holdfast.FlatMap(keyedBytes(env, src), "count", &bytePairs{})
	holdfast.Filter(out, "discard", holdfast.FilterFunc[[]byte](func([]byte) (bool, error) { return false, nil }))
}

type pairs struct{ silent[string] }

func (c *pairs) FlatMap(v string, out holdfast.Collector[string]) error {
	n, err := c.add()
	out.Collect("(" + v + "," + strconv.FormatInt(n, 10) + ")")
	return err
}

type bytePairs struct {
	silent[[]byte]
	line []byte
}

func (c *bytePairs) FlatMap(v []byte, out holdfast.Collector[[]byte]) error {
	n, err := c.add()
	c.line = append(append(append(c.line[:0], '('), v...), ',')
	c.line = append(strconv.AppendInt(c.line, n, 10), ')')
	out.Collect(c.line)
	return err
}

// silent counts and says nothing.
type silent[T any] struct{ count *holdfast.ValueState[int64] }

func (c *silent[T]) Open(ctx holdfast.RuntimeContext) (err error) {
	c.count, err = holdfast.GetState(ctx, holdfast.ValueStateDescriptor[int64]{Name: "count"})
	return err
}

func (c *silent[T]) add() (int64, error) {
	n, err := c.count.Value()
	if err != nil {
		return 0, err
	}
	return n + 1, c.count.Update(n + 1)
}

func (c *silent[T]) FlatMap(T, holdfast.Collector[string]) error {
	_, err := c.add()
	return err
}

func (c *silent[T]) ProcessBatch(b *holdfast.KeyedBatch[T], _ holdfast.Collector[string]) error {
	for i, v := range b.Values() {
		b.Use(i)
		if err := c.FlatMap(v, nil); err != nil {
			return err
		}
	}
	return nil
}

// ready is a source whose batches were made before.
type ready struct {
	data    [][]byte
	rows    [][]source.Row
	records int64
	// Its last checkpoint is no part of the path.
	began, ended time.Time
}

const readyRows = 1024

func newReady(keys int, records int64) *ready {
	s := &ready{records: records}
	random := rand.New(rand.NewPCG(1, 2))
	for range min(1024, records/readyRows+1) {
		var data []byte
		rows := make([]source.Row, readyRows)
		for i := range rows {
			from := int32(len(data))
			data = fmt.Appendf(data, "key-%08d-%07d", random.IntN(keys), i)
			rows[i] = source.Row{KeyFrom: source.Null, KeyTo: source.Null, ValueFrom: from, ValueTo: int32(len(data))}
		}
		s.data, s.rows = append(s.data, data), append(s.rows, rows)
	}
	return s
}

func (s *ready) Spec() (source.Spec, error) { return source.Spec{Connector: "ready"}, nil }

func (s *ready) DiscoverSplits(context.Context, source.DiscoverOptions) ([]source.Split, error) {
	return []source.Split{{Topic: "ready", Resolved: true, Bounded: true, StopOffset: s.records}}, nil
}

func (s *ready) Open(context.Context, source.OpenOptions) (source.Reader, error) {
	s.began = time.Now()
	return &readyReader{ready: s}, nil
}

type readyReader struct {
	*ready
	next int64
}

func (r *readyReader) Poll(_ context.Context, b *source.Batch, max int) error {
	for b.Len() < max && r.next < r.records {
		n := int(r.next/readyRows) % len(r.rows)
		rows := r.rows[n][:min(readyRows, r.records-r.next, int64(max-b.Len()))]
		for i := range rows {
			rows[i].Offset = r.next + int64(i)
		}
		r.next += int64(len(rows))
		b.AppendRows(r.data[n][:rows[len(rows)-1].ValueTo], rows)
	}
	if r.next == r.records {
		r.ended = time.Now()
		return io.EOF
	}
	return nil
}

func (r *readyReader) Positions(dst []source.Position) []source.Position {
	return append(dst, source.Position{NextOffset: r.next})
}
func (r *readyReader) CommitForDisplay([]source.Position) {}
func (r *readyReader) Close() error                       { return nil }
