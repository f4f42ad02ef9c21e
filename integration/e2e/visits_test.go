//go:build full

package e2e

import (
	"context"
	"fmt"
	"maps"
	"path/filepath"
	"strconv"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"google.golang.org/grpc"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/integration/kafka"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// TestVisits: the results of a Python program whose records move between subtasks, twice, do not depend on its parallelism, and
// each is there once although the program is killed.
func TestVisits(t *testing.T) {
	for _, parallelism := range []int{2, 4} {
		t.Run(strconv.Itoa(parallelism), func(t *testing.T) { visits(t, parallelism) })
	}
}

func visits(t *testing.T, parallelism int) {
	b, c := sharedBroker(t), harness.Processes(t, harness.Options{})
	harness.Until(t, "the newest cluster version", func() error {
		return c.On(0, func(ctx context.Context, conn *grpc.ClientConn) error {
			d, err := holdfastv1.NewClusterServiceClient(conn).Describe(ctx, &holdfastv1.ClusterServiceDescribeRequest{})
			if err == nil && d.ClusterVersion < 5 {
				err = fmt.Errorf("it is %d", d.ClusterVersion)
			}
			return err
		})
	})
	in, counts := b.topic(2), b.topic(1)
	root := harness.ModuleRoot(t)
	begin := func() *harness.Process {
		return startOrders(t, harness.Command{
			Path: filepath.Join(root, "build", "venv-python", "bin", "python"),
			Args: []string{filepath.Join(root, "integration", "e2e", "testdata", "visits.py"), b.address, in, counts, strconv.Itoa(parallelism)},
			Env:  append(c.ClientEnv(), "PYTHONPATH="+pythonClient(root)),
		})
	}
	const users, rounds = 10, 40
	want := map[string]int{}
	write := func(from, to int) {
		for round := from; round < to; round++ {
			var records []*kgo.Record
			for user := range users {
				records = append(records, &kgo.Record{Value: fmt.Appendf(nil, "u%d", user)})
				want[fmt.Sprintf("(%d,%d)", round+1, user+1)]++ // as many users have come so often
			}
			b.produceTo(in, int32(round%2), records...)
		}
	}
	p := begin()
	write(0, rounds/2)
	c.WaitStatus("visits", holdfastv1.JobStatus_JOB_STATUS_RUNNING)
	k := c.WaitCheckpoint("visits", 0)
	p.Kill()
	begin()
	c.WaitCheckpoint("visits", k.Id)
	write(rounds/2, rounds)

	got, reader := map[string]int{}, kafka.Shared(t).Read(counts, 1, true)
	harness.Until(t, "each result", func() error {
		reader.ToEnd(func(r *kgo.Record) { got[string(r.Value)]++ })
		for result, n := range got {
			if n > want[result] {
				return harness.Stop("%s is there %d times, and should be %d times", result, n, want[result])
			}
		}
		if !maps.Equal(got, want) {
			return fmt.Errorf("%d of %d are there", len(got), len(want))
		}
		return nil
	})
}
