package main

import (
	"fmt"
	"io"
	"time"

	"github.com/holdfast-io/holdfast/cmd/holdfast-bench/internal/bench"
	"github.com/holdfast-io/holdfast/cmd/internal/exit"
	"github.com/holdfast-io/holdfast/cmd/internal/procs"
	"github.com/holdfast-io/holdfast/cmd/internal/render"
	"github.com/holdfast-io/holdfast/internal/machine"
)

// longestBench bounds the duration flags: a slip of the keyboard should not
// occupy a machine for a day.
const longestBench = 10 * time.Minute

// benched runs a measurement with its progress on stderr.
func (p *program) benched(run func(bench.Config) error) error {
	if p.Addresses != "" {
		return exit.Errorf(exit.Usage, "a measurement starts nodes of its own; leave --address out")
	}
	binary, err := procs.Find("holdfastd", "HOLDFASTD")
	if err != nil {
		return err
	}
	progress := render.StartProgress(p.Stderr, "measuring")
	defer progress.Stop()
	return run(bench.Config{Binary: binary, Patience: p.Patience, Note: progress.Set})
}

// within refuses values outside of bounds.
func within[T int | int64 | time.Duration](flag string, v, least, most T) error {
	if v < least || v > most {
		return exit.Errorf(exit.Usage, "--%s must be from %v to %v, got %v", flag, least, most, v)
	}
	return nil
}

func firstError(errs ...error) error {
	for _, err := range errs {
		if err != nil {
			return err
		}
	}
	return nil
}

// printBench prints a report: the machine, then the table.
func (p *program) printBench(m machine.Description, report any, t render.Table, after ...string) error {
	return p.Print(report, func(w io.Writer) error {
		fmt.Fprintf(w, "machine: %s\n\n", m)
		if err := p.Table(w, t); err != nil {
			return err
		}
		for _, line := range after {
			fmt.Fprintln(w, line)
		}
		return nil
	})
}

// distributionHeader goes before Distribution.Cells.
func distributionHeader(first ...string) []string {
	return append(first, "COUNT", "MIN", "P50", "P90", "P99", "MAX")
}

// perSecond, whole and spread are cells of a spread: the median, and the least and the most.
func perSecond(s bench.Spread) string {
	return fmt.Sprintf("%.2f M (%.2f to %.2f)", s.Median/1e6, s.Min/1e6, s.Max/1e6)
}

func whole(s bench.Spread) string {
	return fmt.Sprintf("%.0f (%.0f to %.0f)", s.Median, s.Min, s.Max)
}

func spread(s bench.Spread) string {
	return fmt.Sprintf("%.2f (%.2f to %.2f)", s.Median, s.Min, s.Max)
}
