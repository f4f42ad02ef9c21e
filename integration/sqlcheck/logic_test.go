//go:build full

package sqlcheck_test

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/integration/sqlcheck"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/sql/refusal"
)

var logicFolder = flag.String("sql.logic", "testdata/logic", "a folder with sqllogictest files, named *.slt or *.test")

// TestLogic_EqualsPostgreSQL runs sqllogictest files, with PostgreSQL in place of their expected results. In *.slt, each materialized
// view is a job that follows the file's changes. In *.test, each query is a job over the final tables, which are then changed.
// With -v it counts the outcomes.
func TestLogic_EqualsPostgreSQL(t *testing.T) {
	d := startDatabase(t)
	counts := map[string]int{}
	require.NoError(t, fs.WalkDir(os.DirFS(*logicFolder), ".", func(name string, _ fs.DirEntry, err error) error {
		if filepath.Ext(name) == ".slt" || filepath.Ext(name) == ".test" {
			t.Run(strings.ReplaceAll(name, "/", "."), func(t *testing.T) {
				d.t = t
				f := &logicFile{database: d, counts: counts, views: map[string]*comparison{}}
				f.runFile(filepath.Join(*logicFolder, name))
			})
		}
		return err
	}))
	for _, outcome := range slices.Sorted(maps.Keys(counts)) {
		t.Logf("%6d %s", counts[outcome], outcome)
	}
}

// logicFile is a file that is being run.
type logicFile struct {
	*database
	counts  map[string]int
	views   map[string]*comparison
	queries []string
	// started and refused count jobs, and foreign counts the statements that PostgreSQL rejects.
	started, refused, foreign int
}

var (
	setUp      = regexp.MustCompile(`(?i)^(set|flush|recover|wait|explain|show|describe|(create|drop) index)\b`)
	isQuery    = regexp.MustCompile(`(?i)^(select|with|values|\()`)
	createView = regexp.MustCompile(`(?is)^create\s+materialized\s+view\s+(?:if not exists\s+)?"?(\w+)"?(.*?)\bas\b(.*)`)
	dropObject = regexp.MustCompile(`(?i)^drop\s+(?:materialized\s+)?(view|table)\s+(?:if exists\s+)?(\w+)`)
	newTable   = regexp.MustCompile(`(?i)^create\s+table\s+(?:if not exists\s+)?([\w.]+)`)
)

func (f *logicFile) runFile(path string) {
	defer f.count()
	f.reset("")
	for _, statement := range readLogicFile(f.t, path) {
		f.execute(statement)
	}
	if filepath.Ext(path) == ".test" {
		f.runQueries()
	}
}

func (f *logicFile) count() {
	outcome := "run whole"
	switch {
	case f.t.Skipped():
		outcome = "are skipped"
	case f.t.Failed():
		outcome = "differ"
	case f.foreign > 0 && f.started > 0 && f.refused == 0:
		outcome = "run, except for statements that PostgreSQL rejects"
	case f.foreign > 0:
		outcome = "have a statement that PostgreSQL rejects"
	case f.refused > 0:
		outcome = "have a refused query"
	case f.started == 0:
		outcome = "have nothing to compare"
	}
	f.counts["files "+outcome]++
	f.counts["queries run"] += f.started
}

func (f *logicFile) execute(statement string) {
	view := createView.FindStringSubmatch(statement)
	drop := dropObject.FindStringSubmatch(strings.ToLower(statement))
	table := newTable.FindStringSubmatch(strings.ToLower(statement))
	switch {
	case setUp.MatchString(statement):
	case isQuery.MatchString(statement):
		f.queries = append(f.queries, statement)
	case drop != nil:
		f.drop(drop[1], drop[2])
	case view != nil:
		f.createView(strings.ToLower(view[1]), view[2], view[3])
	case table != nil:
		f.createTable(table[1], translateTable(statement))
	case f.accepts(statement):
		f.compareAll(statement, slices.Collect(maps.Values(f.views)))
	}
}

func (f *logicFile) createView(name, columns, query string) {
	if f.views[name] != nil || !f.accepts("CREATE VIEW "+name+columns+" AS "+f.forPostgreSQL(query)) {
		return
	}
	if lower := strings.ToLower(query); strings.Contains(lower, " limit ") && !strings.Contains(lower, "order by") {
		f.counts["queries may return any rows, so only their number is compared"]++
		query = "SELECT count(*) FROM (" + query + ") chosen"
	}
	f.views[name] = f.startJob(query, f.forPostgreSQL(query), f.snapshot())
}

var looseWindowCall = regexp.MustCompile(`(?i)\b(tumble|hop)\s*\([^()]*\)(\s+as\b)?`)

