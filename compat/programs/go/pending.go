package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"
	_ "time/tzdata" // for machines without time zones

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/clients/go/kafka"
)

// event is a record of the form "key amount". In a table, the amount 0 deletes the row.
type event struct {
	Key    string `json:"key"`
	Amount int64  `json:"amount"`
}

type events = holdfast.KeyedStream[string, event]

func parseEvent(r holdfast.Record) (event, error) {
	key, amount, _ := strings.Cut(string(r.Value), " ")
	n, err := strconv.ParseInt(amount, 10, 64)
	return event{key, n}, err
}

func amountOf(e event) int64 { return e.Amount }

func byKey(s *holdfast.DataStream[event]) *events {
	return holdfast.KeyBy(s, func(e event) string { return e.Key })
}

func where(s *holdfast.DataStream[event], uid string, keep func(event) bool) *events {
	return byKey(holdfast.Filter(s, uid, holdfast.FilterFunc[event](func(e event) (bool, error) { return keep(e), nil })))
}

// runPending has windows of every kind, joins and timers. Its arguments are the brokers, and TOPIC=END for each topic.
// The programs of the same name in the other languages print the same lines.
func runPending(ctx context.Context, args []string) error {
	if len(args) < 2 {
		return errors.New("usage: go pending BROKERS TOPIC=END")
	}
	env := holdfast.GetExecutionEnvironment()
	topics := map[string]*holdfast.DataStream[event]{}
	for _, arg := range args[1:] {
		topic, end, _ := strings.Cut(arg, "=")
		offset, err := strconv.ParseInt(end, 10, 64)
		if err != nil {
			return err
		}
		source := kafka.NewSource(topic, kafka.Properties{"bootstrap.servers": args[0]}).WithStartingOffsets(kafka.Earliest()).
			WithBounded(kafka.Offsets(map[kafka.TopicPartition]int64{{Topic: topic}: offset}))
		strategy := holdfast.ForBoundedOutOfOrderness[event](5 * time.Second).WithIdleness(time.Hour).WithQuiet(holdfast.Never)
		topics[topic] = holdfast.AssignTimestampsAndWatermarks(holdfast.FromSource(env, topic, source, parseEvent), strategy)
	}
	if err := windows(topics["orders"]); err != nil {
		return err
	}
	punctual := where(topics["orders"], "punctual", func(e event) bool { return e.Amount < 900 })
	joins(punctual, topics)
	holdfast.Process(punctual, "timers", &reminders{}).Print()

	// While COMPAT_SLOW is set, records wait before this function, so a checkpoint has them in flight.
	slow := holdfast.Map(byKey(topics["backlog"]), "slow", holdfast.MapFunc[event, event](func(e event) (event, error) {
		if os.Getenv("COMPAT_SLOW") != "" {
			time.Sleep(100 * time.Millisecond)
		}
		return e, nil
	})).SetParallelism(2)
	aggregate(holdfast.Window(byKey(slow), holdfast.TumblingEventTimeWindows(time.Hour)), "in-flight", holdfast.SumOf(amountOf))
	return env.Execute(ctx, "pending")
}

// spread is an aggregate of the program's own, with an accumulator that is a struct.
type spread struct {
	Count   int64 `json:"count"`
	Squares int64 `json:"squares"`
}

func (spread) CreateAccumulator() spread { return spread{} }
func (spread) Add(e event, s spread) spread {
	return spread{s.Count + 1, s.Squares + e.Amount*e.Amount}
}
func (spread) Merge(a, b spread) spread  { return spread{a.Count + b.Count, a.Squares + b.Squares} }
func (spread) GetResult(s spread) string { return fmt.Sprint(s.Count, "/", s.Squares) }

// windowLine leaves out the times of windows that do not go by event time.
func windowLine(uid, key string, w holdfast.TimeWindow, value any) string {
	if strings.HasPrefix(uid, "count") || uid == "clock" {
		return fmt.Sprint(uid, " ", key, " ", value)
	}
	return fmt.Sprint(uid, " ", key, " ", w.Start, " ", w.End, " ", value)
}

