//go:build full

package sql

import (
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/testseed"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

var hungrySeed = flag.Uint64("sql.memory-seed", testseed.First(), "the seed of the first query that needs much memory")

// hungryShapes are queries over `input`, which has a number n, a group k and a long text s. `{...}` is repeated, with a number for #.
var hungryShapes = []string{
	"SELECT {s || # AS c#} FROM input WHERE n < 9",
	"SELECT max(length(v)) FROM (SELECT string_agg(s, '>') OVER (PARTITION BY k ORDER BY n) AS v FROM input) q",
	"SELECT k, {length(string_agg(s, '#' ORDER BY n)) AS c#} FROM input GROUP BY k",
	"SELECT max(greatest({ascii(c#)})) FROM (SELECT {lag(s, #) OVER (PARTITION BY k ORDER BY s) AS c#} FROM input) q",
	"SELECT k, {md5(max(s || #)) AS c#} FROM input GROUP BY k",
	"SELECT count(*) FROM (SELECT DISTINCT {left(s || #, 9) AS c#} FROM input) q",
	"SELECT md5(s) FROM (SELECT s, row_number() OVER (PARTITION BY k ORDER BY s) AS place FROM input) q WHERE place <= 30",
	"SELECT max(left(a.s, b.n)) FROM (SELECT DISTINCT k, s FROM input) a JOIN input b ON a.k = b.k AND b.n < 3",
	"SELECT k, length(jsonb_object_agg(n, s)::text), md5(mode() WITHIN GROUP (ORDER BY s)) FROM input GROUP BY k",
	"SELECT {s AS c#} FROM (SELECT DISTINCT s FROM input WHERE n < 3) q",
	"SELECT k, count(DISTINCT s) FROM input GROUP BY k",
	"SELECT md5(s) FROM (SELECT s FROM input ORDER BY s DESC LIMIT 5000) q",
	"SELECT sum(length(concat({reverse(s || #)}))) FROM input",
}

var repeatedPart = regexp.MustCompile(`\{.*?\}`)

func expand(shape string, columns int) string {
	return repeatedPart.ReplaceAllStringFunc(shape, func(part string) string {
		var all []string
		for i := range columns {
			all = append(all, strings.ReplaceAll(strings.Trim(part, "{}"), "#", fmt.Sprint(i)))
		}
		return strings.Join(all, ", ")
	})
}

const (
	// hungryBytes is how much a query computes if nothing stops it. hungryRows is the size of its inputs.
	hungryBytes, hungryRows = 120 << 20, 40_000
)

// hungryQuery returns the query of a seed, which reads one of the given inputs, and its parallelism. Consecutive seeds take all shapes in turn.
func hungryQuery(seed uint64, inputs ...string) (query string, parallelism int) {
	random := rand.New(rand.NewPCG(seed, 0))
	pick := func(all ...int) int { return all[random.IntN(len(all))] }
	shape, columns := hungryShapes[(seed-1)%uint64(len(hungryShapes))], 1
	if repeatedPart.MatchString(shape) {
		columns = pick(4, 20, 100)
	}
	width := pick(2_000, 50_000, 900_000, 3_000_000, 15_000_000)
	text := []string{"lpad(n::text, %d, 'x')", "n || repeat('x', %d - n::int %% 2)"}[random.IntN(2)]
	input := fmt.Sprintf("SELECT n::int, n %% %d AS k, %s AS s FROM %s WHERE n <= %d",
		pick(1, 8, 200), fmt.Sprintf(text, width), inputs[random.IntN(len(inputs))], max(hungryBytes/columns/width, 2))
	return fmt.Sprintf("WITH input AS (%s) %s", input, expand(shape, columns)), pick(1, 4, 8)
}

// Q28: each query gets its result or says why not, and the node's other job never notices.
func TestMemory_NoQueryEndsASmallNode(t *testing.T) {
	r := newRigWith(t, harness.Options{Size: 1, DataLimit: smallNode, Files: true})
	r.db.Query(t, fmt.Sprintf("%s; CREATE TABLE numbers (n int PRIMARY KEY); INSERT INTO numbers SELECT generate_series(1, %d)", sales, hungryRows))
	file := strings.TrimPrefix(r.cluster.FilesDir(), "file://") + "/numbers.csv"
	require.NoError(t, os.WriteFile(file, []byte("n\n"+strings.Join(r.db.Query(t, "TABLE numbers"), "\n")+"\n"), 0o644))
	r.submit("totals", salesScript)
	r.outlive("wide", expand("SELECT {repeat('x', 16000000 - n - #) AS c#} FROM numbers", 100), 1)
	r.outlive("paths", `SELECT max(length(v)) FROM (
		SELECT string_agg(lpad(n::text, 110), ' > ') OVER (PARTITION BY n % 8 ORDER BY n) AS v FROM numbers WHERE n <= 16000) q`, 4)
	for seed := *hungrySeed; seed < *hungrySeed+uint64(*queryCount); seed++ {
		query, parallelism := hungryQuery(seed, "numbers", fmt.Sprintf(`read_csv('%s', "source.monitor-interval" => '1 h')`, file))
		t.Logf("-sql.memory-seed=%d, parallelism %d: %.300s", seed, parallelism, query)
		r.outlive(fmt.Sprint("hungry", seed), query, parallelism)
	}
	if d := r.cluster.MustDescribe("totals"); d.Summary.Restarts > 0 {
		t.Errorf("the other job has restarted: %v", d.Exceptions)
	}
}

// outlive runs a query to its outcome, and checks that the job `totals` commits meanwhile and afterwards.
func (r *rig) outlive(job, query string, parallelism int) {
	peak := harness.WatchMemory(r.t, r.cluster.Pid(0))
	// The command may wait for the view, and then fails if the job is suspended.
	_, said, _ := r.cluster.CommandLine().Run(r.command(job, "CREATE MATERIALIZED VIEW "+job+" AS "+query, "-p", fmt.Sprint(parallelism))...)
	if _, err := r.cluster.DescribeOn(0, job); err != nil {
		r.t.Fatalf("the job %s cannot be described: %v; its command said: %s", job, err, said)
	}
	r.change("UPDATE sales SET shop = shop + 1")
	outcome := r.awaitOutcome(job)
	r.change("UPDATE sales SET shop = shop + 1")
	r.t.Logf("%s, with at most %d MiB resident and %d MiB mapped: %.150s", job, peak().Anonymous>>20, peak().Data>>20, outcome)
	r.cluster.CommandLine().Must("sql", "--remove", "--name", job)
}

// awaitOutcome waits until the view of a job has rows, or the job says why it has none.
func (r *rig) awaitOutcome(job string) (outcome string) {
	r.cluster.Until("the outcome of "+job, func() error {
		if _, ended := r.cluster.Ended(0); ended {
			r.t.Fatalf("the node has ended: %s", regexp.MustCompile(`fatal error: .*`).FindString(r.cluster.Log(0)))
		}
		d, err := r.cluster.DescribeOn(0, job)
		outcome = d.GetReason().GetMessage()
		if d.GetSummary().GetStatus() == holdfastv1.JobStatus_JOB_STATUS_SUSPENDED || d.GetSummary().GetStatus() == holdfastv1.JobStatus_JOB_STATUS_FAILED {
			return nil
		}
		for _, totals := range d.GetTotals() {
			if totals.GetHeld().GetFailing() {
				outcome = totals.GetHeld().GetReason()
				return nil
			}
		}
		outcome, _ = r.session.query(r.t.Context(), "SELECT 'a result' FROM "+job+" LIMIT 1") // the table may not exist yet
		if outcome == "" {
			return errors.Join(fmt.Errorf("the job is %v, with the exceptions %v", d.GetSummary().GetStatus(), d.GetExceptions()), err)
		}
		return nil
	})
	return outcome
}
