//go:build full

package sql

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/integration/kafka"
	"github.com/holdfast-io/holdfast/internal/require"
)

// expire deletes the records before an offset in each partition, as retention does.
func (p partitioned) expire(before int64) {
	var offsets kadm.Offsets
	for i := range int32(timePartitions) {
		offsets.AddOffset(p.topic, i, before, -1)
	}
	deleted, err := kadm.NewClient(p.client).DeleteRecords(p.t.Context(), offsets)
	require.NoError(p.t, err)
	require.NoError(p.t, deleted.Error())
}

// Q110 to Q112
func TestAmend_KeepsTheHistoryThatATopicHasLost(t *testing.T) {
	t.Parallel()
	k := kafka.Shared(t)
	p := newPartitioned(t, k)
	r := newRigWith(t, harness.Options{Size: 1, Files: true, SessionTimeout: 3 * time.Second})
	r.db.Query(t, "CREATE TABLE own (day date PRIMARY KEY, sum bigint); CREATE TABLE shops (id int PRIMARY KEY, city text); INSERT INTO shops VALUES (1, 'Oslo')")
	declared := p.server + fmt.Sprintf(`
		CREATE FOREIGN TABLE sales (shop int, cents int, tip int, at timestamp) SERVER bus OPTIONS (topic '%s', "event-time" 'at');
		CREATE FOREIGN TABLE closed (day date, sum bigint, n bigint, tips bigint) SERVER bus OPTIONS (topic '%s');`, p.topic, k.Topic("closed", 1))
	script := func(columns, where string) string {
		tables := declared
		if columns == "" {
			tables = strings.Replace(declared, ", n bigint, tips bigint", "", 1)
		}
		return tables + fmt.Sprintf(`CREATE MATERIALIZED VIEW daily AS %[1]s; INSERT INTO own %[1]s; INSERT INTO closed %[1]s;
			CREATE MATERIALIZED VIEW cities AS SELECT city, sum(cents) FROM sales JOIN lookup(shops) ON id = shop GROUP BY 1;`,
			"SELECT at::date AS day, sum(cents) "+columns+" FROM sales "+where+" GROUP BY 1")
	}
	sell := func(day, cents int) {
		p.writeToAll(fmt.Sprintf(`{"shop":1,"cents":%d,"tip":1,"at":"2024-01-0%d 12:00"}`, cents, day))
	}
	awaitDays := func(values string, tables ...string) {
		for _, table := range tables {
			r.await("the days in "+table, equal("SELECT extract(day FROM day), sum, n, tips FROM "+table, "VALUES "+values))
		}
	}
	sell(1, 1)
	sell(2, 2)
	sell(2, 3)
	r.submit("daily", script("", ""), "-p", "2")
	r.await("the first days", "SELECT sum(sum) = 18 FROM daily")
	const columns = ", count(*) AS n, sum(tip) AS tips"
	r.db.Query(t, "ALTER TABLE own ADD n bigint, ADD tips bigint")
	r.refuses("belongs to another query", r.command("daily", script(columns, ""))...)

	p.expire(2)
	r.refuses("leave out --rebuild", r.command("daily", script(columns, ""), "--rebuild")...)
	r.refuses("other groups", r.command("daily", strings.ReplaceAll(script("", ""), "at::date", "date_trunc('week', at)::date"))...)
	r.submit("daily", script(columns, ""), "-p", "2")
	r.cluster.Restart(0)
	sell(2, 4)
	sell(3, 5)
	const history = "(1, 3, NULL, NULL), (2, 27, 9, NULL), "
	awaitDays(history+"(3, 15, 3, 3)", "daily", "own")

	const further = "CREATE MATERIALIZED VIEW retained AS SELECT count(*), 1 / (count(*) / 15) AS ready FROM sales"
	last := strings.Replace(script(columns, "WHERE cents < 100"), "city, sum", "city, count(*), sum", 1) + further
	r.submit("daily", last, "-p", "1")
	sell(3, 100)
	r.await("a commit without the further view, which fails until its 15th record", "SELECT count = 18 FROM cities")
	r.submit("daily", last, "-p", "1")
	sell(4, 6)
	awaitDays(history+"(3, 15, 3, 3), (4, 18, 3, 3)", "daily", "own")
	r.await("the further view", "SELECT count = 15 FROM retained")
	r.submit("seen", declared+"CREATE MATERIALIZED VIEW seen AS TABLE closed", "-p", "1")
	awaitDays(history+"(3, 15, 3, 3)", "seen")
	r.await("the total of all records", "SELECT (count, sum) = (21, 363) FROM cities")

	narrower := strings.Replace(last, "city, count(*), sum", "city, sum", 1)
	r.refuses("--keep-history", r.command("daily", narrower)...)
	r.submit("daily", narrower, "--keep-history", "-p", "1")
	r.await("the dropped column", `SELECT to_jsonb(c) - '_holdfast_key' = '{"city": "Oslo", "sum": 363}' FROM cities c`)
	r.submit("daily", narrower, "-p", "1", "--database", r.db.URL()+"?sslmode=disable")
	sell(4, 1)
	awaitDays(history+"(3, 15, 3, 3), (4, 21, 6, 6)", "daily", "own")
	r.await("current results", "SELECT bool_and(state = 'current') FROM holdfast_status")

	r.cluster.CommandLine().Must("sql", "--remove", "--name", "daily")
	r.refuses("--accept-loss", r.command("again", declared+"INSERT INTO own SELECT at::date, sum(cents) FROM sales GROUP BY 1")...)
}
