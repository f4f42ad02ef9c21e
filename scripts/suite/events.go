package main

import (
	"bufio"
	"encoding/json"
	"io"
	"maps"
	"slices"
	"strings"
)

const modulePrefix = "github.com/holdfast-io/holdfast/"

// event is a line of `go test -json`.
type event struct {
	Action  string
	Package string
	Test    string
	Output  string
	Elapsed float64
}

// testID names a test or a subtest. The name is empty for the package itself.
type testID struct{ dir, name string }

// outcome is how a test or a package ended.
type outcome struct {
	// action is pass, fail or skip, and empty for a test that has started and never ended.
	action  string
	seconds float64
	// output is kept unless the test has passed. That of a subtest counts for its top-level test.
	output []string
}

// outcomes is all that one `go test` has reported.
type outcomes map[testID]*outcome

// readEvents reads the output of `go test -json`, and copies its text to log.
func readEvents(from io.Reader, log io.Writer) outcomes {
	all := outcomes{}
	lines := bufio.NewReader(from)
	for {
		line, err := lines.ReadBytes('\n')
		var e event
		if json.Unmarshal(line, &e) != nil {
			e = event{Output: string(line)}
		}
		_, _ = io.WriteString(log, e.Output) // the verdict does not depend on the log
		all.add(e)
		if err != nil {
			return all
		}
	}
}

func (all outcomes) add(e event) {
	dir := strings.TrimPrefix(e.Package, modulePrefix)
	switch e.Action {
	case "run":
		all.of(testID{dir, e.Test})
	case "output":
		top, _, _ := strings.Cut(e.Test, "/")
		o := all.of(testID{dir, top})
		if !strings.HasPrefix(e.Output, "=== ") {
			o.output = append(o.output, e.Output)
		}
	case "pass", "fail", "skip":
		o := all.of(testID{dir, e.Test})
		o.seconds = e.Elapsed
		if o.action != "fail" { // a later repetition does not undo a failure
			o.action = e.Action
		}
		if o.action == "pass" {
			o.output = nil
		}
	}
}

func (all outcomes) of(id testID) *outcome {
	if all[id] == nil {
		all[id] = &outcome{}
	}
	return all[id]
}

// topLevel returns the tests without their subtests, sorted.
func (all outcomes) topLevel() []testID {
	ids := slices.DeleteFunc(slices.Collect(maps.Keys(all)), func(id testID) bool { return id.name == "" || strings.Contains(id.name, "/") })
	slices.SortFunc(ids, func(a, b testID) int { return strings.Compare(a.dir+" "+a.name, b.dir+" "+b.name) })
	return ids
}
