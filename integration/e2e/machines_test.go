//go:build full

package e2e

import (
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/integration/kafka"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/testport"
)

// site has the machines of docs/guides/deployment.md as directories and loopback addresses, and a job whose output is counted.
type site struct {
	*reader
	kafka *kafka.Cluster
	// The ports of all machines.
	port, peerPort string
	nodes          map[string]*harness.Process
	program        *harness.Process
	input          string
	output         *kafka.Reader
	// `sent` counts the input records, and `got` counts how often each has come out.
	sent int
	got  map[int]int
}

var firstNodes = []string{"n1", "n2", "n3"}

const (
	siteJob     = "counts"
	siteKeys    = 10
	siteProgram = `import os
import holdfast as hf

@hf.stateful(seen=hf.ValueStateDescriptor("seen", int), padding=hf.ValueStateDescriptor("padding", str))
def count(event, seen, padding):
    seen.update((seen.value() or 0) + 1)
    padding.update(os.urandom(8192).hex())  # so that checkpoints need files
    yield {"id": event["id"], "n": seen.value()}

brokers = {"bootstrap.servers": os.environ["BROKERS"]}
env = hf.StreamExecutionEnvironment().enable_exactly_once()
events = env.from_source(hf.KafkaSource(os.environ["INPUT"], brokers), hf.JsonDeserializationSchema(), uid="in")
counted = events.key_by(lambda event: event["key"]).flat_map(count, uid="count")
counted.sink_to(hf.KafkaSink(os.environ["OUTPUT"], brokers), hf.JsonSerializationSchema(), uid="out")
env.execute("counts")
`
)

// newSite deploys three nodes, and runs the job until it has output. `prepare` may change the machines before their first start.
func newSite(t *testing.T, prepare func(*site)) *site {
	t.Helper()
	env := harness.RequireEnv(t, harness.EnvBin, harness.EnvKafka)
	s := &site{reader: newReader(t, env[1]), kafka: kafka.Shared(t), nodes: map[string]*harness.Process{}, got: map[int]int{}}
	free := testport.Free(t, 2)
	_, s.port, _ = net.SplitHostPort(free[0])
	_, s.peerPort, _ = net.SplitHostPort(free[1])
	s.input = s.kafka.Topic("in", 2)
	output := s.kafka.Topic("out", 2)
	s.output = s.kafka.Read(output, 2, true)
	s.env = append(s.env, "BROKERS="+env[1], "INPUT="+s.input, "OUTPUT="+output)
	s.write(&block{mark: "counts.py", text: siteProgram})
	for _, dir := range []string{"bucket/checkpoints", "bucket/holdfast/backups", "backup"} {
		require.NoError(t, os.MkdirAll(filepath.Join(s.top, dir), 0o755))
	}
	t.Cleanup(s.showLogs)
	s.deploy(prepare)
	s.runProgram("holdfast run -- PROGRAM")
	s.flows()
	return s
}

func (s *site) deploy(prepare func(*site)) {
	book := s.open("guides/deployment.md", "Three machines with systemd")
	s.must("", book.take("holdfast init")+" --port "+s.port+" --peer-port "+s.peerPort)
	scp, check := book.take("scp"), book.take("holdfast config check")
	book.take("chown") // all machines have the test's user
	book.take("systemctl enable")
	for _, n := range firstNodes {
		require.NoError(s.t, os.MkdirAll(s.path(n, "etc"), 0o755))
		s.must(n, strings.ReplaceAll(scp, "n1", n))
		s.configure(n, "/etc/holdfast", s.path(n, "etc"), "/var/lib/holdfast", s.path(n, "data"))
	}
	if prepare != nil {
		prepare(s)
	}
	for _, n := range firstNodes {
		s.must(n, check)
		s.start(n)
	}
	book.run("", "holdfast context use")
	s.awaitHealthy()
	book.run("", "holdfast cluster status")
}

func (s *site) path(machine string, names ...string) string {
	return filepath.Join(s.top, machine, filepath.Join(names...))
}

func hostOf(machine string) string { return "127.0.0.1" + machine[1:] }

// configure replaces pairs of texts in a machine's configuration.
func (s *site) configure(machine string, pairs ...string) {
	path := s.path(machine, "etc", "holdfast.yaml")
	content, err := os.ReadFile(path)
	require.NoError(s.t, err)
	require.NoError(s.t, os.WriteFile(path, []byte(strings.NewReplacer(pairs...).Replace(string(content))), 0o644))
}

// join makes a machine's node join a cluster, instead of forming one.
func (s *site) join(machine string) {
	s.configure(machine, "\ninitial-cluster:", "\njoin: true\n# initial-cluster:")
}

