package main

import (
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"
)

// tier says how often a test runs. Each command runs its own tier and all tiers before it.
type tier int

const (
	// quick is `make test`.
	quick tier = iota
	// everyCommit is added by `make verify`, which is what CI runs.
	everyCommit
	// rotation is added by `make test-all`. CI runs one part of it, and whatever a change is likely to affect.
	rotation
	// release is added by `make release-check`.
	release
	// manual runs only when its group is named: programs in the form of tests that write files or measure.
	manual
)

func (t tier) String() string {
	return [...]string{"quick", "every commit", "rotation", "release", "manual"}[t]
}

// parts is the number of consecutive commits that run the whole rotation together.
const parts = 32

// group is a set of Go tests that run in the same way, or one command. Several groups may share a name.
type group struct {
	name string
	tier tier
	// part, from 1 to parts, keeps a group with a costly set-up in one part of the rotation. By default its tests are spread.
	part int
	// watches has paths whose change makes a group of the rotation run outside its part, whatever it costs.
	watches []string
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
	// inputs are all the paths that the command's result depends on. If they are given, a pass is remembered.
	inputs []string

	// packages are directories. One that ends with /... includes those below it.
	packages, except []string
	// tests is a regular expression for the names of top-level tests. By default all of them match.
	tests string
	// subtests splits each test into entries, one for each of these subtests.
	subtests []string
	// whole runs a package at a time, without naming its tests. Go may then take the result from its cache.
	whole bool
	// variant runs tests again in another way. Other groups take only the tests that no earlier group has.
	variant bool
	tags    []string
	flags   []string
	// goTest replaces the words `go test`.
	goTest []string
}

func (g *group) has(t goTest) bool {
	inside := func(pattern string) bool { return matchesDir(pattern, t.dir) }
	if !slices.ContainsFunc(g.packages, inside) || slices.ContainsFunc(g.except, inside) {
		return false
	}
	if g.tests != "" && !regexp.MustCompile(g.tests).MatchString(t.name) {
		return false
	}
	return t.isBuilt(g.tags)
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
