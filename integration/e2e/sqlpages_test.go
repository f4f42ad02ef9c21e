//go:build full

package e2e

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/integration/harness"
)

// TestPages_SQLWorks runs every SQL example of the manual. Each page gets its own database `shop` in en_US.UTF-8, and its examples
// run in their order. No mark exempts a block:
//
//	sql            goes to psql as the user app. `holdfast sql serve` runs from the first use of its functions on
//	sql superuser  goes to psql as the user postgres
//	sql script     goes to `holdfast sql`, after the page's earlier declarations, and its result must become current.
//	               So do `sql FILE.sql`, and the -c of `holdfast sql` in a block for the reader. A bare query becomes a view
//	text           right after sql: what the script or the last statement prints. psql repeats that statement until it does
//
// What a page assumes is in the file of its name in testdata/sql, or else in shop.md. Those files have the same blocks, and:
//
//	page           the page's examples before the one that contains this block's text. The rest follow at the end of the file
//	json TOPIC     the Avro schema of the topic's values, for the registry
func TestPages_SQLWorks(t *testing.T) {
	harness.RequireEnv(t, harness.EnvBin, harness.EnvKafka)
	for _, page := range pages(t) {
		examples := sqlExamples(readPage(t, filepath.Join(harness.ModuleRoot(t), page)))
		if len(examples) == 0 {
			continue
		}
		name := strings.TrimPrefix(page, "docs/")
		t.Run(strings.ReplaceAll(name, "/", "_"), func(t *testing.T) {
			t.Parallel()
			r := newSQLReader(t)
			for _, b := range withSetUp(t, name, examples) {
				r.run(b)
			}
		})
	}
}

func (b *block) isScript() bool { return b.mark == "script" || strings.HasSuffix(b.mark, ".sql") }

var inlineSQL = regexp.MustCompile(`(holdfast sql|psql) (?:[^\n]|\\\n)*?-c\s+(?:"((?:[^"\\]|\\.)*)"|'([^']*)')`)

// sqlExamples returns the blocks of SQL, and the SQL in those commands that TestPages_CommandsWork does not run.
func sqlExamples(blocks []*block) (examples []*block) {
	unquote := strings.NewReplacer(`\"`, `"`, `\$`, `$`)
	for _, b := range blocks {
		if b.language == "sql" {
			examples = append(examples, b)
		}
		if !b.commands() || b.runs() {
			continue
		}
		for _, m := range inlineSQL.FindAllStringSubmatch(b.text, -1) {
			example := &block{place: b.place, language: "sql", text: unquote.Replace(m[2]) + m[3]}
			if m[1] != "psql" {
				example.mark = "script"
			}
			examples = append(examples, example)
		}
	}
	return examples
}

// withSetUp returns the examples of a page, among the blocks that testdata/sql has for the page.
func withSetUp(t *testing.T, page string, examples []*block) (all []*block) {
	path := filepath.Join("testdata", "sql", page)
	if _, err := os.Stat(path); err != nil {
		path = filepath.Join("testdata", "sql", "shop.md")
	}
	for _, b := range readPage(t, path) {
		if b.language != "page" {
			all = append(all, b)
			continue
		}
		i := slices.IndexFunc(examples, func(e *block) bool { return strings.Contains(e.text, strings.TrimSpace(b.text)) })
		if i < 0 {
			t.Fatalf("%s: no further example of the page contains %q", b.place, b.text)
		}
		all = append(all, examples[:i]...)
		examples = examples[i:]
	}
	return append(all, examples...)
}

const dbtModel = "examples/migrations/dbt/models/revenue.sql"

func TestPages_NoSQLEscapesItsTest(t *testing.T) {
	for _, b := range []block{{language: "sql", mark: "reader"}, {language: "SQL"}, {language: "pgsql"}, {language: "postgres"}} {
		if b.wrong() == "" {
			t.Errorf("```%s %s is accepted, but no test runs it", b.language, b.mark)
		}
	}
	root := harness.ModuleRoot(t)
	for _, page := range pages(t) {
		for _, b := range readPage(t, filepath.Join(root, page)) {
			if b.language == "jinja" && b.text != readText(t, root, dbtModel) {
				t.Errorf("%s: the block differs from %s, which TestDbt_Materializes runs", b.place, dbtModel)
			}
		}
	}
	var got []string
	for _, b := range sqlExamples([]*block{{language: "bash", mark: "reader", text: "holdfast sql --local \\\n -c \"\nTABLE a\"\npsql shop -c 'TABLE b'"}}) {
		got = append(got, b.mark+b.text)
	}
	if want := []string{"script\nTABLE a", "TABLE b"}; !slices.Equal(got, want) {
		t.Errorf("the examples in the commands are %q, want %q", got, want)
	}
}
