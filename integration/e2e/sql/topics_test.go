//go:build full

package sql

import (
	"flag"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/integration/kafka"
	"github.com/holdfast-io/holdfast/integration/sqlcheck"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/testseed"
)

var (
	topicQueries = flag.Int("sql.topic-queries", 3, "the generated queries of TestTopics_LiveAndBacklogEqualPostgreSQL")
	topicSeed    = flag.Uint64("sql.topic-seed", testseed.First(), "the seed of those queries and of their events")
)

// history writes records with old timestamps to a topic that keeps them.
type history struct {
	*rig
	client *kgo.Client
	topic  string
}

func (r *rig) newHistory(k *kafka.Cluster, name string) history {
	client, err := kgo.NewClient(kgo.SeedBrokers(strings.Split(k.Bootstrap, ",")...), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ManualFlushing(), kgo.MaxBufferedRecords(1<<20))
	require.NoError(r.t, err)
	r.t.Cleanup(client.Close)
	h := history{r, client, k.Topic(name, timePartitions)}
	answers, err := kadm.NewClient(client).AlterTopicConfigs(r.t.Context(), []kadm.AlterConfig{{Name: "retention.ms", Value: new("-1")}}, h.topic)
	require.NoError(r.t, err)
	require.NoError(r.t, answers[0].Err)
	return h
}

// write appends the rows of a query with a partition, a time of writing and JSON, and returns their number.
func (h history) write(query string) int {
	rows := h.db.Query(h.t, "SELECT concat_ws(' ', p, extract(epoch FROM written)::bigint, v) FROM ("+query+") q (p, written, v)")
	var outcome kgo.FirstErrPromise
	for _, row := range rows {
		parts := strings.SplitN(row, " ", 3)
		seconds, err := strconv.ParseInt(parts[1], 10, 64)
		require.NoError(h.t, err)
		record := &kgo.Record{Topic: h.topic, Partition: int32(row[0] - '0'), Timestamp: time.Unix(seconds, 0), Value: []byte(parts[2])}
		h.client.Produce(h.t.Context(), record, outcome.Promise())
	}
	require.NoError(h.t, h.client.Flush(h.t.Context()))
	require.NoError(h.t, outcome.Err())
	return len(rows)
}

func (h history) declare(name, columns string, disorder time.Duration) string {
	return fmt.Sprintf(`CREATE FOREIGN TABLE %s (%s) SERVER bus OPTIONS (topic '%s', "event-time" 'at', "out-of-orderness" '%d ms');`,
		name, columns, h.topic, disorder.Milliseconds())
}

func busOf(k *kafka.Cluster) string {
	return fmt.Sprintf(`CREATE SERVER bus FOREIGN DATA WRAPPER kafka OPTIONS ("bootstrap.servers" '%s');`, k.Bootstrap)
}

const topicRounds = 4

// generateEvents fills the tables a and b, in which every fifth clock is fast. The table `writing` says when each event is written.
func (r *rig) generateEvents(g *sqlcheck.Timed) {
	statements := []string{"CREATE TABLE a (" + sqlcheck.EventColumns + "); CREATE TABLE b (LIKE a)"}
	for range 4 * topicRounds {
		statements = append(statements, g.Inserts())
	}
	r.db.Query(r.t, strings.Join(statements, ";")+fmt.Sprintf(`;
		CREATE TABLE writing AS SELECT id, max(at) OVER w AS written, ntile(%d) OVER w - 1 AS round FROM (TABLE a UNION ALL TABLE b) e WINDOW w AS (ORDER BY id);
		UPDATE a SET at = at + id %% 31 * interval '1 hour' WHERE id %% 5 = 0;
		UPDATE b SET at = at + id %% 31 * interval '1 hour' WHERE id %% 5 = 0`, topicRounds))
}

// roundOf returns a query for the records to produce in one round: their partition, time and value. Each event is followed by 300
// filler records, which the tested queries ignore. The events of the last partition are produced one round late.
func roundOf(table string, round int) string {
	return fmt.Sprintf(`SELECT id %% 3, written, CASE WHEN i = 0 THEN to_json(e) ELSE json_build_object('id', 0, 'at', written) END
		FROM %s e JOIN writing USING (id), generate_series(0, 300) i WHERE round + id %% 3 / 2 = %d ORDER BY id, i`, table, round)
}

