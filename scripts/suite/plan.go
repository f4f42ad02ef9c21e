package main

import (
	"errors"
	"fmt"
	"slices"
)

// plan returns the entries that the options ask for. They depend on the files of the work tree alone.
func plan(all []entry, o options) ([]entry, error) {
	var chosen []entry
	seen := map[string]bool{}
	for _, name := range o.names {
		entries, err := named(all, name)
		if err != nil {
			return nil, err
		}
		for _, e := range entries {
			if !seen[e.key()] {
				chosen = append(chosen, e)
			}
			seen[e.key()] = true
		}
	}
	chosen = o.testFlags.apply(chosen)
	if len(chosen) == 0 {
		return nil, errors.New("no test matches")
	}
	return chosen, nil
}

// named returns the entries of a command, or of a line such as the lists have.
func named(all []entry, name string) ([]entry, error) {
	switch name {
	case "ci":
		entries, err := readLists(all, ciList, seedsList)
		return withoutPlainTests(entries), err
	case "explore":
		return readLists(all, exploreList)
	case "test-all":
		return upTo(all, regular)
	case "release-check":
		return upTo(all, release)
	}
	entries, err := entriesOfLine(all, name)
	if err != nil {
		return nil, fmt.Errorf("expected ci, explore, test-all, release-check, or a part of scripts/suite/groups.go: %w", err)
	}
	return entries, nil
}

func upTo(all []entry, last tier) ([]entry, error) {
	seeds, err := readLists(all, seedsList)
	return slices.Concat(filter(all, func(e entry) bool { return e.group.tier <= last }), seeds), err
}

// withoutPlainTests drops the tests that `make test` runs in the same way.
func withoutPlainTests(entries []entry) []entry {
	var kept []entry
	for _, e := range entries {
		if g := e.group; g.command != "" || g.variant || g.goTest != nil || g.settings != nil {
			kept = append(kept, e)
		} else {
			kept = append(kept, narrow([]entry{e}, func(t goTest) bool { return !t.isBuilt(nil) })...)
		}
	}
	return kept
}
