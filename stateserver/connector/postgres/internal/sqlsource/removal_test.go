//go:build full

package sqlsource

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/internal/require"
	sqltuple "github.com/holdfast-io/holdfast/internal/sql/tuple"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/postgrestest"
)

// partitioned returns the statements for a table t with the given values of k, and with the partitions p0, p1 and so on.
func partitioned(kind, strategy, values string, bounds ...string) string {
	sql := fmt.Sprintf("CREATE TABLE t (k %s, n int DEFAULT 0, id int DEFAULT 1, PRIMARY KEY (id, k)) PARTITION BY %s;", kind, strategy)
	for i, bound := range bounds {
		if bound != "DEFAULT" {
			bound = "FOR VALUES " + bound
		}
		sql += fmt.Sprintf("CREATE TABLE p%d PARTITION OF t %s;", i, bound)
	}
	return sql + "INSERT INTO t VALUES " + values
}

var (
	byTens      = partitioned("int", "RANGE (k)", "(-1), (0), (9), (10), (19), (20)", "FROM (0) TO (10)", "FROM (10) TO (20)", "FROM (20) TO (30)", "FROM (MINVALUE) TO (0)")
	withDefault = partitioned("int", "RANGE (k)", "(0), (9), (10), (50)", "FROM (0) TO (10)", "FROM (10) TO (20)", "DEFAULT")
)

const (
	dropFirst = "DROP TABLE p0"
	// The partition `b` has its columns in another order.
	twoLevels = `CREATE TABLE t (id int, k int, n int DEFAULT 0, PRIMARY KEY (id, k)) PARTITION BY LIST (k);
		CREATE TABLE a PARTITION OF t FOR VALUES IN (1) PARTITION BY HASH (id);
		CREATE TABLE a0 PARTITION OF a FOR VALUES WITH (MODULUS 2, REMAINDER 0); CREATE TABLE a1 PARTITION OF a FOR VALUES WITH (MODULUS 2, REMAINDER 1);
		CREATE TABLE b (n int, k int NOT NULL, id int NOT NULL) PARTITION BY RANGE (id); ALTER TABLE t ATTACH PARTITION b FOR VALUES IN (2);
		CREATE TABLE b0 PARTITION OF b FOR VALUES FROM (0) TO (5); CREATE TABLE b1 PARTITION OF b FOR VALUES FROM (5) TO (MAXVALUE);
		INSERT INTO t SELECT id, k FROM generate_series(0, 9) id, generate_series(1, 2) k`
	widenFirst = "ALTER TABLE t DETACH PARTITION p0; ALTER TABLE t ATTACH PARTITION p0 FOR VALUES FROM (-5) TO (10); INSERT INTO t VALUES (1), (-3); DROP TABLE p0"
)

