package main

import (
	"errors"
	"fmt"
	"hash/fnv"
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
	// seconds is how long the entry took when it was last recorded.
	seconds float64
}

// testName returns the name by which `go test` reports the entry.
func (e entry) testName() string { return strings.TrimSuffix(e.test+"/"+e.subtest, "/") }

// key identifies the entry in durations.txt and in the rotation.
func (e entry) key() string {
	words := []string{e.group.name, e.dir, e.testName()}
	if e.group.variant {
		words = append(words, "("+e.group.tier.String()+")")
	}
	return strings.Join(slices.DeleteFunc(words, func(word string) bool { return word == "" }), " ")
}

// part returns the entry's part of the rotation, from 1. It depends on the name alone, so other tests may come and go.
func (e entry) part() int {
	if e.group.part != 0 {
		return e.group.part
	}
	hash := fnv.New32a()
	_, _ = hash.Write([]byte(e.key())) // a hash never fails
	return int(hash.Sum32()>>8%parts) + 1
}

// entriesOf distributes the tests over the groups. It fails if a test belongs to no tier, or a group has no test.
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
			problems = append(problems, fmt.Errorf("%s:%d: %s belongs to no tier: add it to scripts/suite/groups.go", t.file, t.firstLine, t.name))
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

// narrow returns one entry for each of the entry's tests that keep accepts.
func (e entry) narrow(keep func(goTest) bool) []entry {
	var entries []entry
	for _, t := range e.covers {
		if keep(t) {
			one := e
			one.test = t.name
			one.covers = []goTest{t}
			one.seconds = max(e.seconds/float64(len(e.covers)), usualSeconds)
			entries = append(entries, one)
		}
	}
	return entries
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
