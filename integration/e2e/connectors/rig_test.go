//go:build full

package connectors

import (
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/integration/chaos"
	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/rows/rowstest"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/postgrestest"
)

const jobName = "shop"

// rig runs a job in two processes, on three nodes, with a database.
type rig struct {
	t        *testing.T
	shop     *shop
	cluster  *harness.Cluster
	db       *postgrestest.Server
	lake     string
	result   result
	command  harness.Command
	release  int
	programs []*harness.Operator
}

func startCluster(t *testing.T, size int) *harness.Cluster {
	secret := "HOLDFAST_SECRET_PG=" + postgrestest.Password
	return harness.Processes(t, harness.Options{Size: size, Files: true, SessionTimeout: 3 * time.Second, KeepState: time.Hour, Env: []string{secret}})
}

func newRig(t *testing.T, j job) *rig {
	r := &rig{t: t, shop: newShop(t), command: j.command(t), cluster: startCluster(t, 3), db: postgrestest.Start(t), result: j.result}
	r.lake = filepath.Join(r.cluster.FilesDir(), "lake")
	r.db.Query(t, fmt.Sprintf("CREATE TABLE %s (%s)", j.result.table, j.result.columns))
	t.Cleanup(func() {
		if t.Failed() {
			out, _, _ := r.cluster.CommandLine().Run("describe", jobName)
			t.Log(out)
		}
	})
	return r
}

func (r *rig) start() *harness.Operator {
	env := slices.Concat(r.shop.env, chaos.Patient(), r.command.Env, []string{
		"DATABASE=" + r.db.URL(), "LAKE=" + r.lake, "ROLLOVER=300 ms",
		"HOLDFAST_JOB_NAME=" + jobName, "HOLDFAST_PARALLELISM=2", fmt.Sprint("HOLDFAST_RELEASE=v", r.release),
		"HOLDFAST_STATE_BACKEND_TYPE=memory", "HOLDFAST_EXECUTION_CHECKPOINTING_INTERVAL=200 ms", "HOLDFAST_EXECUTION_CHECKPOINTING_DIR=" + r.cluster.CheckpointDir(jobName),
	})
	return harness.StartProgram(r.t, r.command.Path, r.command.Args, r.cluster.Addresses(), env...)
}

// deploy starts the next version, and ends the processes of the previous one once it has taken the job over.
func (r *rig) deploy() {
	old := r.programs
	r.release++
	r.programs = []*harness.Operator{r.start(), r.start()}
	r.cluster.Until("the new version to run", func() error {
		d, err := r.cluster.Describe(jobName)
		if s := d.GetSummary(); err == nil && (s.GetRelease() != fmt.Sprint("v", r.release) || s.GetStatus() != holdfastv1.JobStatus_JOB_STATUS_RUNNING) {
			err = fmt.Errorf("release %s is %s", s.GetRelease(), s.GetStatus())
		}
		return err
	})
	for _, p := range old {
		p.Kill()
	}
}

func (r *rig) rescale(parallelism uint32) {
	r.cluster.CommandLine().Must("rescale", jobName, "-p", fmt.Sprint(parallelism))
	r.cluster.WaitJob(jobName, "the new parallelism", func(d *holdfastv1.JobDescription) error {
		if got := d.GetSpec().GetOperators()[0].GetParallelism(); got != parallelism {
			return fmt.Errorf("it is %d", got)
		}
		return nil
	})
}

func (r *rig) killProgram(i int) {
	r.programs[i].Kill()
	r.programs[i] = r.start()
}

// killPublisher kills the node that publishes a sink, at a moment when it has rows to commit.
func (r *rig) killPublisher(connector string) {
	var node string
	r.cluster.WaitJob(jobName, "a publisher with rows for "+connector, func(d *holdfastv1.JobDescription) error {
		for _, s := range d.GetSinks() {
			if node = s.GetNodeId(); s.GetConnector() == connector && node != "" && s.GetRecords() > 0 {
				return nil
			}
		}
		return errors.New("no rows wait")
	})
	r.cluster.Restart(r.cluster.NodeIndex(node))
}

// awaitProgress waits until the table has grown and both sinks have published a new checkpoint. It returns the size of the table.
func (r *rig) awaitProgress() int {
	rows := r.awaitRows(r.awaitRows(0) + 1)
	r.awaitPublished()
	return rows
}

func (r *rig) awaitRows(least int) (n int) {
	r.cluster.Until(fmt.Sprint(least, " rows in the table"), func() (err error) {
		if n, err = strconv.Atoi(r.db.Query(r.t, "SELECT count(*) FROM "+r.result.table)[0]); err == nil && n < least {
			r.cluster.WaitCheckpoint(jobName, r.cluster.Completed(jobName))
			err = fmt.Errorf("it has %d", n)
		}
		return err
	})
	return n
}

// awaitPublished waits for another checkpoint, and until no row of it is left to write.
func (r *rig) awaitPublished() {
	checkpoint := r.cluster.WaitCheckpoint(jobName, r.cluster.Completed(jobName)).GetId()
	r.cluster.WaitJob(jobName, "the sinks to publish", func(d *holdfastv1.JobDescription) error {
		for _, s := range d.GetSinks() {
			if s.GetRecords() > 0 && s.GetPublished() < checkpoint {
				return fmt.Errorf("checkpoint %d waits in %v", checkpoint, s)
			}
		}
		return nil
	})
}

// check compares the table, as psql reads it, and the files, as pyarrow reads them, with the expected rows.
func (r *rig) check(rows []string) {
	want := map[string]int64{}
	for _, row := range rows {
		want[row]++
	}
	defer func() { // also if rows never arrive
		table := r.db.Query(r.t, "SELECT replace(row_to_json(t)::text, '+00:00', 'Z') FROM "+r.result.table+" t")
		for target, found := range map[string][]string{"table": table, "files": rowstest.Arrow(r.t, r.lake)} {
			got := r.count(found)
			lost, doubled := harness.Deviation(got, want)
			r.t.Logf("%s: %d rows, %d lost, %d doubled", target, len(found), lost, doubled)
			if lost+doubled > 0 {
				r.t.Error(harness.Difference(got, want))
			}
		}
	}()
	r.awaitRows(len(rows))
	r.awaitPublished()
}

// count returns how often each of some JSON rows occurs, in the notation of the oracle.
func (r *rig) count(rows []string) map[string]int64 {
	counts := map[string]int64{}
	for _, row := range rows {
		var fields map[string]json.RawMessage
		require.NoError(r.t, json.Unmarshal([]byte(row), &fields))
		var cells []string
		for column := range strings.SplitSeq(r.result.columns, ", ") {
			cells = append(cells, strings.Trim(string(fields[strings.Fields(column)[0]]), `"`))
		}
		counts[strings.Join(cells, "|")]++
	}
	return counts
}
