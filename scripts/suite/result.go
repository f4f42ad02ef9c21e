package main

import (
	"slices"
	"strings"
	"time"
)

// result is what came of a job or a set-up.
type result struct {
	title, heading string
	passed         int
	skipped        []string
	failures       []failure
	// remembered is set if the job did not run, because it has passed with the same inputs before.
	remembered bool
	wall, cpu  time.Duration
	// seconds has the time of each entry that has passed, by its key.
	seconds map[string]float64
	log     string
}

type failure struct {
	name   string
	output []string
}

// judge fills in the result of a job from what its `go test` has reported.
func (r *result) judge(j *job, reported outcomes) {
	for _, id := range reported.topLevel() {
		o := reported[id]
		name := "./" + id.dir + " " + id.name
		switch {
		case o.action == "pass":
			r.passed++
		case o.action != "skip":
			r.failures = append(r.failures, failure{name, o.output})
		case !j.runs(id): // it is in a whole package, and belongs to another group
		case !slices.Contains(j.group.flags, "-short") && slices.ContainsFunc(o.output, namesATarget):
			r.failures = append(r.failures, failure{name + " skips itself in its own tier", o.output})
		default:
			r.skipped = append(r.skipped, name)
		}
	}
	r.seconds = map[string]float64{}
	for _, e := range j.entries {
		o := reported[testID{e.dir, e.testName()}]
		if o != nil && o.action == "pass" && !j.underLoad {
			r.seconds[e.key()] = reported.seconds(testID{e.dir, e.testName()})
		}
	}
}

// namesATarget reports whether the reason for a skip refers to a target of the Makefile. The test then lacks a setting or a server.
func namesATarget(line string) bool { return strings.Contains(line, "make ") }

func (j *job) runs(id testID) bool {
	return slices.ContainsFunc(j.entries, func(e entry) bool {
		return slices.ContainsFunc(e.covers, func(t goTest) bool { return t.dir == id.dir && t.name == id.name })
	})
}