var remote = regexp.MustCompile(`root@\S+:/`)

// `here` adapts a text of the manual to this test's cluster, with the paths of the given machine.
func (s *site) here(machine, text string) string {
	pairs := []string{
		"/etc/holdfast", s.path(machine, "etc"), "/var/lib/holdfast", s.path(machine, "data"), "s3://my-bucket", "file://" + s.top + "/bucket",
		" /backup/", " " + s.top + "/backup/", ":7070", ":" + s.port, ":7080", ":" + s.peerPort, "scp ", "cp ", "JOB", siteJob, "PROGRAM", "python counts.py",
	}
	for _, n := range []string{"n1", "n2", "n3", "n4", "n5"} {
		pairs = append(pairs, n+".example.com", hostOf(n))
	}
	return strings.NewReplacer(pairs...).Replace(remote.ReplaceAllString(text, "/"))
}

// try runs a command, and returns its output and its exit code.
func (s *site) try(machine, command string) (string, int) {
	s.t.Helper()
	cmd := exec.Command("bash", "-euc", s.here(machine, command))
	cmd.Dir, cmd.Env = s.folder, append(os.Environ(), s.env...)
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState == nil {
		s.t.Fatal(err)
	}
	return string(out), cmd.ProcessState.ExitCode()
}

func (s *site) must(machine, command string) string {
	s.t.Helper()
	out, code := s.try(machine, command)
	if code != 0 {
		s.t.Fatalf("%s: exit code %d\n%s", command, code, out)
	}
	return out
}

// await repeats a command until it ends with the given code, and prints all of the texts.
func (s *site) await(command string, code int, texts ...string) {
	s.t.Helper()
	harness.Until(s.t, fmt.Sprintf("%s to exit with %d and print %q", command, code, texts), func() error {
		out, got := s.try("", command)
		if got != code || slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(out, text) }) {
			return fmt.Errorf("exit code %d\n%s", got, out)
		}
		return nil
	})
}

func (s *site) awaitHealthy() {
	s.t.Helper()
	s.await("holdfast cluster status --check", 0)
}

