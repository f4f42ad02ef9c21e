//go:build full

package sqlsource

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/internal/await"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/sql/cause"
	sqltuple "github.com/holdfast-io/holdfast/internal/sql/tuple"
	"github.com/holdfast-io/holdfast/stateserver/connector"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/capture"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/postgrestest"
)

const (
	plainTable = `CREATE TYPE mood AS ENUM ('sad', 'ok');
		CREATE TABLE t (id int PRIMARY KEY, n int NOT NULL, m mood DEFAULT 'ok', s text, i interval DEFAULT '-1 day +2 s', unused int,
			unused_twice int GENERATED ALWAYS AS (id * 2) STORED);
		INSERT INTO t VALUES (1, 1), (2, 2)`
	partedTable = `CREATE TABLE t (id int PRIMARY KEY, n int) PARTITION BY LIST (id); CREATE TABLE one PARTITION OF t FOR VALUES IN (1);
		CREATE TABLE two (LIKE t); INSERT INTO t VALUES (1, 1); INSERT INTO two VALUES (2, 2)`
	swapColumns = "ALTER TABLE t RENAME n TO x; ALTER TABLE t RENAME unused TO n; ALTER TABLE t RENAME x TO unused; "
	// The children have no replica identity, so their updates would fail if they were published with their parent.
	children     = "; CREATE TABLE child () INHERITS (t); CREATE TABLE second () INHERITS (t); INSERT INTO child VALUES (5)"
	parentTable  = "CREATE TABLE t (id int PRIMARY KEY, unused int); INSERT INTO t VALUES (1)" + children
	keylessTable = "CREATE TABLE t (unused int); INSERT INTO t VALUES (1), (1), (2)"
	fullTable    = keylessTable + "; ALTER TABLE t REPLICA IDENTITY FULL"
)

// P14. The statements of a case are separate transactions, and the source sees none of them until all have run.
var healedCases = map[string]struct {
	table, statements string
	clears            int
}{
	"UnusedColumns":   {plainTable, "ALTER TABLE t ALTER unused TYPE text; UPDATE t SET n = 5; ALTER TABLE t DROP unused, ADD x int DEFAULT 1; UPDATE t SET n = 6", 0},
	"VacuumFull":      {plainTable, "VACUUM FULL t; ALTER TYPE mood ADD VALUE 'new' BEFORE 'ok'; UPDATE t SET m = 'new'", 0},
	"Truncate":        {plainTable, "TRUNCATE t; INSERT INTO t VALUES (1, 9)", 1},
	"Rewritten":       {plainTable, "ALTER TABLE t ALTER n TYPE int USING n + 1", 1},
	"RetypedAndBack":  {plainTable, "ALTER TABLE t ALTER n TYPE text; UPDATE t SET n = 'x'; ALTER TABLE t ALTER n TYPE int USING 3", 1},
	"NullForAWhile":   {plainTable, "ALTER TABLE t ALTER n DROP NOT NULL; UPDATE t SET n = NULL; UPDATE t SET n = 0; ALTER TABLE t ALTER n SET NOT NULL", 1},
	"RenamedLabel":    {plainTable, "ALTER TYPE mood RENAME VALUE 'ok' TO 'fine'", 1},
	"ShortLivedLabel": {plainTable, "ALTER TYPE mood ADD VALUE 'x'; UPDATE t SET m = 'x'; ALTER TYPE mood RENAME VALUE 'x' TO 'y'", 1},
	"RewrittenKey":    {"CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t VALUES (1)", "ALTER TABLE t ALTER id TYPE int USING 2; DELETE FROM t", 1},
	"Replaced":        {plainTable, "ALTER TABLE t RENAME TO old; CREATE TABLE t (LIKE old INCLUDING ALL); INSERT INTO t VALUES (7, 7)", 1},
	"Unpublished":     {plainTable, "ALTER PUBLICATION OWN DROP TABLE t; DELETE FROM t WHERE id = 1; ALTER PUBLICATION OWN ADD TABLE t", 1},
	"NoPublication":   {plainTable, "DROP PUBLICATION OWN; DELETE FROM t WHERE id = 1", 1},
	"HugeForAWhile":   {plainTable, "UPDATE t SET s = repeat('x', 17000000) WHERE id = 1; UPDATE t SET s = 'x'", 0},
	"WideForAWhile":   {wideTable, widening + "; UPDATE t SET s = 'x'", 1},
	"NewPartition":    {partedTable, "CREATE TABLE three PARTITION OF t DEFAULT; INSERT INTO t VALUES (3, 3)", 0},
	"NewAndEmptied":   {partedTable, "CREATE TABLE three PARTITION OF t DEFAULT; INSERT INTO t VALUES (3, 3); TRUNCATE three", 1},
	"Attached":        {partedTable, "ALTER TABLE t ATTACH PARTITION two DEFAULT; UPDATE t SET n = 0", 1},
	"Detached":        {partedTable, "ALTER TABLE t DETACH PARTITION one", 0},
	"Parent":          {parentTable, "UPDATE t SET id = id + 1; TRUNCATE child", 0},
	"KeylessParent":   {fullTable + children, "UPDATE t SET unused = 7", 0},
	"NoColumns":       {fullTable, "UPDATE t SET unused = 3 WHERE unused = 2; DELETE FROM t WHERE unused = 1; INSERT INTO t VALUES (4)", 0},
	"SwappedAndBack":  {plainTable, swapColumns + "UPDATE t SET s = 'x', n = 7; " + swapColumns, 1},
	"ReplacedAndBack": {plainTable, "ALTER TABLE t RENAME i TO x; ALTER TABLE t ADD i interval; UPDATE t SET n = 7; ALTER TABLE t DROP i; ALTER TABLE t RENAME x TO i", 1},
	"DeferrableKey": {
		"CREATE TABLE t (id int PRIMARY KEY DEFERRABLE, n int); ALTER TABLE t REPLICA IDENTITY FULL; INSERT INTO t VALUES (1, 1), (2, 2)",
		"UPDATE t SET id = 3 - id", 0,
	},
}

