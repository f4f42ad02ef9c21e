package main

import (
	"go/ast"
	"go/build"
	"go/parser"
	"go/token"
	"os"
	"path"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

// goTest is a top-level test, fuzzer or example with output.
type goTest struct {
	dir, file, name string
	line            int
}

// findTests parses the test files among files, which are relative to the working directory.
func findTests(files []string) ([]goTest, error) {
	var tests []goTest
	for _, file := range files {
		if !strings.HasSuffix(file, "_test.go") || strings.Contains(file, "/testdata/") {
			continue
		}
		source, err := os.ReadFile(file)
		if err != nil {
			return nil, err
		}
		found, err := parseTests(file, source)
		if err != nil {
			return nil, err
		}
		tests = append(tests, found...)
	}
	return tests, nil
}

func parseTests(file string, source []byte) ([]goTest, error) {
	positions := token.NewFileSet()
	tree, err := parser.ParseFile(positions, file, source, parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}
	var tests []goTest
	for _, declaration := range tree.Decls {
		function, ok := declaration.(*ast.FuncDecl)
		if !ok || function.Recv != nil {
			continue
		}
		start, end := positions.Position(function.Pos()), positions.Position(function.End())
		if isTest(function.Name.Name, string(source[start.Offset:end.Offset])) {
			tests = append(tests, goTest{dir: path.Dir(file), file: file, name: function.Name.Name, line: start.Line})
		}
	}
	return tests, nil
}

// isTest reports whether `go test` runs the function without further flags.
func isTest(name, source string) bool {
	if hasWordPrefix(name, "Example") {
		return strings.Contains(source, "// Output:") || strings.Contains(source, "// Unordered output:")
	}
	return name != "TestMain" && (hasWordPrefix(name, "Test") || hasWordPrefix(name, "Fuzz"))
}

func hasWordPrefix(name, prefix string) bool {
	rest, ok := strings.CutPrefix(name, prefix)
	next, _ := utf8.DecodeRuneInString(rest)
	return ok && !unicode.IsLower(next)
}

// isBuilt reports whether a build for Linux with these tags includes the test.
func (t goTest) isBuilt(tags []string) bool {
	context := build.Default
	context.GOOS = "linux"
	context.CgoEnabled = slices.Contains(tags, "cgo")
	context.BuildTags = tags
	matches, err := context.MatchFile(t.dir, path.Base(t.file))
	return err == nil && matches
}
