//go:build full

package stores

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/compat/internal/check"
	"github.com/holdfast-io/holdfast/internal/await"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/postgrestest"
)

// refusal waits until the program has failed, and returns its log.
func (p *process) refusal(t *testing.T) string {
	t.Helper()
	select {
	case <-p.ended:
	case <-time.After(await.Patience()):
		t.Fatalf("the program was not refused within %s", await.Patience())
	}
	if p.err == nil {
		t.Fatal("the program has succeeded, want it refused")
	}
	return p.log.String()
}

// demand matches the properties that a refusal names for one source or sink.
var demand = regexp.MustCompile(`the (?:source|sink) ("\w+")(?: add|: the property defaults=0.2.0 .*? replace it with) ((?:"[^"]+": "[^"]+"(?:, )?)+)`)

// demandedProperties waits until the program is refused, and returns the variable that gives it the properties which the refusal names.
func (p *process) demandedProperties(t *testing.T) string {
	t.Helper()
	var byUID []string
	for _, found := range demand.FindAllStringSubmatch(p.refusal(t), -1) {
		byUID = append(byUID, found[1]+": {"+found[2]+"}")
	}
	if len(byUID) == 0 {
		t.Fatal("the refusal names no properties")
	}
	return "COMPAT_PROPERTIES={" + strings.Join(byUID, ", ") + "}"
}

