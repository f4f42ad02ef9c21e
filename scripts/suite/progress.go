package main

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"
	"time"
)

// progress prints a line for each task that ends, and the summary.
type progress struct {
	out            io.Writer
	start, printed time.Time
	// total and done are in recorded seconds.
	total, done float64
	results     []result
	notRun      int
}

func newProgress(out io.Writer, tasks []*task) *progress {
	p := &progress{out: out, start: time.Now(), printed: time.Now()}
	for _, t := range tasks {
		p.total += t.seconds
	}
	return p
}

func (p *progress) printf(format string, args ...any) {
	p.printed = time.Now()
	fmt.Fprintf(p.out, "%3.0f%% %6s  %s\n", 100*p.done/p.total, clock(time.Since(p.start)), fmt.Sprintf(format, args...))
}

// waitingFor names the running tasks if nothing has been printed for a while.
func (p *progress) waitingFor(running []*task) {
	if time.Since(p.printed) < 20*time.Second {
		return
	}
	var titles []string
	for _, t := range running {
		titles = append(titles, t.title)
	}
	p.printf("...   %s", strings.Join(titles, "; "))
}

func (p *progress) ended(t *task, r result) {
	p.done += t.seconds
	p.results = append(p.results, r)
	switch {
	case r.remembered:
		p.printf("ok    %s (has passed with the same files)", r.title)
	case len(r.failures) == 0:
		p.printf("ok    %s (%.0f s, %.0f s of a core)", r.title, r.wall.Seconds(), r.cpu.Seconds())
	default:
		p.printf("FAIL  %s (%.0f s); the whole output is in %s", r.title, r.wall.Seconds(), r.log)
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
func (p *progress) summarize() bool {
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
