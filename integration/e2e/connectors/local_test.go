//go:build full

package connectors

import (
	"context"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/internal/await"
	"github.com/holdfast-io/holdfast/internal/child"
	"github.com/holdfast-io/holdfast/internal/require"
)

// The Python client's first job is killed together with its node. The same command finishes it, and a third run writes nothing more.
func TestRunLocal_ContinuesAfterAKill(t *testing.T) {
	continuesAfterAKill(t, python(t, filepath.Join(harness.ModuleRoot(t), "clients", "python", "examples", "first_job", "job.py")))
}

func TestRunLocal_Java(t *testing.T) { continuesAfterAKill(t, java(t, "FirstJob")) }

func continuesAfterAKill(t *testing.T, job harness.Command) {
	dir, holdfast := t.TempDir(), harness.Binary(t, "holdfast")
	orders := "customer,amount,at\n" + strings.Repeat("ada,0.01,2026-03-02T09:15:00Z\ngrace,0.02,2026-03-03T10:02:00Z\n", 200_000)
	require.NoError(t, os.WriteFile(filepath.Join(dir, "orders.csv"), []byte(orders), 0o644))
	args := append([]string{"run", "--local", "--", job.Path}, job.Args...)
	env := append(job.Env, "HOLDFASTD="+harness.Binary(t, "holdfastd"), "HOME="+t.TempDir(), "HOLDFAST_EXECUTION_CHECKPOINTING_INTERVAL=100 ms")
	glob := func(pattern string) []string { names, _ := filepath.Glob(filepath.Join(dir, pattern)); return names }

	first, err := child.Start(child.Command{Path: holdfast, Args: args, Env: env, Dir: dir, Stdout: os.Stdout, Stderr: os.Stderr})
	require.NoError(t, err)
	defer first.Kill()
	await.Until(t, harness.Patience(), "a checkpoint", func() bool { return len(glob(".holdfast/local/checkpoints/*/chk-*")) > 0 })
	first.Kill()

	ctx, cancel := context.WithTimeout(t.Context(), 3*harness.Patience())
	defer cancel()
	for range 2 {
		again := exec.CommandContext(ctx, holdfast, args...)
		again.Dir, again.Env, again.Stdout, again.Stderr = dir, append(os.Environ(), env...), t.Output(), t.Output()
		require.NoError(t, again.Run())
		var got []string
		for _, name := range glob("totals/*.csv") {
			content, err := os.ReadFile(name)
			require.NoError(t, err)
			got = append(got, strings.Fields(string(content))[1:]...)
		}
		if want := []string{"2026-03-02,ada,2000.00", "2026-03-03,grace,4000.00"}; !slices.Equal(slices.Sorted(slices.Values(got)), want) {
			t.Fatalf("the totals are %q, want %q", got, want)
		}
	}
}

func TestRunLocal_StartsItsNodeAgain(t *testing.T) {
	dir, job := t.TempDir(), python(t, filepath.Join(harness.ModuleRoot(t), "clients", "python", "examples", "first_job", "job.py"))
	orders := "customer,amount,at\n" + strings.Repeat("ada,0.01,2026-03-02T09:15:00Z\n", 400_000)
	require.NoError(t, os.WriteFile(filepath.Join(dir, "orders.csv"), []byte(orders), 0o644))
	glob := func(pattern string) []string { names, _ := filepath.Glob(filepath.Join(dir, pattern)); return names }
	ctx, cancel := context.WithTimeout(t.Context(), 3*harness.Patience())
	defer cancel()
	var output strings.Builder
	run := exec.CommandContext(ctx, harness.Binary(t, "holdfast"), append([]string{"run", "--local", "--", job.Path}, job.Args...)...)
	run.Dir, run.Stdout, run.Stderr = dir, &output, &output
	run.Env = slices.Concat(os.Environ(), job.Env, []string{"HOLDFASTD=" + harness.Binary(t, "holdfastd"), "HOME=" + t.TempDir(), "HOLDFAST_EXECUTION_CHECKPOINTING_INTERVAL=100 ms"})
	require.NoError(t, run.Start())
	await.Until(t, harness.Patience(), "a checkpoint", func() bool { return len(glob(".holdfast/local/checkpoints/*/chk-*")) > 0 })

	var local struct{ Nodes []struct{ Pid int } }
	text, err := os.ReadFile(filepath.Join(dir, ".holdfast", "local", "cluster.json"))
	require.NoError(t, err)
	require.NoError(t, json.Unmarshal(text, &local))
	if local.Nodes[0].Pid <= 0 {
		t.Fatalf("the node has no pid in %s", text)
	}
	require.NoError(t, syscall.Kill(local.Nodes[0].Pid, syscall.SIGKILL))

	if err := run.Wait(); err != nil || !strings.Contains(output.String(), "the private node has died, and starts again") {
		t.Fatalf("the run ended with %v:\n%s", err, &output)
	}
	totals := glob("totals/*.csv")
	if len(totals) != 1 {
		t.Fatalf("got the files %q, want one", totals)
	}
	if got, _ := os.ReadFile(totals[0]); string(got) != "day,customer,total\n2026-03-02,ada,4000.00\n" {
		t.Errorf("the totals are %q", got)
	}
}