// forPostgreSQL writes out tumble and hop, and adds missing aliases.
func (f *logicFile) forPostgreSQL(query string) string {
	query = looseWindowCall.ReplaceAllStringFunc(query, func(call string) string {
		call = strings.Join(strings.Fields(strings.ReplaceAll(strings.ToLower(call), ",", ", ")), " ")
		return strings.NewReplacer(" (", "(", ") as", ") AS").Replace(call)
	})
	return f.withAliases(sqlcheck.WithoutWindowCalls(query))
}

func (f *logicFile) createTable(name, statement string) {
	if strings.Contains(name, ".") {
		f.t.Skip("changes are logged only in the schema public")
	}
	if f.accepts(statement) && !slices.Contains(f.tables, name) {
		f.run(strings.ReplaceAll("ALTER TABLE @ REPLICA IDENTITY FULL;"+logging, "@", name))
		f.tables = append(f.tables, name)
	}
}

// accepts runs a statement in PostgreSQL.
func (f *logicFile) accepts(statement string) bool {
	clear(f.catalog.tables)
	_, err := f.try(statement)
	if err == nil {
		return true
	}
	if f.foreign == 0 {
		f.t.Logf("PostgreSQL rejects %.60q: %v", statement, err)
	}
	f.foreign++
	return false
}

func (f *logicFile) drop(kind, name string) {
	f.accepts("DROP " + kind + " IF EXISTS " + name + " CASCADE")
	if i := slices.Index(f.tables, name); i >= 0 {
		f.tables = slices.Delete(f.tables, i, i+1)
		f.run(strings.ReplaceAll("DROP TABLE log_@; DROP FUNCTION note_@", "@", name))
	}
	maps.DeleteFunc(f.views, func(view string, _ *comparison) bool {
		return f.run("SELECT to_regclass('" + view + "')").Rows[0][0] == nil
	})
}

// snapshot returns the rows of all tables as inserts.
func (f *logicFile) snapshot() []change {
	for _, table := range f.tables {
		f.run(strings.ReplaceAll("DELETE FROM log_@; INSERT INTO log_@ SELECT nextval('changes'), 'INSERT', * FROM @", "@", table))
	}
	return f.changes()
}

// startJob starts a query, and compares its first result. A refused query has no job.
func (f *logicFile) startJob(script, query string, rows []change) *comparison {
	c := &comparison{database: f.database, script: script, queries: []string{query}}
	err := c.start(uint64(f.started))
	if r, ok := errors.AsType[*refusal.Error](err); ok {
		f.t.Logf("refused: %s", r.Message)
		f.counts["refused: "+r.Message]++
		f.refused++
		return c
	}
	if err == nil {
		err = c.checkNow(rows)
	}
	f.started++
	c.report("at the start", err)
	return c
}

func (f *logicFile) compareAll(statement string, all []*comparison) {
	changes := f.changes()
	for _, c := range all {
		if c.job != nil && len(changes) > 0 {
			c.report(fmt.Sprintf("after %.60q", statement), c.checkNow(changes))
		}
	}
}

// checkNow feeds some changes, and compares the results at the present time.
func (c *comparison) checkNow(changes []change) error {
	c.job.Now = time.Now()
	return cmp.Or(c.feed(changes), c.check())
}

// shuffling deletes, updates and inserts rows of the table @, whose first column is #.
const shuffling = `
DELETE FROM @ WHERE hashtext(@::text) % 5 = 0;
UPDATE @ SET # = (SELECT max(other.#) FROM @ other WHERE other.# < @.#) WHERE hashtext(@::text) % 5 = 1;
INSERT INTO @ SELECT * FROM @ WHERE hashtext(@::text) % 5 = 2;`

// runQueries runs the queries in batches, each of which starts from the same rows. The tables must have no constraints.
func (f *logicFile) runQueries() {
	const batchSize = 100
	shuffle := "SELECT;"
	restore := "SELECT;"
	for _, table := range f.tables {
		names := strings.NewReplacer("@", table, "#", f.run("TABLE " + table).FieldDescriptions[0].Name)
		f.run(names.Replace("CREATE TABLE saved_@ AS TABLE @; ANALYZE @"))
		shuffle += names.Replace(shuffling)
		restore += names.Replace("TRUNCATE @; INSERT INTO @ TABLE saved_@;")
	}
	for batch := range slices.Chunk(f.queries, batchSize) {
		rows := f.snapshot()
		var all []*comparison
		for _, query := range batch {
			all = append(all, f.startJob(query, query, rows))
		}
		f.run(shuffle)
		f.compareAll(shuffle, all)
		f.run(restore)
	}
}
