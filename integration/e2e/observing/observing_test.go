//go:build full

package observing

import (
	"encoding/json"
	"fmt"
	"io"
	"log"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/internal/require"
)

// envProgram turns the test binary into the Go program.
const envProgram = "HOLDFAST_TEST_OBSERVED"

func TestMain(m *testing.M) {
	if os.Getenv(envProgram) != "" {
		log.Fatal(program(len(os.Args) > 1))
	}
	os.Exit(harness.Run(m))
}

// languages has the shell commands that build and start the program, from the top of the module.
var languages = map[string]struct{ build, start string }{
	"go":         {"true", `"$` + envProgram + `"`},
	"python":     {"true", "env PYTHONPATH=clients/python build/venv-python/bin/python clients/python/tests/oncluster/observed.py"},
	"typescript": {"make -C clients/typescript build", "node clients/typescript/build/observed.js"},
	"java":       {"make -C clients/java build", `clients/java/scripts/java.sh "" observed.Observed`},
}

// rig runs the program of one language as a job of the same name.
type rig struct {
	*harness.Cluster
	t        *testing.T
	language string
}

func eachLanguage(t *testing.T, c *harness.Cluster, test func(rig)) {
	for language, commands := range languages {
		t.Run(language, func(t *testing.T) {
			build := exec.Command("sh", "-c", commands.build)
			build.Dir = harness.ModuleRoot(t)
			if out, err := build.CombinedOutput(); err != nil {
				t.Fatalf("%v\n%s", err, out)
			}
			t.Parallel()
			test(rig{c.For(t), t, language})
		})
	}
}

func (r rig) start(arguments string, env ...string) *harness.Operator {
	self, err := os.Executable()
	require.NoError(r.t, err)
	env = slices.Concat(env, []string{
		envProgram + "=" + self, "HOLDFAST_JOB_NAME=" + r.language, "HOLDFAST_RELEASE=v7",
		"HOLDFAST_EXECUTION_CHECKPOINTING_INTERVAL=1 s", "HOLDFAST_EXECUTION_RECORD_ERRORS_ACTION=skip",
	})
	script := `cd "$0" && exec ` + languages[r.language].start + " " + arguments
	return harness.StartProgram(r.t, "/bin/sh", []string{"-c", script, harness.ModuleRoot(r.t)}, r.Addresses(), env...)
}

// await waits until a text matches all patterns, and returns it.
func (r rig) await(what string, read func() string, patterns ...string) (text string) {
	r.t.Helper()
	r.Until(what, func() error {
		text = read()
		for _, p := range patterns {
			if !regexp.MustCompile(p).MatchString(text) {
				return fmt.Errorf("found no %s in:\n%.5000s", p, text)
			}
		}
		return nil
	})
	return text
}

// want waits until a command prints all patterns, and returns its output. JOB stands for the job.
func (r rig) want(command string, patterns ...string) string {
	r.t.Helper()
	pace := time.Tick(250 * time.Millisecond)
	return r.await(command, func() string {
		<-pace
		out, said, _ := r.CommandLine().Run(strings.Fields(strings.ReplaceAll(command, "JOB", r.language))...)
		return out + said
	}, patterns...)
}

// scrape returns the job's lines on the Prometheus endpoints of all nodes.
func (r rig) scrape() (lines string) {
	for _, i := range r.RunningNodes() {
		_, body, err := r.HTTP(i, "/metrics")
		require.NoError(r.t, err)
		lines += strings.Join(regexp.MustCompile(`.*function=.*job_name="`+r.language+`".*\n`).FindAllString(body, -1), "")
	}
	return lines
}

func (r rig) get(path string) string {
	var node struct {
		REST string `json:"rest_address"`
	}
	text, err := os.ReadFile(filepath.Join(r.Node(0).DataDir, "daemon.json"))
	require.NoError(r.t, err)
	require.NoError(r.t, json.Unmarshal(text, &node))
	answer, err := http.Get("http://" + node.REST + "/api/v1/jobs/" + r.language + path)
	require.NoError(r.t, err)
	defer answer.Body.Close()
	body, err := io.ReadAll(answer.Body)
	require.NoError(r.t, err)
	return string(body)
}

func nameOf(t *testing.T, p *harness.Operator) string {
	host, err := os.Hostname()
	require.NoError(t, err)
	return regexp.QuoteMeta(fmt.Sprintf("%s:%d", host, p.Pid()))
}

