//go:build full

package integration

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/clients/go/datagen"
	"github.com/holdfast-io/holdfast/integration/harness"
)

// parcel is large, so that few of them fill a queue.
type parcel struct {
	Key     string
	Content []byte
}

// TestFlow_NamesTheSlowOperator has a source that could do far more than the function behind it, without checkpoints.
func TestFlow_NamesTheSlowOperator(t *testing.T) {
	c := harness.InProcess(t, harness.Options{})
	env := holdfast.GetExecutionEnvironment(holdfast.WithAddresses(c.Addresses()...), holdfast.WithLogger(slog.New(slog.NewTextHandler(t.Output(), nil))))
	env.SetParallelism(2)
	env.DisableCheckpointing()
	parcels := holdfast.FromSource(env, "parcels", datagen.NewSource(datagen.Options{Splits: 2}), func(r holdfast.Record) (parcel, error) {
		key := fmt.Sprintf("k%d", r.Offset%100)
		if r.Offset%2 == 0 {
			key = "most of them"
		}
		return parcel{key, make([]byte, 32<<10)}, nil
	})
	weighed := holdfast.Map(holdfast.KeyBy(parcels, func(p parcel) string { return p.Key }), "slow", holdfast.MapFunc[parcel, string](func(p parcel) (string, error) {
		time.Sleep(5 * time.Millisecond) // the slow user code that `describe` is to name
		return p.Key, nil
	}))
	holdfast.Map(holdfast.KeyBy(weighed, func(key string) string { return key }), "quick", holdfast.MapFunc[string, string](func(key string) (string, error) { return key, nil })).PrintTo(&lines{})
	ctx, stop := context.WithCancel(t.Context())
	done := make(chan error, 1)
	name := harness.RandomName("flow")
	go func() { done <- env.Execute(ctx, name) }()
	defer func() {
		stop()
		if err := <-done; err != nil && ctx.Err() == nil {
			t.Errorf("the program: %v", err)
		}
	}()
	person := c.CommandLine()
	type flow struct {
		Operator      string  `json:"operator_uid"`
		In            float64 `json:"records_in_per_second"`
		Out           float64 `json:"records_out_per_second"`
		Queue         uint32  `json:"queue_percent"`
		Busy          uint32  `json:"busy_ms_per_second"`
		Idle          uint32  `json:"idle_ms_per_second"`
		Backpressured uint32  `json:"backpressured_ms_per_second"`
		HotKeys       []struct {
			Key     string `json:"key"`
			Percent int    `json:"percent"`
		} `json:"hot_keys"`
	}
	c.Until("the slow operator to be named", func() error {
		if _, err := c.Describe(name); err != nil {
			return err // it is not submitted yet
		}
		var d struct {
			Slowest string `json:"slowest_operator"`
			Flow    []flow `json:"flow"`
		}
		person.JSON(&d, "describe", name)
		if d.Slowest != "slow" || len(d.Flow) != 3 {
			return fmt.Errorf("it is %q: %+v", d.Slowest, d.Flow)
		}
		source, slow, quick := d.Flow[0], d.Flow[1], d.Flow[2]
		if source.Backpressured < 500 || slow.Busy < 800 || slow.Queue < 50 || quick.Idle < 500 || source.In > 2*source.Out || source.Out > 2*slow.In {
			return fmt.Errorf("%+v", d.Flow)
		}
		if hot := slow.HotKeys; len(hot) != 1 || hot[0].Key != "most of them" || hot[0].Percent < 50 {
			return fmt.Errorf("the hot keys are %v", hot)
		}
		return nil
	})
	c.Until("people to read its name", func() error {
		if text := person.Must("describe", name); !strings.Contains(text, "slowest      slow: subtask ") || !strings.Contains(text, `has "most of them" `) {
			return fmt.Errorf("describe says\n%s", text)
		}
		return nil
	})
	measured := map[string]bool{}
	for i := range 3 {
		for series := range c.Metrics(i) {
			if strings.HasPrefix(series, "holdfast_stateserver_subtask_time_seconds_total{") && strings.Contains(series, `"busy"`) {
				measured[series] = true
			}
		}
	}
	if len(measured) != 6 {
		t.Errorf("the busy time of 6 subtasks is measured: %v", measured)
	}
}