// TestMigration_OfAStoredJob continues the job that 0.2.0 stored. A further file has an order of the customer " c0 ", which 0.2.0 read as "c0".
func TestMigration_OfAStoredJob(t *testing.T) {
	t.Run("100a2751", func(t *testing.T) {
		db := postgrestest.Start(t)
		c := open(t, "connectors/100a2751.tar.xz", withConnectors...)
		db.Query(t, strings.Join(check.List(t, root+"/database.sql"), "\n"))
		forward(t, database, db.Address)
		check.Write(t, root+"/data/orders/z.csv", []string{"id,customer,note", "-1, c0 ,padded"})
		c.connectors(t, thisCheckout(t), c.connectors(t, thisCheckout(t)).demandedProperties(t)).finish(t)

		got := db.Query(t, "SELECT '[' || customer || ']', count(*) FROM numbered WHERE customer = (SELECT customer FROM numbered WHERE id = -1) GROUP BY 1")
		if want := fmt.Sprint("[c0]|", orderFiles*ordersInAFile/customers+1); !slices.Equal(got, []string{want}) {
			t.Errorf("the customer of the padded order and the number of its orders are %q, want %q", got, want)
		}
	})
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

func startDefaultsJob(t *testing.T, bin string) defaultsJob {
	t.Helper()
	home, db := t.TempDir(), postgrestest.Start(t)
	require.NoError(t, os.MkdirAll(home+"/data/in", 0o700))
	require.NoError(t, os.MkdirAll(home+"/files", 0o700))
	nodes := start(t, bin, home, "HOLDFAST_CONNECTOR_ALLOWED_ROOTS=file://"+home+"/data", "HOLDFAST_SECRET_PG="+postgrestest.Password, patient)
	return defaultsJob{nodes, db, home + "/data"}
}

// feed adds files to the input.
func (j defaultsJob) feed(t *testing.T, version string) {
	t.Helper()
	for name, lines := range map[string][]string{
		"/":            {"name,n", " ann ,1", ",", "dan,4"},
		"/country=DE/": {"name,n", "bob,2"},
		"/_id=1/":      {"name,n", "cat,3"},
	} {
		check.Write(t, j.data+"/in"+name+version+".csv", lines)
	}
}

// run starts a version with the client of a checkout.
func (j defaultsJob) run(t *testing.T, checkout, name, version string, want outcome, env ...string) *process {
	t.Helper()
	j.db.Query(t, "CREATE TABLE IF NOT EXISTS "+version+" (seen text, document jsonb, wait interval, raw text, tag text); GRANT ALL ON "+version+" TO app")
	command := pythonProgram(checkout, "defaults.py", j.data+"/in", j.data+"/"+version, j.db.URL(), version, want.wait)
	return j.launch(t, command, name, "rocksdb", append(env, "HOLDFAST_SUBMISSION_ID="+version)...)
}

// expect feeds a running version, and compares its output for that input.
func (j defaultsJob) expect(t *testing.T, program *process, name, version, input string, want outcome) {
	t.Helper()
	j.db.Query(t, "DELETE FROM "+version)
	pattern := j.data + "/" + version + "/tag=*/*.json*"
	before, _ := filepath.Glob(pattern) // the pattern is valid
	j.feed(t, input)
	var rows, files []string
	poll(t, "the output of "+input, func() bool {
		program.expectRunning(t)
		rows = j.db.Query(t, "SELECT seen FROM "+version)
		files, _ = filepath.Glob(pattern)
		return len(rows) >= len(want.rows) && len(files) > len(before)
	}, func() string { return fmt.Sprint(rows, files) })
	j.awaitCheckpoint(t, name)

	if rows = slices.Sorted(slices.Values(j.db.Query(t, "SELECT seen FROM "+version))); !slices.Equal(rows, want.rows) {
		t.Errorf("of %s the program has read\n%s\nwant\n%s", input, strings.Join(rows, "\n"), strings.Join(want.rows, "\n"))
	}
	if got := j.db.Query(t, "SELECT DISTINCT jsonb_typeof(document), wait, raw FROM "+version); !slices.Equal(got, []string{want.values}) {
		t.Errorf("for %s the program has written %q, want %q", input, got, want.values)
	}
	for _, file := range files {
		if got := filepath.Base(filepath.Dir(file)); got != want.partition {
			t.Errorf("for %s the program has written empty text to the directory %q, want %q", input, got, want.partition)
		}
	}
}

// stop ends a job with a savepoint, and removes its input.
func (j defaultsJob) stop(t *testing.T, program *process, name string) (savepoint string) {
	t.Helper()
	var stopped struct{ Path string }
	j.json(t, &stopped, "stop", name, "--savepoint-path", "file://"+filepath.Dir(j.data)+"/files/savepoints")
	program.finish(t)
	require.NoError(t, errors.Join(os.RemoveAll(j.data+"/in"), os.Mkdir(j.data+"/in", 0o700)))
	return stopped.Path
}

// once runs a version for one input, and returns its savepoint.
func (j defaultsJob) once(t *testing.T, checkout, name, version string, want outcome, env ...string) (savepoint string) {
	t.Helper()
	program := j.run(t, checkout, name, version, want, env...)
	j.expect(t, program, name, version, version, want)
	return j.stop(t, program, name)
}

func namingEdition(edition string) string {
	return fmt.Sprintf(`COMPAT_PROPERTIES={"rows": %s, "table": %[1]s, "files": %[1]s}`, `{"defaults": "`+edition+`"}`)
}

// TestMigration_RollingUpgrade replaces the nodes of 0.6.0 under a job with the oldest editions, which its program does not know.
func TestMigration_RollingUpgrade(t *testing.T) {
	release, today := releasedCheckout(t), thisCheckout(t)
	j := startDefaultsJob(t, release+"/bin")
	unmigrated := j.once(t, release, "orders", "named", outcomeOf020, namingEdition("0.2.0"), "HOLDFAST_PIPELINE_DEFAULTS=0.3.0")
	j.once(t, today, "newer", "newer_client", outcomeOf030)

	program := j.run(t, release, "orders", "inherited", outcomeOf020)
	j.expect(t, program, "orders", "inherited", "before", outcomeOf020)
	var before, after job
	j.json(t, &before, "describe", "orders")
	j.holdfast, j.env = check.Program(t, "holdfast"), append(j.env, "HOLDFASTD="+check.Program(t, "holdfastd"))
	for node := range 3 {
		j.replace(t, node)
		if node == 2 {
			j.awaitVersionAbove(t, 14)
		}
		j.expect(t, program, "orders", "inherited", fmt.Sprint("undisturbed", node), outcomeOf020)
		require.NoError(t, program.cmd.Process.Signal(syscall.SIGKILL))
		program = j.run(t, []string{today, release, today}[node], "orders", "inherited", outcomeOf020, "HOLDFAST_ADDRESS="+j.addressOf(t, node))
		j.expect(t, program, "orders", "inherited", fmt.Sprint("node", node), outcomeOf020)
		j.cluster.run(t, "cluster", "verify")
	}
	j.json(t, &after, "describe", "orders")
	if after.ID != before.ID {
		t.Errorf("the unchanged program became the job %s, want it to join %s", after.ID, before.ID)
	}
	if log := program.log.String(); !strings.Contains(log, "had the behaviour of release 0.3.0") {
		t.Errorf("the program was not warned of its new behaviour:\n%s", log)
	}

	properties := j.run(t, today, "orders", "changed", outcomeOf020).demandedProperties(t)
	if !strings.Contains(properties, `"sink.partition.values": "written"`) {
		t.Errorf("the refusal asks for %s, want the partitions of 0.3.0 too", properties)
	}
	migrated := j.stop(t, program, "orders")
	for i, savepoint := range []string{unmigrated, migrated} {
		name, from := fmt.Sprint("copy", i), "HOLDFAST_EXECUTION_STATE_RECOVERY_PATH="+savepoint
		if got := j.run(t, release, name, name, outcomeOf020, from).demandedProperties(t); got != properties {
			t.Errorf("a start from %s is asked for %s, want %s", savepoint, got, properties)
		}
	}
	j.once(t, today, "orders", "continued", outcomeOf020, properties)
	j.once(t, release, "copy", "restored", outcomeOf020, properties, "HOLDFAST_EXECUTION_STATE_RECOVERY_PATH="+unmigrated, "HOLDFAST_EXECUTION_STATE_RECOVERY_OUTPUT_MODE=fork")

	j.once(t, release, "accepted", "accepted", outcomeOf030, namingEdition("0.3.0"), "HOLDFAST_PIPELINE_DEFAULTS=0.4.0")
	j.once(t, release, "replaced", "replaced", outcomeOf020, j.run(t, release, "replaced", "replaced", outcomeOf020, namingEdition("0.2.0")).demandedProperties(t))
	for _, client := range []string{release, today} {
		if log := j.run(t, client, "old", "old", outcomeOf030, "HOLDFAST_PIPELINE_DEFAULTS=0.3.0").refusal(t); !strings.Contains(log, "sink.partition.values=written") {
			t.Errorf("the refusal of pipeline.defaults=0.3.0 does not name the replacement:\n%s", log)
		}
	}
}

// addressOf returns the address at which a node serves clients.
func (c *cluster) addressOf(t *testing.T, node int) string {
	t.Helper()
	var local struct {
		Nodes []struct {
			Address string `json:"client_address"`
		}
	}
	require.NoError(t, json.Unmarshal([]byte(strings.Join(check.List(t, c.dir+"/cluster.json"), "\n")), &local))
	return local.Nodes[node].Address
}
