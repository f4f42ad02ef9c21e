// Package instructions limits the cost of the hottest functions: instructions per record and allocations per batch, never time.
// Both figures are exact counts, so they are the same in every run, whatever else the machine does.
//
// A test that calls [Check] is run a second time, in a child process that this process single-steps. The limits are in
// testdata/instructions.json of the package under test, and are the counts from the last run of `make instructions`. A test may
// exceed a limit by 10 %, because other versions of Go compile slightly differently. If you make a function more or less expensive
// on purpose, rewrite the limits with `make instructions`. The commit then shows the difference.
package instructions

import (
	"cmp"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"maps"
	"math"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"testing"

	"github.com/holdfast-io/holdfast/internal/race"
	"github.com/holdfast-io/holdfast/internal/require"
)

var (
	update    = flag.Bool("update", false, "write testdata/instructions.json anew")
	functions = flag.Bool("functions", false, "tell how many of the instructions are in which function")
)

// envCount, if set, makes Check count instructions as well as allocations.
const envCount = "HOLDFAST_TEST_INSTRUCTIONS"

// limitsFile is the file that stores the limits, relative to the directory of the package under test.
const limitsFile = "testdata/instructions.json"

// errRefused means that the machine does not allow single-stepping a process.
var errRefused = errors.New("instructions cannot be counted here")

// Cost counts the instructions and allocations of a function.
type Cost struct {
	// Instructions is the average number of instructions per record in a batch.
	Instructions float64 `json:"instructions_a_record"`
	// Allocations is the number of allocations for a whole batch.
	Allocations uint64 `json:"allocations_a_batch"`
}

// `room` is the factor by which a cost may exceed the recorded cost.
const room = 1.1

// `over` returns a description of each count that exceeds its limit in l.
func (c Cost) over(l Cost) (found []string) {
	if limit := l.Instructions * room; c.Instructions > limit {
		found = append(found, fmt.Sprintf("a record takes %.1f instructions, at most %.1f are allowed (%.1f and a tenth)", c.Instructions, limit, l.Instructions))
	}
	if limit := uint64(float64(l.Allocations) * room); c.Allocations > limit {
		found = append(found, fmt.Sprintf("a batch takes %d allocations, at most %d are allowed", c.Allocations, limit))
	}
	return found
}

// steps counts executed instructions.
type steps struct {
	all int64
	at  map[uintptr]int64 // the counts by address, if a profile was requested
}

// `rounds` is the number of times a batch is run. The first rounds warm up, and the last `counted` rounds are counted.
const rounds, counted = 5, 3

// Meter marks the start and the end of the work that is measured.
type Meter struct {
	child       bool
	begun       int
	open        bool
	mallocs     uint64
	allocations uint64 // the fewest of all rounds
}

// More reports whether another batch is wanted.
func (m *Meter) More() bool { return m.begun < rounds }

// Begin is called right before a batch, and End right after the batch, in the same goroutine. Extra batches do no harm.
func (m *Meter) Begin() {
	if !m.More() {
		return
	}
	m.begun++
	m.open = true
	switch {
	case !m.child:
		m.mallocs = settled()
	case m.begun > rounds-counted:
		stop() // the other threads are frozen here
		stop() // and counting starts here
	}
}

// End marks the end of a batch.
func (m *Meter) End() {
	if !m.open {
		return
	}
	switch {
	case !m.child:
		m.allocations = min(m.allocations, mallocs()-m.mallocs)
	case m.begun > rounds-counted:
		stop()
	}
	m.open = false
}

// `allocations` runs the batches in this process and counts the allocations. It uses one processor, so that allocations by other
// goroutines rarely distort the count.
func allocations(run func(m *Meter)) uint64 {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	m := Meter{allocations: math.MaxUint64}
	run(&m)
	return m.allocations
}

