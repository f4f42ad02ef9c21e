//go:build full

package sql

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/integration/kafka"
	"github.com/holdfast-io/holdfast/integration/nexmark/sqlsuite"
	"github.com/holdfast-io/holdfast/internal/require"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

const timePartitions = 3

// partitioned writes to chosen partitions of a new topic.
type partitioned struct {
	t             *testing.T
	client        *kgo.Client
	topic, server string
}

func newPartitioned(t *testing.T, k *kafka.Cluster) partitioned {
	client, err := kgo.NewClient(kgo.SeedBrokers(strings.Split(k.Bootstrap, ",")...), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	require.NoError(t, err)
	t.Cleanup(client.Close)
	return partitioned{t, client, k.Topic("events", timePartitions), busOf(k)}
}

// writeShare writes every third value to a partition.
func (p partitioned) writeShare(partition int, values [][]byte) {
	var records []*kgo.Record
	for i := partition; i < len(values); i += timePartitions {
		records = append(records, &kgo.Record{Topic: p.topic, Partition: int32(partition), Value: values[i]})
	}
	require.NoError(p.t, p.client.ProduceSync(p.t.Context(), records...).FirstErr())
}

func (p partitioned) writeToAll(text string) {
	for i := range timePartitions {
		p.writeShare(i, slices.Repeat([][]byte{[]byte(text)}, timePartitions))
	}
}

// One partition gets its events one round later than the others. That delay far exceeds the out-of-orderness.
func TestTime_NexmarkEqualsPostgreSQLThroughFaults(t *testing.T) {
	t.Parallel()
	const round = 900
	p := newPartitioned(t, kafka.Shared(t))
	r := newRig(t)
	faults := append(r.kills()[:2], fault{"a rescale", func() { r.rescale(3) }})
	g := sqlsuite.NewGenerator(50)
	events := make([][]byte, round*(len(faults)+1))
	for i := range events {
		events[i] = g.Next()
	}
	_, err := r.session.query(t.Context(), sqlsuite.InPostgreSQL(events))
	require.NoError(t, err)
	script, answers := r.nexmarkJob()
	r.submit("nexmark", p.server+sqlsuite.Schema(p.topic)+script, "-p", "2")
	var behind [][]byte
	for i, part := range slices.Collect(slices.Chunk(events, round)) {
		p.writeShare(0, part)
		p.writeShare(2, behind)
		r.await("a part of the round", fmt.Sprintf("SELECT n = %d FROM progress", i*round+round/timePartitions))
		p.writeShare(1, part)
		behind = part
		if i > 0 {
			faults[i-1].cause()
		}
	}
	p.writeShare(2, behind)
	p.writeToAll(sqlsuite.ClosingEvent)
	r.await("all events", fmt.Sprintf("SELECT n = %d FROM progress", len(events)+timePartitions))
	for _, answer := range answers {
		r.await("PostgreSQL's answer", answer)
	}
}

// nexmarkJob returns statements for all queries, and the conditions that their results must meet. Windows also go to tables that append.
func (r *rig) nexmarkJob() (script string, answers []string) {
	script = "CREATE MATERIALIZED VIEW progress AS SELECT count(*) AS n FROM events;"
	for _, q := range sqlsuite.Queries() {
		script += q.View() + ";"
		names := regexp.MustCompile(`c\d+`).FindAllString(q.Columns(), -1)
		answers = append(answers, equal("SELECT "+strings.Join(names, ", ")+" FROM view_"+q.Name, "("+q.Batch()+")"))
		if strings.Contains(q.Text, "window_end") {
			r.db.Query(r.t, fmt.Sprintf("CREATE TABLE %s (%s)", q.Name, q.Columns()))
			script += "INSERT INTO " + q.Name + " " + q.Text + ";"
			answers = append(answers, equal("TABLE "+q.Name, "("+q.Batch()+")"))
		}
	}
	return script, answers
}

func TestTime_AWindowIsWrittenOnce(t *testing.T) {
	t.Parallel()
	k := kafka.Shared(t)
	p := newPartitioned(t, k)
	r := newRigWith(t, harness.Options{Size: 1, Files: true})
	r.db.Query(t, "CREATE TABLE users (id int PRIMARY KEY); INSERT INTO users VALUES (1); CREATE TABLE known (hour timestamp, n bigint)")
	declared := p.server + fmt.Sprintf(`
		CREATE FOREIGN TABLE clicks (id int, at timestamp) SERVER bus OPTIONS (topic '%s', "event-time" 'at');
		CREATE FOREIGN TABLE hours (hour timestamp, n bigint) SERVER bus OPTIONS (topic '%s');`, p.topic, k.Topic("hours", 1))
	click := func(clock string) { p.writeToAll(`{"id":1,"at":"2024-01-01 ` + clock + `"}`) }
	awaitHours := func(values string) {
		for _, table := range []string{"seen", "known"} {
			r.await("the closed hours in "+table, equal("SELECT extract(hour FROM hour), n FROM "+table, "VALUES "+values))
		}
	}
	click("10:10")
	p.writeToAll(`{"id":2,"at":"2999-01-01"}`)
	r.submit("hours", declared+`INSERT INTO hours SELECT date_trunc('hour', at), count(*) FROM clicks WHERE id = 1 GROUP BY 1;
		INSERT INTO known SELECT date_trunc('hour', at), count(*) FROM clicks JOIN lookup(users) USING (id) GROUP BY 1`, "-p", "4")
	r.submit("seen", declared+"CREATE MATERIALIZED VIEW seen AS TABLE hours", "-p", "1")
	click("10:20")
	click("11:10")
	awaitHours("(10, 6)")

	r.checkBounded(declared)
	r.rescale(1)
	click("10:30")
	click("12:10")
	awaitHours("(10, 6), (11, 3)")
	r.awaitDescribed("hours", "3 late at aggregate-1; 3 late at aggregate-2")
	r.awaitDescribed("hours", "the last rows wait for newer records")
	r.drain("hours")
	awaitHours("(10, 6), (11, 3), (12, 3)")
}

// Rule Q26.
func TestTime_ADrainedJobContinuesAfterAFutureRecord(t *testing.T) {
	t.Parallel()
	p := newPartitioned(t, kafka.Shared(t))
	r := newRigWith(t, harness.Options{Size: 1})
	r.db.Query(t, "CREATE TABLE years (year int, n bigint)")
	script := p.server + fmt.Sprintf(`CREATE FOREIGN TABLE clicks (at timestamp) SERVER bus OPTIONS (topic '%s', "event-time" 'at');
		CREATE MATERIALIZED VIEW progress AS SELECT count(*) AS n FROM clicks;
		INSERT INTO years SELECT extract(year FROM date_trunc('year', at)), count(*) FROM clicks GROUP BY date_trunc('year', at)`, p.topic)
	click := func(years ...int) {
		for _, year := range years {
			p.writeToAll(fmt.Sprintf(`{"at":"%d-06-01"}`, year))
		}
	}
	click(2020, 2999)
	r.submit("years", script)
	r.await("the first clicks", "SELECT n = 6 FROM progress")
	r.drain("years")
	r.cluster.WaitStatus("years", holdfastv1.JobStatus_JOB_STATUS_FINISHED)
	r.submit("years", script, "-p", "2")
	click(2020, 2021, 2999, 2022)
	r.await("a year after the drain", equal("TABLE years", "VALUES (2020, 3), (2021, 3), (2999, 3)"))
	r.awaitDescribed("years", "6 late at")
}

// checkBounded adds a file that is far out of order to the clicks so far. The end of both must write all windows.
func (r *rig) checkBounded(declared string) {
	path := strings.TrimPrefix(r.cluster.FilesDir(), "file://") + "/more.csv"
	require.NoError(r.t, os.WriteFile(path, []byte("id,at\n1,2024-01-01 15:00:00\n1,\n1,2024-01-01 10:00:00\n"), 0o644))
	r.db.Query(r.t, "CREATE TABLE ended (LIKE known)")
	r.cluster.CommandLine().Must(r.command("ended", declared+`CREATE SERVER disk FOREIGN DATA WRAPPER filesystem;
		CREATE FOREIGN TABLE more (id int, at timestamp) SERVER disk OPTIONS (path '`+path+`', format 'csv', "event-time" 'at');
		ALTER FOREIGN TABLE clicks OPTIONS ("scan.bounded.mode" 'latest-offset');
		INSERT INTO ended SELECT date_trunc('hour', at), count(*) FROM (TABLE clicks UNION ALL TABLE more) c
		WHERE at IS NULL OR at < now() GROUP BY 1`)...)
	r.await("all windows", equal("SELECT extract(hour FROM hour), n FROM ended", "VALUES (10, 7), (11, 3), (15, 1), (NULL, 1)"))
}

func TestTime_RowsEnterAndLeaveWithTheRecordedClock(t *testing.T) {
	t.Parallel()
	r := newRigWith(t, harness.Options{Size: 1})
	r.db.Query(t, "CREATE TABLE ticks (at timestamptz PRIMARY KEY); INSERT INTO ticks SELECT generate_series(now(), now() + '5 min', '50 ms')")
	const query = "SELECT at FROM ticks WHERE at BETWEEN now() - interval '1 s' AND now()"
	r.submit("recent", "CREATE MATERIALIZED VIEW recent AS "+query)
	for i := range 4 {
		if i == 2 {
			r.cluster.Restart(0)
		}
		r.await("a newer clock", fmt.Sprintf("SELECT now > '%s' FROM holdfast_positions", r.db.Query(t, "SELECT now()")[0]))
		if r.db.Query(t, equal("TABLE recent", strings.ReplaceAll(query, "now()", "(SELECT now FROM holdfast_positions)")))[0] != "t" {
			t.Error("the view differs from the query at the recorded now()")
		}
	}
}
