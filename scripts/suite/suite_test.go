package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-io/holdfast/internal/require"
)

// project returns the entries of the real table.
func project(t *testing.T) []entry {
	t.Helper()
	t.Chdir("../..")
	files, err := projectFiles("--cached", "--others")
	require.NoError(t, err)
	all, err := allEntries(files)
	require.NoError(t, err)
	return all
}

func keys(entries []entry) []string {
	var all []string
	for _, e := range entries {
		all = append(all, e.key())
	}
	return all
}

func TestGroups_NeedOnlyKnownSetUps(t *testing.T) {
	for _, g := range groups {
		for _, name := range g.needs {
			if setUps[name].command == "" {
				t.Errorf("the group %s needs %q, which is no set-up", g.name, name)
			}
		}
	}
}

func TestGroups_HaveEveryClientOfTheConformanceKit(t *testing.T) {
	all := project(t)
	text, err := os.ReadFile("clients/conformance/languages.json")
	require.NoError(t, err)
	var languages []struct{ Name, Mode string }
	require.NoError(t, json.Unmarshal(text, &languages))
	levels := map[string][]string{
		"full":     {"protocol TestProtocol", "semantics TestSemantics"},
		"simple":   {"simple TestSimple", "semantics TestSemantics"},
		"on-nodes": {"semantics TestSemantics"},
	}
	for _, l := range languages {
		// CI tests a client at least whenever it changes. For its second mode, the rotation is enough.
		run := keys(filter(all, func(e entry) bool {
			return e.group.tier <= everyCommit || slices.Contains(e.group.watches, "clients/"+l.Name) || l.Mode == "on-nodes"
		}))
		for _, level := range levels[l.Mode] {
			key := "conformance clients/conformance/" + level + "/" + l.Name
			if !slices.Contains(run, key) && !slices.Contains(run, key+" (rotation)") {
				t.Errorf("CI does not run %q often enough", key)
			}
		}
	}
}

func TestSample_ConsecutiveCommitsRunTheWholeRotation(t *testing.T) {
	all := project(t)
	for first := 1000; first < 1000+parts; first++ {
		ran := map[string]bool{}
		for commit := first; commit < first+parts; commit++ {
			for _, e := range sample(all, nil, nil, partOfCommit(commit)) {
				ran[e.key()] = true
			}
		}
		for _, e := range all {
			if e.group.tier == rotation && !ran[e.key()] {
				t.Fatalf("%d commits from number %d on never run %s", parts, first, e.key())
			}
		}
	}
}

func TestSample_HasTheGroupsThatWatchAChange(t *testing.T) {
	watchers := filter(project(t), func(e entry) bool { return e.group.watches != nil })
	for file, want := range map[string][]string{
		"docs/internals/model/time_model.py":  {"model"},
		"packaging/go.mod":                    {"lint-packages"},
		"packaging/new/a.go":                  {"lint-packages"},
		"packaging/charts/a.yaml":             nil,
		librdkafka + "/go.mod":                {"lint-librdkafka"},
		".golangci.yml":                       {"lint-packages", "lint-librdkafka"},
		"clients/python/pyproject.toml":       {"conformance"},
		"stateserver/runner/runner.go":        {"conformance"},
		"stateserver/connector/postgres/a.go": {"unit"},
		"internal/rows/a.go":                  {"unit"},
		"clients/conformance/DESIGN.md":       nil,
		"raftstore/logcache.go":               nil,
	} {
		const noPart = 0
		var got []string
		for _, e := range sample(watchers, changes{file: nil}, nil, noPart) {
			got = append(got, e.group.name)
		}
		got = slices.Compact(got)
		if !slices.Equal(got, want) {
			t.Errorf("a change in %s runs %v, want %v", file, got, want)
		}
	}
}

func TestPlan_DropsAVariantOnlyForAnOriginalOfALaterTier(t *testing.T) {
	all, err := named(project(t), list("test-all"))
	require.NoError(t, err)
	run := keys(withoutShortRuns(all))
	for key, want := range map[string]bool{
		"unit raftstore":                                          true,
		"unit raftstore (quick)":                                  false,
		"pages integration/e2e TestPages_SQLWorks":                true,
		"pages integration/e2e TestPages_SQLWorks (every commit)": false,
		"e2e integration/e2e TestProcess_Kills (rotation)":        true,
	} {
		if got := slices.Contains(run, key); got != want {
			t.Errorf("%s runs: %v, want %v", key, got, want)
		}
	}
}

