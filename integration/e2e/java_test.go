//go:build full

package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/internal/require"
)

// javaTopics is how many ClusterJobsTest.java expects.
const javaTopics = 25

// runTool runs a program to its end, with more variables, and returns what it printed.
func runTool(t *testing.T, env []string, program string, args ...string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), program, args...)
	cmd.Dir, cmd.Env = harness.ModuleRoot(t), append(os.Environ(), env...)
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s %s: %v\n%s", program, strings.Join(args, " "), err, out)
	}
	return string(out)
}

func readText(t *testing.T, path ...string) string {
	t.Helper()
	content, err := os.ReadFile(filepath.Join(path...))
	require.NoError(t, err)
	return string(content)
}

func writeText(t *testing.T, path, text string) string {
	t.Helper()
	require.NoError(t, os.WriteFile(path, []byte(text), 0o644))
	return path
}

// TestJava_Features runs the JUnit tests of the Java client that need nodes and Kafka.
func TestJava_Features(t *testing.T) {
	b, l := sharedBroker(t), startLocal(t)
	topics := harness.RandomName("java")
	for i := range javaTopics {
		b.createTopic(fmt.Sprintf("%s-%d", topics, i), 2)
	}
	env := append(l.env(), "HOLDFAST_TEST_CLUSTER="+l.address, "HOLDFAST_TEST_TOPICS="+topics,
		"HOLDFAST_TEST_CHECKPOINTS=file://"+filepath.Join(l.dir, "savepoints", "checkpoints")) // the only directory that a local cluster allows
	out := runTool(t, env, "make", "-C", "clients/java", "test", "TEST_ARGS=-c io.holdfast.ClusterJobsTest")
	passed := regexp.MustCompile(`[1-9]\d* tests successful`).FindString(out)
	if passed == "" {
		t.Fatalf("no test has run:\n%s", out)
	}
	t.Log(passed)
}

// TestJava_WalkThrough takes CheckpointExample through the steps of its comment: produce a b c, kill the process, produce while it
// is down, start another one.
func TestJava_WalkThrough(t *testing.T) {
	runTool(t, nil, "make", "-C", "clients/java", "build")
	t.Run("checkpoints enabled", func(t *testing.T) {
		e := newJavaExample(t, true)
		first := e.start()
		n := e.probe(first)
		e.b.produce(e.topic, "a", "b", "c")
		e.prints(first, fmt.Sprintf("(a,%d) (b,%d) (c,%d)", n+1, n+2, n+3))
		e.l.waitPosition(e.job, e.b.ends(e.topic, 1)[0])
		first.Kill()
		e.b.produce(e.topic, "d", "e")
		// No data is lost, and the counter is right.
		e.prints(e.start(), fmt.Sprintf("(d,%d) (e,%d)", n+4, n+5))
	})
	t.Run("checkpoints disabled", func(t *testing.T) {
		e := newJavaExample(t, false)
		first := e.start()
		n := e.probe(first)
		e.b.produce(e.topic, "a", "b", "c")
		e.prints(first, fmt.Sprintf("(a,%d) (b,%d) (c,%d)", n+1, n+2, n+3))
		first.Kill()
		e.b.produce(e.topic, "d", "e")
		// What came meanwhile is lost, and the counter is right.
		second := e.start()
		n += 3 + e.probe(second)
		e.b.produce(e.topic, "f")
		e.prints(second, fmt.Sprintf("(f,%d)", n+1))
	})
}

// javaExample is clients/java/examples/CheckpointExample.java, compiled.
type javaExample struct {
	t                     *testing.T
	b                     *broker
	l                     *local
	job, topic, classPath string
	checkpoints           bool
}

func newJavaExample(t *testing.T, checkpoints bool) *javaExample {
	t.Helper()
	e := &javaExample{t: t, b: sharedBroker(t), l: startLocal(t), job: "CheckpointExample", checkpoints: checkpoints}
	e.topic = e.b.topic(1)
	root, dir := harness.ModuleRoot(t), t.TempDir()
	e.classPath = strings.Join([]string{dir, filepath.Join(root, "build/java/classes"), readText(t, root, "build/java/classpath")}, ":")
	runTool(t, nil, "javac", "-J-XX:TieredStopAtLevel=1", "-cp", e.classPath, "-d", dir, filepath.Join(root, "clients/java/examples/CheckpointExample.java"))
	return e
}

