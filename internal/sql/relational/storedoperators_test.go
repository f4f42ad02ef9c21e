package relational_test

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/internal/migration/storedplan"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/sql/plan"
	"github.com/holdfast-io/holdfast/internal/sql/relational"
	"github.com/holdfast-io/holdfast/internal/sql/relational/relationaltest"
	"github.com/holdfast-io/holdfast/internal/sql/tuple"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

const timedTopics = `
CREATE FOREIGN TABLE clicks (id int, k int, n numeric, s text, at timestamptz) SERVER bus OPTIONS (topic 'clicks', "event-time" 'at');
CREATE FOREIGN TABLE views (id int, k int, n numeric, s text, at timestamptz) SERVER bus OPTIONS (topic 'views', "event-time" 'at');
CREATE FOREIGN TABLE visits (id int, k int, n numeric, s text, at timestamptz) SERVER bus OPTIONS (topic 'visits');
`

// storedQueries has a query for each stateful operator, and for each layout of its state.
var storedQueries = map[string]string{
	"table of a topic":     `SELECT id, md5(s) FROM a`,
	"table of a database":  `SELECT id, md5(s) FROM t`,
	"join":                 `SELECT a.id, b.id AS other, md5(a.s || b.s) FROM a FULL JOIN b ON a.k = b.id`,
	"interval join":        `SELECT c.id, v.id AS other FROM clicks c FULL JOIN views v ON c.k = v.k AND v.at BETWEEN c.at + interval '1 min' AND c.at + interval '4 min'`,
	"lookup":               `SELECT v.id, md5(b.s) FROM visits v LEFT JOIN lookup(b) ON v.k = b.id`,
	"as-of join":           `SELECT c.id, (SELECT v.id FROM views v WHERE v.k = c.k AND v.at < c.at ORDER BY v.at DESC LIMIT 1) AS other FROM clicks c`,
	"changing as-of join":  `SELECT v.id, (SELECT md5(a.s) FROM a WHERE a.k = v.k AND a.id < v.id ORDER BY a.id DESC LIMIT 1) FROM visits v`,
	"long keys":            `SELECT md5(s), count(*) FROM a GROUP BY s`,
	"accumulators":         `SELECT k, count(*), sum(n), avg(id), sum(n::float8) AS floats, var_pop(n), bool_and(n > 0), sum(id * interval '1 s') AS time FROM a GROUP BY k`,
	"kept arguments":       `SELECT k, count(DISTINCT n), min(id), md5(max(s COLLATE "C")) FROM a GROUP BY k`,
	"ordered aggregates":   `SELECT k, md5(string_agg(s, ',' ORDER BY id)), jsonb_agg(n ORDER BY id DESC) FROM a GROUP BY k`,
	"appending aggregate":  `SELECT k, count(DISTINCT n), sum(DISTINCT id % 50), min(id) FROM visits GROUP BY k`,
	"expiring aggregate":   `SELECT window_start, k, count(DISTINCT n), sum(n) FROM hop(clicks, at, '20 min', '1 hour') GROUP BY 1, 2`,
	"top":                  `SELECT id FROM a ORDER BY s COLLATE "C" DESC, id LIMIT 20 OFFSET 2`,
	"ranks":                `SELECT * FROM (SELECT id, dense_rank() OVER (PARTITION BY k ORDER BY n) AS place FROM a) r WHERE place <= 2`,
	"longest short top":    `SELECT id FROM visits ORDER BY n, id LIMIT 32`,
	"appending top":        `SELECT id FROM visits ORDER BY n, id LIMIT 33`,
	"expiring top":         `SELECT * FROM (SELECT id, row_number() OVER (PARTITION BY date_trunc('hour', at) ORDER BY n, id) AS place FROM clicks) r WHERE place <= 3`,
	"deduplication":        `INSERT INTO appended SELECT DISTINCT ON (id % 170) id FROM clicks ORDER BY id % 170, at`,
	"final aggregate":      `INSERT INTO appended SELECT sum(id)::int FROM clicks GROUP BY k, date_trunc('hour', at)`,
	"final outer join":     `INSERT INTO appended SELECT c.id + 1000 * coalesce(v.id, 0) FROM clicks c LEFT JOIN views v ON c.k = v.k AND v.at BETWEEN c.at + interval '1 min' AND c.at + interval '4 min'`,
	"final window":         `INSERT INTO appended SELECT lead(id) OVER (PARTITION BY k ORDER BY at) FROM clicks`,
	"first rows":           `SELECT DISTINCT ON (id % 170) id, at FROM clicks ORDER BY id % 170, at`,
	"window functions":     `SELECT id, sum(n) OVER w, lag(id) OVER w FROM a WINDOW w AS (PARTITION BY k ORDER BY id)`,
	"streaming window":     `SELECT id, sum(n) OVER w, lag(id) OVER w FROM clicks WINDOW w AS (PARTITION BY k ORDER BY at)`,
	"streaming range":      `SELECT id, sum(n) OVER (PARTITION BY k ORDER BY at RANGE '1 hour' PRECEDING) FROM clicks`,
	"grouped sessions":     `SELECT k, window_start, sum(n) FROM session(clicks, at, '5 min', k) GROUP BY k, window_start, window_end`,
	"rows of sessions":     `SELECT id, window_start, window_end FROM session(visits, at, '5 min', k)`,
	"row of the clock":     `SELECT id + extract(hour FROM now()) FROM a`,
	"clock":                `SELECT id FROM visits WHERE at > now() - interval '90 min'`,
	"numbered copies":      `SELECT k, n FROM a`,
	"serially numbered":    `SELECT v.k FROM visits v JOIN clicks c ON c.id = v.id`,
	"held by a failed row": `SELECT id, 100 / (id - 30) FROM a`,
}

