//go:build full

package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"testing"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/internal/require"
)

func TestMain(m *testing.M) { os.Exit(harness.Run(m)) }

func TestK15_FilesCountOnceThroughKills(t *testing.T) { kills(t, true) }

func TestK16_PagesCountOnceThroughKills(t *testing.T) { kills(t, false) }

// kills kills the program and the nodes with SIGKILL, and changes the parallelism, each time after a checkpoint with more rows.
func kills(t *testing.T, fromFiles bool) {
	t.Parallel()
	c := harness.Processes(t, harness.Options{Files: true})
	dir, want := c.FilesDir(), map[string]int64{}
	for part := range parts {
		text := []byte("id,padding\n")
		for i := range rowsOfPart {
			r := rowOf(strconv.Itoa(part), i)
			text, want[r.ID] = fmt.Appendf(text, "%s,%s\n", r.ID, r.Padding), 1
		}
		require.NoError(t, os.WriteFile(filepath.Join(dir, fmt.Sprint(part, ".csv")), text, 0o600))
	}
	start := func(parallelism int) *harness.Operator {
		args := []string{fmt.Sprint("-parallelism=", parallelism)}
		if fromFiles {
			args = append(args, "-files="+dir)
		}
		// Reading a checkpoint takes longer than their interval, and the checkpoint must stay meanwhile.
		return harness.StartProgram(t, harness.Binary(t, harness.SourcesOperator), args, c.Addresses(), "HOLDFAST_EXECUTION_CHECKPOINTING_NUM_RETAINED=100")
	}
	var got map[string]int64
	awaitRows := func(n int) {
		c.Until("a checkpoint with more rows", func() error {
			d, err := c.Describe("sources")
			if err == nil {
				got, err = c.ReadCounts(harness.StateRef{Job: "sources", Operator: "count", State: "state", Checkpoint: d.GetSummary().GetLatestCompletedCheckpoint()})
			}
			if err == nil && len(got) < min(n, len(want)) {
				err = fmt.Errorf("it has %d of %d", len(got), len(want))
			}
			return err
		})
	}
	program := start(1)
	for i, parallelism := range []int{1, 0, 3, 0, 2, 0, 2} { // 0 stands for a node
		awaitRows(len(got) + 1000)
		t.Logf("kill %d comes after %d rows", i+1, len(got))
		if parallelism == 0 {
			c.Kill(i / 2)
			c.Start(i / 2)
			continue
		}
		program.Kill()
		program = start(parallelism)
	}
	awaitRows(len(want))
	c.WaitCheckpoint("sources", c.Completed("sources")+3) // a file that is read again would come last
	awaitRows(len(want))
	if lost, doubled := harness.Deviation(got, want); lost+doubled > 0 {
		t.Errorf("%d rows are lost and %d doubled: %s", lost, doubled, harness.Difference(got, want))
	}
}
