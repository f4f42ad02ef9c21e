package main

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// entry is the smallest thing that can be chosen: a command, a whole package, a test, or one subtest of a test.
type entry struct {
	group *group
	dir   string
	// test is empty for a command and for a whole package.
	test    string
	subtest string
	// covers has the Go tests that the entry runs.
	covers []goTest
	cost
}

// testName returns the name by which `go test` reports the entry.
func (e entry) testName() string { return strings.TrimSuffix(e.test+"/"+e.subtest, "/") }

// key identifies the entry in durations.txt.
func (e entry) key() string {
	words := append([]string{e.group.name, e.dir, e.testName()}, e.group.settings...)
	return strings.Join(slices.DeleteFunc(words, func(word string) bool { return word == "" }), " ")
}

// entriesOf distributes the tests over the groups. It fails if a test belongs to no group, or a group has no test.
func entriesOf(groups []group, tests []goTest) ([]entry, error) {
	var entries []entry
	var problems []error
	taken := map[goTest]bool{}
	for i := range groups {
		g := &groups[i]
		var own []goTest
		for _, t := range tests {
			if (g.variant || !taken[t]) && g.has(t) {
				own = append(own, t)
				taken[t] = taken[t] || !g.variant
			}
		}
		if len(own) == 0 && g.packages != nil {
			problems = append(problems, fmt.Errorf("the group %s finds no test in %s: correct it in scripts/suite/groups.go", g.name, g.packages))
		}
		entries = append(entries, split(g, own)...)
	}
	for _, t := range tests {
		if !taken[t] {
			problems = append(problems, fmt.Errorf("%s:%d: %s belongs to no group: add it to scripts/suite/groups.go", t.file, t.line, t.name))
		}
	}
	return entries, errors.Join(problems...)
}

func split(g *group, tests []goTest) []entry {
	if g.command != "" {
		return []entry{{group: g}}
	}
	var entries []entry
	for _, t := range tests {
		switch {
		case g.whole:
			i := slices.IndexFunc(entries, func(e entry) bool { return e.dir == t.dir })
			if i < 0 {
				i = len(entries)
				entries = append(entries, entry{group: g, dir: t.dir})
			}
			entries[i].covers = append(entries[i].covers, t)
		case len(g.subtests) > 0:
			for _, subtest := range g.subtests {
				entries = append(entries, entry{group: g, dir: t.dir, test: t.name, subtest: subtest, covers: []goTest{t}})
			}
		default:
			entries = append(entries, entry{group: g, dir: t.dir, test: t.name, covers: []goTest{t}})
		}
	}
	return entries
}

// narrow returns the entries with only those of their tests that keep accepts, and drops the entries that have none.
func narrow(entries []entry, keep func(goTest) bool) []entry {
	var narrowed []entry
	for _, e := range entries {
		e.covers = slices.DeleteFunc(slices.Clone(e.covers), func(t goTest) bool { return !keep(t) })
		if len(e.covers) > 0 {
			narrowed = append(narrowed, e)
		}
	}
	return narrowed
}

func filter(entries []entry, keep func(entry) bool) []entry {
	return slices.DeleteFunc(slices.Clone(entries), func(e entry) bool { return !keep(e) })
}

func totalSeconds(entries []entry) float64 {
	total := 0.0
	for _, e := range entries {
		total += e.seconds
	}
	return total
}
