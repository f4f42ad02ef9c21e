package main

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/holdfast-io/holdfast/internal/machine"
)

// origin says where a result was measured.
type origin struct {
	Machine machine.Description `json:"machine"`
	Commit  string              `json:"commit"`
}

// report is what scripts/figures.py makes the tables of the manual from.
type report struct {
	origin
	Release   string     `json:"release"`
	Steady    float64    `json:"steady_seconds"`
	WarmUp    float64    `json:"warm_up_seconds"`
	Stolen    spread     `json:"stolen"`
	Rows      []figures  `json:"rows"`
	Ratios    []ratio    `json:"ratios"`
	Headlines []headline `json:"headlines,omitempty"`
	Failed    []turn     `json:"failed,omitempty"`
}

// spread sums up one figure over several rounds.
type spread struct {
	Rounds int     `json:"rounds"`
	Median float64 `json:"median"`
	Min    float64 `json:"min"`
	Max    float64 `json:"max"`
}

// IsZero reports whether the figure does not apply, so that the report leaves it out.
func (s spread) IsZero() bool { return s.Max == 0 }

func spreadOf[T any](all []T, figure func(T) float64) spread {
	var values []float64
	for _, one := range all {
		values = append(values, figure(one))
	}
	slices.Sort(values)
	n := len(values)
	return spread{Rounds: n, Median: (values[(n-1)/2] + values[n/2]) / 2, Min: values[0], Max: values[n-1]}
}

// subject names the turns that are summed up together.
type subject struct {
	Row    string `json:"row"`
	Events int64  `json:"events"`
	System string `json:"system"`
}

// figures are the absolute figures of one system in one row.
type figures struct {
	subject
	PerCoreSecond spread `json:"per_core_second"`
	PerSecond     spread `json:"per_second"`
	Cores         spread `json:"cores"`
	NodesPart     spread `json:"nodes_part"`
	PeakBytes     spread `json:"peak_bytes"`
	DatabasePart  spread `json:"database_part,omitzero"`
	Files         spread `json:"files,omitzero"`
}

// ratio has the figures of a system divided by those of a peer, round by round.
type ratio struct {
	subject
	Peer          string `json:"peer"`
	PerCoreSecond spread `json:"per_core_second,omitzero"`
	PerSecond     spread `json:"per_second,omitzero"`
	Cores         spread `json:"cores"`
	Memory        spread `json:"memory"`
}

// comparisons are the ratios that are reported. Where a system has several peers, the better peer in each row counts.
var comparisons = []struct{ system, peers string }{
	{"go", "flink"}, {"go", "loop"}, {"go", "psql"}, {"java", "flink"}, {"typescript", "flink"}, {"python", "flink"},
	{"python", "python-released"}, {"python", "quix"}, {"python", "bytewax"}, {"python", "pathway"},
	{"python-sql", "python"}, {"python-sql", "quix"}, {"python-sql", "bytewax"}, {"python-sql", "pathway"},
	{"python", "quix or bytewax"}, {"nodes", "nodes-released"},
}

// summarize fills in the figures of the report.
func (r *report) summarize(turns []turn) {
	r.Stolen = spreadOf(turns, func(t turn) float64 { return t.Stolen })
	var order []subject
	of := map[subject][]turn{}
	for _, t := range turns {
		s := t.subject
		if t.Error != "" {
			r.Failed = append(r.Failed, t)
			continue
		}
		if of[s] == nil {
			order = append(order, s)
		}
		of[s] = append(of[s], t)
	}
	for _, s := range order {
		r.Rows = append(r.Rows, figures{
			s, spreadOf(of[s], turn.perCoreSecond), spreadOf(of[s], turn.perSecond), spreadOf(of[s], turn.cores),
			spreadOf(of[s], turn.nodesPart), spreadOf(of[s], turn.memory), spreadOf(of[s], turn.databasePart), spreadOf(of[s], turn.files),
		})
	}
	for _, c := range comparisons {
		for _, s := range order {
			if s.System != c.system {
				continue
			}
			if found, ok := compare(s, c.peers, of); ok {
				r.Ratios = append(r.Ratios, found)
			}
		}
	}
	r.Headlines = headlines(order, of)
}

// turnPairs has the turns of two subjects in each round that they share.
type turnPairs [][2]turn

func pairUp(ours, theirs []turn) (pairs turnPairs) {
	for _, a := range ours {
		for _, b := range theirs {
			if a.Round == b.Round {
				pairs = append(pairs, [2]turn{a, b})
			}
		}
	}
	return pairs
}

func (pairs turnPairs) divide(figure func(turn) float64) spread {
	return spreadOf(pairs, func(p [2]turn) float64 { return figure(p[0]) / figure(p[1]) })
}

// compare returns the ratio of a subject against the best of the peers, and reports whether any peer shared a round with it.
func compare(s subject, peers string, of map[subject][]turn) (lowest ratio, ok bool) {
	for peer := range strings.SplitSeq(peers, " or ") {
		pairs := pairUp(of[s], of[subject{s.Row, s.Events, peer}])
		if len(pairs) == 0 {
			continue
		}
		r := ratio{subject: s, Peer: peers, Cores: pairs.divide(turn.cores), Memory: pairs.divide(turn.memory)}
		if s.Row != idle {
			r.PerCoreSecond, r.PerSecond = pairs.divide(turn.perCoreSecond), pairs.divide(turn.perSecond)
		}
		if !ok || r.PerCoreSecond.Median < lowest.PerCoreSecond.Median {
			lowest, ok = r, true
		}
	}
	return lowest, ok
}

// print writes the report as tables.
func (r *report) print(out io.Writer) {
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	defer w.Flush()
	fmt.Fprintf(w, "%s\n\nrow\tevents\tsystem\trounds\tper core-second\tper second\tcores\tnodes\tMiB\n", r.Machine)
	for _, f := range r.Rows {
		fmt.Fprintf(w, "%s\t%d\t%s\t%d\t%.0f\t%.0f\t%.3f\t%.0f %%\t%.0f\n", f.Row, f.Events, f.System, f.Cores.Rounds,
			f.PerCoreSecond.Median, f.PerSecond.Median, f.Cores.Median, 100*f.NodesPart.Median, f.PeakBytes.Median/(1<<20))
	}
	fmt.Fprint(w, "\nratio\trow\tper core-second (least to most)\tper second\tmemory\n")
	for _, c := range r.Ratios {
		if c.Row == idle {
			fmt.Fprintf(w, "%s against %s\t%s\tCPU time: %s\t\t%.2f\n", c.System, c.Peer, c.Row, c.Cores, c.Memory.Median)
		} else {
			fmt.Fprintf(w, "%s against %s\t%s\t%s\t%.2f\t%.2f\n", c.System, c.Peer, c.Row, c.PerCoreSecond, c.PerSecond.Median, c.Memory.Median)
		}
	}
	for _, h := range r.Headlines {
		fmt.Fprintf(w, "\n%s against flink, backend: %s\tper core-second\n", h.System, h.Backend)
		if h.Backend == better { // the other ratios are in the table above
			for _, row := range h.Rows {
				fmt.Fprintf(w, "%s\t%s\n", row.Row, row.Ratio)
			}
		}
		fmt.Fprintf(w, "worst row: %s\t%s\ngeometric mean of %d rows\t%.2f\n", h.Worst.Row, h.Worst.Ratio, len(h.Rows), h.Mean)
	}
	for _, t := range r.Failed {
		fmt.Fprintf(w, "\n%s\n", t)
	}
}

func (s spread) String() string { return fmt.Sprintf("%.2f (%.2f to %.2f)", s.Median, s.Min, s.Max) }
