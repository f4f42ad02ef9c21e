package api

import (
	"context"
	"testing"

	"github.com/holdfast-io/holdfast/compat/internal/check"
	"github.com/holdfast-io/holdfast/internal/sql/catalog"
	"github.com/holdfast-io/holdfast/internal/sql/expr"
	"github.com/holdfast-io/holdfast/internal/sql/plan"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// TestSQL_Functions compares the names of the functions and aggregates that the nodes compute.
func TestSQL_Functions(t *testing.T) {
	check.Keeps(t, "sql-functions.txt", expr.FunctionNames())
}

// TestSQL_Calls plans a call of each function that the planner resolves itself, and that is therefore in no table of functions.
func TestSQL_Calls(t *testing.T) {
	const tables = `CREATE SERVER bus FOREIGN DATA WRAPPER kafka OPTIONS ("bootstrap.servers" 'unused:1');
		CREATE FOREIGN TABLE users (id int PRIMARY KEY, name text, at timestamptz) SERVER bus OPTIONS (topic 'users');
		CREATE FOREIGN TABLE clicks (id int, at timestamptz) SERVER bus OPTIONS (topic 'clicks', "event-time" 'at');`
	for _, query := range check.List(t, "sql-calls.txt") {
		if _, err := plan.Compile(t.Context(), plan.Request{Text: tables + query, Directory: "/", Catalog: files{}}); err != nil {
			t.Errorf("sql-calls.txt: released, and refused: %s: %v", query, err)
		}
	}
}

// files is a catalog without a database, in which every file has one column.
type files struct{ catalog.Catalog }

func (files) FileColumns(context.Context, *planv1.Connector) ([]*planv1.Column, error) {
	return []*planv1.Column{{Name: "n", Type: &planv1.Type{Kind: planv1.Kind_KIND_INT8}}}, nil
}
