//go:build full

package stores

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/compat/internal/check"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/postgrestest"
)

// withClient returns the command that runs a program of programs/python with a client: a wheel, or a directory with the package.
func withClient(client, program string, args ...string) []string {
	python := filepath.Join(check.Root(), "build", "venv-python", "bin", "python")
	program = filepath.Join(check.Root(), "compat", "programs", "python", program)
	return append([]string{"env", "PYTHONPATH=" + filepath.Join(check.Root(), client), python, "-B", program}, args...)
}

const (
	clientOf020   = "compat/programs/python/100a2751.whl"
	clientOf030   = "compat/programs/python/e0ccdda4.whl"
	clientOfToday = "clients/python"
)

// TestDefaults_OfAStoredJob continues the job that 0.2.0 stored. A further file has an order of the customer " c0 ", which 0.2.0 read as "c0".
func TestDefaults_OfAStoredJob(t *testing.T) {
	for name, c := range map[string]struct {
		client string
		// via030 is set if the cluster is first at version 11, as with the nodes of 0.3.0.
		via030 bool
		want   string
	}{
		"its own client":   {clientOf020, false, fmt.Sprint("[c0]|", orderFiles*ordersInAFile/customers+1)},
		"a newer client":   {clientOfToday, false, fmt.Sprint("[c0]|", orderFiles*ordersInAFile/customers+1)},
		"has run on 0.3.0": {clientOf020, true, "[ c0 ]|1"},
	} {
		t.Run("100a2751/"+name, func(t *testing.T) {
			db, env := postgrestest.Start(t), slices.Clone(withConnectors)
			if c.via030 {
				env = append(env, "HOLDFAST_MAX_CLUSTER_VERSION=11")
			}
			nodes := open(t, "connectors/100a2751.tar.xz", env...)
			if c.via030 {
				nodes.awaitVersionAbove(t, 10)
				nodes.run(t, "cluster", "stop", "--hard", "--dir", nodes.dir)
				nodes.env = slices.DeleteFunc(nodes.env, func(v string) bool { return strings.HasPrefix(v, "HOLDFAST_MAX_CLUSTER_VERSION=") })
				nodes.run(t, "cluster", "start", "--dir", nodes.dir)
			}
			nodes.awaitVersionAbove(t, 11)
			db.Query(t, strings.Join(check.List(t, root+"/database.sql"), "\n"))
			forward(t, database, db.Address)
			check.Write(t, root+"/data/orders/z.csv", []string{"id,customer,note", "-1, c0 ,padded"})
			var before, after job
			nodes.json(t, &before, "describe", "connectors")
			nodes.launch(t, withClient(c.client, "connectors.py", root+"/data", "postgres://app@"+database+"/shop"), "connectors", "rocksdb").finish(t)

			got := db.Query(t, "SELECT '[' || customer || ']', count(*) FROM numbered WHERE customer = (SELECT customer FROM numbered WHERE id = -1) GROUP BY 1")
			if !slices.Equal(got, []string{c.want}) {
				t.Errorf("the customer of the padded order and the number of its orders are %q, want %q", got, c.want)
			}
			nodes.json(t, &after, "describe", "connectors")
			if c.client == clientOf020 && after.ID != before.ID {
				t.Errorf("the unchanged program became the job %s, want it to join %s", after.ID, before.ID)
			}
		})
	}
}

func (c *cluster) awaitVersionAbove(t *testing.T, version int) {
	t.Helper()
	poll(t, fmt.Sprint("a cluster version above ", version), func() bool {
		var status struct {
			Version int `json:"cluster_version"`
		}
		c.json(t, &status, "cluster", "status")
		return status.Version > version
	})
}

// outcome is what programs/python/defaults.py makes of the files of defaultsJob.feed.
type outcome struct {
	// wait is the program's value for the column of the type interval.
	wait string
	// rows lists the rows as the program has seen them, and values the other columns of the table.
	rows   []string
	values string
	// partition is the directory for empty text.
	partition string
}

var (
	outcomeOf020 = outcome{
		wait:      "90",
		rows:      []string{`{"n": "1", "name": "ann"}`, `{"n": "2", "name": "bob"}`, `{"n": "4", "name": "dan"}`},
		values:    "string|00:01:30|aGk=",
		partition: "tag=",
	}
	outcomeOf030 = outcome{
		wait: `"90 s"`,
		rows: []string{
			`{"_id": "1", "n": "3", "name": "cat"}`, `{"country": "DE", "n": "2", "name": "bob"}`, `{"n": "1", "name": " ann "}`,
			`{"n": "4", "name": "dan"}`, `{"n": null, "name": null}`,
		},
		values:    "object|00:01:30|hi",
		partition: "tag=__HIVE_DEFAULT_PARTITION__",
	}
)