// The statements of a case are separate transactions, and the source sees none of them until all have run.
var removalCases = map[string]struct {
	table, statements string
	isRead            bool
}{
	"Dropped":      {byTens, dropFirst, false},
	"Detached":     {byTens, "ALTER TABLE t DETACH PARTITION p1; INSERT INTO p1 VALUES (11)", false},
	"Concurrently": {byTens, "ALTER TABLE t DETACH PARTITION p1 CONCURRENTLY; INSERT INTO p1 VALUES (11)", false},
	"Several":      {byTens, "DROP TABLE p3, p1; DROP TABLE p2", false},
	"All":          {byTens, "DROP TABLE p0, p1, p2, p3", false},
	"EarlierChanges": {
		byTens, "CREATE TABLE p4 PARTITION OF t FOR VALUES FROM (30) TO (40); INSERT INTO t VALUES (1), (2), (31); UPDATE t SET n = 1; " +
			"UPDATE t SET k = 11 WHERE k = 2; UPDATE t SET k = 3 WHERE k = 19; DROP TABLE p0; UPDATE t SET n = 2", false,
	},
	"Bigint":  {partitioned("bigint", "RANGE (k)", "(-5000000000), (-1), (0)", "FROM (-5000000000) TO (0)", "FROM (0) TO (MAXVALUE)"), dropFirst, false},
	"Numeric": {partitioned("numeric", "RANGE (k)", "(1.50), (2.499), (2.50), ('NaN')", "FROM (1.5) TO (2.5)", "FROM (2.5) TO (MAXVALUE)"), dropFirst, false},
	"Boolean": {partitioned("bool", "LIST (k)", "(true), (false)", "IN (true)", "IN (false)"), dropFirst, false},
	"Date": {
		partitioned("date", "RANGE (k)", "('-infinity'), ('0044-03-15 BC'), ('2024-01-31'), ('2024-02-01'), ('infinity')", "FROM ('-infinity') TO ('2024-02-01')", "DEFAULT"),
		dropFirst, false,
	},
	"Timestamp": {
		partitioned("timestamp(3)", "RANGE (k)", "('2024-01-01'), ('2024-01-01 23:59:59.999'), ('2024-01-02')", "FROM ('2024-01-01') TO ('2024-01-02')", "DEFAULT"),
		dropFirst, false,
	},
	"Timestamptz": {
		partitioned("timestamptz", "RANGE (k)", "('2023-12-31 18:29Z'), ('2023-12-31 18:30Z'), ('2024-01-01 18:30Z')", "FROM ('2024-01-01 +05:30') TO ('2024-01-02 +05:30')", "DEFAULT"),
		dropFirst, false,
	},
	"Texts":   {partitioned("text", "LIST (k)", "('it''s, (ü)'), ('NULL'), (''), ('null'), ('a ')", "IN ('it''s, (ü)', NULL, 'NULL', '', 'a')", "DEFAULT"), dropFirst, false},
	"Varchar": {partitioned("varchar(2)", "LIST (k)", "('de'), ('fr'), ('pe')", "IN ('de', 'fr')", "IN ('pe')"), dropFirst, false},
	"UUID": {
		partitioned("uuid", "RANGE (k)", "('7fffffffffffffffffffffffffffffff'), ('80000000000000000000000000000000')", "FROM (MINVALUE) TO ('80000000000000000000000000000000')", "DEFAULT"),
		dropFirst, false,
	},
	"Domain":            {"CREATE DOMAIN day AS int;" + strings.Replace(byTens, "k int", "k day", 1), dropFirst, false},
	"Subtree":           {twoLevels, "DROP TABLE a", false},
	"Subpartition":      {twoLevels, "UPDATE t SET n = 1 WHERE k = 2; DROP TABLE b0", false},
	"BesideDefault":     {withDefault, "DROP TABLE p0; INSERT INTO t VALUES (60)", false},
	"RangeTakenByEmpty": {byTens, "DROP TABLE p0; CREATE TABLE again PARTITION OF t FOR VALUES FROM (0) TO (10)", false},

	"RangeTaken":         {byTens, "DROP TABLE p0; CREATE TABLE again PARTITION OF t FOR VALUES FROM (0) TO (10); INSERT INTO t VALUES (1)", true},
	"RangeGoesToDefault": {withDefault, "DROP TABLE p0; INSERT INTO t VALUES (1)", true},
	"Default":            {withDefault, "DROP TABLE p2", true},
	"OneOfHash":          {twoLevels, "DROP TABLE a0", true},
	"ShortLived":         {byTens, "CREATE TABLE p4 PARTITION OF t DEFAULT; INSERT INTO t VALUES (31); DROP TABLE p0, p4", true},
	"Widened":            {partitioned("int", "RANGE (k)", "(0), (10)", "FROM (0) TO (10)", "FROM (10) TO (20)"), widenFirst, true},
	"WidenedThenTaken": {
		partitioned("int", "RANGE (k)", "(0), (10)", "FROM (0) TO (10)", "FROM (10) TO (20)"),
		widenFirst + "; CREATE TABLE later PARTITION OF t FOR VALUES FROM (-5) TO (0); INSERT INTO t VALUES (-4)", true,
	},
	"RangeOfTexts": {partitioned("text", "RANGE (k)", "('a'), ('x')", "FROM ('a') TO ('m')", "DEFAULT"), dropFirst, true},
	"Backslash":    {partitioned("text", "LIST (k)", `('a\b'), ('x')`, `IN ('a\b')`, "DEFAULT"), dropFirst, true},
	"TwoColumns":   {partitioned("int", "RANGE (k, id)", "(1), (2)", "FROM (1, 0) TO (2, 0)", "DEFAULT"), dropFirst, true},
}

