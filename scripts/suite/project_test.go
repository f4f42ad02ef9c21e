//go:build full

package main

import (
	"encoding/json"
	"os"
	"regexp"
	"slices"
	"testing"

	"github.com/holdfast-io/holdfast/internal/require"
)

// project returns the entries of the real table.
func project(t *testing.T) []entry {
	t.Helper()
	t.Chdir("../..")
	files, err := projectFiles()
	require.NoError(t, err)
	all, err := allEntries(files)
	require.NoError(t, err)
	return all
}

func TestGroups_HaveEveryClientOfTheConformanceKit(t *testing.T) {
	all := project(t)
	text, err := os.ReadFile("clients/conformance/languages.json")
	require.NoError(t, err)
	var languages []struct{ Name, Mode string }
	require.NoError(t, json.Unmarshal(text, &languages))
	levels := map[string][]string{
		"full":     {"protocol TestProtocol", "semantics TestSemantics"},
		"simple":   {"simple TestSimple", "semantics TestSemantics"},
		"on-nodes": {"semantics TestSemantics"},
	}
	for _, l := range languages {
		for _, level := range levels[l.Mode] {
			key := "conformance clients/conformance/" + level + "/" + l.Name
			if !slices.Contains(keys(all), key) {
				t.Errorf("no group runs %q", key)
			}
		}
	}
}

func TestProject_EveryCommandHasAPlan(t *testing.T) {
	all := project(t)
	for _, name := range list("ci", "explore", "test-all", "release-check") {
		if _, err := plan(all, options{names: list(name)}); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
	for _, e := range all {
		if e.group.tier == release && !e.group.variant && len(e.covers) > 0 {
			t.Errorf("test-all does not run %s", e.key())
		}
	}
}

func TestProject_CIRunsTheTestsOfPlantedBugs(t *testing.T) {
	all := project(t)
	listed, err := named(all, "ci")
	require.NoError(t, err)
	inCI := map[goTest]bool{}
	for _, e := range listed {
		for _, test := range e.covers {
			inCI[test] = true
		}
	}
	table, err := os.ReadFile("integration/planted/README.md")
	require.NoError(t, err)
	rows := regexp.MustCompile("(?m)^\\| `(\\w+)` \\| `\\./(\\S+)` \\| `([\\w$]+)").FindAllStringSubmatch(string(table), -1)
	if len(rows) == 0 {
		t.Fatal("found no planted bug")
	}
	for _, row := range rows {
		bug, dir, name := row[1], row[2], regexp.MustCompile("^"+row[3])
		catching := narrow(all, func(test goTest) bool { return test.dir == dir && name.MatchString(test.name) })
		missing := narrow(catching, func(test goTest) bool { return !inCI[test] && !test.isBuilt(nil) })
		if len(catching) == 0 || len(missing) > 0 {
			t.Errorf("CI does not run ./%s %s, which catches the bug %s", dir, row[3], bug)
		}
	}
}
