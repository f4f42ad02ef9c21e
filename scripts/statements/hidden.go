package main

import (
	"go/ast"
	"go/format"
	"go/parser"
	"go/token"
	"slices"
)

// hidden is a statement in the header of an if or a switch.
type hidden struct {
	start token.Position
	// The others are offsets in the file. end is after the statement, and rest after its semicolon.
	end, rest int
	// outerStart and outerEnd enclose the if or switch, with its label if it has one.
	outerStart, outerEnd int
	// afterElse is set for the header of an "else if".
	afterElse bool
}

// findHidden returns the hidden statements of a file, outer ones first. A generated file has none.
func findHidden(path string, source []byte) ([]hidden, error) {
	positions := token.NewFileSet()
	file, err := parser.ParseFile(positions, path, source, parser.ParseComments|parser.SkipObjectResolution)
	if err != nil || ast.IsGenerated(file) {
		return nil, err
	}
	offset := func(p token.Pos) int { return positions.Position(p).Offset }
	var found []hidden
	ast.PreorderStack(file, nil, func(n ast.Node, parents []ast.Node) bool {
		first, tested := header(n)
		if first == nil || belongsInHeader(first, tested) {
			return true
		}
		h := hidden{start: positions.Position(first.Pos()), end: offset(first.End()), outerStart: offset(n.Pos()), outerEnd: offset(n.End())}
		h.rest = h.end + slices.Index(source[h.end:], ';') + 1
		switch parent := parents[len(parents)-1].(type) {
		case *ast.IfStmt:
			h.afterElse = true
		case *ast.LabeledStmt:
			h.outerStart = offset(parent.Pos())
		}
		found = append(found, h)
		return true
	})
	return found, nil
}

// header returns the statement with which an if or a switch begins, or nil, and the expressions that it tests.
func header(n ast.Node) (first ast.Stmt, tested []ast.Node) {
	switch n := n.(type) {
	case *ast.IfStmt:
		return n.Init, []ast.Node{n.Cond}
	case *ast.TypeSwitchStmt:
		return n.Init, []ast.Node{n.Assign}
	case *ast.SwitchStmt:
		if n.Tag != nil {
			return n.Init, []ast.Node{n.Tag}
		}
		for _, clause := range n.Body.List {
			for _, condition := range clause.(*ast.CaseClause).List {
				tested = append(tested, condition)
			}
		}
		return n.Init, tested
	}
	return nil, nil
}

func belongsInHeader(first ast.Stmt, tested []ast.Node) bool {
	assignment, ok := first.(*ast.AssignStmt)
	if !ok {
		return false
	}
	if assignment.Tok == token.DEFINE {
		return true
	}
	if assignment.Tok != token.ASSIGN || len(assignment.Rhs) > 1 {
		return false
	}
	return slices.ContainsFunc(assignment.Lhs, func(target ast.Expr) bool {
		variable, ok := target.(*ast.Ident)
		return ok && mentions(tested, variable.Name)
	})
}

func mentions(expressions []ast.Node, name string) bool {
	for _, expression := range expressions {
		for n := range ast.Preorder(expression) {
			if ident, ok := n.(*ast.Ident); ok && ident.Name == name {
				return true
			}
		}
	}
	return false
}

// splitAll returns the file with each hidden statement on a line of its own.
func splitAll(path string, source []byte) ([]byte, error) {
	for {
		found, err := findHidden(path, source)
		if err != nil {
			return nil, err
		}
		if len(found) == 0 {
			return format.Source(source)
		}
		source = split(source, found[0])
	}
}

func split(source []byte, h hidden) []byte {
	lines := slices.Concat(source[h.start.Offset:h.end], []byte("\n"), source[h.outerStart:h.start.Offset], source[h.rest:h.outerEnd])
	if h.afterElse {
		lines = slices.Concat([]byte("{\n"), lines, []byte("\n}"))
	}
	return slices.Concat(source[:h.outerStart], lines, source[h.outerEnd:])
}
