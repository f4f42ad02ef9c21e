//go:build full

package generated

import (
	"cmp"
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/integration/generated/job"
	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/internal/testseed"
)

var (
	languages = flag.String("languages", strings.Join(Languages, ","), "the clients to run; generated cases take turns among them")
	firstSeed = flag.Uint64("seed", testseed.First(), "the seed of the first case; the next case has the next seed")
	cases     = flag.Int("cases", 24, "how many cases each test runs")
	duration  = flag.Duration("for", 0, "how long each test starts further cases")
	atATime   = flag.Int("at-a-time", 6, "how many cases run at a time")
	with      = flag.String("with", "", "only cases with all of these traits, such as sessions,rescale")
	without   = flag.String("without", "", "only cases with none of these traits")
	failures  = flag.Int("failures", 1, "how many cases may fail before a test stops")
	shrinkFor = flag.Duration("shrink", 2*time.Minute, "how long a failing case is made smaller")
	golden    = flag.String("golden", "golden/*.json", "the files of TestGolden")
)

func TestMain(m *testing.M) { os.Exit(harness.Run(m)) }

func words(list string) []string {
	return strings.FieldsFunc(list, func(r rune) bool { return r == ',' })
}

// TestGenerated_Jobs runs jobs that nothing disturbs, on one node.
func TestGenerated_Jobs(t *testing.T) {
	explore(t, byFlags(), func(seed uint64) job.Case { return Generate(seed, false) }, NewRig(t, 1, words(*languages)...).Run)
}

// TestGenerated_Histories runs jobs that are killed, rescaled and replaced, on three nodes.
func TestGenerated_Histories(t *testing.T) {
	explore(t, byFlags(), func(seed uint64) job.Case {
		if seed%3 == 0 {
			return GenerateChain(seed, true)
		}
		return Generate(seed, true)
	}, NewRig(t, 3, words(*languages)...).WithPostgres().Run)
}

// TestGenerated_Chains runs jobs whose results change on the way, on one node. They mostly wait, so more of them run at a time.
func TestGenerated_Chains(t *testing.T) {
	s := byFlags()
	s.atATime *= 2
	s.without = append(s.without, string(job.KillNode))
	explore(t, s, chain, NewRig(t, 1, words(*languages)...).WithPostgres().Run)
}

// TestGenerated_Endings runs jobs that are drained, stopped, finished or killed, and then run again, on one node.
func TestGenerated_Endings(t *testing.T) {
	s := byFlags()
	s.atATime *= 2
	explore(t, s, GenerateEnding, NewRig(t, 1, words(*languages)...).WithPostgres().Run)
}

// TestGenerated_Bare runs programs that make no setting, on three nodes. They mostly wait for their long pause.
func TestGenerated_Bare(t *testing.T) {
	s := byFlags()
	s.atATime *= 2
	explore(t, s, GenerateBare, NewRig(t, 3, words(*languages)...).WithPostgres().Run)
}

// chain returns a case of TestGenerated_Chains. One in three has a history, since each start of a program costs more than a whole job.
func chain(seed uint64) job.Case { return GenerateChain(seed, seed%3 == 0) }

// TestGenerated_Helpers holds the test helpers of the clients to the results of a cluster.
func TestGenerated_Helpers(t *testing.T) {
	s := byFlags()
	if !slices.Equal(s.languages, []string{"go"}) {
		s.without = append(s.without, "distinct", "top")
	}
	explore(t, s, func(seed uint64) job.Case {
		if seed%5 == 0 {
			return ForHelpers(chain(seed))
		}
		return ForHelpers(Generate(seed, seed%3 == 0))
	}, NewRig(t, 1, words(*languages)...).RunHelper)
}

// TestGolden runs the cases that once failed with every client, on a cluster and with its test helper.
func TestGolden(t *testing.T) {
	files, err := filepath.Glob(*golden)
	if err != nil || len(files) == 0 {
		t.Fatalf("no files %s (%v)", *golden, err)
	}
	rig := NewRig(t, 1, words(*languages)...).WithPostgres()
	var running sync.WaitGroup
	room := make(chan struct{}, *atATime)
	for _, file := range files {
		c := load(t, file)
		if !byFlags().wants(c) {
			t.Logf("%s is left out for its traits", file)
			continue
		}
		for _, language := range words(*languages) {
			running.Go(func() {
				room <- struct{}{}
				defer func() { <-room }()
				t.Run(strings.TrimSuffix(filepath.Base(file), ".json")+"/"+language, func(t *testing.T) {
					if problems := rig.Run(c, language); len(problems) > 0 {
						t.Errorf("on a cluster: %s", listed(problems))
					}
					if problems := rig.RunHelper(ForHelpers(c), language); len(problems) > 0 {
						t.Errorf("with the test helper: %s", listed(problems))
					}
				})
			})
		}
	}
	running.Wait()
}