// A bug ends the command. Once it is fixed, the job continues, and a fresh start warns that it repeats the output.
func TestRunLocal_ABugAndAFreshStart(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(dir, "in.csv"), []byte("n\n1\n0\n"), 0o644))
	run := func(result string, flags ...string) (output string, code int) {
		program := "import holdfast as hf\ndef share(row):\n    return {'share': " + result + "}\nenv = hf.StreamExecutionEnvironment()\n" +
			"env.from_source(hf.FileSource('in.csv', hf.Csv())).map(share).sink_to(hf.FileSink('out', hf.Csv()))\nenv.execute('shares')\n"
		return runPythonLocally(t, dir, program, flags...)
	}
	out, code := run("1 / int(row['n'])")
	if last := out[max(strings.LastIndex(out, "Traceback"), 0):]; code != 1 || !strings.Contains(last, `job.py", line 3, in share`) || strings.Contains(last, "/holdfast/engine/chain/task.py") {
		t.Errorf("want the exit code 1 after the program's own frames, got %d:\n%s", code, out)
	}
	if strings.Count(out, "Traceback") != 1 || strings.Count(out, "in.csv line 3") != 1 {
		t.Errorf("want the failure and its stack once, got:\n%s", out)
	}
	if out, code := run("1 / int(row['n'])"); code != 1 || !strings.Contains(out, "failed twice") {
		t.Errorf("want the same program to fail again, got %d:\n%s", code, out)
	}
	const warning = "adds to the output that is already in"
	if out, code := run("row['n']"); code != 0 || strings.Contains(out, warning) {
		t.Errorf("want the fixed program to finish without a warning, got %d:\n%s", code, out)
	}
	if out, code := run("row['n']", "--fresh"); code == 0 || !strings.Contains(out, "has earlier output") {
		t.Errorf("want a fresh start to be refused, got %d:\n%s", code, out)
	}
	if out, code := run("row['n']", "--fresh", "--keep-output"); code != 0 || !strings.Contains(out, warning) {
		t.Errorf("want a fresh start that keeps the output to warn, got %d:\n%s", code, out)
	}
}

// copyProgram defines copy(name, out, pause), which copies in.csv in a job of its own, and sleeps for each row.
const copyProgram = `import time
import holdfast as hf

def copy(name, out, pause=0.5):
    env = hf.StreamExecutionEnvironment()
    rows = env.from_source(hf.FileSource("in.csv", hf.Csv()), uid="in").map(lambda row: time.sleep(pause) or row)
    rows.sink_to(hf.FileSink(out, hf.Csv()), uid=out)
    env.execute(name)

`

// The end of its first job is not the end of a program.
func TestRunLocal_WhatFollowsAFinishedJob(t *testing.T) {
	for name, c := range map[string]struct {
		program string
		flags   []string
		code    int
		says    string
		copies  int
	}{
		"a job that outlasts the timeout": {`copy("b", "second", 3)`, []string{"--exit-timeout", "3s"}, 0, "written since the job began: 2 to second", 2},
		"a job of the same name":          {`copy("a", "second")`, nil, 5, "give each its own name", 1},
		"an exception":                    {`1 / 0`, nil, 1, "exit code 1 after its job had finished", 1},
		"other work":                      {`time.sleep(600)`, []string{"--exit-timeout", "1s"}, 0, "raise --exit-timeout", 1},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			require.NoError(t, os.WriteFile(filepath.Join(dir, "in.csv"), []byte("n\n1\n2\n"), 0o644))
			out, code := runPythonLocally(t, dir, copyProgram+`copy("a", "first")`+"\n"+c.program, c.flags...)
			files, err := filepath.Glob(filepath.Join(dir, "*", "*.csv"))
			require.NoError(t, err)
			if code != c.code || !strings.Contains(out, c.says) || len(files) < c.copies {
				t.Errorf("want the exit code %d, %d copies and %q; got %d, %q and:\n%s", c.code, c.copies, c.says, code, files, out)
			}
		})
	}
}

// The last lines of a run count its records, and repeat the warnings about its results.
func TestRunLocal_EndsWithASummary(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(dir, "in.csv"), []byte("day,cents\n2026-01-01,1\n2026-01-01,2\n"), 0o644))
	out, code := runPythonLocally(t, dir, `from dataclasses import dataclass
from datetime import timedelta
import holdfast as hf

@dataclass
class Sale:
    day: str
    amount: int | None

@hf.windowed(hf.TumblingEventTimeWindows.of(timedelta(days=1)), count=hf.Count())
def daily(key, window, count):
    return {"count": count}

env = hf.StreamExecutionEnvironment()
sales = env.from_source(hf.FileSource("in.csv", hf.Csv(time_zone="UTC"), event_time="day"), Sale, uid="sales")
sales.key_by(lambda sale: 1).process(daily, uid="daily").sink_to(hf.FileSink("out", hf.Csv()), uid="counts")
env.execute("daily")
`)
	_, summary, _ := strings.Cut(out, "the job daily is FINISHED")
	for _, want := range []string{"2 from sales", "1 to counts", `no column "amount"`} {
		if code != 0 || !strings.Contains(summary, want) {
			t.Fatalf("want the exit code 0 and %q at the end, got %d:\n%s", want, code, out)
		}
	}
}

// runPythonLocally runs the text of a program in dir.
func runPythonLocally(t *testing.T, dir, program string, flags ...string) (output string, code int) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 3*harness.Patience())
	defer cancel()
	require.NoError(t, os.WriteFile(filepath.Join(dir, "job.py"), []byte(program), 0o644))
	job := python(t, "job.py")
	args := slices.Concat([]string{"run", "--local"}, flags, []string{"--", job.Path}, job.Args)
	cmd := exec.CommandContext(ctx, harness.Binary(t, "holdfast"), args...)
	cmd.Dir = dir
	cmd.Env = slices.Concat(os.Environ(), job.Env, []string{"HOLDFASTD=" + harness.Binary(t, "holdfastd"), "HOME=" + t.TempDir()})
	out, _ := cmd.CombinedOutput() // the code tells
	return string(out), cmd.ProcessState.ExitCode()
}
