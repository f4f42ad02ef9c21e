//go:build full

package limits

import (
	"fmt"
	"iter"
	"os"
	"strings"
	"testing"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/clients/go/filesystem"
	"github.com/holdfast-io/holdfast/clients/go/format"
	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/integration/nexmark/generator"
	nexmark "github.com/holdfast-io/holdfast/integration/nexmark/go/program"
	"github.com/holdfast-io/holdfast/integration/nexmark/oracle"
	"github.com/holdfast-io/holdfast/internal/machine"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/rows/rowstest"
)

const largeRows = 10_000_000

type order = nexmark.Order

// withinMemory runs a job over a CSV file of orders, and checks the node's peak resident memory. The node has no memory limit to adapt to.
func withinMemory(t *testing.T, orders iter.Seq[generator.Order], job func(rows *holdfast.DataStream[order], dir string)) (dir string) {
	c := harness.Processes(t, harness.Options{Size: 1, Files: true})
	file := c.FilesDir() + "/orders.csv"
	defer func() { require.NoError(t, os.Remove(file)) }() // the directory of a failed test is kept
	require.NoError(t, generator.WriteCSV(file, orders))

	env := holdfast.GetExecutionEnvironment(holdfast.WithAddresses(c.Addresses()...))
	env.SetStateBackend(holdfast.MemoryStateBackend{})
	env.SetCheckpointStorage(c.CheckpointDir("checkpoints"))
	source := filesystem.NewSource(file, format.CSV())
	job(holdfast.FromSource(env, "orders", source, holdfast.FromRow[order]), c.FilesDir())
	require.NoError(t, env.Execute(t.Context(), "large"))

	var kib int
	_, err := fmt.Sscan(machine.Field(fmt.Sprintf("/proc/%d/status", c.Pid(0)), "VmHWM"), &kib)
	require.NoError(t, err)
	t.Logf("the node had at most %d MiB", kib>>10)
	if kib<<10 > nodeMemory {
		t.Errorf("expected at most %d MiB", nodeMemory>>20)
	}
	return c.FilesDir()
}

func TestLargeFiles_ReadTenGigabytes(t *testing.T) {
	note := strings.Repeat("x", 950)
	padded := func(yield func(generator.Order) bool) {
		for o := range generator.Orders(largeRows) {
			o.Note = note
			if !yield(o) {
				return
			}
		}
	}
	var read int64
	withinMemory(t, padded, func(rows *holdfast.DataStream[order], _ string) {
		holdfast.Filter(rows, "check", holdfast.FilterFunc[order](func(o order) (bool, error) {
			if o.ID == read && o.Note == note {
				read++
			}
			return false, nil
		})).Print()
	})
	if read != largeRows {
		t.Errorf("the first %d rows came whole and in order, want %d", read, largeRows)
	}
}

func TestLargeFiles_WriteTenMillionRows(t *testing.T) {
	for name, f := range map[string]format.Format{"parquet": format.Parquet(), "csv": format.CSV()} {
		t.Run(name, func(t *testing.T) {
			dir := withinMemory(t, generator.Orders(largeRows), func(rows *holdfast.DataStream[order], dir string) {
				sink := filesystem.NewSink(dir+"/out", f.WithColumns(format.ColumnsOf[order]())).WithFileSize(4 << 30)
				holdfast.SinkTo(rows, "out", sink, holdfast.ToRow[order])
			})
			want := oracle.ExpectOfOrders(largeRows)["append"]
			got := rowstest.DuckDB(t, "SELECT "+oracle.Digest+" AS digest, count(DISTINCT filename) AS files FROM read_"+name+"(?)", dir+"/out/*."+name)
			rowstest.Equal(t, "the output", got, []string{fmt.Sprintf(`{"digest":"%d %d","files":1}`, want.Count, want.Sum)})
		})
	}
}
