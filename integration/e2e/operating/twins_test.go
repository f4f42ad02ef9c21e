//go:build full

package operating

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/postgrestest"
)

// twins are two databases with the same neighbours and the same history. `twin` keeps its materialized views, and `shop` adopts them.
type twins struct {
	*history
	sessions map[string]*session
	// `pooler` is the address through which the application writes.
	pooler string
	owned  []ownedView
	// The inputs have a partition for each day from firstDay to lastDay.
	firstDay, lastDay int
	// isSubscribed is set once each database has a subscriber, whose name ends in _copy.
	isSubscribed bool
	// `differences` is the manual's section on what may differ.
	differences string
}

type twinStep struct {
	name string
	run  func(*twins)
}

var bothDatabases = []string{"twin", "shop"}

func TestTwins(t *testing.T) {
	harness.RequireEnv(t, harness.EnvBin)
	forEachSeed(t, twinSteps, func(s twinStep) string { return s.name }, func(t *testing.T, seed uint64, steps []twinStep) {
		w := newTwins(t, seed)
		for range *length {
			s := pick(w.history, steps...)
			t.Log("step:", s.name)
			s.run(w)
			w.writeBoth()
			w.expectSame()
		}
		w.dumpBoth()
	})
}

func newTwins(t *testing.T, seed uint64) *twins {
	db := postgrestest.StartLogical(t, "jit=off", "shared_buffers=16MB", "wal_retrieve_retry_interval=200ms", "max_worker_processes=12", "max_logical_replication_workers=8")
	h := &history{t: t, random: rand.New(rand.NewPCG(seed, 1)), db: db, lastID: 100, served: true, holdfast: newLocal(t), server: "server"}
	h.admin = h.open("postgres", "shop")
	page, err := os.ReadFile(filepath.Join(harness.ModuleRoot(t), "docs", "reference", "sql-views.md"))
	require.NoError(t, err)
	_, differences, _ := strings.Cut(string(page), "\n### What adoption changes\n")
	differences, _, _ = strings.Cut(differences, "\n#")
	w := &twins{history: h, sessions: map[string]*session{}, owned: slices.Clone(livedViews), firstDay: 1, lastDay: 1, differences: differences}
	w.must(w.admin, fmt.Sprintf(livedRoles, postgrestest.Password))
	w.must(w.admin, "CREATE DATABASE twin OWNER app")
	for _, setting := range driverSettings[seed%4] {
		w.must(w.admin, fmt.Sprintf("ALTER ROLE migrator SET %s; ALTER ROLE app SET %[1]s; ALTER ROLE analyst SET %[1]s", setting))
	}
	w.pooler = strings.TrimSuffix(strings.TrimPrefix(db.StartPgBouncer(), "postgres://app@"), "/shop")
	w.both("postgres", lived)
	for _, v := range w.owned {
		w.both(v.role, scriptOf(v.view))
	}
	w.both("migrator", livedDependents)
	if seed%3 == 0 {
		w.subscribe()
	}
	w.adoptAll()
	w.writeBoth()
	w.expectSame()
	return w
}

// `as` returns the session of a role.
func (w *twins) as(role, database string) *session {
	s := w.sessions[role+"@"+database]
	if s == nil {
		s = w.open(role, database)
		w.sessions[role+"@"+database] = s
		if role == "app" {
			s.url = strings.Replace(s.url, w.db.Address, w.pooler, 1)
		}
	}
	return s
}

// `both` runs statements that must succeed in both databases.
func (w *twins) both(role, sql string) {
	w.t.Helper()
	for _, database := range bothDatabases {
		w.must(w.as(role, database), sql)
	}
}

// migrate is like `both`, but changes the subscribers first.
func (w *twins) migrate(role, sql string) {
	w.t.Helper()
	w.migrateOne(role, "twin", sql)
	w.migrateOne(role, "shop", sql)
}

func (w *twins) migrateOne(role, database, sql string) {
	w.t.Helper()
	if role == "analyst" && strings.Contains(sql, "holdfast.") { // `app` can read all tables, but must not read the analyst's views
		sql = "SET LOCAL holdfast.dumps = ready;" + sql
	}
	if w.isSubscribed {
		w.must(w.as(role, database+"_copy"), sql)
		if strings.Contains(sql, "holdfast.") { // other statements may refuse to run in a transaction
			sql = "SET LOCAL holdfast.subscribers = ready;" + sql
		}
	}
	w.must(w.as(role, database), sql)
}

// except checks that the manual lists a difference, which the caller is about to allow.
func (w *twins) except(difference string) {
	w.t.Helper()
	if !strings.Contains(w.differences, "\n| "+difference+" |") {
		w.t.Fatalf("the manual does not list the difference %q", difference)
	}
}

// translate migrates each database with its own statements.
func (w *twins) translate(difference, role, plain, adopted string) {
	w.t.Helper()
	w.except(difference)
	w.migrateOne(role, "twin", plain)
	w.migrateOne(role, "shop", adopted)
}

func (w *twins) writeBoth() {
	w.t.Helper()
	w.lastID++
	w.both("app", fmt.Sprintf(livedWrites, w.lastID, w.lastDay))
}

// expectViews brings some views up to date in both databases, and compares what each role sees of them.
func (w *twins) expectViews(views ...ownedView) {
	w.t.Helper()
	w.except("`REFRESH MATERIALIZED VIEW`")
	w.until("holdfast.wait", func() error { return w.waitFor(views) })
	for _, v := range views {
		w.must(w.as(v.role, "twin"), "REFRESH MATERIALIZED VIEW "+v.name)
		w.expectSameRows(v.name)
	}
}

// waitFor waits for all views at once, because each wait takes a checkpoint.
func (w *twins) waitFor(views []ownedView) error {
	failures := make([]error, len(views))
	var waiting sync.WaitGroup
	for i, v := range views {
		key := "waiting for " + v.name
		if w.sessions[key] == nil {
			w.sessions[key] = w.open(v.role, "shop")
		}
		s := w.sessions[key]
		waiting.Go(func() { _, failures[i] = s.query(call("wait", v.name, "timeout => '10 s'")) })
	}
	waiting.Wait()
	return errors.Join(failures...)
}

func (w *twins) expectSameRows(relation string) {
	w.t.Helper()
	w.except("the order of the rows")
	for _, role := range []string{"reader", "analyst", "backup"} {
		var seen []string
		for _, database := range bothDatabases {
			rows, err := w.as(role, database).query("SELECT r::text FROM " + relation + " r ORDER BY 1")
			seen = append(seen, fmt.Sprint(rows, strings.Contains(fmt.Sprint(err), "permission denied"), err == nil))
		}
		if seen[0] != seen[1] {
			w.t.Fatalf("%s sees in %s:\n%s\nwant:\n%s\nthe database says: %s", role, relation, seen[1], seen[0], w.complaints())
		}
	}
}

func (w *twins) expectSame() {
	w.t.Helper()
	w.expectViews(w.owned...)
	for _, relation := range []string{"best", "letters", "team_orders"} {
		w.expectSameRows(relation)
	}
	if w.isSubscribed {
		w.expectSubscribers()
	}
}