func show[T any](s *holdfast.DataStream[T], uid string, line func(T) string) {
	holdfast.Map(s, uid+"-line", holdfast.MapFunc[T, string](func(v T) (string, error) { return line(v), nil })).Print()
}

func aggregate[ACC, OUT any](w *holdfast.WindowedStream[string, event], uid string, fn holdfast.AggregateFunction[event, ACC, OUT],
) *holdfast.DataStream[holdfast.WindowResult[string, OUT]] {
	results := holdfast.AggregateWindow(w, uid, fn)
	show(results, uid, func(r holdfast.WindowResult[string, OUT]) string {
		if average, ok := any(r.Value).(float64); ok {
			return windowLine(uid, r.Key, r.Window, int64(average*100))
		}
		return windowLine(uid, r.Key, r.Window, r.Value)
	})
	return results
}

func listed(all []event) string {
	var amounts []string
	for _, e := range all {
		amounts = append(amounts, fmt.Sprint(e.Amount))
	}
	return strings.Join(amounts, ",")
}

func windows(orders *holdfast.DataStream[event]) error {
	keyed := byKey(orders)
	minutes := holdfast.TumblingEventTimeWindows(time.Minute)
	for _, kind := range []struct {
		name     string
		assigner holdfast.WindowAssigner
		lateness time.Duration
	}{
		{"tumbling", minutes, 0},
		{"sliding", holdfast.SlidingEventTimeWindows(time.Minute, 20*time.Second), 0},
		{"session", holdfast.EventTimeSessionWindows(15 * time.Second), 0},
		{"count", holdfast.CountWindows(4), 0},
		{"count-sliding", holdfast.SlidingCountWindows(5, 2), 0},
		{"tumbling-lateness", minutes, time.Minute},
		{"sliding-lateness", holdfast.SlidingEventTimeWindows(time.Minute, 20*time.Second), time.Minute},
		{"session-lateness", holdfast.EventTimeSessionWindows(15 * time.Second), time.Minute},
	} {
		windowed := func() *holdfast.WindowedStream[string, event] {
			if kind.lateness == 0 {
				return holdfast.Window(keyed, kind.assigner)
			}
			return holdfast.Window(keyed, kind.assigner).AllowedLateness(kind.lateness)
		}
		aggregate(windowed(), kind.name+"-sum", holdfast.SumOf(amountOf))
		if kind.lateness == 0 {
			aggregate(windowed(), kind.name+"-own", spread{})
		}
		uid := kind.name + "-values"
		holdfast.ProcessWindow(windowed(), uid, holdfast.ProcessWindowFunc[string, event, string](
			func(key string, w holdfast.TimeWindow, all []event, out holdfast.Collector[string]) error {
				out.Collect(windowLine(uid, key, w, listed(all)))
				return nil
			})).Print()
	}
	aggregate(holdfast.Window(keyed, minutes), "min", holdfast.MinOf(amountOf))
	aggregate(holdfast.Window(keyed, minutes), "max", holdfast.MaxOf(amountOf))
	aggregate(holdfast.Window(keyed, minutes), "average", holdfast.AverageOf(amountOf))
	reduced := holdfast.ReduceWindow(holdfast.Window(keyed, minutes.Offset(10*time.Second)), "reduce",
		holdfast.ReduceFunc[event](func(a, b event) (event, error) { return event{a.Key, a.Amount + b.Amount}, nil }))
	show(reduced, "reduce", func(r holdfast.WindowResult[string, event]) string {
		return windowLine("reduce", r.Key, r.Window, r.Value.Amount)
	})

	late := holdfast.OutputTag[event]{ID: "late"}
	counted := aggregate(holdfast.Window(keyed, minutes).SideOutputLateData(late), "with-late-output", holdfast.Count[event]())
	show(holdfast.GetSideOutput(counted, late), "late", func(e event) string { return fmt.Sprint("late ", e.Key, " ", e.Amount) })

	berlin, err := time.LoadLocation("Europe/Berlin")
	if err != nil {
		return err
	}
	days := holdfast.TumblingEventTimeWindows(24 * time.Hour).In(berlin)
	aggregate(holdfast.Window(keyed, days).EarlyResults(time.Hour), "early", holdfast.Count[event]())
	once := where(orders, "once", func(e event) bool { return e.Key == "c" })
	aggregate(holdfast.Window(once, holdfast.ProcessingTimeSessionWindows(2*time.Minute)), "clock", holdfast.Count[event]())
	return nil
}