// P15. After each of these, the table's updates must still work.
var rebuiltCases = map[string]struct{ table, statement string }{
	"Dropped":    {plainTable, "ALTER TABLE t DROP n"},
	"Retyped":    {plainTable, "ALTER TABLE t ALTER n TYPE text; UPDATE t SET n = 'x'"},
	"Collated":   {plainTable, `ALTER TABLE t ALTER s TYPE text COLLATE "POSIX"`},
	"Nullable":   {plainTable, "ALTER TABLE t ALTER n DROP NOT NULL"},
	"OtherKey":   {plainTable, "ALTER TABLE t DROP CONSTRAINT t_pkey, ADD PRIMARY KEY (n)"},
	"NoKey":      {plainTable, "ALTER TABLE t DROP CONSTRAINT t_pkey"},
	"FirstChild": {plainTable, "CREATE TABLE child () INHERITS (t)"},
	"LostChild":  {parentTable, "ALTER TABLE second NO INHERIT t"},
	"NotFull":    {fullTable, "ALTER TABLE t REPLICA IDENTITY DEFAULT"},
	"Reordered":  {plainTable, "ALTER TYPE mood RENAME VALUE 'sad' TO 'x'; ALTER TYPE mood ADD VALUE 'sad'"},
}

func TestSQL(t *testing.T) {
	db := postgrestest.StartLogical(t)
	cases := map[string]func(*testing.T, *postgrestest.Server){
		"InsertsOnly": sqlInsertsOnly, "MovesWhileRead": sqlMovesWhileRead, "LargeTransaction": sqlLargeTransaction, "LostSlot": sqlLostSlot,
		"RestoredTable": sqlRestoredTable, "OtherTables": sqlOtherTables, "SteadyLoad": sqlSteadyLoad, "ScanIsCutOff": sqlScanIsCutOff,
		"UsersPublication": sqlUsersPublication, "HugeRow": sqlHugeRow, "StalledScanGivesWay": sqlStalledScanGivesWay,
		"MisfitHoldsItsRelation": sqlMisfitHoldsItsRelation,
	}
	for name, c := range healedCases {
		cases[name] = func(t *testing.T, db *postgrestest.Server) {
			j := newSQLJob(t, db, c.table, "t")
			j.settle()
			j.exec(strings.Split(strings.ReplaceAll(c.statements, "OWN", j.name()), ";")...)
			j.settle()
			if j.clears != c.clears {
				t.Errorf("the table was cleared %d times, want %d", j.clears, c.clears)
			}
			if name == "Truncate" {
				expectNoReason(j)
			} else if c.clears > 0 {
				expectReading(j, "")
			}
		}
	}
	for name, c := range rebuiltCases {
		cases[name] = func(t *testing.T, db *postgrestest.Server) {
			sqlNeedsRebuild(newSQLJob(t, db, c.table, "t"), c.statement, "planned again")
		}
	}
	for name, test := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, db)
		})
	}
}