// P28.
func TestRemoval(t *testing.T) {
	db := postgrestest.StartLogical(t)
	cases := map[string]func(*testing.T, *postgrestest.Server){
		"WhileRead": removalWhileRead, "FormerState": removalFromFormerState, "RowAfterProof": removalWithRowAfterProof,
		"SmallState": removalWithSmallState, "Separate": removalHoldsItsRelation,
	}
	for name, c := range removalCases {
		cases[name] = func(t *testing.T, db *postgrestest.Server) {
			j := newSettledJob(t, db, c.table)
			j.exec(strings.Split(c.statements, ";")...)
			j.expectRemoval(c.isRead)
		}
	}
	for name, test := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, db)
		})
	}
}

func newSettledJob(t *testing.T, db *postgrestest.Server, table string) *sqlJob {
	j := newSQLJob(t, db, table, "t")
	j.settle()
	return j
}

func (j *sqlJob) expectRemoval(isRead bool) {
	j.t.Helper()
	j.settle()
	if isRead != (j.clears > 0) || !isRead && j.removals == 0 {
		j.t.Errorf("got %d Clears and %d removals, %q; want a reading: %v", j.clears, j.removals, j.notices["gap"], isRead)
	}
}

func removalWhileRead(t *testing.T, db *postgrestest.Server) {
	j := newSQLJob(t, db, byTens, "t", "chunk.max-rows=2")
	j.await("the first rows", func() bool { return len(j.replica[0]) > 0 })
	j.exec(dropFirst)
	j.expectRemoval(true)
	expectReading(j, "while the table was read")
}

// A state of release 0.5.0 has no regions, and gets them when the source connects.
func removalFromFormerState(t *testing.T, db *postgrestest.Server) {
	j := newSettledJob(t, db, byTens)
	restoreFormer := func() {
		j.save()
		former := regexp.MustCompile(`,"r":\[.*?\]`).ReplaceAll(j.saved.state[1], nil)
		if len(former) == len(j.saved.state[1]) {
			t.Fatalf("the shapes have no regions: %s", former)
		}
		j.saved.state = [][]byte{j.saved.state[0], former}
		j.restore()
	}
	restoreFormer()
	j.settle()
	j.exec(dropFirst)
	j.expectRemoval(false)
	restoreFormer()
	j.exec("DROP TABLE p1")
	j.expectRemoval(true)
}

func removalWithSmallState(t *testing.T, db *postgrestest.Server) {
	j := newSettledJob(t, db, byTens)
	j.save()
	j.restore()
	j.reader.Options.StateBytes = len(slices.Concat(j.saved.state...)) - 20
	j.settle()
	j.exec(dropFirst)
	j.expectRemoval(true)
}

// The row arrives between the proof and the removal, which only a slow slot allows.
func removalWithRowAfterProof(t *testing.T, db *postgrestest.Server) {
	j := newSettledJob(t, db, withDefault)
	j.exec(dropFirst)
	var m *removal
	j.await("the proof", func() bool {
		m = j.reader.removalOf(j.reader.Tables[0])
		return m != nil && m.empty != nil
	})
	j.exec("INSERT INTO t VALUES (1)")
	m.empty.End = j.logEnd()
	j.expectRemoval(true)
}