// A storedJob is what a release left after the first part of the input, and the rows that it gave after the second.
type storedJob struct {
	Plan  []byte
	Image relationaltest.Image
	Want  []string
}

const operatorsFile = "operators.json.gz"

func TestStored_EveryOperatorContinues(t *testing.T) {
	if *writeStore != "" {
		writeOperators(t, filepath.Join("testdata", *writeStore))
	}
	files, err := filepath.Glob("testdata/*/" + operatorsFile)
	if len(files) == 0 {
		t.Fatalf("no release has stored its operators: %v", err)
	}
	for _, path := range files {
		for name, stored := range readOperators(t, path) {
			t.Run(filepath.Base(filepath.Dir(path))+"/"+name, func(t *testing.T) {
				p := &planv1.Plan{}
				require.NoError(t, proto.Unmarshal(stored.Plan, p))
				storedplan.NameTopLayouts(p)
				for seed := range uint64(3) {
					j := startPlan(t, p, seed)
					require.NoError(t, j.Continue(stored.Image))
					if got := j.finish(); !slices.Equal(got, stored.Want) {
						t.Fatalf("the rows are %.60q, but the release gave %.60q", got, stored.Want)
					}
				}
			})
		}
	}
}

// A new kind of operator needs a query, so that the next release stores it.
func TestStored_QueriesHaveEveryOperator(t *testing.T) {
	kinds := new(planv1.Operator).ProtoReflect().Descriptor().Oneofs().ByName("kind")
	seen := map[string]bool{"delegate": true} // it needs a database, so TestDelegated_StoredStatesContinue in integration/sqlcheck stores it
	for _, query := range storedQueries {
		for _, o := range planOfQuery(t, query).Operators {
			kind := string(o.ProtoReflect().WhichOneof(kinds).Name())
			values, _ := relational.States(o)
			seen[kind] = true
			for variant, is := range map[string]bool{
				"expiring " + kind: o.Expiry != nil, "deduplication": o.GetTop().GetDeduplicates(), "streams": o.GetWindow().GetStreams(),
				"grouped": o.GetSessions().GetGrouped(), "short top": kind == "top" && o.Expiry == nil && slices.Contains(values, "groups"),
			} {
				seen[variant] = seen[variant] || is
			}
		}
	}
	want := []string{"expiring join", "expiring aggregate", "expiring top", "expiring sessions", "deduplication", "streams", "grouped", "short top"}
	for i := range kinds.Fields().Len() {
		want = append(want, string(kinds.Fields().Get(i).Name()))
	}
	if missing := slices.DeleteFunc(want, func(name string) bool { return seen[name] }); len(missing) > 0 {
		t.Errorf("storedQueries lacks %q", missing)
	}
}

func planOfQuery(t *testing.T, query string) *planv1.Plan {
	t.Helper()
	if strings.HasPrefix(query, "SELECT") {
		query = "CREATE MATERIALIZED VIEW v AS " + query
	}
	text := declarations + timedTopics + query
	script, err := plan.Compile(t.Context(), plan.Request{Text: text, Database: map[string]string{"url": "shop"}, Catalog: shop{}})
	if err != nil {
		t.Fatalf("%s: %v", query, err)
	}
	return script.Plan
}

