package main

import (
	"cmp"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"
)

const (
	// jobSeconds is how much recorded time a job gets. A long job would end alone.
	jobSeconds   = 60
	defaultLimit = 15 * time.Minute
	// repeats is how often a new or changed test runs under load.
	repeats = 3
)

// job is one process: a command, or a `go test` with some entries of one group.
type job struct {
	group   *group
	entries []entry
	// underLoad repeats the tests while a core is kept busy.
	underLoad bool
}

// jobsOf packs entries into jobs: in the order of the tiers and of the table, and within a group the longest first.
func jobsOf(entries []entry, underLoad bool) []*job {
	var jobs []*job
	for _, e := range entries {
		i := slices.IndexFunc(jobs, func(j *job) bool { return j.hasRoomFor(e) })
		if i < 0 {
			i = len(jobs)
			jobs = append(jobs, &job{group: e.group, underLoad: underLoad})
		}
		jobs[i].entries = append(jobs[i].entries, e)
	}
	position := func(j *job) int {
		if j.group.tier == rotation {
			return 0 // its groups are of equal value, and a long job that starts last ends alone
		}
		return slices.IndexFunc(entries, func(e entry) bool { return e.group == j.group })
	}
	slices.SortStableFunc(jobs, func(a, b *job) int {
		return cmp.Or(cmp.Compare(a.group.tier, b.group.tier), cmp.Compare(position(a), position(b)), cmp.Compare(b.seconds(), a.seconds()))
	})
	return jobs
}

func (j *job) hasRoomFor(e entry) bool {
	first := j.entries[0]
	if j.group != e.group || first.subtest != e.subtest || (first.test == "") != (e.test == "") {
		return false
	}
	if e.test != "" && first.dir != e.dir {
		return false
	}
	// Jobs with a lock would only wait for each other.
	return j.group.lock != "" || totalSeconds(j.entries)+e.seconds <= jobSeconds
}

func (j *job) seconds() float64 {
	if j.underLoad {
		return repeats * totalSeconds(j.entries)
	}
	return totalSeconds(j.entries)
}

func (j *job) limit() time.Duration { return cmp.Or(j.group.limit, defaultLimit) }

// heading returns the name under which the summary counts the job.
func (j *job) heading() string {
	if j.underLoad {
		return "changed tests under load"
	}
	return j.group.name
}

func (j *job) String() string {
	if j.group.command != "" {
		return j.group.name
	}
	first := j.entries[0]
	text := j.heading() + ": " + strings.TrimSpace(first.dir+" "+first.testName())
	if len(j.entries) > 1 {
		text += fmt.Sprintf(" and %d more", len(j.entries)-1)
	}
	return text
}

// args returns the job's command line.
func (j *job) args(user testFlags) []string {
	g := j.group
	if g.command != "" {
		return []string{"bash", "-euo", "pipefail", "-c", g.command}
	}
	args := slices.Clone(g.goTest)
	if args == nil {
		args = []string{"go", "test"}
	}
	// Packages come before the flags that the go command does not know. `make lint` runs vet.
	args = append(args, j.packages()...)
	args = append(args, "-json", "-vet=off", "-p=1", "-timeout="+j.limit().String(), "-tags="+strings.Join(g.tags, ","))
	if j.entries[0].test != "" {
		args = append(args, "-count=1", "-parallel=2", "-run="+j.pattern(user))
	}
	args = append(args, g.flags...)
	args = append(args, user.others...)
	if j.underLoad {
		args = append(args, fmt.Sprint("-count=", repeats))
	}
	return args
}

// keepBinary returns the flags that keep the job's test binary in dir. Linking takes seconds, and the go command skips it for the next job
// of the package if the binary is there. Whole packages need no such flags, since each runs once.
func (j *job) keepBinary(dir string) []string {
	first := j.entries[0]
	if first.test == "" || j.group.goTest != nil || j.group.tags != nil || slices.Contains(j.group.needs, "next release") {
		return nil // these may be compiled differently from the other jobs of the package
	}
	return []string{"-ldflags=-w", "-o=" + filepath.Join(dir, first.dir, filepath.Base(first.dir)+".test")}
}

func (j *job) packages() []string {
	var packages []string
	for _, e := range j.entries {
		packages = append(packages, "./"+e.dir)
	}
	return slices.Compact(packages)
}

// packagesToCompile returns the packages that the jobs test with the usual flags. A command that needs any package needs all.
func packagesToCompile(jobs []*job) []string {
	packages := []string{"./cmd/holdfastd"}
	for _, j := range jobs {
		switch g := j.group; {
		case g.command != "" && slices.Contains(g.needs, "compile"):
			return []string{"./..."}
		case g.command == "" && g.goTest == nil && g.tags == nil:
			packages = append(packages, j.packages()...)
		}
	}
	slices.Sort(packages)
	return slices.Compact(packages)
}

// pattern returns the argument of -run.
func (j *job) pattern(user testFlags) string {
	var names []string
	for _, e := range j.entries {
		names = append(names, e.test)
	}
	pattern := "^(" + strings.Join(names, "|") + ")$"
	if user.subtests != "" {
		return pattern + "/" + user.subtests
	}
	if subtest := j.entries[0].subtest; subtest != "" {
		return pattern + "/^" + regexp.QuoteMeta(subtest) + "$"
	}
	return pattern
}
