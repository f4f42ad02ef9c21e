package main

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"
	"time"
)

// report prints a line for each task that ends, and the summary.
type report struct {
	out     io.Writer
	start   time.Time
	results []result
	notRun  int
}

func newReport(out io.Writer) *report { return &report{out: out, start: time.Now()} }

func (p *report) ended(r result) {
	p.results = append(p.results, r)
	if len(r.failures) == 0 {
		fmt.Fprintf(p.out, "ok    %s (%.0f s, %.0f s of a core)\n", r.title, r.wall.Seconds(), r.cpu.Seconds())
	} else {
		fmt.Fprintf(p.out, "FAIL  %s (%.0f s); the whole output is in %s\n", r.title, r.wall.Seconds(), r.log)
	}
	for _, f := range r.failures {
		fmt.Fprintf(p.out, "--- %s\n%s", f.name, excerpt(f.output, 30, 30))
	}
}

// excerpt returns some first and last lines. A test says first what is wrong, and a compiler or a linter last.
func excerpt(lines []string, first, last int) string {
	if omitted := len(lines) - first - last; omitted > 0 {
		lines = slices.Concat(lines[:first], []string{fmt.Sprintf("[%d more lines]\n", omitted)}, lines[len(lines)-last:])
	}
	text := strings.Join(lines, "")
	if text != "" && !strings.HasSuffix(text, "\n") {
		text += "\n"
	}
	return text
}

// summarize prints the times and counts of each group and all failures, and reports whether everything has passed.
func (p *report) summarize() bool {
	var headings []string
	sums := map[string]*result{}
	var all result
	for _, r := range p.results {
		if sums[r.heading] == nil {
			sums[r.heading] = &result{}
			headings = append(headings, r.heading)
		}
		sums[r.heading].add(r)
		all.add(r)
	}
	table := tabwriter.NewWriter(p.out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "\ngroup\tpassed\tfailed\tskipped\ttime\tof a core")
	for _, heading := range headings {
		s := sums[heading]
		fmt.Fprintf(table, "%s\t%d\t%d\t%d\t%s\t%s\n", heading, s.passed, len(s.failures), len(s.skipped), clock(s.wall), clock(s.cpu))
	}
	fmt.Fprintf(table, "all, side by side\t\t\t\t%s\t%s\n\n", clock(time.Since(p.start)), clock(all.cpu))
	table.Flush()
	for _, r := range p.results {
		for _, name := range r.skipped {
			fmt.Fprintf(p.out, "SKIP %s (%s)\n", name, r.log)
		}
	}
	for _, r := range p.results {
		for _, f := range r.failures {
			// Often only the end of a run's output is kept.
			fmt.Fprintf(p.out, "FAIL %s (%s)\n%s", f.name, r.log, excerpt(f.output, 12, 4))
		}
	}
	if p.notRun > 0 {
		fmt.Fprintf(p.out, "%d jobs did not run, because a set-up failed or the run was interrupted\n", p.notRun)
	}
	fmt.Fprintf(p.out, "%d passed, %d failed, %d skipped\n", all.passed, len(all.failures), len(all.skipped))
	return len(all.failures) == 0 && p.notRun == 0
}

func (r *result) add(other result) {
	r.passed += other.passed
	r.skipped = append(r.skipped, other.skipped...)
	r.failures = append(r.failures, other.failures...)
	r.wall += other.wall
	r.cpu += other.cpu
}

func clock(d time.Duration) string {
	seconds := int(d.Seconds())
	return fmt.Sprintf("%d:%02d", seconds/60, seconds%60)
}
