//go:build full

package soak

import (
	"errors"
	"fmt"
	"log"
	"net/http"
	_ "net/http/pprof" // for the samples
	"os"
	"time"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/clients/go/kafka"
	"github.com/holdfast-io/holdfast/clients/go/postgres"
)

// testdata/worker.py has the same lengths.
const windowSize, timerDelay = 5 * time.Second, 3 * time.Second

// runWorker is the program in Go, which the test binary becomes. It writes a line for each event, timer and window to a topic, and
// the total of each key to a table.
func runWorker(job string) {
	if address := os.Getenv("SOAK_PROBE"); address != "" {
		go func() { log.Fatal(http.ListenAndServe(address, nil)) }()
	}
	env := holdfast.GetExecutionEnvironment()
	env.EnableExactlyOnce()
	env.EnableStrictTime() // the results must not depend on how busy the machine is
	brokers := kafka.Properties{"bootstrap.servers": os.Getenv("SOAK_KAFKA")}
	keys := holdfast.FromSource(env, "events", kafka.NewSource(os.Getenv("SOAK_INPUT"), brokers), func(r holdfast.Record) (string, error) {
		return string(r.Key), nil
	})
	keys = holdfast.AssignTimestampsAndWatermarks(keys, holdfast.ForMonotonousTimestamps[string]())
	keyed := holdfast.KeyBy(keys, func(key string) string { return key })

	counted := holdfast.Process(keyed, "counter", &counter{})
	windows := holdfast.AggregateWindow(holdfast.Window(keyed, holdfast.TumblingEventTimeWindows(windowSize)), "windows", holdfast.Count[string]())
	shown := holdfast.Map(windows, "shown", holdfast.MapFunc[window, string](func(w window) (string, error) {
		return fmt.Sprintf("window %s %d %d", w.Key, w.Window.Start, w.Value), nil
	}))
	holdfast.SinkTo(holdfast.Union(counted, shown), "lines", kafka.NewSink(os.Getenv("SOAK_OUTPUT"), brokers), holdfast.SimpleStringSerializer)

	table := postgres.NewSink(os.Getenv("SOAK_DATABASE"), "program_totals").WithKey("key").WithPassword(password)
	holdfast.SinkTo(holdfast.GetSideOutput(counted, totals), "totals", table, holdfast.ToRow[total])
	env.Main(job)
}

type window = holdfast.WindowResult[string, int64]

type total struct {
	Key   string `json:"key"`
	Total int64  `json:"total"`
}

var totals = holdfast.OutputTag[total]{ID: "totals"}

// counter numbers the events of each key, and sets a timer for each.
type counter struct {
	timers *holdfast.TimerService
	count  *holdfast.ValueState[int64]
	totals holdfast.Collector[total]
}

func (c *counter) Open(ctx holdfast.RuntimeContext) (err error) {
	c.timers = ctx.TimerService()
	if c.totals, err = holdfast.SideOutput(ctx, totals); err != nil {
		return err
	}
	c.count, err = holdfast.GetState(ctx, holdfast.ValueStateDescriptor[int64]{Name: "count"})
	return err
}

func (c *counter) ProcessElement(_, key string, out holdfast.Collector[string]) error {
	count, err := c.count.Value()
	if err != nil {
		return err
	}
	count++
	out.Collect(fmt.Sprintf("count %s %d", key, count))
	c.totals.Collect(total{key, count})
	return errors.Join(c.count.Update(count), c.timers.RegisterEventTimeTimer(c.timers.Timestamp()+timerDelay.Milliseconds()))
}

func (c *counter) OnTimer(t holdfast.Timer, key string, out holdfast.Collector[string]) error {
	out.Collect(fmt.Sprintf("timer %s %d", key, t.Timestamp))
	return nil
}