// submitGenerated starts a job with a view for each query, and a table for each that can append. It returns their conditions.
func (r *rig) submitGenerated(job, declared string, queries []string) (views, appended []string) {
	r.db.Query(r.t, "CREATE SCHEMA "+job)
	script := declared + "CREATE MATERIALIZED VIEW " + job + ".progress AS SELECT count(*) AS n FROM (TABLE a UNION ALL TABLE b) e;"
	for i, query := range queries {
		name, answer := fmt.Sprint(job, ".q", i), "("+sqlcheck.WithoutWindowCalls(query)+")"
		script += fmt.Sprintf("CREATE MATERIALIZED VIEW %s AS %s;", name, query)
		views = append(views, equal("SELECT k, v, at FROM "+name, answer))
		r.db.Query(r.t, "CREATE TABLE "+name+"_final (k int, v bigint, at timestamptz)")
		insert := fmt.Sprintf("INSERT INTO %s_final %s;", name, query)
		if _, said, _ := r.cluster.CommandLine().Run(r.command(job, declared+"EXPLAIN "+insert)...); !strings.Contains(said, "so is append-only") {
			script += insert
			appended = append(appended, equal("TABLE "+name+"_final", answer))
		}
	}
	r.submit(job, script, "-p", "2")
	return views, appended
}

// One job reads each round as it is written, and another reads all rounds as a backlog. Both lose a node.
func TestTopics_LiveAndBacklogEqualPostgreSQL(t *testing.T) {
	t.Parallel()
	k, r := kafka.Shared(t), newRig(t)
	g := sqlcheck.NewTimed(5**topicSeed + *topicSeed%4) // the fifth start, in 1999, is no plausible time of writing
	r.generateEvents(g)
	var queries []string
	for i := range *topicQueries {
		g.Windows = i%3 == 2
		queries = append(queries, g.Query(false))
	}
	a, b := r.newHistory(k, "a"), r.newHistory(k, "b")
	declared := busOf(k) + a.declare("a", sqlcheck.EventColumns, sqlcheck.Disorder) + b.declare("b", sqlcheck.EventColumns, sqlcheck.Disorder)
	records := 0
	for _, job := range []string{"live", "backlog"} {
		views, appended := r.submitGenerated(job, declared, queries)
		awaitRecords := func() { r.await("all records so far", fmt.Sprintf("SELECT n = %d FROM %s.progress", records, job)) }
		for round := 0; job == "live" && round < topicRounds+2; round++ {
			records += a.write(roundOf("a", round-1)) + b.write(roundOf("b", round))
			if round == topicRounds-1 {
				r.killNodeOf(job, sourceNode)
			}
			awaitRecords()
		}
		if job == "backlog" {
			r.killNodeOf(job, sourceNode)
		}
		awaitRecords()
		for _, condition := range views {
			r.await("PostgreSQL's answer in a view", condition)
		}
		r.drain(job)
		for _, condition := range appended {
			r.await("PostgreSQL's answer in a table that appends", condition)
		}
		t.Logf("%s: %d views and %d tables over %d records", job, len(views), len(appended), records)
	}
}

func TestAsOfJoin_AMillionEventsEqualPostgreSQL(t *testing.T) {
	t.Parallel()
	k, r := kafka.Shared(t), newRig(t)
	r.db.Query(t, `CREATE UNLOGGED TABLE rates AS SELECT i AS rate, i % 20 AS currency, to_timestamp(1.7e9::float8 + 10 * i) AS at FROM generate_series(1, 100000) i;
		CREATE UNLOGGED TABLE payments AS SELECT i AS id, i % 21 AS currency, to_timestamp(1.7e9::float8 + i - i % 5 * 2) AS at FROM generate_series(1, 1000000) i;
		CREATE INDEX ON rates (currency, at); ANALYZE rates`)
	rates, payments := r.newHistory(k, "rates"), r.newHistory(k, "payments")
	rates.write("SELECT rate % 3, at, to_json(r) FROM rates r ORDER BY rate")
	payments.write("SELECT id % 3, at, to_json(p) FROM payments p ORDER BY id")
	const query = `SELECT id / 100 AS hundred, count(*), count(rate) AS rated, sum(id::bigint * rate) FROM payments p
		LEFT JOIN LATERAL (SELECT rate FROM rates r WHERE r.currency = p.currency AND r.at <= p.at ORDER BY r.at DESC LIMIT 1) r ON true GROUP BY 1`
	r.db.Query(t, "CREATE TABLE answer AS "+query)
	r.submit("converted", busOf(k)+rates.declare("rates", "rate int, currency int, at timestamptz", 0)+
		payments.declare("payments", "id int, currency int, at timestamptz", 10*time.Second)+"CREATE MATERIALIZED VIEW converted AS "+query)
	began := time.Now()
	r.await("PostgreSQL's answer", equal("SELECT hundred, count, rated, sum FROM converted", "TABLE answer"))
	t.Logf("current after %.1f s", time.Since(began).Seconds())
}

