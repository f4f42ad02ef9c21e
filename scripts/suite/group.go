package main

import (
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"
)

// tier says which command runs a group without naming it.
type tier int

const (
	// regular is `make test-all`, and has every test.
	regular tier = iota
	// release is added by `make release-check`: the same tests with many more rounds, and the planted bugs.
	release
	// manual runs only when its group is named. Its tests write files, measure, or read files that are not part of the project.
	manual
)

// fullTag is the build tag of tests that are slow, or need more than Go.
const fullTag = "full"

// group is a set of Go tests that run in the same way, or one command. Several groups may share a name.
type group struct {
	name string
	tier tier
	// needs names the set-ups that must be done first.
	needs []string
	// env has defaults; a variable that the caller has set wins.
	env []string
	// limit bounds one job. It ends a job that hangs, and is no measure of speed.
	limit time.Duration
	// lock names something that only one job can use at a time.
	lock string
	// background is for a long check that only computes. It takes no lane, and uses the processor time that the tests leave.
	background bool

	// command is a line for bash. If the group has packages too, the command runs their tests.
	command string

	// packages are directories. One that ends with /... includes those below it.
	packages []string
	// tests is a regular expression for the names of top-level tests. By default all of them match.
	tests string
	// subtests splits each test into entries, one for each of these subtests.
	subtests []string
	// whole makes one entry of all tests of a package.
	whole bool
	// variant runs tests again in another way. Other groups take only the tests that no earlier group has.
	variant bool
	tags    []string
	flags   []string
	// goTest replaces the words `go test`.
	goTest []string
	// settings are the flags and variables that a line of a list has added.
	settings []string
}

func (g *group) buildTags() []string { return append([]string{fullTag}, g.tags...) }

func (g *group) has(t goTest) bool {
	inside := func(pattern string) bool { return matchesDir(pattern, t.dir) }
	if !slices.ContainsFunc(g.packages, inside) {
		return false
	}
	if g.tests != "" && !regexp.MustCompile(g.tests).MatchString(t.name) {
		return false
	}
	return t.isBuilt(g.buildTags())
}

// matchesDir is like the patterns of the go command, whose /... stops at another module.
func matchesDir(pattern, dir string) bool {
	top, recursive := strings.CutSuffix(pattern, "/...")
	if dir == top {
		return true
	}
	if !recursive || !isWithin(dir, top) {
		return false
	}
	_, err := os.Stat(dir + "/go.mod")
	return err != nil && matchesDir(pattern, path.Dir(dir))
}

// isWithin reports whether name is top or lies below it.
func isWithin(name, top string) bool {
	return top == "." || name == top || strings.HasPrefix(name, top+"/")
}
