//go:build full

package sqlcheck_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/holdfast-io/holdfast/internal/require"
)

var (
	blankLines   = regexp.MustCompile(`\n\s*\n`)
	commentLines = regexp.MustCompile(`(?m)^(#|\s*-- ).*\n?`)
	oneStatement = regexp.MustCompile(`(?:'[^']*'|--.*|[^;])+`)
)

// readLogicFile returns the statements and queries of a sqllogictest file and of the files that it includes. It leaves out the
// expected results, whatever is expected to fail, and all other directives.
func readLogicFile(t testing.TB, path string) (all []string) {
	text, err := os.ReadFile(path)
	require.NoError(t, err)
	for _, record := range blankLines.Split(commentLines.ReplaceAllString(string(text), ""), -1) {
		record, _, _ = strings.Cut(record, "\n----")
		all = append(all, readRecord(t, filepath.Dir(path), record)...)
	}
	return all
}

func readRecord(t testing.TB, folder, record string) (all []string) {
	for record != "" {
		var head string
		head, record, _ = strings.Cut(record, "\n")
		switch words := append(strings.Fields(head), "", ""); {
		case words[1] == "error", words[0] == "system", words[0] == "onlyif" && words[1] != "postgresql", words[0] == "skipif" && words[1] == "postgresql":
			return all
		case words[0] == "include":
			paths, _ := filepath.Glob(filepath.Join(folder, words[1]))
			if len(paths) == 0 {
				t.Skipf("no file in %s matches %q", folder, head)
			}
			for _, path := range paths {
				all = append(all, readLogicFile(t, path)...)
			}
		case words[0] == "statement", words[0] == "query":
			for _, statement := range oneStatement.FindAllString(record, -1) {
				all = append(all, strings.TrimSpace(statement))
			}
			return slices.DeleteFunc(all, func(statement string) bool { return statement == "" })
		}
	}
	return all
}

// tableDialect has RisingWave's forms in CREATE TABLE, each with PostgreSQL's.
var tableDialect = [][2]string{
	{`\)\s*append only$`, ")"}, {`,\s*\)$`, ")"}, {` double\s*([,)])`, " double precision$1"}, {` string\s*([,)])`, " text$1"},
}

func translateTable(statement string) string {
	for _, form := range tableDialect {
		statement = regexp.MustCompile("(?i)"+form[0]).ReplaceAllString(statement, form[1])
	}
	return statement
}

// withAliases gives each derived table the alias that PostgreSQL needs before version 16.
func (d *database) withAliases(query string) string {
	_, err := d.conn.Prepare(d.t.Context(), "", query, nil)
	failure, ok := errors.AsType[*pgconn.PgError](err)
	if !ok || !strings.HasSuffix(failure.Message, "must have an alias") {
		return query
	}
	text := []rune(query)
	depth := 0
	for i := int(failure.Position) - 1; i < len(text); i++ {
		depth += map[rune]int{'(': 1, ')': -1}[text[i]]
		if depth == 0 {
			return d.withAliases(fmt.Sprintf("%s unnamed%d %s", string(text[:i+1]), i, string(text[i+1:])))
		}
	}
	return query
}