func startPlan(t *testing.T, p *planv1.Plan, seed uint64) *testJob {
	t.Helper()
	started, err := relationaltest.New(p, seed)
	require.NoError(t, err)
	return &testJob{Job: started, t: t, plan: p}
}

func minuteOf(i int) time.Time { return time.Date(2026, 1, 1, 0, i, 0, 0, time.UTC) }

// textOf returns texts on both sides of each length at which rows and keys are stored in another way.
func textOf(i int) string {
	if i == 3 || i == 6 {
		return strings.Repeat("z", 70_000)
	}
	return strings.Repeat("x", []int{1, 50, 70, 120, 140, 500, 520}[i%7]) + strconv.Itoa(i%4)
}

// feedPart feeds a part of the input to each source. The key 0 outgrows its pack. The second part also changes and deletes rows of the
// first, and has a late one. Stored jobs depend on this input, so it never changes.
func (j *testJob) feedPart(second bool) {
	from, to := 0, 160
	if second {
		from, to = 160, 200
	}
	j.Now = minuteOf(to)
	for _, name := range []string{"a", "b", "t", "clicks", "views", "visits"} {
		if j.source(name) < 0 {
			continue
		}
		if second && name == "clicks" {
			j.feedRow(name, 1000, 1)
		}
		for i := from; i < to; i++ {
			j.feedRow(name, i, i)
			if second && len(name) == 1 {
				j.deleteRow(name, 3*(i-from))
				j.feedRow(name, 3*(i-from)+1, i)
			}
		}
		if name == "t" {
			j.follow(boundary)
		}
	}
}

func (j *testJob) feedRow(name string, id, i int) {
	if name == "t" {
		j.follow(upsert(strconv.Itoa(id), textOf(i)))
		return
	}
	key := 0
	if i%8 == 0 {
		key = 1 + i%5
	}
	j.put(name, `{"id":%d,"k":%d,"n":%d.5,"s":%q,"at":%q}`, id, key, i*7%23, textOf(i), minuteOf(i).Format(time.RFC3339))
}

func (j *testJob) deleteRow(name string, id int) {
	if name == "t" {
		j.follow(tuple.Record{Op: tuple.Delete, Old: fields(strconv.Itoa(id), textOf(id))})
	} else {
		j.delete(name, id)
	}
}

// finish feeds the second part, and returns the sorted rows of the job's view, or the records of its topic.
func (j *testJob) finish() []string {
	j.feedPart(true)
	j.checkpoint("")
	rows := j.rows()
	if rows == nil {
		for _, r := range j.written() {
			rows = append(rows, string(r.Value))
		}
	}
	slices.Sort(rows)
	return rows
}

func storeJob(t *testing.T, query string) storedJob {
	t.Helper()
	j := startPlan(t, planOfQuery(t, query), 0)
	j.feedPart(false)
	_, err := j.Checkpoint()
	require.NoError(t, err)
	stored := storedJob{Image: j.Image()}
	stored.Want = j.finish()
	stored.Plan, err = proto.Marshal(j.plan)
	require.NoError(t, err)
	t.Logf("%d rows, %d bytes of state: %s", len(stored.Want), len(stored.Image.State), query)
	return stored
}

func writeOperators(t *testing.T, folder string) {
	t.Helper()
	jobs := map[string]storedJob{}
	for name, query := range storedQueries {
		jobs[name] = storeJob(t, query)
	}
	writeJobs(t, filepath.Join(folder, operatorsFile), jobs)
}

func writeJobs(t *testing.T, path string, jobs map[string]storedJob) {
	t.Helper()
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	require.NoError(t, errors.Join(json.NewEncoder(w).Encode(jobs), w.Close(), os.MkdirAll(filepath.Dir(path), 0o755)))
	require.NoError(t, os.WriteFile(path, packed.Bytes(), 0o644))
}

func readOperators(t *testing.T, path string) (jobs map[string]storedJob) {
	t.Helper()
	packed, err := os.ReadFile(path)
	require.NoError(t, err)
	r, err := gzip.NewReader(bytes.NewReader(packed))
	require.NoError(t, err)
	require.NoError(t, json.NewDecoder(r).Decode(&jobs))
	return jobs
}
