package main

import (
	"fmt"
	"os"
	"path"
	"slices"
	"strings"
)

// The fixed lists. DESIGN.md describes their lines.
const (
	ciList      = "scripts/suite/ci.txt"
	exploreList = "scripts/suite/explore.txt"
	seedsList   = "scripts/suite/seeds.txt"
)

// readLists returns the entries that the files name.
func readLists(all []entry, files ...string) ([]entry, error) {
	var chosen []entry
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			return nil, err
		}
		for i, line := range strings.Split(string(text), "\n") {
			entries, err := entriesOfLine(all, line)
			if err != nil {
				return nil, fmt.Errorf("%s:%d: %w", file, i+1, err)
			}
			chosen = append(chosen, entries...)
		}
	}
	return chosen, nil
}

// entriesOfLine fails for each name that matches nothing, so that a renamed test cannot leave a list unnoticed.
func entriesOfLine(all []entry, line string) ([]entry, error) {
	line, _, _ = strings.Cut(line, "#")
	words := strings.Fields(line)
	if len(words) == 0 {
		return nil, nil
	}
	candidates := filter(all, func(e entry) bool {
		if dir, isPackage := strings.CutPrefix(words[0], "./"); isPackage {
			return e.group.tier == regular && !e.group.variant && matchesDir(dir, e.dir)
		}
		return e.group.name == words[0]
	})
	if len(candidates) == 0 {
		return nil, fmt.Errorf("%s is neither a package with tests nor a group", words[0])
	}
	var chosen []entry
	var settings []string
	for _, word := range words[1:] {
		if strings.Contains(word, "=") {
			settings = append(settings, word)
			continue
		}
		found := matching(candidates, word)
		if len(found) == 0 {
			return nil, fmt.Errorf("%s has no test %s", words[0], word)
		}
		chosen = append(chosen, found...)
	}
	if chosen == nil {
		chosen = candidates
	}
	return withSettings(chosen, settings), nil
}

// matching returns an entry for each test that a name such as TestSink_* or TestProtocol/go stands for.
func matching(entries []entry, name string) []entry {
	pattern, subtest, _ := strings.Cut(name, "/")
	var found []entry
	for _, e := range entries {
		if e.subtest == "" {
			e.subtest = subtest
		}
		if subtest != "" && e.subtest != subtest {
			continue
		}
		for _, t := range e.covers {
			if matches, _ := path.Match(pattern, t.name); matches { // a malformed pattern matches nothing
				found = append(found, entry{group: e.group, dir: e.dir, test: t.name, subtest: e.subtest, covers: []goTest{t}})
			}
		}
	}
	return found
}

// withSettings moves the entries to copies of their groups, which have further flags and variables.
func withSettings(entries []entry, settings []string) []entry {
	if len(settings) == 0 {
		return entries
	}
	copies := map[*group]*group{}
	var changed []entry
	for _, e := range entries {
		if copies[e.group] == nil {
			copies[e.group] = e.group.with(settings)
		}
		e.group = copies[e.group]
		changed = append(changed, e)
	}
	return changed
}

func (g *group) with(settings []string) *group {
	changed := *g
	changed.settings = slices.Concat(g.settings, settings)
	for _, setting := range settings {
		if strings.HasPrefix(setting, "-") {
			changed.flags = append(slices.Clip(changed.flags), setting)
		} else {
			changed.env = append(slices.Clip(changed.env), setting)
		}
	}
	return &changed
}
