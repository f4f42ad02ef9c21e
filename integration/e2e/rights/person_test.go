//go:build full

package rights

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/internal/require"
)

func TestMain(m *testing.M) { os.Exit(harness.Run(m)) }

// person has a home directory, in which commands run, and nothing else.
type person struct {
	t    *testing.T
	home string
	env  []string
}

func newPerson(t *testing.T) person {
	home := t.TempDir()
	return person{t, home, []string{"HOME=" + home, "XDG_CONFIG_HOME=" + home, "HOLDFASTD=" + harness.Binary(t, "holdfastd")}}
}

func (p person) with(env ...string) person {
	p.env = append(p.env[:len(p.env):len(p.env)], env...)
	return p
}

func (p person) file(name ...string) string {
	return filepath.Join(append([]string{p.home}, name...)...)
}

func (p person) run(line string) (stdout, stderr string, code int) {
	p.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), 2*harness.Patience())
	defer cancel()
	cmd := exec.CommandContext(ctx, harness.Binary(p.t, "holdfast"), strings.Fields(line)...)
	var out, errs strings.Builder
	cmd.Dir, cmd.Env, cmd.Stdout, cmd.Stderr = p.home, append(os.Environ(), p.env...), &out, &errs
	if err := cmd.Run(); err != nil && !errors.As(err, new(*exec.ExitError)) {
		p.t.Fatal(err)
	}
	return out.String(), errs.String(), cmd.ProcessState.ExitCode()
}

// says runs a command that must end with a code and print a text.
func (p person) says(line string, code int, text string) (stdout string) {
	p.t.Helper()
	stdout, stderr, got := p.run(line)
	if got != code || !strings.Contains(stdout+stderr, text) {
		p.t.Fatalf("holdfast %s: exit code %d, want %d and %q:\n%s%s", line, got, code, text, stdout, stderr)
	}
	return stdout
}

func (p person) must(line string) string {
	p.t.Helper()
	return p.says(line, 0, "")
}

func (p person) json(line string, to any) {
	p.t.Helper()
	require.NoError(p.t, json.Unmarshal([]byte(p.must(line+" -o json")), to))
}

// stopsLater ends the local cluster in a directory with the test.
func (p person) stopsLater(dir string) {
	harness.Guard(p.t, p.file(dir, "cluster.json"), p.file(dir))
	p.t.Cleanup(func() { p.run("cluster stop --hard --dir " + dir) })
}

func (p person) write(name, content string) {
	require.NoError(p.t, os.WriteFile(p.file(name), []byte(content), 0o600))
}

// process is a program whose output is kept.
type process struct {
	*harness.Process
	t   *testing.T
	log string
}

func (p person) start(command ...string) process {
	log, err := os.CreateTemp(p.home, "log")
	require.NoError(p.t, err)
	defer log.Close()
	started, err := harness.Spawn(harness.Command{Path: command[0], Args: command[1:], Env: p.env, Dir: p.home, Stdout: log, Stderr: log})
	require.NoError(p.t, err)
	p.t.Cleanup(started.Kill)
	return process{started, p.t, log.Name()}
}

// output has that of the processes which it has started, too, if it is `holdfast run`.
func (p process) output() string {
	own, _ := os.ReadFile(p.log)
	all := string(own)
	for _, m := range outputFile.FindAllStringSubmatch(all, -1) {
		more, _ := os.ReadFile(m[1])
		all += string(more)
	}
	return all
}

var outputFile = regexp.MustCompile(`; output (\S+)`)

func (p process) prints(text string) {
	p.t.Helper()
	harness.Until(p.t, "the output "+text, func() error {
		if log := p.output(); !strings.Contains(log, text) {
			return fmt.Errorf("there is: %s", log)
		}
		return nil
	})
}

func (p process) ends(code int, text string) {
	p.t.Helper()
	p.prints(text)
	harness.Until(p.t, "the end of the program", func() error {
		select {
		case <-p.Done():
			return nil
		default:
			return errors.New("it runs")
		}
	})
	if p.ExitCode() != code {
		p.t.Errorf("exit code %d after %q, want %d", p.ExitCode(), text, code)
	}
}

const topic = "words"

// broker starts one with the topic. produce adds a word to it.
func broker(t *testing.T) (servers string, produce func(word string)) {
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, topic))
	require.NoError(t, err)
	t.Cleanup(cluster.Close)
	client, err := kgo.NewClient(kgo.SeedBrokers(cluster.ListenAddrs()...), kgo.DefaultProduceTopic(topic))
	require.NoError(t, err)
	t.Cleanup(client.Close)
	return cluster.ListenAddrs()[0], func(word string) {
		require.NoError(t, client.ProduceSync(t.Context(), kgo.StringRecord(word)).FirstErr())
	}
}

// goCounter prints (WORD,COUNT), as does pythonCounter.
func goCounter(t *testing.T, servers string) []string {
	return []string{harness.Binary(t, "holdfast-example-checkpoint"), "-bootstrap-servers", servers, "-topic", topic, "-key-by", "record",
		"-auto-offset-reset", "earliest", "-checkpoint-enable", "-checkpoint-interval", "200"}
}

func pythonCounter(t *testing.T, servers string) []string {
	root := harness.ModuleRoot(t)
	return []string{filepath.Join(root, "build", "venv-python", "bin", "python"), filepath.Join(root, "clients", "python", "examples", "counter.py"), servers, topic}
}
