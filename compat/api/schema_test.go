//go:build full

package api

import (
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/compat/internal/check"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/postgrestest"
)

// TestSQL_Schema installs the schema holdfast, and compares its public part: the routines in the manual's table, and two views.
func TestSQL_Schema(t *testing.T) {
	row := regexp.MustCompile("^\\| `(\\w+)\\(")
	var public []string
	for _, line := range check.List(t, filepath.Join(check.Root(), "docs", "reference", "sql-views.md")) {
		if match := row.FindStringSubmatch(line); match != nil {
			public = append(public, match[1])
		}
	}
	db := postgrestest.Start(t)
	db.Query(t, check.Run(t, nil, check.Program(t, "holdfast"), "sql", "schema"))
	check.Keeps(t, "sql-schema.txt", db.Query(t, fmt.Sprintf(`
		SELECT concat(CASE prokind WHEN 'p' THEN 'procedure' ELSE 'function' END, ' holdfast.', proname,
			'(', pg_get_function_arguments(oid), ')', ' returns ' || pg_get_function_result(oid))
		FROM pg_proc WHERE pronamespace = 'holdfast'::regnamespace AND proname = ANY ('{%s}');
		SELECT concat('view ', attrelid::regclass, ' ', attname, ' ', format_type(atttypid, atttypmod), ', column ', attnum)
		FROM pg_attribute WHERE attrelid = ANY ('{holdfast.views, holdfast.version}'::regclass[])`, strings.Join(public, ","))))
}
