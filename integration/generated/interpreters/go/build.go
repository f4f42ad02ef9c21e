package main

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/clients/go/sink"
	"github.com/holdfast-io/holdfast/integration/generated/job"
)

type item struct {
	Key string `json:"key"`
	Tag string `json:"tag"`
	N   int64  `json:"n"`
}

type stream = holdfast.DataStream[item]

// builder makes the operators of a job with the public API.
type builder struct {
	job     job.Job
	source  func(n job.Node, decode func(string) (item, error)) *stream
	letters sink.Sink
	lines   []*holdfast.DataStream[string]
}

// build returns the lines of all observed nodes.
func (b *builder) build(env *holdfast.StreamExecutionEnvironment) *holdfast.DataStream[string] {
	if b.job.Strict {
		env.EnableStrictTime()
	}
	if b.job.Policy != "" {
		env.OnRecordError(b.action(b.job.Policy))
	}
	streams := map[string]*stream{}
	for _, n := range b.job.Nodes {
		var in []*stream
		for _, id := range n.In {
			in = append(in, streams[id])
		}
		streams[n.ID] = b.node(n, in)
		if n.Observed {
			b.observe(n.ID, streams[n.ID])
		}
	}
	if len(b.lines) == 1 {
		return b.lines[0]
	}
	return holdfast.Union(b.lines[0], b.lines[1:]...)
}

func (b *builder) action(policy job.Policy) holdfast.RecordErrorAction {
	switch policy {
	case job.Skip:
		return holdfast.Skip()
	case job.DeadLetter:
		return holdfast.DeadLetter(b.letters)
	case job.Retry:
		return holdfast.Retry().WithBackoff(ms(5), time.Second)
	}
	return holdfast.Fail()
}

// guarded gives the operator that made a stream the node's own policy.
func (b *builder) guarded(n job.Node, s *stream) *stream {
	if n.Policy == "" {
		return s
	}
	return s.OnRecordError(b.action(n.Policy))
}

func (b *builder) observe(id string, s *stream) {
	b.lines = append(b.lines, apply(s, id+"-line", func(it item) (string, error) {
		return fmt.Sprint(id, " ", it.Key, " ", strings.ReplaceAll(it.Tag, "_", ""), " ", it.N), nil
	}))
}

func apply[IN, OUT any](s holdfast.Stream[IN], uid string, f func(IN) (OUT, error)) *holdfast.DataStream[OUT] {
	return holdfast.Map(s, uid, holdfast.MapFunc[IN, OUT](f))
}

func keep(s *stream, uid string, f func(item) bool) *stream {
	return holdfast.Filter(s, uid, holdfast.FilterFunc[item](func(it item) (bool, error) { return f(it), nil }))
}

func byKey(s *stream) *holdfast.KeyedStream[string, item] {
	return holdfast.KeyBy(s, func(it item) string { return it.Key })
}

// checker returns the error of a node's function for a number.
type checker func(n int64) error

func checkerOf(node job.Node) checker {
	var failed atomic.Bool
	return func(n int64) error {
		if node.Fails == 0 || n%node.Fails != 0 || node.Once && failed.Swap(true) {
			return nil
		}
		return fmt.Errorf("%s fails for %d", node.ID, n)
	}
}

