//go:build full

package sqlcheck_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/internal/require"
)

var (
	// hintName matches the names of the parameters, variables and constants that hold hints.
	hintName = regexp.MustCompile(`(?i)(hints?|advice)$|^(clauses|alternatives|refusedOptions|runInDatabase|noGaps)$`)
	// hintArguments has the position of the first hint among the arguments of some functions, by package if the name is ambiguous.
	hintArguments = map[string]int{
		"WithHint": 0, "Unsupported": 2, "unsupported": 1, "forbid": 3, "changesHint": 2, "expr.refused": 0, "expr.reject": 1, "plan.refuse": 1,
	}
	formatVerb = regexp.MustCompile(`%[sqdv]`)
)

// hintTexts has the fixed parts of the hints in the source of internal/sql, each with the name of a file.
type hintTexts map[string]string

func hintsInSource(t *testing.T) hintTexts {
	all := hintTexts{}
	require.NoError(t, filepath.WalkDir("../../internal/sql", func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
			return err
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		for n := range ast.Preorder(file) {
			all.add(path, hintsOf(file.Name.Name, n)...)
		}
		return nil
	}))
	return all
}

// hintsOf returns the expressions that a node passes or declares as hints.
func hintsOf(pkg string, n ast.Node) []ast.Expr {
	switch n := n.(type) {
	case *ast.CallExpr:
		for _, name := range []string{nameOf(n.Fun), pkg + "." + nameOf(n.Fun)} {
			if first, ok := hintArguments[name]; ok && first < len(n.Args) {
				return n.Args[first:]
			}
		}
	case *ast.ValueSpec:
		if hintName.MatchString(n.Names[0].Name) {
			return n.Values
		}
	case *ast.AssignStmt:
		if hintName.MatchString(nameOf(n.Lhs[0])) {
			return n.Rhs
		}
	}
	return nil
}

func nameOf(e ast.Expr) string {
	switch e := e.(type) {
	case *ast.Ident:
		return e.Name
	case *ast.SelectorExpr:
		return e.Sel.Name
	}
	return ""
}

func (h hintTexts) add(path string, all ...ast.Expr) {
	for _, e := range all {
		switch e := e.(type) {
		case *ast.BasicLit:
			text, _ := strconv.Unquote(e.Value) // a number has no text
			for _, part := range formatVerb.Split(text, -1) {
				h[part] = path
			}
		case *ast.BinaryExpr:
			h.add(path, e.X, e.Y)
		case *ast.KeyValueExpr:
			h.add(path, e.Value)
		case *ast.CompositeLit:
			if e.Type == nil { // a row of a table begins with the construct
				h.add(path, e.Elts[1:]...)
			} else {
				h.add(path, e.Elts...)
			}
		}
	}
}