func (e *javaExample) start() *harness.Operator {
	e.t.Helper()
	java, err := exec.LookPath("java")
	require.NoError(e.t, err)
	args := []string{"-XX:TieredStopAtLevel=1", "-cp", e.classPath, "-Dbrokers=" + e.b.address, "-Dtopic=" + e.topic, "-Dgroup=" + e.topic, e.job}
	if e.checkpoints {
		args = append(args, "--checkpoints")
	}
	return harness.StartProgram(e.t, java, args, strings.Split(e.l.address, ","), e.l.env()...)
}

var javaLine = regexp.MustCompile(`(?m)^\d{4}-\d\d-\d\dT[\d:.]+: (\(.*,\d+\))\n`)

// javaLines returns what a process has printed, without the times, and without probes, which are counted.
func javaLines(o *harness.Operator) (lines []string, probes int) {
	for _, m := range javaLine.FindAllStringSubmatch(o.Output(), -1) {
		if strings.HasPrefix(m[1], "(probe-") {
			probes++
		} else {
			lines = append(lines, m[1])
		}
	}
	return lines, probes
}

// probe produces records until the process prints one, since it begins at the end of the topic. It returns how many it has counted.
func (e *javaExample) probe(o *harness.Operator) int {
	e.t.Helper()
	sent := 0
	harness.Until(e.t, "the example to read", func() error {
		if _, probes := javaLines(o); probes == 0 {
			sent++
			e.b.produce(e.topic, fmt.Sprintf("probe-%d", sent))
		} else if strings.Contains(o.Output(), fmt.Sprintf("(probe-%d,", sent)) {
			return nil
		}
		return fmt.Errorf("after %d probes it has printed %q", sent, o.Output())
	})
	_, probes := javaLines(o)
	return probes
}

func (e *javaExample) prints(o *harness.Operator, want string) {
	e.t.Helper()
	harness.Until(e.t, "the example to print "+want, func() error {
		if got, _ := javaLines(o); strings.Join(got, " ") != want {
			return fmt.Errorf("it has printed %v", got)
		}
		return nil
	})
	e.t.Log(want)
}

// TestJava_QuickStart follows the page in an empty project: with the client from a clone, and then from the jar that this has made.
// The blocks of the page are marked for the reader only to keep Maven out of TestPages_CommandsWork.
func TestJava_QuickStart(t *testing.T) {
	const page, jar = "docs/guides/quickstart-java.md", "holdfast-0.6.0.jar"
	kafka, root, kept := harness.RequireEnv(t, harness.EnvBin, harness.EnvKafka)[1], harness.ModuleRoot(t), t.TempDir()
	text := strings.ReplaceAll(readText(t, root, page), "```bash reader", "```bash")
	follow := func(t *testing.T, without string, prepare func(folder string)) (folder string) {
		r := newReader(t, kafka)
		r.env = append(r.env, mavenOptions(t))
		require.NoError(t, os.Remove(filepath.Join(r.folder, "holdfast")))
		prepare(r.folder)
		blocks := readPage(t, writeText(t, filepath.Join(r.top, "page.md"), text))
		r.follow(slices.DeleteFunc(blocks, func(b *block) bool { return strings.Contains(b.text, without) }))
		return r.folder
	}
	ok := t.Run("from a clone", func(t *testing.T) {
		folder := follow(t, "install-file", func(folder string) {
			runTool(t, nil, "git", "clone", "-q", "--depth=1", "file://"+root, filepath.Join(folder, "holdfast"))
		})
		writeText(t, filepath.Join(kept, jar), readText(t, folder, "holdfast/clients/java/target", jar))
	})
	_ = ok && t.Run("from a file", func(t *testing.T) {
		follow(t, "holdfast/clients/java", func(folder string) { writeText(t, filepath.Join(folder, jar), readText(t, kept, jar)) })
	})
}

// mavenOptions returns the variable that gives Maven a local repository with the user's downloads, but without io.holdfast.
func mavenOptions(t *testing.T) string {
	t.Helper()
	home, err := os.UserHomeDir()
	require.NoError(t, err)
	shared, own := filepath.Join(home, ".m2", "repository"), t.TempDir()
	for _, dir := range []string{"com", "org", "io/grpc"} {
		for _, parent := range []string{filepath.Join(shared, dir), filepath.Dir(filepath.Join(own, dir))} {
			require.NoError(t, os.MkdirAll(parent, 0o755))
		}
		require.NoError(t, os.Symlink(filepath.Join(shared, dir), filepath.Join(own, dir)))
	}
	return "MAVEN_OPTS=" + os.Getenv("MAVEN_OPTS") + " -XX:TieredStopAtLevel=1 -Dmaven.repo.local=" + own
}