func (b *builder) node(n job.Node, in []*stream) *stream {
	check := checkerOf(n)
	switch n.Kind {
	case job.Source:
		items := b.source(n, func(value string) (item, error) {
			key, number, isItem := strings.Cut(value, " ")
			if !isItem {
				return item{}, nil
			}
			parsed, err := strconv.ParseInt(number, 10, 64)
			return item{key, number + strings.Repeat("_", b.job.Padding), parsed}, errors.Join(err, check(parsed))
		})
		return keep(b.guarded(n, items), n.ID+"-ticks", func(it item) bool { return it.Key != "" })
	case job.Map:
		return b.guarded(n, apply(in[0], n.ID, func(it item) (item, error) {
			time.Sleep(ms(n.Delay)) // the case asks for a slow function
			return item{it.Key, it.Tag, it.N + n.By}, check(it.N)
		}))
	case job.Filter:
		return keep(in[0], n.ID, func(it item) bool { return it.N%n.By != 0 })
	case job.Split:
		return holdfast.FlatMap(in[0], n.ID, holdfast.FlatMapFunc[item, item](func(it item, out holdfast.Collector[item]) error {
			out.Collect(it)
			it.N++
			it.Tag += "'"
			out.Collect(it)
			return nil
		}))
	case job.Rekey:
		return apply(in[0], n.ID, func(it item) (item, error) { return item{fmt.Sprint("r", it.N%n.By), it.Key + ":" + it.Tag, it.N}, nil })
	case job.Rebalance:
		return apply(holdfast.Rebalance(in[0]), n.ID, func(it item) (item, error) { return it, nil })
	case job.Union:
		return holdfast.Union(in[0], in[1])
	case job.Final:
		return holdfast.Final(in[0], n.ID)
	case job.Async:
		call := func(_ context.Context, it item) (item, error) { return item{it.Key, it.Tag, it.N + n.By}, nil }
		return holdfast.MapAsync(in[0], n.ID, call, holdfast.AsyncOptions{Capacity: int(n.By)})
	case job.Distinct:
		return holdfast.Distinct(byKey(in[0]), n.ID, ms(n.Size))
	case job.Running, job.Lag, job.Tally:
		return b.guarded(n, holdfast.Map(byKey(in[0]), n.ID, &running{kind: n.Kind, check: check}))
	case job.Timeout:
		return b.guarded(n, holdfast.Process(byKey(in[0]), n.ID, &timeout{check: check, size: n.Size}))
	case job.Timers:
		return b.guarded(n, holdfast.Process(byKey(in[0]), n.ID, &timers{check: check, size: n.Size}))
	case job.Window:
		return b.window(n, in[0], check)
	}
	return b.guarded(n, b.join(n, in, check))
}

func (b *builder) join(n job.Node, in []*stream, check checker) *stream {
	pair := func(left item, right *item) (item, error) {
		it := item{left.Key, left.Tag + "+none", left.N * 31 % 1000}
		if right != nil {
			it.Tag, it.N = left.Tag+"+"+right.Tag, (it.N+right.N)%1000
		}
		return it, check(it.N)
	}
	how := holdfast.InnerJoin(func(left, right item) (item, error) { return pair(left, &right) })
	if n.Full {
		how = holdfast.FullJoin(func(left, right *item) (item, error) {
			if left == nil {
				left = &item{Key: right.Key, Tag: "none"}
			}
			return pair(*left, right)
		})
	} else if n.Left {
		how = holdfast.LeftJoin(pair)
	}
	switch n.Kind {
	case job.WindowJoin:
		return holdfast.WindowJoin(byKey(in[0]), byKey(in[1]), n.ID, assigner(n), how)
	case job.IntervalJoin:
		return holdfast.IntervalJoin(byKey(in[0]), byKey(in[1]), n.ID, holdfast.Interval{Lower: ms(n.Lower), Upper: ms(n.Upper)}, how)
	}
	rows := apply(in[1], n.ID+"-rows", func(it item) (holdfast.TableRow[string, item], error) {
		if it.N == job.Tombstone {
			return holdfast.TableRow[string, item]{Key: it.Key}, nil
		}
		return holdfast.TableRow[string, item]{Key: it.Key, Value: &it}, nil
	})
	if n.Kind == job.TableJoin && !b.job.Bare { // only a bare case has rows that race with values
		return holdfast.TableJoinWithoutWaiting(byKey(in[0]), rows, n.ID, how)
	}
	if n.Kind == job.TableJoin {
		return holdfast.TableJoin(byKey(in[0]), rows, n.ID, how)
	}
	return holdfast.TableJoinAsOf(byKey(in[0]), rows, n.ID, how)
}

// running is the function of the kinds running, lag and tally. It fails after it has changed its state.
type running struct {
	kind  job.Kind
	check checker
	last  *holdfast.ValueState[item]
}