func load(t *testing.T, file string) (c job.Case) {
	t.Helper()
	text, err := os.ReadFile(file)
	if err == nil {
		err = json.Unmarshal(text, &c)
	}
	if err == nil {
		err = Check(c)
	}
	if err != nil {
		t.Fatalf("%s: %v", file, err)
	}
	return c
}

func listed(problems []string) string {
	const most = 8
	if len(problems) > most {
		problems = append(problems[:most-1:most-1], fmt.Sprintf("and %d more, the last: %s", len(problems)-most+1, problems[len(problems)-1]))
	}
	return "\n\t" + strings.Join(problems, "\n\t")
}

// search says which cases a test runs.
type search struct {
	languages, with, without []string
	cases, atATime           int
	shrinkFor                time.Duration
}

func byFlags() search {
	return search{words(*languages), words(*with), words(*without), *cases, *atATime, *shrinkFor}
}

func (s search) wants(c job.Case) bool {
	traits := Traits(c)
	return !slices.ContainsFunc(s.with, func(trait string) bool { return !slices.Contains(traits, trait) }) &&
		!slices.ContainsFunc(s.without, func(trait string) bool { return slices.Contains(traits, trait) })
}

// failure is a case that differs from the reference.
type failure struct {
	job.Case
	seed     uint64
	language string
	problems []string
}

// explore runs the cases of one seed after the other. Then it shrinks those that have failed.
func explore(t *testing.T, s search, generate func(seed uint64) job.Case, run func(job.Case, string) []string) {
	var (
		running sync.WaitGroup
		mu      sync.Mutex
		failed  []failure
	)
	covered, room := map[string]int{}, make(chan struct{}, s.atATime)
	count, begin := 0, time.Now()
	more := func() bool {
		mu.Lock()
		defer mu.Unlock()
		return len(failed) < *failures && (count < s.cases || time.Since(begin) < *duration)
	}
	seed := *firstSeed
	for passedOver := 0; more(); seed++ {
		f := failure{Case: generate(seed), seed: seed, language: s.languages[count%len(s.languages)]}
		if !s.wants(f.Case) {
			passedOver++
			if passedOver > 2000 {
				t.Errorf("none of 2,000 cases in a row has the traits %q and none of %q", s.with, s.without)
				break
			}
			continue
		}
		passedOver = 0
		count++
		for _, trait := range append(Traits(f.Case), f.language) {
			covered[trait]++
		}
		room <- struct{}{}
		running.Go(func() {
			defer func() { <-room }()
			f.problems = run(f.Case, f.language)
			if len(f.problems) > 0 {
				mu.Lock()
				defer mu.Unlock()
				failed = append(failed, f)
			}
		})
	}
	running.Wait()
	var traits []string
	for _, trait := range slices.Sorted(maps.Keys(covered)) {
		traits = append(traits, fmt.Sprint(trait, " ", covered[trait]))
	}
	t.Logf("%d cases of the seeds %d to %d in %s, %d failed: %s", count, *firstSeed, seed-1, time.Since(begin).Round(time.Second), len(failed), strings.Join(traits, ", "))
	slices.SortFunc(failed, func(a, b failure) int { return cmp.Compare(a.seed, b.seed) })
	for _, f := range failed[:min(len(failed), *failures)] {
		running.Go(func() {
			room <- struct{}{}
			defer func() { <-room }()
			report(t, f, s.shrinkFor, run)
		})
	}
	running.Wait()
}

// report shrinks a case, and writes it where TestGolden can run it.
func report(t *testing.T, f failure, shrinkFor time.Duration, run func(job.Case, string) []string) {
	first, end := listed(f.problems), time.Now().Add(shrinkFor)
	small := Shrink(f.Case, func(c job.Case) bool {
		problems := run(c, f.language)
		if len(problems) > 0 {
			f.problems = problems
		}
		return len(problems) > 0
	}, func() bool { return time.Now().Before(end) })
	file := filepath.Join(harness.ModuleRoot(t), "build", "generated", fmt.Sprintf("%s-%s-%d.json", t.Name(), f.language, f.seed))
	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		t.Error(err)
	}
	if err := os.WriteFile(file, []byte(small.String()), 0o644); err != nil {
		t.Error(err)
	}
	shrunk := ""
	if small.String() != f.String() {
		shrunk = fmt.Sprintf("\nSo does this smaller case:%s\n%s", listed(f.problems), small)
	}
	t.Errorf("the case of seed %d differs from the reference in %s:%s%s\nTo repeat it: go test -tags=full ./integration/generated -run TestGolden -languages %s -golden %s",
		f.seed, f.language, first, shrunk, f.language, file)
}