// beginDetach leaves p0 half detached, because a transaction that writes to it lasts until the result is called.
func (j *sqlJob) beginDetach() (commit func()) {
	writer := client(j.t, j.db)
	run(j.t, writer, fmt.Sprintf("BEGIN; INSERT INTO %s.t VALUES (5)", j.name()))
	j.exec("SET statement_timeout = '500ms'")
	for pending := false; !pending; {
		if j.pg.Exec(j.t.Context(), "ALTER TABLE t DETACH PARTITION p0 CONCURRENTLY").Close() == nil {
			j.t.Fatal("the detach has not waited for the writer")
		}
		pending = len(j.db.Query(j.t, fmt.Sprintf("SELECT 1 FROM pg_inherits WHERE inhdetachpending AND inhparent = '%s.t'::regclass", j.name()))) > 0
	}
	j.exec("RESET statement_timeout")
	j.awaitHeld("CONCURRENTLY has not finished")
	return func() { run(j.t, writer, "COMMIT") }
}

// This test has a server of its own, because FINALIZE can deadlock with the creation of another test's slot.
func TestRemoval_AwaitsAConcurrentDetach(t *testing.T) {
	db := postgrestest.StartLogical(t)
	t.Run("Finished", func(t *testing.T) {
		j := newSettledJob(t, db, byTens)
		commit := j.beginDetach()
		j.save()
		j.restore()
		j.reader.detachPatience = never
		j.awaitHeld("CONCURRENTLY has not finished")
		commit()
		j.exec("ALTER TABLE t DETACH PARTITION p0 FINALIZE")
		j.expectRemoval(false)
	})
	t.Run("Endless", func(t *testing.T) {
		j := newSettledJob(t, db, byTens)
		j.beginDetach()()
		j.reader.detachPatience = 0
		j.expectRemoval(true)
	})
}

// P23: the other table stays open, and the removal's table is held until its rows are gone.
func removalHoldsItsRelation(t *testing.T, db *postgrestest.Server) {
	j := newSQLJob(t, db, byTens+"; CREATE TABLE u (id int PRIMARY KEY)", "t,u")
	j.spec.SQL.GetSource().Separate = true
	j.restore()
	j.reader.detachPatience = never
	holds := map[int]string{}
	awaitOpen := func(hold string) {
		end := j.logEnd()
		j.awaitWith("an Open with the hold "+hold, func() {
			require.NoError(t, j.poll())
			for _, v := range j.values {
				var r sqltuple.Record
				require.NoError(t, r.Decode([]byte(v)))
				j.apply(r)
				if r.Op == sqltuple.Progress {
					holds[r.Table] = r.Text
				}
			}
		}, func() bool {
			return j.openAt() >= end && holds[1] == "" && (holds[0] == "") == (hold == "") && strings.Contains(holds[0], hold)
		})
	}
	awaitOpen("")
	locker := client(t, db)
	j.exec(dropFirst, "INSERT INTO u VALUES (1)")
	run(t, locker, fmt.Sprintf("BEGIN; LOCK ONLY %s.t", j.name()))
	awaitOpen("removing the rows of a former partition")
	run(t, locker, "COMMIT")
	awaitOpen("")
	j.expectRows(j.truth())
	if j.removals != 1 {
		t.Errorf("got %d removals", j.removals)
	}
}

// retention is a table whose partitions come and go. Each has ten keys, and `days` lists those that are attached.
type retention struct {
	*rand.Rand
	days       []int
	hasDefault bool
}

func (r *retention) add(day int) string {
	if slices.Contains(r.days, day) {
		return "SELECT"
	}
	r.days = append(r.days, day)
	return fmt.Sprintf("DELETE FROM t WHERE k / 10 = %d; CREATE TABLE p%[1]d PARTITION OF t FOR VALUES FROM (%d) TO (%d)", day, 10*day, 10*day+10)
}