func (r *running) Open(ctx holdfast.RuntimeContext) (err error) {
	r.last, err = holdfast.GetState(ctx, holdfast.ValueStateDescriptor[item]{Name: "last"})
	return err
}

func (r *running) Map(it item) (item, error) {
	last, err := r.last.Value()
	if err != nil {
		return it, err
	}
	result := item{it.Key, it.Tag, (last.N + it.N) % 1000}
	if r.kind == job.Tally {
		result = item{it.Key, fmt.Sprint("#", last.N+1), last.N + 1}
	}
	stored := result
	if r.kind == job.Lag {
		stored, result.N = it, (31*last.N+it.N)%1000
	}
	return result, errors.Join(r.last.Update(stored), r.check(it.N))
}

// timeout emits the sum of a key's items once the key has been silent for a size. Each item moves its timer.
type timeout struct {
	check    checker
	size     int64
	service  *holdfast.TimerService
	due, sum *holdfast.ValueState[int64]
}

func (t *timeout) Open(ctx holdfast.RuntimeContext) (err error) {
	t.service = ctx.TimerService()
	if t.due, err = holdfast.GetState(ctx, holdfast.ValueStateDescriptor[int64]{Name: "due"}); err != nil {
		return err
	}
	t.sum, err = holdfast.GetState(ctx, holdfast.ValueStateDescriptor[int64]{Name: "sum"})
	return err
}

func (t *timeout) ProcessElement(it item, _ string, _ holdfast.Collector[item]) error {
	old, err := t.due.Value()
	if err != nil {
		return err
	}
	sum, err := t.sum.Value()
	if err != nil {
		return err
	}
	due := t.service.Timestamp() + t.size
	return errors.Join(t.service.DeleteEventTimeTimer(old), t.service.RegisterEventTimeTimer(due),
		t.due.Update(due), t.sum.Update((sum+it.N)%1000), t.check(it.N))
}

func (t *timeout) OnTimer(timer holdfast.Timer, key string, out holdfast.Collector[item]) error {
	sum, err := t.sum.Value()
	out.Collect(item{key, fmt.Sprint("@", timer.Timestamp-job.Origin), sum})
	return errors.Join(err, t.sum.Clear(), t.due.Clear())
}

// timers holds each item back until the next multiple of a size. A second timer just after that is deleted by the first.
type timers struct {
	check   checker
	size    int64
	service *holdfast.TimerService
	waiting *holdfast.MapState[int64, []int64]
}

func (t *timers) Open(ctx holdfast.RuntimeContext) (err error) {
	t.service = ctx.TimerService()
	t.waiting, err = holdfast.GetMapState(ctx, holdfast.MapStateDescriptor[int64, []int64]{Name: "waiting"})
	return err
}

func (t *timers) ProcessElement(it item, _ string, _ holdfast.Collector[item]) error {
	due := (t.service.Timestamp()/t.size + 1) * t.size
	numbers, _, err := t.waiting.Get(due)
	if err != nil {
		return err
	}
	return errors.Join(t.waiting.Put(due, append(numbers[:len(numbers):len(numbers)], it.N)),
		t.service.RegisterEventTimeTimer(due), t.service.RegisterEventTimeTimer(due+1))
}

func (t *timers) OnTimer(timer holdfast.Timer, key string, out holdfast.Collector[item]) error {
	due := timer.Timestamp
	if due%t.size != 0 {
		out.Collect(item{key, "decoy", 1})
		return nil
	}
	if t.service.CurrentWatermark() < due { // as a function that sorts by time would
		return nil
	}
	numbers, _, err := t.waiting.Get(due)
	if err := errors.Join(err, t.waiting.Remove(due), t.service.DeleteEventTimeTimer(due+1)); err != nil {
		return err
	}
	for _, n := range numbers {
		out.Collect(item{key, fmt.Sprint("@", due-job.Origin), n})
		if err := t.check(n); err != nil {
			return err
		}
	}
	return nil
}