// expectReading checks that the last Clear has named its table, and the gap of the notice.
func expectReading(j *sqlJob, why string) {
	j.t.Helper()
	got := j.reasons[len(j.reasons)-1]
	isNoticed := got.Detail != "" && strings.HasPrefix(j.notices["gap"], got.Detail)
	if got.Kind != cause.Reading || got.Table != j.name()+".t" || !isNoticed || !strings.Contains(got.Detail, why) {
		j.t.Errorf("the Clear has the cause %#v, want a reading of t with %q and the gap of the notice %q", got, why, j.notices["gap"])
	}
}

func expectNoReason(j *sqlJob) {
	j.t.Helper()
	if slices.ContainsFunc(j.reasons, cause.Cause.IsSet) {
		j.t.Errorf("the Clears have the causes %q, although nothing is read again", j.reasons)
	}
}

func sqlNeedsRebuild(j *sqlJob, statement, advice string) {
	j.settle()
	j.exec(statement)
	end := j.logEnd()
	var err error
	await.Until(j.t, patience, "the source to stop or to open", func() bool {
		err = j.advance()
		return err != nil || j.openAt() >= end
	})
	if !errors.Is(err, source.ErrNeedsRepair) || !strings.Contains(err.Error(), advice) {
		j.t.Fatalf("the source says %v, want a suspension with %q", err, advice)
	}
	j.exec("UPDATE t SET unused = 0")
}

func sqlMisfitHoldsItsRelation(t *testing.T, db *postgrestest.Server) {
	j := newSQLJob(t, db, plainTable+"; CREATE TABLE u (id int PRIMARY KEY)", "t,u")
	j.spec.SQL.GetSource().Separate = true
	j.spec.SQL.GetSource().Independent = true
	j.restore()
	holds := map[int]cause.Cause{}
	poll := func() {
		require.NoError(t, j.poll())
		for _, v := range j.values {
			var r sqltuple.Record
			require.NoError(t, r.Decode([]byte(v)))
			if r.Op == sqltuple.Progress {
				holds[r.Table] = cause.Decode(r.Text, cause.Waiting)
			}
		}
	}
	j.exec("ALTER TABLE t DROP n")
	await.Until(t, patience, "a hold of t, and none of u", func() bool {
		poll()
		return holds[0].Kind == cause.Outdated && len(j.reader.Tables) == 1 && j.reader.UnreadTable() == nil && !holds[1].IsSet()
	})
	want := cause.Cause{Kind: cause.Outdated, Table: j.name() + ".t", Detail: `the column "n" of ` + j.name() + ".t was dropped or renamed"}
	if holds[0] != want {
		t.Errorf("the hold is %#v, want %#v", holds[0], want)
	}
}

func sqlInsertsOnly(t *testing.T, db *postgrestest.Server) {
	j := newSQLJob(t, db, keylessTable, "t")
	j.settle()
	j.exec("INSERT INTO t VALUES (3)")
	j.settle()
	db.Query(t, "DELETE FROM "+j.name()+".t WHERE unused = 1") // the end of the session reports its statistics
	j.await("the delete to be noticed", func() bool {
		j.reader.NextCatalog = time.Time{}
		return j.clears > 0
	})
	j.settle()
	j.stop()
	j.spec.SQL = nil
	await.Until(t, patience, "the release", func() bool { return capture.Upkeep{}.Release(t.Context(), j.spec, &connector.Env{}) == nil })
	if left := db.Query(t, "SELECT pubname FROM pg_publication WHERE starts_with(pubname, '"+j.name()+"')"); len(left) > 0 {
		t.Errorf("the release leaves %q", left)
	}
}

