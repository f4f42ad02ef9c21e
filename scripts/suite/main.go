// Command suite runs the project's tests and checks: it chooses them, does their set-up once, runs them side by side, and ends with one
// summary. The Makefile calls it from the top of the repository. DESIGN.md has the reasons.
//
//	suite [flags] test|verify|test-all|release-check|changed|GROUP... [-- flags of go test]
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"maps"
	"os"
	"os/signal"
	"slices"
	"syscall"
)

// errFailed ends the program without a further line, so that the summary stays the last one.
var errFailed = errors.New("tests have failed")

type options struct {
	list, record bool
	resume       bool
	lanes, part  int
	base         string
	lastRelease  string
	names        []string
	testFlags    testFlags
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx, os.Args[1:])
	stop()
	if err == nil {
		return
	}
	if !errors.Is(err, errFailed) {
		fmt.Fprintln(os.Stderr, "suite:", err)
	}
	os.Exit(1)
}

func parseOptions(args []string) (options, error) {
	var o options
	flags := flag.NewFlagSet("suite", flag.ExitOnError)
	flags.BoolVar(&o.list, "list", false, "print what would run, and run nothing")
	flags.BoolVar(&o.record, "record", false, "write the measured times to "+durationsFile)
	flags.BoolVar(&o.resume, "resume", false, "leave out the jobs that have passed on the same files")
	flags.IntVar(&o.lanes, "lanes", 0, "how many jobs run besides the linter and the models; by default one for each core, and more while cores are idle")
	flags.IntVar(&o.part, "part", 0, fmt.Sprintf("run this part of the rotation, from 1 to %d; verify chooses one by the commit", parts))
	flags.StringVar(&o.base, "base", "", "the commit since which changes count for verify")
	flags.StringVar(&o.lastRelease, "last-release", "HEAD", "the commit of the last release")
	var goFlags []string
	if i := slices.Index(args, "--"); i >= 0 {
		args, goFlags = args[:i], args[i+1:]
	}
	if err := flags.Parse(args); err != nil {
		return o, err
	}
	if o.part < 0 || o.part > parts || o.lanes < 0 {
		return o, fmt.Errorf("-part must be from 1 to %d, and -lanes must not be negative", parts)
	}
	o.names = flags.Args()
	var err error
	o.testFlags, err = parseTestFlags(goFlags)
	return o, err
}

func run(ctx context.Context, args []string) error {
	o, err := parseOptions(args)
	if err != nil {
		return err
	}
	files, err := projectFiles("--cached", "--others")
	if err != nil {
		return err
	}
	all, err := allEntries(files)
	if err != nil {
		return err
	}
	jobs, err := plan(all, o)
	if err != nil {
		return err
	}
	if o.list {
		printJobs(jobs)
		return nil
	}
	r, err := newRunner(o, files)
	if err != nil {
		return err
	}
	r.packages = packagesToCompile(jobs)
	tasks := tasksOf(jobs, r)
	fmt.Printf("%d set-ups and %d jobs. Their output is in %s.\n", len(tasks)-len(jobs), len(jobs), r.logs)
	p := newProgress(os.Stdout, tasks)
	schedule(ctx, tasks, newLanes(o.lanes), p)
	r.close()
	if o.record {
		measured := map[string]float64{}
		for _, result := range p.results {
			maps.Copy(measured, result.seconds)
		}
		if err := writeDurations(all, measured); err != nil {
			return err
		}
	}
	if !p.summarize() {
		return errFailed
	}
	return nil
}

func allEntries(files []string) ([]entry, error) {
	tests, err := findTests(files)
	if err != nil {
		return nil, err
	}
	entries, err := entriesOf(groups, tests)
	if err != nil {
		return nil, err
	}
	durations, err := readDurations()
	assignDurations(entries, durations)
	return entries, err
}

func printJobs(jobs []*job) {
	for _, j := range jobs {
		for _, e := range j.entries {
			when := e.group.tier.String()
			switch {
			case j.underLoad:
				when = "under load"
			case e.group.tier == rotation:
				when = fmt.Sprint("part ", e.part())
			}
			fmt.Printf("%-12s %4.0f s  %s\n", when, e.seconds, e.key())
		}
	}
}
