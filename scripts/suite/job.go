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
	// jobSeconds is how much time a job of short entries gets.
	jobSeconds   = 30
	defaultLimit = 15 * time.Minute
)

// job is one process: a command, or a `go test` with some entries of one group and package.
type job struct {
	group   *group
	entries []entry
}

// jobsOf packs entries into jobs. The longest come first, because a long job that starts late ends alone.
func jobsOf(entries []entry) []*job {
	var jobs []*job
	for _, e := range entries {
		i := slices.IndexFunc(jobs, func(j *job) bool { return j.hasRoomFor(e) })
		if i < 0 {
			i = len(jobs)
			jobs = append(jobs, &job{group: e.group})
		}
		jobs[i].entries = append(jobs[i].entries, e)
	}
	slices.SortStableFunc(jobs, func(a, b *job) int { return cmp.Compare(b.seconds(), a.seconds()) })
	return jobs
}

// hasRoomFor lets only short tests share a process. A slow one runs alone, so that others overlap it and its CPU time is known.
func (j *job) hasRoomFor(e entry) bool {
	first := j.entries[0]
	isShort := func(e entry) bool { return e.test != "" && e.subtest == "" && e.seconds < slowSeconds }
	return j.group == e.group && first.dir == e.dir && isShort(first) && isShort(e) && j.seconds()+e.seconds <= jobSeconds
}

func (j *job) seconds() float64 { return totalSeconds(j.entries) }

func (j *job) limit() time.Duration { return cmp.Or(j.group.limit, defaultLimit) }

func (j *job) String() string {
	if j.group.command != "" {
		return j.group.name
	}
	first := j.entries[0]
	text := j.group.name + ": " + strings.TrimSpace(first.dir+" "+first.testName())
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
	args = append(args, "./"+j.entries[0].dir, "-json", "-vet=off", "-count=1", "-parallel=2")
	args = append(args, "-timeout="+j.limit().String(), "-tags="+strings.Join(g.buildTags(), ","), "-run="+j.pattern(user))
	return slices.Concat(args, g.flags, user.others)
}

// keepBinary returns the flags that keep the job's test binary in dir. Linking takes seconds, and the go command skips it for the next job
// of the package if the binary is there. Whole packages need no such flags, since each runs once.
func (j *job) keepBinary(dir string) []string {
	first := j.entries[0]
	if first.test == "" || j.group.goTest != nil || j.group.tags != nil || slices.Contains(j.group.needs, "next source") {
		return nil // these may be compiled differently from the other jobs of the package
	}
	return []string{"-ldflags=-w", "-o=" + filepath.Join(dir, first.dir, filepath.Base(first.dir)+".test")}
}

// packagesToCompile returns the packages that the jobs test with the usual flags. A command that needs any package needs all.
func packagesToCompile(jobs []*job) []string {
	packages := []string{"./cmd/holdfastd"}
	for _, j := range jobs {
		switch g := j.group; {
		case g.command != "" && slices.Contains(g.needs, "compile"):
			return []string{"./..."}
		case g.command == "" && g.goTest == nil && g.tags == nil:
			packages = append(packages, "./"+j.entries[0].dir)
		}
	}
	slices.Sort(packages)
	return slices.Compact(packages)
}

// pattern returns the argument of -run.
func (j *job) pattern(user testFlags) string {
	var names []string
	for _, e := range j.entries {
		for _, t := range e.covers {
			names = append(names, t.name)
		}
	}
	pattern := "^(" + strings.Join(names, "|") + ")$"
	if user.subtests != "" {
		return pattern + "/" + user.subtests
	}
	if subtest := j.entries[0].subtest; subtest != "" {
		return pattern + "/^" + strings.ReplaceAll(regexp.QuoteMeta(subtest), "/", "$/^") + "$"
	}
	return pattern
}