// migration drops or detaches a partition. Mostly it adds the next one, and sometimes one with the same range.
func (r *retention) migration(next int) string {
	i := r.IntN(len(r.days))
	day := r.days[i]
	r.days = slices.Delete(r.days, i, i+1)
	sql := fmt.Sprintf([]string{"DROP TABLE p%d;", "ALTER TABLE t DETACH PARTITION p%d; DROP TABLE p%[1]d;"}[r.IntN(2)], day)
	if r.IntN(8) == 0 {
		next = day
	}
	return sql + r.add(next)
}

func (r *retention) key() int {
	if r.hasDefault && r.IntN(40) == 0 {
		return r.IntN(10 * slices.Max(r.days))
	}
	return 10*r.days[r.IntN(len(r.days))] + r.IntN(10)
}

func (r *retention) change() string {
	a, b := r.key(), r.key()
	switch r.IntN(5) {
	case 0:
		return fmt.Sprintf("DELETE FROM t WHERE k = %d", a)
	case 1:
		return fmt.Sprintf("UPDATE t SET n = n + 1 WHERE k / 10 = %d / 10", a)
	case 2:
		return fmt.Sprintf("UPDATE t SET k = %d WHERE k = (SELECT min(k) FROM t WHERE k >= %d) AND NOT EXISTS (SELECT FROM t WHERE k = %[1]d)", b, a)
	}
	return fmt.Sprintf("INSERT INTO t VALUES (%d, 0, %s), (%d, 0, 'small') ON CONFLICT DO NOTHING", a, large, b)
}

// P28. As in TestSQL_EveryOpenEqualsTheDatabase, a clock tells the state that the replica must have.
func TestRemoval_EveryOpenEqualsTheDatabase(t *testing.T) {
	db := postgrestest.StartLogical(t)
	const tables = `CREATE TABLE clock (id int PRIMARY KEY, tick int); INSERT INTO clock VALUES (1, 0);
		CREATE TABLE t (k int PRIMARY KEY, n int, big text) PARTITION BY RANGE (k);`
	for seed := *sqlFirstSeed; seed < *sqlFirstSeed+2**sqlSeeds; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			r := &retention{Rand: rand.New(rand.NewPCG(uint64(seed), 1)), hasDefault: seed%2 == 0}
			statements := []string{tables, r.add(1), r.add(2), r.add(3), r.add(4)}
			if r.hasDefault {
				statements = append(statements, "CREATE TABLE rest PARTITION OF t DEFAULT")
			}
			runRetention(newSQLJob(t, db, strings.Join(statements, ";"), "clock,t"), r)
		})
	}
}

func runRetention(j *sqlJob, r *retention) {
	states := map[string][]string{"0": j.truth()}
	j.atOpen = func() { j.expectRows(states[j.replica[0]["1|"][1]]) }
	commit := func(statements ...string) {
		j.exec(strings.Join(append(statements, "UPDATE clock SET tick = tick + 1"), ";"))
		states[fmt.Sprint(len(states))] = j.truth()
	}
	const rounds = 12
	for round := range rounds {
		j.settle()
		j.save()
		commit(r.change(), r.change())
		commit(r.change(), r.migration(5+round), r.change())
		for range r.IntN(25) {
			switch n := r.IntN(20); {
			case n < 2:
				j.restore()
			case n < 6:
				j.save()
			case n < 10:
				commit(r.change(), r.change())
			case j.openAt() == 0 || n < 13:
				j.limit = 2 + r.IntN(6)
				require.NoError(j.t, j.advance())
			}
		}
	}
	j.settle()
	commit("DROP TABLE p" + fmt.Sprint(r.days[0])) // whatever the seed is, this needs no reading
	j.t.Logf("%d removals and %d Clears in %d rounds", j.removals, j.clears, rounds)
	j.clears, j.removals = 0, 0
	j.expectRemoval(false)
}
