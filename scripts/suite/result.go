package main

import (
	"strings"
	"time"
)

// result is what came of a job or a set-up.
type result struct {
	title, heading string
	passed         int
	skipped        []string
	failures       []failure
	wall, cpu      time.Duration
	// costs has the cost of each entry that has passed, by its key.
	costs map[string]cost
	log   string
}

type failure struct {
	name   string
	output []string
}

// judge fills in the result of a job from what its `go test` has reported.
func (r *result) judge(j *job, reported outcomes) {
	for _, id := range reported.topLevel() {
		o := reported[id]
		name := j.line(id.name)
		switch {
		case o.action == "pass":
			r.passed++
		case o.action != "skip":
			r.failures = append(r.failures, failure{name, o.output})
		default:
			r.skipped = append(r.skipped, name)
		}
	}
	if len(r.failures) > 0 {
		return
	}
	r.costs = map[string]cost{}
	for _, e := range j.entries {
		if o := reported[testID{e.dir, e.testName()}]; o != nil {
			r.costs[e.key()] = cost{seconds: o.seconds}
		} else if r.passed > 0 {
			r.failures = append(r.failures, failure{name: j.line(e.testName()) + " does not exist"})
		}
	}
}

// line returns the line of a list that repeats one test of the job.
func (j *job) line(test string) string {
	where := "./" + j.entries[0].dir
	if j.group.variant {
		where = j.group.name
	}
	return strings.Join(append([]string{where, test}, j.group.settings...), " ")
}
