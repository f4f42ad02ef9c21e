//go:build full

package integration

import (
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/clients/go/datagen"
	"github.com/holdfast-io/holdfast/integration/harness"
)

// TestGoJoin_OneStreamFarAhead has a key with more waiting values than its working copy holds: they come back from the node in pages.
func TestGoJoin_OneStreamFarAhead(t *testing.T) {
	const records = 3000
	c := harness.InProcess(t, harness.Options{})
	env := holdfast.GetExecutionEnvironment(holdfast.WithAddresses(c.Addresses()...), holdfast.WithLogger(slog.New(slog.NewTextHandler(t.Output(), nil))))
	env.EnableCheckpointing(100 * time.Millisecond)
	env.SetStateBackend(holdfast.NamedStateBackend{Name: "filesystem"})
	env.SetCheckpointStorage(c.CheckpointDir("join"))
	env.SetWorkingCopySize(1 << 20)
	side := func(uid string, perSecond float64) *holdfast.KeyedStream[string, event] {
		events := holdfast.FromSource(env, uid, datagen.NewSource(datagen.Options{Splits: 1, Records: records, RecordsPerSecond: perSecond}), func(r holdfast.Record) (event, error) {
			return event{strings.Repeat("k", 1000), time.UnixMilli(r.Offset * 10).UTC()}, nil
		})
		timed := holdfast.AssignTimestampsAndWatermarks(events, holdfast.ForMonotonousTimestamps[event]().
			WithTimestampAssigner(func(e event, _ int64) int64 { return e.At.UnixMilli() }))
		return holdfast.KeyBy(timed, func(e event) string { return e.Key[:1] })
	}
	out := &lines{}
	holdfast.IntervalJoin(side("fast", 100_000), side("slow", 1500), "join", holdfast.Interval{Upper: time.Millisecond},
		holdfast.InnerJoin(func(l, r event) (string, error) {
			return fmt.Sprintf("%05d=%05d", l.At.UnixMilli(), r.At.UnixMilli()), nil
		})).PrintTo(out)
	if err := env.Execute(t.Context(), harness.RandomName("join")); err != nil {
		t.Fatal(err)
	}
	var want []string
	for i := range records {
		want = append(want, fmt.Sprintf("%05d=%05d", i*10, i*10))
	}
	got := out.all()
	slices.Sort(got)
	if got = slices.Compact(got); !slices.Equal(got, want) { // a restart may print lines again
		t.Errorf("%d pairs of %d, from %q on", len(got), records, got[:min(len(got), 3)])
	}
}