// Rule Q91. Each user is committed before its click is written, and after a burst that the table's source must read first.
func TestLookup_SeesWhatWasCommittedBeforeItsEvent(t *testing.T) {
	t.Parallel()
	k, r := kafka.Shared(t), newRigWith(t, harness.Options{Size: 1})
	r.db.Query(t, "CREATE TABLE users (id int PRIMARY KEY)")
	clicks, members := r.newHistory(k, "clicks"), r.newHistory(k, "members")
	r.submit("seen", busOf(k)+fmt.Sprintf(`CREATE FOREIGN TABLE clicks (id int) SERVER bus OPTIONS (topic '%s');
		CREATE FOREIGN TABLE members (id int PRIMARY KEY) SERVER bus OPTIONS (topic '%s');
		CREATE MATERIALIZED VIEW seen AS SELECT c.id, u.id AS found FROM clicks c LEFT JOIN lookup(users) u ON u.id = c.id
		UNION ALL SELECT c.id, m.id FROM clicks c LEFT JOIN lookup(members) m ON m.id = c.id;
		CREATE MATERIALIZED VIEW progress AS SELECT count(*) AS n FROM clicks`, clicks.topic, members.topic))
	for id := range 3 {
		members.write(fmt.Sprintf("SELECT 0, now(), json_build_object('id', i) FROM generate_series(-50000, %d) i", id))
		r.db.Query(t, fmt.Sprintf("CREATE TABLE unrelated%d AS SELECT generate_series(1, 300000); INSERT INTO users VALUES (%[1]d)", id))
		clicks.write(fmt.Sprintf("SELECT 0, now(), json_build_object('id', %d)", id))
		if id == 2 {
			r.cluster.Restart(0)
		}
		r.await("a user for each click", fmt.Sprintf("SELECT count(found) = count(*) AND count(*) = %d FROM seen", 2*id+2))
	}
	clicks.write(`SELECT 0, now(), '{"id":0}'`)
	r.await("a click that may still wait", "SELECT n = 4 FROM progress")
	clicks.write(`SELECT 0, now(), '{"id":0}'`)
	r.drain("seen")
	r.await("all clicks that were read before the drain", "SELECT count(found) = (SELECT 2 * n FROM progress) FROM seen")
}

// Rule Q90: after a restart, a partition that was read to its end still has its time.
func TestTime_APartitionKeepsItsTimeThroughARestart(t *testing.T) {
	t.Parallel()
	k, r := kafka.Shared(t), newRigWith(t, harness.Options{Size: 1})
	r.db.Query(t, "CREATE TABLE days (n bigint)")
	clicks := r.newHistory(k, "clicks")
	r.submit("days", busOf(k)+clicks.declare("clicks", "at timestamp", 0)+`CREATE MATERIALIZED VIEW progress AS SELECT count(*) AS n FROM clicks;
		INSERT INTO days SELECT count(*) FROM clicks GROUP BY at::date`, "-p", "1")
	clicks.write(`VALUES (0, now(), '{"at":"2024-01-01"}'), (1, now(), '{"at":"2024-01-05"}'), (2, now(), '{"at":"2024-01-05"}')`)
	r.await("the first clicks", "SELECT n = 3 FROM progress")
	r.cluster.Restart(0)
	clicks.write(`VALUES (0, now(), '{"at":"2024-01-05"}')`)
	r.await("the first day", equal("TABLE days", "VALUES (1)"))
}