func TestEntries_ATestWithoutATierIsAnError(t *testing.T) {
	t.Chdir(t.TempDir())
	sources := map[string]string{
		"a/a_test.go":      "package a\nfunc TestOne(t *T) {}\nfunc TestTwo(t *T) {}\nfunc TestMain(m *M) {}\nfunc Testify() {}\n",
		"a/tagged_test.go": "//go:build rare\n\npackage a\nfunc TestTagged(t *T) {}\n",
		"b/b_test.go":      "package b\nfunc FuzzOther(f *F) {}\n",
	}
	var files []string
	for file, source := range sources {
		require.NoError(t, os.MkdirAll(file[:1], 0o755))
		require.NoError(t, os.WriteFile(file, []byte(source), 0o644))
		files = append(files, file)
	}
	slices.Sort(files)
	tests, err := findTests(files)
	require.NoError(t, err)
	entries, err := entriesOf([]group{
		{name: "first", packages: list("a"), tests: "Two"},
		{name: "rest", packages: list("a/...")},
		{name: "again", packages: list("b"), variant: true},
		{name: "stale", packages: list("a"), tests: "Renamed"},
	}, tests)
	if want := list("first a TestTwo", "rest a TestOne", "again b FuzzOther (quick)"); !slices.Equal(keys(entries), want) {
		t.Errorf("the entries are %q, want %q", keys(entries), want)
	}
	for _, want := range list("TestTagged belongs to no tier", "FuzzOther belongs to no tier", "the group stale finds no test") {
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("the error lacks %q: %v", want, err)
		}
	}
}

func TestCloseness(t *testing.T) {
	e2e := &group{name: "e2e", needs: list("programs", "typescript")}
	scenario := func(name string) entry {
		return entry{group: e2e, dir: "integration/e2e", test: name, covers: []goTest{{file: "integration/e2e/x_test.go", name: name}}}
	}
	graph := imports{"cmd/holdfastd": {"stateserver/backend/rocksdb", "stateserver/exchange"}, "integration/e2e": {"integration/harness"}}
	for _, c := range []struct {
		file, test string
		want       closeness
	}{
		{"integration/e2e/x_test.go", "TestAny", edited},
		{"stateserver/backend/rocksdb/a.go", "TestHog_RocksDB", onTopic},
		{"stateserver/backend/rocksdb/a.go", "TestHog_Memory", dependent},
		{"stateserver/backend/rocksdb/a_test.go", "TestHog_RocksDB", unaffected},
		{"stateserver/backend/rocksdb/DESIGN.md", "TestHog_RocksDB", unaffected},
		{"integration/harness/a.go", "TestAny", dependent},
		{"clients/typescript/lib/a.ts", "TestConnectors_TypeScript", onTopic},
		{"clients/typescript/test/a.ts", "TestAny", dependent},
		{"clients/java/A.java", "TestJava", unaffected},
	} {
		if got := closenessOf(scenario(c.test), changes{c.file: {{1, 1}}}, graph); got != c.want {
			t.Errorf("a change of %s has closeness %d to %s, want %d", c.file, got, c.test, c.want)
		}
	}
}

func TestChanges_TouchOnlyTheTestsWhoseLinesHaveChanged(t *testing.T) {
	changed := parseDiff("diff --git a_test.go a_test.go\n--- a_test.go\n+++ a_test.go\n@@ -5 +5 @@ func\n-x\n+y\n@@ -30,2 +29,0 @@\n-a\n-b\n")
	for first, want := range map[int]bool{1: true, 6: false, 25: true, 30: false} {
		if got := changed.touch(goTest{file: "a_test.go", firstLine: first, lastLine: first + 8}); got != want {
			t.Errorf("the test from line %d on is touched: %v, want %v", first, got, want)
		}
	}
}

func TestJudge_FindsEachKindOfFailure(t *testing.T) {
	var events strings.Builder
	var covers []goTest
	report := func(test string, actions ...string) {
		covers = append(covers, goTest{dir: "a", name: test})
		for _, action := range actions {
			name, text, _ := strings.Cut(action, ":")
			require.NoError(t, json.NewEncoder(&events).Encode(event{Action: name, Package: modulePrefix + "a", Test: test, Output: text}))
		}
	}
	report("TestPasses", "run", "pass")
	report("TestFailsOnce", "run", "output:wrong\n", "fail", "run", "pass")
	report("TestHangs", "run")
	report("TestNeedsRoot", "run", "output:needs root\n", "skip")
	report("TestInTheWrongTier", "run", "output:run `make chaos`\n", "skip")
	g := &group{name: "g"}
	var r result
	r.judge(&job{group: g, entries: []entry{{group: g, dir: "a", covers: covers}}}, readEvents(strings.NewReader(events.String()), io.Discard))
	got := fmt.Sprint(r.passed, r.skipped, r.failures)
	want := "1 [./a TestNeedsRoot] [{./a TestFailsOnce [wrong\n]} {./a TestHangs []} {./a TestInTheWrongTier skips itself in its own tier [run `make chaos`\n]}]"
	if got != want {
		t.Errorf("the result is %q, want %q", got, want)
	}
}

