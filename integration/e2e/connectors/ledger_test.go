//go:build full

package connectors

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/integration/chaos"
	"github.com/holdfast-io/holdfast/integration/e2e/connectors/ledger"
	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/internal/require"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

type payment struct {
	ID      int64 `json:"id"`
	Account int64 `json:"account"`
	Total   int64 `json:"total"`
}

var tallies = map[string]func(*testing.T) harness.Command{
	"Go": func(t *testing.T) harness.Command {
		return harness.Command{Path: harness.Binary(t, harness.ConnectorsOperator)}
	},
	"Python": func(t *testing.T) harness.Command {
		return python(t, filepath.Join(harness.ModuleRoot(t), "clients", "python", "tests", "oncluster", "tally.py"))
	},
	"Java":       func(t *testing.T) harness.Command { return java(t, "io.holdfast.conformance.Tally") },
	"TypeScript": func(t *testing.T) harness.Command { return typescript(t, "tally") },
}

// tallyRig runs the job of job/tally.go between two ledgers.
type tallyRig struct {
	t        *testing.T
	cluster  *harness.Cluster
	command  harness.Command
	job      string
	from, to string

	// entries and payments count the input so far. totals has the sum of each account, and want has the expected output.
	entries, payments int64
	totals            map[int64]int64
	want              map[string]int64
}

func newTallyRig(t *testing.T, c *harness.Cluster, job string, command harness.Command) *tallyRig {
	r := &tallyRig{t: t, cluster: c, command: command, job: job, totals: map[int64]int64{}, want: map[string]int64{}}
	r.from = filepath.Join(c.FilesDir(), job, "payments")
	r.to = filepath.Join(c.FilesDir(), job, "totals")
	require.NoError(t, os.MkdirAll(r.from, 0o755))
	return r
}

func (r *tallyRig) start(connector string) *harness.Operator {
	env := slices.Concat(chaos.Patient(), r.command.Env, []string{
		"CONNECTOR=" + connector, "FROM=file://" + r.from, "TO=file://" + r.to, "HOLDFAST_JOB_NAME=" + r.job, "HOLDFAST_PARALLELISM=2",
		"HOLDFAST_SUBMISSION_ID=" + r.job, "HOLDFAST_STATE_BACKEND_TYPE=memory", "HOLDFAST_EXECUTION_CHECKPOINTING_INTERVAL=200 ms",
	})
	return harness.StartProgram(r.t, r.command.Path, r.command.Args, r.cluster.Addresses(), env...)
}

// feed appends an entry of payments to the input.
func (r *tallyRig) feed(last bool) {
	entry := ledger.Entry{Last: last}
	for range 50 {
		r.payments++
		p := payment{ID: r.payments, Account: r.payments % 5, Total: r.payments % 11}
		row, err := json.Marshal(p)
		require.NoError(r.t, err)
		entry.Rows = append(entry.Rows, row)
		r.totals[p.Account] += p.Total
		p.Total = r.totals[p.Account]
		r.want[fmt.Sprint(p)]++
	}
	content, err := json.Marshal(entry)
	require.NoError(r.t, err)
	staged := filepath.Join(r.from, "staged")
	require.NoError(r.t, os.WriteFile(staged, content, 0o644))
	require.NoError(r.t, os.Rename(staged, filepath.Join(r.from, ledger.FileName(r.entries))))
	r.entries++
}

// output returns how often each row occurs in the output.
func (r *tallyRig) output() map[string]int64 {
	got := map[string]int64{}
	for number := int64(0); ; number++ {
		content, err := os.ReadFile(filepath.Join(r.to, ledger.FileName(number)))
		if errors.Is(err, fs.ErrNotExist) {
			return got
		}
		require.NoError(r.t, err)
		var entry struct {
			Rows []payment `json:"rows"`
		}
		require.NoError(r.t, json.Unmarshal(content, &entry))
		for _, p := range entry.Rows {
			got[fmt.Sprint(p)]++
		}
	}
}

// feedUntilOutputGrows keeps the input flowing, so that a kill right after it meets records and output in flight.
func (r *tallyRig) feedUntilOutputGrows() {
	before := len(r.output())
	r.cluster.Until("more rows in the output", func() error {
		r.feed(false)
		if len(r.output()) == before {
			return fmt.Errorf("it still has %d rows", before)
		}
		return nil
	})
}

func (r *tallyRig) killPublisher() {
	var node string
	r.cluster.WaitJob(r.job, "a publisher", func(d *holdfastv1.JobDescription) error {
		if len(d.GetSinks()) != 1 || d.GetSinks()[0].GetNodeId() == "" {
			return fmt.Errorf("the sinks are %v, want one that is assigned", d.GetSinks())
		}
		node = d.GetSinks()[0].GetNodeId()
		return nil
	})
	r.cluster.Restart(r.cluster.NodeIndex(node))
}

// The clients, the coordinator and the command line of this test know nothing of the connector.
func TestConnectors_OwnConnector(t *testing.T) {
	c := harness.Processes(t, harness.Options{Program: harness.LedgerBuild, Files: true, SessionTimeout: 3 * time.Second})
	for language, command := range tallies {
		t.Run(language, func(t *testing.T) {
			r := newTallyRig(t, c, "tally-"+language, command(t))
			program := r.start("ledger")
			r.feedUntilOutputGrows()
			program.Kill()
			program = r.start("ledger")
			r.feedUntilOutputGrows()
			r.feedUntilOutputGrows()
			r.killPublisher()
			r.feedUntilOutputGrows()
			r.feed(true)
			status := program.WaitExit(t)
			if status != 0 {
				t.Errorf("the program ended with the status %d:\n%s", status, program.Log())
			}
			got := r.output()
			lost, doubled := harness.Deviation(got, r.want)
			t.Logf("%d rows, %d lost, %d doubled", len(got), lost, doubled)
			if lost+doubled > 0 {
				t.Error(harness.Difference(got, r.want))
			}
		})
	}
	t.Run("UnknownName", func(t *testing.T) {
		program := newTallyRig(t, c, "misspelled", tallies["Go"](t)).start("leger")
		status := program.WaitExit(t)
		const want = `the connector "leger" is unknown; use filesystem, kafka, ledger, postgres, program`
		if status == 0 || !strings.Contains(program.Log(), want) {
			t.Errorf("the program ended with the status %d and this output, want the error %s:\n%s", status, want, program.Log())
		}
	})
}
