package logical_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/sql/expr"
	"github.com/holdfast-io/holdfast/internal/sql/logical"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// inspect visits the syntax of the files that match a pattern.
func inspect(t *testing.T, pattern string, visit func(ast.Node, token.Position)) {
	names, err := filepath.Glob(pattern)
	require.NoError(t, err)
	files := token.NewFileSet()
	for _, name := range names {
		file, err := parser.ParseFile(files, name, nil, parser.SkipObjectResolution)
		require.NoError(t, err)
		for n := range ast.Preorder(file) {
			visit(n, files.Position(n.Pos()))
		}
	}
}

// The linter gochecksumtype cannot do this, because golangci-lint shows it only the types of the package with the switch.
func TestOperations_SwitchesAreComplete(t *testing.T) {
	var operations []string
	inspect(t, "*.go", func(n ast.Node, _ token.Position) {
		if f, ok := n.(*ast.FuncDecl); ok && f.Name.Name == "isOp" {
			operations = append(operations, types.ExprString(f.Recv.List[0].Type))
		}
	})
	switches := 0
	inspect(t, "../*/*.go", func(n ast.Node, at token.Position) {
		s, ok := n.(*ast.TypeSwitchStmt)
		if !ok {
			return
		}
		missing := slices.Clone(operations)
		for _, clause := range s.Body.List {
			for _, e := range clause.(*ast.CaseClause).List {
				missing = slices.DeleteFunc(missing, func(name string) bool { return name == strings.TrimPrefix(types.ExprString(e), "logical.") })
			}
		}
		if len(missing) == 0 {
			switches++
		} else if len(missing) < len(operations) {
			t.Errorf("%s: the switch has no case for %s", at, strings.Join(missing, ", "))
		}
	})
	if switches == 0 {
		t.Error("found no complete switch over the operations")
	}
}

func TestCheck_FindsFaults(t *testing.T) {
	truth := logical.True()
	in := logical.Unit().Select([]*planv1.Expr{truth, expr.Elapsed(1)})
	require.NoError(t, logical.Check(in.Where(in.Column(0))))
	for want, n := range map[string]*logical.Node{
		"has only 2 columns": in.Where(expr.Column(2, truth.Type)),
		"is read as boolean": in.Where(expr.Column(1, truth.Type)),
		`got ["interval"]`:   in.Where(in.Column(1)),
		"got []":             logical.UnionOf(in.Types, in, logical.Unit()),
		"expected 2 inputs":  {Op: logical.Join{}, Inputs: []*logical.Node{in}},
		"at least 3 columns": {Op: logical.Aggregate{Keys: 3}, Inputs: []*logical.Node{in}},
	} {
		if err := logical.Check(n.Where(truth)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want a fault with %q in:\n%s", err, want, n)
		}
	}
}
