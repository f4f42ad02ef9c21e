//go:build full

package soak

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"text/tabwriter"
	"time"

	"github.com/holdfast-io/holdfast/internal/require"
)

// A reading is one value of a series, with the rule that applies to it.
type reading struct {
	value float64
	// `allowed` is the part of the value that the product may retain. If isBounded is set, that is all of it. Otherwise the rest must
	// level off.
	allowed   float64
	isBounded bool
	slack     slack
}

func (r reading) excess() float64 { return r.value - r.allowed }

// A sample has a reading of each series.
type sample map[string]reading

// level adds a series that must level off.
func (s sample) level(name string, value float64, chance slack) {
	s.levelBeside(name, value, 0, chance)
}

// levelBeside adds a series that must level off, apart from what a retention explains that has a bound of its own.
func (s sample) levelBeside(name string, value, retained float64, chance slack) {
	s[name] = reading{value: value, allowed: retained, slack: chance}
}

// bounded adds a series whose retention takes longer to fill than the warm-up.
func (s sample) bounded(name string, value, bound float64) {
	s[name] = reading{value: value, allowed: bound, isBounded: true}
}

// record keeps the lowest reading of each series in each period, and writes all readings to a file.
type record struct {
	t      *testing.T
	dir    string
	file   *os.File
	began  time.Time
	lowest map[string]map[int]reading
}

func newRecord(t *testing.T, dir string) *record {
	require.NoError(t, os.RemoveAll(dir))
	require.NoError(t, os.MkdirAll(dir, 0o755))
	file, err := os.Create(filepath.Join(dir, "samples.csv"))
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, file.Close()) })
	fmt.Fprintln(file, "seconds,period,series,value,allowed")
	return &record{t: t, dir: dir, file: file, began: time.Now(), lowest: map[string]map[int]reading{}}
}

func (r *record) add(period int, s sample) {
	var lines strings.Builder
	for _, name := range slices.Sorted(maps.Keys(s)) {
		now := s[name]
		fmt.Fprintf(&lines, "%.0f,%d,%s,%.0f,%.0f\n", time.Since(r.began).Seconds(), period, name, now.value, now.allowed)
		if r.lowest[name] == nil {
			r.lowest[name] = map[int]reading{}
		}
		if before, known := r.lowest[name][period]; !known || now.excess() < before.excess() {
			r.lowest[name][period] = now
		}
	}
	_, err := r.file.WriteString(lines.String())
	require.NoError(r.t, err)
}

func (r *record) periodsOf(name string) (all []reading) {
	for _, period := range slices.Sorted(maps.Keys(r.lowest[name])) {
		all = append(all, r.lowest[name][period])
	}
	return all
}

// verdict says how a series has behaved, and reports whether it may.
func verdict(periods []reading) (text string, ok bool) {
	var excess []float64
	for _, r := range periods {
		if r.isBounded && r.excess() > 0 {
			return fmt.Sprintf("EXCEEDS its bound: %.0f of %.0f", r.value, r.allowed), false
		}
		excess = append(excess, r.excess())
	}
	switch last := periods[len(periods)-1]; {
	case last.isBounded:
		return fmt.Sprintf("within its bound of %.0f", last.allowed), true
	case len(periods) < leastPeriods:
		return "too few periods to tell", true
	case grows(excess, last.slack):
		return fmt.Sprintf("GROWS: floors %.0f, jitter %.0f", floors(excess), jitter(excess)), false
	}
	return fmt.Sprintf("level: floors %.0f, jitter %.0f", floors(excess), jitter(excess)), true
}

func (r *record) table() string {
	var text strings.Builder
	w := tabwriter.NewWriter(&text, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "series\tfirst period\tlast period\tverdict")
	for _, name := range slices.Sorted(maps.Keys(r.lowest)) {
		periods := r.periodsOf(name)
		said, _ := verdict(periods)
		fmt.Fprintf(w, "%s\t%.0f\t%.0f\t%s\n", name, periods[0].value, periods[len(periods)-1].value, said)
	}
	w.Flush()
	return text.String()
}

func (r *record) saveTable() {
	require.NoError(r.t, os.WriteFile(filepath.Join(r.dir, "verdicts.txt"), []byte(r.table()), 0o644))
}

func (r *record) judge() {
	for _, name := range slices.Sorted(maps.Keys(r.lowest)) {
		if said, ok := verdict(r.periodsOf(name)); !ok {
			r.t.Errorf("%s %s", name, said)
		}
	}
}