func TestObserving_RunningJob(t *testing.T) {
	if harness.AllTLS() {
		t.Skip("this scenario uses a REST port without TLS")
	}
	c := harness.Processes(t, harness.Options{SessionTimeout: 10 * time.Second, Flags: []string{"--rest-listen", "127.0.0.1:0", "--metrics-listen", "127.0.0.1:0"}})
	eachLanguage(t, c, func(r rig) {
		process := nameOf(r.t, r.start("", "HOLDFAST_PARALLELISM=2", "HOLDFAST_PIPELINE_FORWARD_PROGRAM_LOGS=true"))
		r.want("describe JOB", `slowest:? +risk: subtask`, process+` +v7 +holdfast-`+r.language, `RUNNING .*`+process, "some metrics are not reported")
		metrics := r.want("metrics JOB", `enrich +orders +counter +[1-9]`, `enrich +cache\.eu\.<size>\\x1b +gauge +3 +1.5 to 1.5 in 2 subtasks`,
			`enrich +amount +histogram +6 +min 5, p50 8.75, .* max 500`, "some metrics are not reported")
		if n := strings.Count(metrics, "many."); n != 196 || strings.Contains(metrics, "broken") {
			r.t.Errorf("got %d of the many counters, want 196, and no broken gauge:\n%s", n, metrics)
		}
		r.await("the Prometheus endpoints", r.scrape, `user_counter_total{function="enrich",.*name="orders".*} [1-9]`, `user_gauge{.*group="cache.eu".*} 1.5`,
			`user_histogram_bucket{.*le="10"} 2`, `user_histogram_sum{.*} 515`, `function_busy_ratio{function="risk".*} (0\.|1)`)

		r.want("peek JOB enrich -n 2 --wait 1m", `^(emitted .*event time.*\n  order \d+ enriched\n){2}($|failed|holdfast:)`)
		r.want("peek JOB risk -n 1", `emitted .*\n  order \d+ enriched checked\n`)
		r.want("peek JOB newest -n 2", `^(emitted .*\n  [^[].* \d+ enriched checked.*\n){2}`, `late .*key all\n.*order \d*[49]9 enriched checked.*\n.*offset.*the watermark was`)
		r.want("peek JOB parse --wait 0s", `^failed .*\n.*\n.*offset 13: .*unlucky`)
		r.want("peek JOB riks", `no operator or function "riks"; it has .*risk`)
		r.want("peek JOB risk -n 101", "limit must be at most 100")
		r.await("a peek by REST", func() string { return r.get("/operators/risk/peek?limit=1") }, `"value": ?"order \d+ enriched checked"`)
		r.want("logs JOB --cluster", `WARN +`+process+` .*the cache is cold\\x1b`, `WARN .*skipped`)
	})
}

// A program's handlers may redact its lines, so by default the nodes get only those of Holdfast.
func TestObserving_LinesOfTheProgramStayInIt(t *testing.T) {
	eachLanguage(t, harness.Processes(t, harness.Options{Size: 1, SessionTimeout: 10 * time.Second}), func(r rig) {
		r.start("")
		r.want("metrics JOB", `enrich +orders +counter +[1-9]`) // these come with the program's lines, or later
		if lines := r.want("logs JOB --cluster", `WARN .*skipped`); strings.Contains(lines, "the cache is cold") {
			r.t.Errorf("the nodes have a line of the program:\n%s", lines)
		}
	})
}

func TestObserving_FailuresOfUserCode(t *testing.T) {
	eachLanguage(t, harness.Processes(t, harness.Options{Size: 1, SessionTimeout: 10 * time.Second}), func(r rig) {
		program := r.start("faulty")
		withStack := func(hook string) string {
			return `USER .*\n(  .*\n)*?  .*no database in ` + hook + `.*\n(  .*\n)*?    .*explode`
		}
		if out := r.want("describe JOB --exceptions", withStack("snapshot"), withStack("open")); strings.Contains(out, "INTERNAL") {
			r.t.Errorf("a failure is INTERNAL:\n%s", out)
		}
		program.Kill()
		r.want("describe JOB --exceptions", "process "+nameOf(r.t, program))
		r.want("logs JOB --cluster", `ERROR .*[cC]lose (failed|panicked).*\n(    .*\n)*?    .*explode`, "no database in close")
	})
}

func TestObserving_WithoutLogsAndWithADeadNode(t *testing.T) {
	c := harness.Processes(t, harness.Options{SessionTimeout: 10 * time.Second})
	dead := c.Followers()[0]
	c.Kill(dead)
	eachLanguage(t, c, func(r rig) {
		r.start("", "HOLDFAST_PIPELINE_FORWARD_LOGS=false")
		r.want("metrics JOB", `orders +counter +[1-9]`, "did not answer")
		r.want("peek JOB newest -n 1", `emitted .*\n.*order \d+ enriched checked`, `late .*key all`, "did not answer")
		r.want("logs JOB --cluster -o json", `"lines": \[\]`)
	})
}