// P13: rows pass through the key 0, so a fetch for that key finds another row or none.
func sqlMovesWhileRead(t *testing.T, db *postgrestest.Server) {
	j := newSQLJob(t, db, "CREATE TABLE t (id int PRIMARY KEY, big text NOT NULL); INSERT INTO t SELECT i, i || "+large+" FROM generate_series(1, 9) i",
		"t", "chunk.max-rows=2")
	j.await("the first rows", func() bool { return len(j.replica[0]) > 0 })
	j.exec("UPDATE t SET id = 0 WHERE id = 9", "UPDATE t SET id = -1 WHERE id = 0", "UPDATE t SET id = -2 WHERE id = -1", "UPDATE t SET id = 0 WHERE id = 8")
	j.settle()
	j.unchanged = 0
	j.exec("UPDATE t SET id = 20 WHERE id = 0")
	j.settle()
	if j.unchanged != 1 {
		t.Errorf("after the first reading, a moved row has %d unchanged values, want 1", j.unchanged)
	}
}

func sqlLargeTransaction(t *testing.T, db *postgrestest.Server) {
	j := newSQLJob(t, db, plainTable, "t")
	j.settle()
	j.exec("INSERT INTO t SELECT g, g FROM generate_series(3, 100) g")
	j.limit = 10
	j.atOpen = func() {
		if n := len(j.replica[0]); n != 2 && n != 100 {
			t.Fatalf("an Open inside a transaction, at %d rows", n)
		}
	}
	j.await("a part of the transaction", func() bool { return len(j.replica[0]) > 20 })
	j.save()
	j.restore()
	j.await("the rest", func() bool {
		j.reader.status.verifiedAt = time.Time{}
		return len(j.replica[0]) == 100
	})
	j.settle()
}

// The source never catches up here, and its limit never falls between two transactions by itself.
func sqlSteadyLoad(t *testing.T, db *postgrestest.Server) {
	j := newSQLJob(t, db, plainTable, "t")
	j.settle()
	j.exec("UPDATE t SET n = 0 WHERE id = 1")
	j.limit = 3
	opens := 0
	j.atOpen = func() { opens++ }
	j.await("three Opens", func() bool {
		j.exec(slices.Repeat([]string{"UPDATE t SET n = n + 1"}, 2)...)
		return opens >= 3
	})
}

func sqlScanIsCutOff(t *testing.T, db *postgrestest.Server) {
	j := newSQLJob(t, db, fullTable, "t")
	j.limit = 2
	j.awaitHeld("1 rows so far")
	j.save()
	j.restore()
	j.settle()
	if reasons := j.reasons; len(reasons) != 1 || reasons[0].Kind != cause.Reading || !strings.Contains(reasons[0].Detail, "interrupted") {
		t.Errorf("the table was cleared for %+v, want once for its interrupted reading", reasons)
	}
}

// P16: nobody polls while the migration waits for its lock.
func sqlStalledScanGivesWay(t *testing.T, db *postgrestest.Server) {
	j := newSQLJob(t, db, fullTable, "t")
	j.limit = 2
	j.awaitHeld("1 rows so far")
	j.exec(fmt.Sprintf("SET lock_timeout = %d; ALTER TABLE t ADD note text", patience.Milliseconds()))
	j.settle()
}

func sqlUsersPublication(t *testing.T, db *postgrestest.Server) {
	j := newSQLJob(t, db, plainTable+"; CREATE TABLE other (id int PRIMARY KEY); CREATE TABLE v (id int); CREATE PUBLICATION theirs FOR TABLE t, other",
		"t,v", "publication.name=theirs")
	j.settle()
	j.exec("INSERT INTO other VALUES (1); DELETE FROM t WHERE id = 1; INSERT INTO v VALUES (1)", "INSERT INTO other VALUES (2)")
	j.settle()
	if got := db.Query(t, "SELECT tablename FROM pg_publication_tables WHERE pubname = 'theirs' ORDER BY 1"); !slices.Equal(got, []string{"other", "t"}) {
		t.Errorf("the user's publication has the tables %q, want it unchanged", got)
	}
}

// After `widening`, each value of wideTable fits into a record, but its row does not.
const (
	wideTable = "CREATE TABLE t (id int PRIMARY KEY, s text, u text, unused int); INSERT INTO t VALUES (1, 'a', 'b')"
	widening  = "UPDATE t SET s = repeat('x', 9000000), u = repeat('y', 9000000)"
)

