//go:build full

package e2e

import (
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/holdfast-io/holdfast/integration/harness"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// TestKeyType_Changes: the specification of a Python program may not say which type its keys have. A new version that makes other
// keys of the same records is refused all the same, before it counts anything, and the version before it continues.
func TestKeyType_Changes(t *testing.T) {
	for _, c := range []struct {
		backend     string
		parallelism int
	}{{"memory", 1}, {"rocksdb", 1}, {"memory", 2}, {"rocksdb", 2}} {
		t.Run(fmt.Sprint(c.backend, c.parallelism), func(t *testing.T) {
			t.Parallel()
			keyTypeChanges(t, c.backend, c.parallelism)
		})
	}
}

func keyTypeChanges(t *testing.T, backend string, parallelism int) {
	b, c := sharedBroker(t), harness.Processes(t, harness.Options{Size: 1})
	const job = "key-type"
	topic, root := b.topic(2), harness.ModuleRoot(t)
	release := func(keys string) *harness.Process {
		return startOrders(t, harness.Command{
			Path: filepath.Join(root, "build", "venv-python", "bin", "python"),
			Args: []string{filepath.Join(root, "integration", "e2e", "testdata", "keytype.py"), b.address, topic, keys, strconv.Itoa(parallelism), backend},
			Env:  append(c.ClientEnv(), "PYTHONPATH="+pythonClient(root), "HOLDFAST_RELEASE="+keys),
		})
	}
	want := map[string]int64{}
	write := func() {
		for i := range 10 {
			number := strconv.Itoa(i)
			b.produceTo(topic, int32(i%2), &kgo.Record{Value: []byte(number)})
			want[number]++
		}
	}
	counted := func() {
		t.Helper()
		harness.Until(t, "each number counted by its text", func() error {
			got, err := c.ReadCounts(harness.StateRef{Job: job, Operator: "counter", State: "count"})
			if err == nil && !maps.Equal(got, want) {
				err = fmt.Errorf("%v, want %v", got, want)
			}
			return err
		})
	}
	release("str")
	write()
	counted()
	c.WaitCheckpoint(job, c.Completed(job)+1) // one that began after that
	release("int")
	generation := func(n uint32) *holdfastv1.JobDescription {
		return c.WaitJob(job, fmt.Sprintf("generation %d", n), func(d *holdfastv1.JobDescription) error {
			if d.Summary.Generation != n {
				return fmt.Errorf("generation %d is %s: %s", d.Summary.Generation, d.Summary.Status, d.Reason.GetMessage())
			}
			return nil
		})
	}
	generation(2)
	write()
	after := generation(3) // the version before continues
	counted()
	i := slices.IndexFunc(after.Generations, func(g *holdfastv1.Generation) bool { return g.Number == 2 })
	refused := c.MustDescribe(after.Generations[i].JobId)
	if !slices.ContainsFunc(refused.Exceptions, func(e *holdfastv1.ExceptionRecord) bool {
		return strings.Contains(e.Error.GetMessage(), "operator counter: TypeError: a key is int, but the stored keys are str")
	}) {
		t.Errorf("the new version failed with %v", refused.Exceptions)
	}
	// One whose specification has the type is refused before it takes anything over.
	declared := release("declared-int")
	harness.Until(t, "its end", func() error {
		select {
		case <-declared.Done():
			return nil
		default:
			return fmt.Errorf("the job is in generation %d", c.MustDescribe(job).Summary.Generation)
		}
	})
	if code := declared.ExitCode(); code != 78 {
		t.Errorf("a version that declares the type ended with the exit status %d, want 78", code)
	}
	write()
	counted()
}
