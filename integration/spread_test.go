//go:build full

package integration

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"time"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/clients/go/datagen"
	"github.com/holdfast-io/holdfast/integration/harness"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// TestSpread_StreamsAndState: programs that know one node come to all of them, and so they do once a node that died is
// back. Half of them have their state on a host.
func TestSpread_StreamsAndState(t *testing.T) {
	c := harness.InProcess(t, harness.Options{})
	for _, v := range c.ClientEnv() {
		name, value, _ := strings.Cut(v, "=")
		t.Setenv(name, value)
	}
	const programs = 12
	ctx, stop := context.WithCancel(t.Context())
	var running sync.WaitGroup
	for i := range programs {
		name := fmt.Sprintf("spread-%d", i)
		running.Go(func() {
			if err := count(ctx, name, c.Addresses()[0], i%2 == 0, c.CheckpointDir("spread")); ctx.Err() == nil {
				t.Errorf("%s ended: %v", name, err)
			}
		})
	}
	defer running.Wait()
	defer stop()
	for i := range programs {
		c.WaitStatus(fmt.Sprintf("spread-%d", i), holdfastv1.JobStatus_JOB_STATUS_RUNNING)
	}
	waitSpread(c, programs)
	c.Kill(1)
	c.Until("the others to have all streams", func() error {
		if n := streamsOn(c, 0) + streamsOn(c, 2); n != programs {
			return fmt.Errorf("they have %d", n)
		}
		return nil
	})
	c.Start(1)
	waitSpread(c, programs)
	for i := range programs {
		name := fmt.Sprintf("spread-%d", i)
		c.WaitCheckpoint(name, 0)
		c.Until("the metrics to have the records of "+name, func() error {
			series, sum := fmt.Sprintf("holdfast_stateserver_source_records_total{job_name=%q,operator=\"source\"}", name), 0.0
			for n := range c.Size() {
				sum += c.Metrics(n)[series]
			}
			if sum == 0 {
				return errors.New("no node has any")
			}
			return nil
		})
	}
}

// count counts records without end.
func count(ctx context.Context, name, address string, onHost bool, directory string) error {
	env := holdfast.GetExecutionEnvironment(holdfast.WithAddresses(address), holdfast.WithLogger(slog.New(slog.DiscardHandler)))
	env.EnableCheckpointing(200 * time.Millisecond)
	env.SetStateBackend(holdfast.MemoryStateBackend{})
	if onHost {
		env.SetStateBackend(holdfast.FilesystemStateBackend{})
		env.SetCheckpointStorage(directory)
	}
	records := holdfast.FromSource(env, "source", datagen.NewSource(datagen.Options{Keys: 10, RecordsPerSecond: 20}),
		func(r holdfast.Record) (string, error) { return string(r.Key), nil })
	holdfast.FlatMap(holdfast.KeyBy(records, func(k string) string { return k }), "counter", &counting{}).Print()
	return env.Execute(ctx, name)
}

// counting counts the records of a key.
type counting struct{ state *holdfast.ValueState[int64] }

func (c *counting) Open(ctx holdfast.RuntimeContext) (err error) {
	c.state, err = holdfast.GetState(ctx, holdfast.ValueStateDescriptor[int64]{Name: "count"})
	return err
}

func (c *counting) FlatMap(string, holdfast.Collector[string]) error {
	n, err := c.state.Value()
	if err != nil {
		return err
	}
	return c.state.Update(n + 1)
}

func streamsOn(c *harness.Cluster, i int) int {
	return int(c.Metrics(i)[`holdfast_stateserver_streams{state="holding"}`])
}

// waitSpread waits until every stream runs a subtask, and no node has more than half of them.
func waitSpread(c *harness.Cluster, all int) {
	c.Until("the streams to be on all nodes", func() error {
		a, b, d := streamsOn(c, 0), streamsOn(c, 1), streamsOn(c, 2)
		if a+b+d != all || max(a, b, d) > all/2 {
			return fmt.Errorf("the nodes have %d, %d and %d streams", a, b, d)
		}
		return nil
	})
}