func pair(uid string, left event, right *event) (string, error) {
	if right == nil {
		return fmt.Sprint(uid, " ", left.Key, " ", left.Amount, " none"), nil
	}
	return fmt.Sprint(uid, " ", left.Key, " ", left.Amount, " ", right.Amount), nil
}

func joins(orders *events, topics map[string]*holdfast.DataStream[event]) {
	inner := func(uid string) holdfast.JoinFunction[event, event, string] {
		return holdfast.InnerJoin(func(left, right event) (string, error) { return pair(uid, left, &right) })
	}
	outer := func(uid string) holdfast.JoinFunction[event, event, string] {
		return holdfast.LeftJoin(func(left event, right *event) (string, error) { return pair(uid, left, right) })
	}
	table := func(topic string) *holdfast.DataStream[holdfast.TableRow[string, event]] {
		return holdfast.Map(topics[topic], topic+"-rows", holdfast.MapFunc[event, holdfast.TableRow[string, event]](
			func(e event) (holdfast.TableRow[string, event], error) {
				if e.Amount == 0 {
					return holdfast.TableRow[string, event]{Key: e.Key}, nil
				}
				return holdfast.TableRow[string, event]{Key: e.Key, Value: &e}, nil
			}))
	}
	payments, minutes := byKey(topics["payments"]), holdfast.TumblingEventTimeWindows(time.Minute)
	interval := holdfast.Interval{Lower: -10 * time.Second, Upper: 30 * time.Second}
	holdfast.WindowJoin(orders, payments, "window-join", minutes, inner("window-join")).Print()
	holdfast.WindowJoin(orders, payments, "window-left-join", minutes, outer("window-left-join")).Print()
	holdfast.IntervalJoin(orders, payments, "interval-join", interval, inner("interval-join")).Print()
	holdfast.IntervalJoin(orders, payments, "interval-left-join", interval, outer("interval-left-join")).Print()
	holdfast.TableJoin(orders, table("prices"), "table-join", outer("table-join")).Print()
	holdfast.TableJoin(orders, table("stalled"), "waiting-join", outer("waiting-join")).Print()
	holdfast.TableJoinAsOf(orders, table("rates"), "as-of-join", outer("as-of-join")).Print()
}

// reminders keeps the amounts of each key in a list and a map. A timer prints those of 40 seconds ago, and removes them from the map.
type reminders struct {
	timers *holdfast.TimerService
	times  *holdfast.ListState[int64]
	open   *holdfast.MapState[int64, event]
}

func (r *reminders) Open(ctx holdfast.RuntimeContext) (err error) {
	r.timers = ctx.TimerService()
	if r.times, err = holdfast.GetListState(ctx, holdfast.ListStateDescriptor[int64]{Name: "times"}); err != nil {
		return err
	}
	r.open, err = holdfast.GetMapState(ctx, holdfast.MapStateDescriptor[int64, event]{Name: "open"})
	return err
}

func (r *reminders) ProcessElement(e event, _ string, _ holdfast.Collector[string]) error {
	at := r.timers.Timestamp()
	return errors.Join(r.times.Add(at), r.open.Put(at, e), r.timers.Named("remind").RegisterEventTimeTimer(at+40_000))
}

func (r *reminders) OnTimer(timer holdfast.Timer, key string, out holdfast.Collector[string]) error {
	at := timer.Timestamp - 40_000
	times, err := r.times.Get()
	if err != nil {
		return err
	}
	entries, err := r.open.Entries()
	if err != nil {
		return err
	}
	out.Collect(fmt.Sprint("timers ", key, " ", timer.Timestamp, " ", slices.Index(times, at), " ", maps.Collect(entries)[at].Amount))
	return r.open.Remove(at)
}