func sqlHugeRow(t *testing.T, db *postgrestest.Server) {
	j := newSQLJob(t, db, wideTable, "t")
	sqlNeedsRebuild(j, widening, "shorten or delete that row")
	j.save()
	j.exec("UPDATE t SET s = 'x'")
	j.restore()
	j.settle()
}

func sqlLostSlot(t *testing.T, db *postgrestest.Server) {
	j := newSQLJob(t, db, plainTable, "t")
	j.settle()
	j.save()
	j.stop()
	await.Until(t, patience, "the slot to be free", func() bool {
		return j.pg.Exec(t.Context(), "SELECT pg_drop_replication_slot('"+j.name()+"')").Close() == nil
	})
	j.exec("DELETE FROM t WHERE id = 1")
	j.restore()
	j.settle()
	expectReading(j, "is missing")
}

func sqlRestoredTable(t *testing.T, db *postgrestest.Server) {
	j := newSQLJob(t, db, partedTable, "t")
	j.settle()
	j.exec("DROP TABLE t")
	j.awaitHeld("has no table")
	j.exec("CREATE TABLE t (id int NOT NULL, n int); INSERT INTO t VALUES (5, 5)")
	j.awaitHeld("the key")
	j.exec("ALTER TABLE t ADD PRIMARY KEY (id)")
	j.settle()
}

func sqlOtherTables(t *testing.T, db *postgrestest.Server) {
	j := newSQLJob(t, db, plainTable+"; CREATE TABLE u (id int PRIMARY KEY); CREATE TABLE v (id int)", "t")
	j.settle()
	old := j.openAt()
	j.exec("INSERT INTO u VALUES (1); INSERT INTO v VALUES (1); UPDATE t SET n = 0")
	j.rebuild("u,v")
	j.await("the first Open", func() bool { return j.status.Op == sqltuple.Open })
	if j.openAt() < old {
		t.Errorf("the new job opens at %s, before the old job's position %s", j.openAt(), old)
	}
	j.exec("ALTER TABLE t DROP CONSTRAINT t_pkey; UPDATE t SET n = 1; INSERT INTO u VALUES (2); INSERT INTO v VALUES (2)")
	j.settle()
}

func TestSQL_DatabaseIsAwayAndGoesBack(t *testing.T) {
	db := postgrestest.StartLogical(t)
	j := newSQLJob(t, db, plainTable, "t")
	reconnect := func() {
		j.pg = client(t, j.db)
		j.exec("SET search_path = " + j.name())
	}
	j.settle()
	backup := filepath.Join(t.TempDir(), "backup")
	db.StopAndCopy(backup)
	j.awaitHeld("cannot read")
	db.Restart()
	reconnect()
	j.exec("INSERT INTO t VALUES (3, 3)")
	j.settle()
	if j.clears > 0 {
		t.Errorf("a restart of the database has cleared the table")
	}
	j.save()
	j.db = postgrestest.StartCopy(t, backup, "wal_level=logical")
	j.spec.Properties["url"] = j.db.URL()
	reconnect()
	j.exec("INSERT INTO t SELECT g, g FROM generate_series(4, 2000) g")
	j.restore()
	j.settle()
}

// P12: the slot delivers a commit that waits for a standby, but the catalog does not show its attached partition yet.
func TestSQL_InvisibleCommitHolds(t *testing.T) {
	db := postgrestest.StartLogical(t, "synchronous_standby_names=absent", "synchronous_commit=local")
	j := newSQLJob(t, db, partedTable, "t")
	j.settle()
	j.atOpen = func() {
		if rows := j.copy(); slices.Equal(rows, []string{"t[1 5]"}) {
			t.Fatalf("an Open shows half a transaction: %q", rows)
		}
	}
	commit := j.pg.Exec(t.Context(), "BEGIN; SET LOCAL synchronous_commit = on; UPDATE t SET n = 5; ALTER TABLE t ATTACH PARTITION two DEFAULT; COMMIT")
	j.awaitHeld("not visible yet")
	db.Query(t, "SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE wait_event = 'SyncRep'")
	require.NoError(t, commit.Close())
	j.settle()
}