// `settled` returns the allocation count once other goroutines have finished their pending work.
func settled() uint64 {
	before := mallocs()
	for range 100 {
		runtime.Gosched()
		now := mallocs()
		if now == before {
			break
		}
		before = now
	}
	return before
}

func mallocs() uint64 {
	var s runtime.MemStats
	runtime.ReadMemStats(&s)
	return s.Mallocs
}

// Check fails the test if the work that `run` does between Begin and End exceeds the package's limits for this test. `records` is
// the number of records per batch. `run` is called both here and in a child process, so the test must have no other effects.
//
// Allocations are always compared. Instructions are counted if HOLDFAST_TEST_INSTRUCTIONS is set, as in `make test-unit`. The test then
// fails if the machine refuses that, and is skipped on a platform for which no counter exists.
func Check(t *testing.T, records int, run func(m *Meter)) {
	t.Helper()
	switch {
	case inChild():
		run(&Meter{child: true})
		return
	case race.Enabled:
		t.Skip("the race detector has instructions and allocations of its own")
	case testing.CoverMode() != "":
		t.Skip("counting covered lines takes instructions of its own")
	}
	c := Cost{Allocations: allocations(run)}
	if !*update && os.Getenv(envCount) == "" { // instructions are counted step by step, which is slow
		compare(t, c)
		return
	}
	s, refused := count(t.Name(), *functions)
	switch {
	case refused != nil && (!errors.Is(refused, errRefused) || *update || countable):
		t.Fatal(refused)
	case refused == nil:
		c.Instructions = math.Round(float64(s.all)/float64(records)*10) / 10
		t.Logf("%.1f instructions a record, %d allocations a batch of %d records", c.Instructions, c.Allocations, records)
		for _, line := range byFunction(s.at, records) {
			t.Log(line)
		}
		if *update {
			require.NoError(t, write(t.Name(), c))
		}
	}
	compare(t, c)
	if refused != nil {
		t.Skip(refused)
	}
}

// compare fails the test if a cost exceeds its limits.
func compare(t *testing.T, c Cost) {
	t.Helper()
	limits, err := read()
	require.NoError(t, err)
	limit, ok := limits[t.Name()]
	if !ok {
		t.Fatalf("%s has no limits for this test: `make instructions` writes them", limitsFile)
	}
	for _, what := range c.over(limit) {
		t.Errorf("%s; if this cost is acceptable, `make instructions` writes new limits", what)
	}
}

// byFunction sums a profile by function, largest first. Inlined functions are listed separately.
func byFunction(profile map[uintptr]int64, records int) (lines []string) {
	sums := map[string]int64{}
	for pc, n := range profile {
		f, _ := runtime.CallersFrames([]uintptr{pc + 1}).Next() // CallersFrames expects return addresses
		sums[f.Function] += n
	}
	names := slices.SortedFunc(maps.Keys(sums), func(a, b string) int { return cmp.Or(cmp.Compare(sums[b], sums[a]), cmp.Compare(a, b)) })
	for _, name := range names {
		if each := float64(sums[name]) / float64(records); each >= 1 {
			lines = append(lines, fmt.Sprintf("%8.1f %s", each, name))
		}
	}
	return lines
}

func read() (map[string]Cost, error) {
	b, err := os.ReadFile(limitsFile)
	if errors.Is(err, os.ErrNotExist) {
		return map[string]Cost{}, nil
	}
	if err != nil {
		return nil, err
	}
	limits := map[string]Cost{}
	if err := json.Unmarshal(b, &limits); err != nil {
		return nil, fmt.Errorf("%s: %w", limitsFile, err)
	}
	return limits, nil
}

func write(test string, c Cost) error {
	limits, err := read()
	if err != nil {
		return err
	}
	limits[test] = c
	b, err := json.MarshalIndent(limits, "", "  ")
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(limitsFile), 0o755); err != nil {
		return err
	}
	return os.WriteFile(limitsFile, append(b, '\n'), 0o644)
}