// defaultsJob runs the versions of one job of programs/python/defaults.py. Each version has its own input and output.
type defaultsJob struct {
	*cluster
	db   *postgrestest.Server
	data string
}

func startDefaultsJob(t *testing.T) defaultsJob {
	t.Helper()
	home, db := t.TempDir(), postgrestest.Start(t)
	require.NoError(t, os.MkdirAll(home+"/data/in", 0o700))
	require.NoError(t, os.MkdirAll(home+"/files", 0o700))
	bin := filepath.Dir(check.Program(t, "holdfast"))
	nodes := start(t, bin, home, "HOLDFAST_CONNECTOR_ALLOWED_ROOTS=file://"+home+"/data", "HOLDFAST_SECRET_PG="+postgrestest.Password, patient)
	return defaultsJob{nodes, db, home + "/data"}
}

// feed replaces the input with new files.
func (j defaultsJob) feed(t *testing.T, version string) {
	t.Helper()
	require.NoError(t, os.RemoveAll(j.data+"/in"))
	for name, lines := range map[string][]string{
		"/":            {"name,n", " ann ,1", ",", "dan,4"},
		"/country=DE/": {"name,n", "bob,2"},
		"/_id=1/":      {"name,n", "cat,3"},
	} {
		check.Write(t, j.data+"/in"+name+version+".csv", lines)
	}
}

// expect runs a version until it has processed its input, compares the output, and stops the job with a savepoint.
func (j defaultsJob) expect(t *testing.T, client, name, version string, want outcome, env ...string) (savepoint string) {
	t.Helper()
	j.db.Query(t, "CREATE TABLE "+version+" (seen text, document jsonb, wait interval, raw text, tag text); GRANT ALL ON "+version+" TO app")
	j.feed(t, version)
	env = append(env, "HOLDFAST_SUBMISSION_ID="+version)
	program := j.launch(t, withClient(client, "defaults.py", j.data+"/in", j.data+"/"+version, j.db.URL(), version, want.wait), name, "rocksdb", env...)
	var rows, files []string
	poll(t, "the output of "+version, func() bool {
		program.expectRunning(t)
		rows = slices.Sorted(slices.Values(j.db.Query(t, "SELECT seen FROM "+version)))
		files, _ = filepath.Glob(j.data + "/" + version + "/tag=*/*.json*") // the pattern is valid
		return len(rows) >= len(want.rows) && len(files) > 0
	}, func() string { return fmt.Sprint(rows, files) })
	j.awaitCheckpoint(t, name)
	var stopped struct{ Path string }
	j.json(t, &stopped, "stop", name, "--savepoint-path", "file://"+filepath.Dir(j.data)+"/files/"+version)
	program.finish(t)

	if rows = slices.Sorted(slices.Values(j.db.Query(t, "SELECT seen FROM "+version))); !slices.Equal(rows, want.rows) {
		t.Errorf("%s has read\n%s\nwant\n%s", version, strings.Join(rows, "\n"), strings.Join(want.rows, "\n"))
	}
	if got := j.db.Query(t, "SELECT DISTINCT jsonb_typeof(document), wait, raw FROM "+version); !slices.Equal(got, []string{want.values}) {
		t.Errorf("%s has written %q, want %q", version, got, want.values)
	}
	if got := filepath.Base(filepath.Dir(files[0])); got != want.partition {
		t.Errorf("%s has written empty text to the directory %q, want %q", version, got, want.partition)
	}
	return stopped.Path
}

// A new job of the 0.2.0 client gets the defaults of 0.2.0. They stay with the job's state, whatever client continues it.
func TestDefaults_FollowTheClientAndThenTheState(t *testing.T) {
	j := startDefaultsJob(t)
	j.expect(t, clientOf020, "orders", "old_client", outcomeOf020)
	savepoint := j.expect(t, clientOfToday, "orders", "new_client", outcomeOf020)
	j.expect(t, clientOfToday, "copy", "from_savepoint", outcomeOf020, "HOLDFAST_EXECUTION_STATE_RECOVERY_PATH="+savepoint)
	j.expect(t, clientOfToday, "orders", "from_scratch", outcomeOf030, "HOLDFAST_FRESH=true")
}

// The client of 0.3.0 submits a job as that of 0.2.0 does, without naming its release.
func TestDefaults_OfTheClientOf030(t *testing.T) {
	startDefaultsJob(t).expect(t, clientOf030, "orders", "released", outcomeOf030)
}
