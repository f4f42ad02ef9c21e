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

func TestEntries_ATestWithoutAGroupIsAnError(t *testing.T) {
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
	if want := list("first a TestTwo", "rest a TestOne", "again b FuzzOther"); !slices.Equal(keys(entries), want) {
		t.Errorf("the entries are %q, want %q", keys(entries), want)
	}
	for _, want := range list("TestTagged belongs to no group", "FuzzOther belongs to no group", "the group stale finds no test") {
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("the error lacks %q: %v", want, err)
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
	report("TestSkips", "run", "output:only for other versions\n", "skip")
	g := &group{name: "g"}
	var r result
	r.judge(&job{group: g, entries: []entry{{group: g, dir: "a", covers: covers}}}, readEvents(strings.NewReader(events.String()), io.Discard))
	got := fmt.Sprint(r.passed, r.skipped, r.failures)
	want := "1 [./a TestSkips] [{./a TestFailsOnce [wrong\n]} {./a TestHangs []}]"
	if got != want {
		t.Errorf("the result is %q, want %q", got, want)
	}
}

func TestSchedule_KeepsToNeedsLocksAndLanes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var mu sync.Mutex
		started := map[string]int{}
		begin := time.Now()
		titles := list("good", "bad", "needs bad", "locks first", "locks second", "free", "background")
		tasks := []*task{
			{setUp: "good"}, {setUp: "bad"}, {needs: list("bad")}, {needs: list("good"), lock: "port"}, {needs: list("good"), lock: "port"}, {}, {background: true},
		}
		for i, each := range tasks {
			each.run = func(context.Context) result {
				mu.Lock()
				started[titles[i]] = int(time.Since(begin).Seconds())
				mu.Unlock()
				time.Sleep(time.Second)
				if titles[i] == "bad" {
					return result{failures: []failure{{name: "bad"}}}
				}
				return result{passed: 1}
			}
		}
		var out strings.Builder
		p := newReport(&out)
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
	p := newReport(&out)
	p.results = []result{{log: "a.log", failures: []failure{{"TestSum", output}}}}
	p.summarize()
	for _, want := range list("FAIL TestSum (a.log)\ngot 1, want 2\n", "[86 more lines]\n", "without its end\n0 passed, 1 failed, 0 skipped\n") {
		if !strings.Contains(out.String(), want) {
			t.Errorf("the summary lacks %q:\n%s", want, &out)
		}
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

func TestLists_Lines(t *testing.T) {
	all := slices.Concat(
		split(&group{name: "unit", whole: true}, []goTest{{dir: "a", name: "TestOne"}, {dir: "a", name: "TestTwo"}}),
		split(&group{name: "race", whole: true, variant: true}, []goTest{{dir: "a", name: "TestOne"}}),
		split(&group{name: "kit", subtests: list("go", "java")}, []goTest{{dir: "a/b", name: "TestKit"}}),
	)
	for line, want := range map[string]string{
		"# a comment":            "",
		"./a":                    "unit a",
		"race # again":           "race a",
		"./a/... Test[OK]*":      "unit a TestOne, kit a/b TestKit/go, kit a/b TestKit/java",
		"./a/b TestKit/go":       "kit a/b TestKit/go",
		"./a TestTwo/x -n=1 A=2": "unit a TestTwo/x -n=1 A=2",
		"./a TestOne TestGone":   "./a has no test TestGone",
		"./a/b TestKit/cobol":    "./a/b has no test TestKit/cobol",
		"./c":                    "./c is neither a package with tests nor a group",
	} {
		entries, err := entriesOfLine(all, line)
		got := strings.Join(keys(entries), ", ")
		if err != nil {
			got = err.Error()
		}
		if got != want {
			t.Errorf("%q gives %q, want %q", line, got, want)
		}
	}
}

func TestLists_SettingsReachOnlyTheirOwnLine(t *testing.T) {
	g := &group{name: "g", flags: list("-n=9")}
	entries, err := entriesOfLine(split(g, []goTest{{dir: "a", name: "TestOne"}}), "./a TestOne/x/y -n=1 A=2")
	require.NoError(t, err)
	j := jobsOf(entries)[0]
	if args := strings.Join(j.args(testFlags{}), " "); !strings.HasSuffix(args, "-run=^(TestOne)$/^x$/^y$ -n=9 -n=1") {
		t.Errorf("the command is %s", args)
	}
	if !slices.Equal(j.group.env, list("A=2")) || len(g.env) != 0 || len(g.flags) != 1 {
		t.Errorf("the line has the group %+v, and the table %+v", j.group, g)
	}
}

func TestJudge_AListedSubtestMustExist(t *testing.T) {
	g := &group{name: "g"}
	var r result
	r.judge(&job{group: g, entries: []entry{{group: g, dir: "a", test: "TestA", subtest: "gone"}}}, outcomes{{"a", "TestA"}: {action: "pass"}})
	if got, want := fmt.Sprint(r.failures), "[{./a TestA/gone does not exist []}]"; got != want {
		t.Errorf("the failures are %s, want %s", got, want)
	}
}
