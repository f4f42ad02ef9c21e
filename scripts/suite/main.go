// Command suite runs the project's tests and checks: it chooses them, does their set-up once, runs them side by side, and ends with one
// summary. The Makefile calls it from the top of the repository. DESIGN.md has the reasons.
//
//	suite [flags] ci|explore|test-all|release-check|GROUP... [-- flags of go test]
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

	"github.com/holdfast-io/holdfast/internal/testseed"
)

// errFailed ends the program without a further line, so that the summary stays the last one.
var errFailed = errors.New("tests have failed")

type options struct {
	list, record bool
	lanes        int
	seed         uint64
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
	flags.IntVar(&o.lanes, "lanes", 0, "how many jobs run besides the linter and the models; by default one for each core, and more while cores are idle")
	flags.Uint64Var(&o.seed, "seed", 0, "the first seed of generated tests, instead of the fixed one")
	var goFlags []string
	if i := slices.Index(args, "--"); i >= 0 {
		args, goFlags = args[:i], args[i+1:]
	}
	if err := flags.Parse(args); err != nil {
		return o, err
	}
	if o.lanes < 0 {
		return o, fmt.Errorf("-lanes must not be negative, got %d", o.lanes)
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
	files, err := projectFiles()
	if err != nil {
		return err
	}
	all, err := allEntries(files)
	if err != nil {
		return err
	}
	chosen, err := plan(all, o)
	if err != nil {
		return err
	}
	costs, err := readDurations()
	if err != nil {
		return err
	}
	assignDurations(chosen, costs)
	if o.seed != 0 {
		fmt.Printf("The seed is %d. Add each failure that it finds to %s, as the summary names it.\n", o.seed, seedsList)
		chosen = withSettings(chosen, []string{fmt.Sprint(testseed.Variable, "=", o.seed)})
	}
	jobs := jobsOf(chosen)
	if o.list {
		printJobs(jobs)
		return nil
	}
	r, err := newRunner(o.testFlags)
	if err != nil {
		return err
	}
	r.packages = packagesToCompile(jobs)
	tasks := tasksOf(jobs, r)
	fmt.Printf("%d set-ups and %d jobs. Their output is in %s.\n", len(tasks)-len(jobs), len(jobs), r.logs)
	p := newReport(os.Stdout)
	schedule(ctx, tasks, newLanes(o.lanes), p)
	r.close()
	if o.record {
		if err := record(all, costs, p.results); err != nil {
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
	return entriesOf(groups, tests)
}

// record updates the costs of the entries that have run, and forgets those of entries that no longer exist.
func record(all []entry, costs map[string]cost, results []result) error {
	listed, err := readLists(all, ciList, seedsList)
	if err != nil {
		return err
	}
	for _, r := range results {
		maps.Copy(costs, r.costs)
	}
	return writeDurations(slices.Concat(all, listed), costs)
}

func printJobs(jobs []*job) {
	for _, j := range jobs {
		for _, e := range j.entries {
			fmt.Printf("%4.0f s %4.0f s of a core  %s\n", e.seconds, e.cpu, e.key())
		}
	}
}