func TestSchedule_KeepsToNeedsLocksAndLanes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var mu sync.Mutex
		started := map[string]int{}
		begin := time.Now()
		tasks := []*task{
			{title: "good", setUp: "good"},
			{title: "bad", setUp: "bad"},
			{title: "needs bad", needs: list("bad")},
			{title: "locks first", needs: list("good"), lock: "port"},
			{title: "locks second", lock: "port", needs: list("good")},
			{title: "free"},
			{title: "background", background: true},
		}
		for _, each := range tasks {
			each.seconds = 1
			each.run = func(context.Context) result {
				mu.Lock()
				started[each.title] = int(time.Since(begin).Seconds())
				mu.Unlock()
				time.Sleep(time.Second)
				if each.title == "bad" {
					return result{failures: []failure{{name: "bad"}}}
				}
				return result{passed: 1}
			}
		}
		var out strings.Builder
		p := newProgress(&out, tasks)
		schedule(t.Context(), tasks, newLanes(2), p)
		if got, want := fmt.Sprint(started), "map[background:0 bad:0 free:1 good:0 locks first:1 locks second:2]"; got != want {
			t.Errorf("the tasks started at %s, want %s", got, want)
		}
		if p.summarize() || !strings.HasSuffix(out.String(), "interrupted\n5 passed, 1 failed, 0 skipped\n") {
			t.Errorf("the summary should fail, and count the job that did not run:\n%s", &out)
		}
	})
}

func TestSummary_SaysWhyATestHasFailed(t *testing.T) {
	output := slices.Concat(list("got 1, want 2\n"), slices.Repeat(list("a line of a node\n"), 100), list("a line without its end"))
	var out strings.Builder
	p := newProgress(&out, nil)
	p.results = []result{{log: "a.log", failures: []failure{{"TestSum", output}}}}
	p.summarize()
	for _, want := range list("FAIL TestSum (a.log)\ngot 1, want 2\n", "[86 more lines]\n", "without its end\n0 passed, 1 failed, 0 skipped\n") {
		if !strings.Contains(out.String(), want) {
			t.Errorf("the summary lacks %q:\n%s", want, &out)
		}
	}
}

func TestMemory_ForgetsAPassWhenAnInputChanges(t *testing.T) {
	t.Chdir(t.TempDir())
	t.Setenv("XDG_CACHE_HOME", t.TempDir())
	stampAfter := func(file, text string) string {
		require.NoError(t, os.WriteFile(file, []byte(text), 0o644))
		m, err := openMemory(list("input", "other"))
		require.NoError(t, err)
		return m.stamp(list("check"), list("input"))
	}
	require.NoError(t, os.WriteFile("other", nil, 0o644))
	first := stampAfter("input", "1")
	if stampAfter("other", "2") != first {
		t.Error("a file that is no input has changed the stamp")
	}
	if stampAfter("input", "2") == first {
		t.Error("a changed input has kept the stamp")
	}
}

func TestRunner_AFailedCommandFailsWithItsOutput(t *testing.T) {
	r := &runner{logs: t.TempDir()}
	g := &group{name: "g", command: "echo the cause; false; echo not reached"}
	res := r.runJob(t.Context(), &job{group: g, entries: []entry{{group: g}}})
	if res.passed != 0 || len(res.failures) != 1 || !slices.Contains(res.failures[0].output, "the cause\n") {
		t.Errorf("want one failure with the command's output, got %+v", res)
	}
}

func TestSeconds_IncludeParallelSubtests(t *testing.T) {
	all := outcomes{{"a", "TestA"}: {}, {"a", "TestA/x"}: {seconds: 3}, {"a", "TestA/x/y"}: {seconds: 2}, {"a", "TestA/z"}: {seconds: 4}}
	if got := all.seconds(testID{"a", "TestA"}); got != 7 {
		t.Errorf("the test took %v s, want 7", got)
	}
}
