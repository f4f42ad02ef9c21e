package main

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
)

// Budgets of verify, in recorded seconds.
const (
	affectedSeconds  = 60
	underLoadSeconds = 20
)

// lastTiers has the commands, each with the last tier that it runs whole.
var lastTiers = map[string]tier{"test": quick, "verify": everyCommit, "test-all": rotation, "release-check": release}

// plan returns the jobs that the options ask for.
func plan(all []entry, o options) ([]*job, error) {
	names := slices.DeleteFunc(slices.Clone(o.names), func(name string) bool { return name == "changed" })
	chosen, err := named(all, names)
	if err != nil {
		return nil, err
	}
	if o.part != 0 {
		chosen = filter(chosen, func(e entry) bool { return e.group.tier != rotation || e.part() == o.part })
	}
	var repeated []entry
	if slices.Contains(o.names, "verify") || slices.Contains(o.names, "changed") {
		var more []entry
		more, repeated, err = sampleOfCommit(all, o)
		if err != nil {
			return nil, err
		}
		chosen = append(chosen, more...)
	}
	chosen = o.testFlags.apply(withoutShortRuns(chosen))
	if len(chosen)+len(repeated) == 0 {
		return nil, errors.New("no test matches")
	}
	return slices.Concat(jobsOf(chosen, false), jobsOf(repeated, true)), nil
}

// named returns the entries of commands, of groups, and of the tier "rotation".
func named(all []entry, names []string) ([]entry, error) {
	has := func(name string, e entry) bool {
		if last, ok := lastTiers[name]; ok {
			return e.group.tier <= last
		}
		return e.group.name == name || (name == "rotation" && e.group.tier == rotation)
	}
	for _, name := range names {
		if !slices.ContainsFunc(all, func(e entry) bool { return has(name, e) }) {
			return nil, fmt.Errorf("%q is neither test, verify, test-all, release-check, rotation, changed, nor a group of scripts/suite/groups.go", name)
		}
	}
	return filter(all, func(e entry) bool {
		return slices.ContainsFunc(names, func(name string) bool { return has(name, e) })
	}), nil
}

// withoutShortRuns drops a variant, such as a run with -short, if its original from a later tier runs too.
func withoutShortRuns(entries []entry) []entry {
	return filter(entries, func(e entry) bool {
		isFullRun := func(other entry) bool {
			return other.group.name == e.group.name && other.dir == e.dir && other.test == e.test && !other.group.variant && other.group.tier > e.group.tier
		}
		return !e.group.variant || !slices.ContainsFunc(entries, isFullRun)
	})
}

// sampleOfCommit returns what verify or changed takes from the rotation, and the tests that they repeat under load.
func sampleOfCommit(all []entry, o options) (chosen, repeated []entry, err error) {
	number, err := commitNumber()
	if err != nil {
		return nil, nil, err
	}
	base := o.base
	if base == "" {
		base, err = defaultBase(o.lastRelease)
		if err != nil {
			return nil, nil, err
		}
	}
	changed, err := changesSince(base)
	if err != nil {
		return nil, nil, err
	}
	graph, err := readImports()
	if err != nil {
		return nil, nil, err
	}
	part := cmp.Or(o.part, partOfCommit(number))
	if slices.Contains(o.names, "verify") {
		fmt.Printf("Part %d of %d. To repeat the choice: make verify SUITE_FLAGS='-part %d -base %.8s'\n", part, parts, part, base)
		chosen = sample(all, changed, graph, part)
	} else {
		chosen = mostAffected(filter(all, func(e entry) bool { return e.group.tier == rotation }), changed, graph, part, affectedSeconds)
	}
	repeated, left := changedTests(all, changed)
	fmt.Printf("Since %.8s, %d tests are new or have changed. %d of them are repeated under load.\n", base, len(repeated)+left, len(repeated))
	return chosen, repeated, nil
}

func partOfCommit(number int) int { return number%parts + 1 }

// sample returns one part of the rotation and the groups that watch a changed path. From the rest it adds what the changes are most
// likely to break.
func sample(all []entry, changed changes, graph imports, part int) []entry {
	isDue := func(e entry) bool { return e.part() == part || slices.ContainsFunc(e.group.watches, changed.reach) }
	due := filter(all, func(e entry) bool { return e.group.tier == rotation && isDue(e) })
	others := filter(all, func(e entry) bool { return e.group.tier == rotation && !isDue(e) })
	return append(due, mostAffected(others, changed, graph, part, affectedSeconds)...)
}

// changedTests returns the new and changed tests that fit the budget, and the number of the others.
// Scenarios come first, since a busy machine disturbs them most.
func changedTests(all []entry, changed changes) (chosen []entry, left int) {
	var scenarios, units []entry
	for _, e := range all {
		switch {
		case e.group.tier > rotation || e.group.variant || e.group.command != "":
		case e.group.whole:
			units = append(units, e.narrow(changed.touch)...)
		default:
			scenarios = append(scenarios, e.narrow(changed.touch)...)
		}
	}
	candidates := append(scenarios, units...)
	chosen = within(candidates, underLoadSeconds)
	return chosen, len(candidates) - len(chosen)
}