// spawn starts a command that keeps running. Its output is appended to the log of the given name.
func (s *site) spawn(name, machine, command string) *harness.Process {
	s.t.Helper()
	log, err := os.OpenFile(filepath.Join(s.top, name+".log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	require.NoError(s.t, err)
	defer log.Close()
	p, err := harness.Spawn(harness.Command{
		Path: "/bin/bash", Args: []string{"-c", "exec " + s.here(machine, command)}, Env: s.env, Dir: s.folder, Stdout: log, Stderr: log,
	})
	require.NoError(s.t, err)
	s.t.Cleanup(p.Kill)
	return p
}

func (s *site) log(name string) string {
	content, _ := os.ReadFile(filepath.Join(s.top, name+".log"))
	return string(content)
}

func (s *site) showLogs() {
	if !s.t.Failed() {
		return
	}
	for _, name := range []string{"n1", "n2", "n3", "n4", "program"} {
		log := s.log(name)
		s.t.Logf("the end of the log of %s:\n%s", name, log[max(0, len(log)-4000):])
	}
}

// start does what `systemctl start holdfastd` does.
func (s *site) start(machines ...string) {
	for _, n := range machines {
		s.nodes[n] = s.spawn(n, n, "holdfastd --config /etc/holdfast/holdfast.yaml")
	}
}

// kill ends the nodes of the machines at the same moment.
func (s *site) kill(machines ...string) {
	for _, n := range machines {
		_ = s.nodes[n].Signal(syscall.SIGKILL) // it may have ended
	}
	for _, n := range machines {
		s.nodes[n].Kill()
	}
}

func (s *site) stop(machine string) {
	require.NoError(s.t, s.nodes[machine].Signal(syscall.SIGTERM))
	s.awaitExit(machine, s.nodes[machine])
}

func (s *site) awaitExit(name string, p *harness.Process) {
	s.t.Helper()
	harness.Until(s.t, name+" to exit", func() error {
		select {
		case <-p.Done():
			return nil
		default:
			return errors.New("it is running")
		}
	})
}

func (s *site) wipe(machines ...string) {
	for _, n := range machines {
		require.NoError(s.t, os.RemoveAll(s.path(n, "data")))
	}
}

// lead makes a machine's node the leader.
func (s *site) lead(machine string) {
	s.await("holdfast cluster transfer-leadership "+machine, 0)
}

func (s *site) runProgram(command string) {
	s.program = s.spawn("program", "", command)
	p := s.program
	s.t.Cleanup(func() { // `holdfast run` ends its workers
		if p.Signal(syscall.SIGTERM) == nil {
			s.awaitExit("the program", p)
		}
	})
}

// send produces three more records for each key.
func (s *site) send() {
	s.t.Helper()
	var records []*kgo.Record
	for range 3 * siteKeys {
		key := s.sent % siteKeys
		records = append(records, &kgo.Record{Topic: s.input, Partition: int32(key % 2), Value: fmt.Appendf(nil, `{"id": %d, "key": "k%d"}`, s.sent, key)})
		s.sent++
	}
	require.NoError(s.t, s.kafka.Client().ProduceSync(s.t.Context(), records...).FirstErr())
}

// repeats sends more input, and waits until all input has come out with the right count. It returns how many outputs are repetitions.
func (s *site) repeats() (n int) {
	s.t.Helper()
	s.send()
	harness.Until(s.t, "all output", func() error {
		s.output.ToEnd(func(r *kgo.Record) {
			var out struct{ ID, N int }
			require.NoError(s.t, json.Unmarshal(r.Value, &out))
			if want := out.ID/siteKeys + 1; out.N != want {
				s.t.Fatalf("record %d has the count %d, want %d", out.ID, out.N, want)
			}
			s.got[out.ID]++
		})
		if len(s.got) < s.sent {
			return fmt.Errorf("%d of %d records are there", len(s.got), s.sent)
		}
		return nil
	})
	for _, times := range s.got {
		n += times - 1
	}
	return n
}

// flows checks that the job makes progress, and that all its output is there exactly once.
func (s *site) flows() {
	s.t.Helper()
	if n := s.repeats(); n > 0 {
		s.t.Fatalf("%d of %d records were repeated", n, s.sent)
	}
}

// runbook holds the commands of one section of the manual: the lines of its shell blocks, and the commands in its prose.
type runbook struct {
	site     *site
	name     string
	commands []string
	taken    map[string]bool
	// `mentioned` holds the commands in other prose. A test need not run them.
	mentioned []string
	// blocks holds the other code blocks by their language.
	blocks map[string]string
}

var inlineCommand = regexp.MustCompile("`(holdfast [^`]+)`")

// open reads a section. The test fails unless it takes every command of the section's shell blocks and numbered steps.
func (s *site) open(page, title string) *runbook {
	s.t.Helper()
	content, err := os.ReadFile(filepath.Join(harness.ModuleRoot(s.t), "docs", page))
	require.NoError(s.t, err)
	_, section, found := strings.Cut(string(content), "# "+title+"\n")
	if !found {
		s.t.Fatalf("%s has no section %q", page, title)
	}
	section, _, _ = strings.Cut(section, "\n##")
	b := &runbook{site: s, name: page + ", " + title, taken: map[string]bool{}, blocks: map[string]string{}}
	language := ""
	for line := range strings.Lines(strings.ReplaceAll(section, "\\\n", " ")) {
		switch m := fence.FindStringSubmatch(strings.TrimSuffix(line, "\n")); {
		case m != nil:
			language, _, _ = strings.Cut(m[2], " ")
		case language == "bash":
			b.commands = append(b.commands, strings.TrimSpace(comment.ReplaceAllString(line, "")))
		case language != "":
			b.blocks[language] += line
		default:
			b.addInline(line)
		}
	}
	s.t.Cleanup(b.checkTaken)
	return b
}

var numberedStep = regexp.MustCompile(`^\d+\. `)

// addInline adds the commands in a line of prose. Outside a numbered step, a command may be merely mentioned.
func (b *runbook) addInline(line string) {
	for _, m := range inlineCommand.FindAllStringSubmatch(line, -1) {
		if numberedStep.MatchString(line) {
			b.commands = append(b.commands, m[1])
		} else {
			b.mentioned = append(b.mentioned, m[1])
		}
	}
}

func (b *runbook) checkTaken() {
	for _, command := range b.commands {
		if !b.taken[command] && !b.site.t.Failed() {
			b.site.t.Errorf("%s: the test does not run %q", b.name, command)
		}
	}
}

// take returns the first command with the given beginning.
func (b *runbook) take(beginning string) string {
	b.site.t.Helper()
	for _, command := range slices.Concat(b.commands, b.mentioned) {
		if strings.HasPrefix(command, beginning) {
			b.taken[command] = true
			return command
		}
	}
	b.site.t.Fatalf("%s has no command that begins with %q", b.name, beginning)
	return ""
}

// run runs the first command with the given beginning on a machine, or for "" at the administrator's desk.
func (b *runbook) run(machine, beginning string) string {
	b.site.t.Helper()
	return b.site.must(machine, b.take(beginning))
}
