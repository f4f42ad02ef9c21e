//go:build full

package stores

import (
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/compat/internal/check"
	"github.com/holdfast-io/holdfast/internal/await"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// The store has access rules for these users. Jobs are run by "deploy", and the tests' commands by "admin".
var (
	tokens = []string{
		"- {name: admin, token: admin-token-of-the-tests}",
		"- {name: deploy, token: deploy-token-of-the-tests}",
		"- {name: viewer, groups: [shop], token: viewer-token-of-the-tests}",
	}
	withTokens = []string{"HOLDFAST_ACCESS_TOKENS_FILE=" + root + "/files/tokens.yaml", "HOLDFAST_TOKEN=admin-token-of-the-tests"}
	asDeploy   = "HOLDFAST_TOKEN=deploy-token-of-the-tests"
)

// TestPending opens the cluster that each release left behind when it was killed. Its jobs have open windows of every kind,
// joins, timers, and records in flight. Each must give the results that were pending: when a program of this build takes
// the job over, and when one starts from the job's savepoint on another backend at another parallelism.
func TestPending(t *testing.T) {
	for _, store := range storesIn(t, "pending", writePending) {
		t.Run(releaseOf(store), func(t *testing.T) {
			c := open(t, store, withTokens...)
			k := startTopics(t, broker)
			k.write(t, "before", "backlog", "after")
			t.Run("Rules", func(t *testing.T) { c.rules(t) })
			for _, l := range languages {
				t.Run(l.name, func(t *testing.T) {
					t.Parallel()
					command := l.program(t, thisCheckout(t), "pending")
					t.Run("Running", func(t *testing.T) {
						expectPending(t, c.pending(t, command, k, l.name, l.backend, asDeploy))
					})
					t.Run("Savepoint", func(t *testing.T) {
						expectPending(t, c.pending(t, command, k, l.name+"-restored", l.other, append(l.fromSavepoint(t), asDeploy)...))
					})
				})
			}
		})
	}
}

func expectPending(t *testing.T, p *process) {
	t.Helper()
	got := p.finish(t)
	if *check.Update && check.List(t, "pending/after.txt") == nil {
		check.Write(t, "pending/after.txt", got)
	}
	want := check.List(t, "pending/after.txt")
	if differs := difference(want, got); differs != "" {
		t.Errorf("the results differ from those that the release gives:%s", differs)
	}
}

// rules checks that the rules are there and are applied.
func (c *cluster) rules(t *testing.T) {
	var words []string
	for line := range strings.Lines(c.run(t, "rules", "list")) {
		words = append(words, strings.Join(strings.Fields(line), " "))
	}
	check.Keeps(t, "pending/rules.txt", words)
	viewer := &cluster{fields: map[string]bool{}, holdfast: c.holdfast, env: append(slices.Clone(c.env), "HOLDFAST_TOKEN=viewer-token-of-the-tests")}
	var all struct{ Jobs []job }
	viewer.json(t, &all, "list")
	if len(all.Jobs) != 1 || all.Jobs[0].Name != "python" {
		t.Errorf("a viewer of the job python sees %+v", all.Jobs)
	}
	cancel := exec.Command(c.holdfast, "cancel", "python")
	cancel.Env = viewer.env
	if out, err := cancel.CombinedOutput(); err == nil || !strings.Contains(string(out), "operate") {
		t.Errorf("a viewer cancels a job: got %v, want a refusal that names the role operate\n%s", err, out)
	}
}

// awaitCheckpoint waits until each of these jobs has completed a checkpoint that began after the call.
func (c *cluster) awaitCheckpoint(t *testing.T, names ...string) {
	t.Helper()
	newest := func() map[string]uint64 {
		var all struct{ Jobs []job }
		c.json(t, &all, "list")
		byName := map[string]uint64{}
		for _, j := range all.Jobs {
			byName[j.Name] = j.Newest
		}
		return byName
	}
	before := newest()
	poll(t, fmt.Sprint("a new checkpoint of ", names), func() bool {
		now := newest()
		return !slices.ContainsFunc(names, func(name string) bool { return now[name] <= before[name]+1 })
	})
}

// inFlight reports whether the newest checkpoint of a job has records in flight.
func (c *cluster) inFlight(t *testing.T, name string) bool {
	t.Helper()
	var now job
	c.json(t, &now, "describe", name)
	conn, err := holdfast.Connect(t.Context(), holdfast.WithAddresses(hosts[0]+":7070"), holdfast.WithToken("admin-token-of-the-tests"))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	answer, err := holdfastv1.NewJobServiceClient(conn).DescribeCheckpoint(t.Context(), &holdfastv1.DescribeCheckpointRequest{Job: name, CheckpointId: now.Newest})
	if err != nil {
		return false // a newer one has replaced it
	}
	for _, ack := range answer.GetCheckpoint().GetAcks() {
		if ack.GetInFlightBytes() > 0 {
			return true
		}
	}
	return false
}

// writePending lets a release write its store, as compat/README.md describes.
func writePending(t *testing.T, store string) {
	release := releasedCheckout(t)
	commands := map[string][]string{}
	for _, l := range languages {
		commands[l.name] = l.program(t, release, "pending")
	}
	layOut(t)
	check.Write(t, root+"/files/tokens.yaml", tokens)
	c := start(t, release+"/bin", root, append(withTokens, fixedAddresses,
		"HOLDFAST_RAFT_SNAPSHOT_THRESHOLD=150", "HOLDFAST_RAFT_SNAPSHOT_INTERVAL=1 s", "HOLDFAST_RAFT_TRAILING_LOGS=50")...)
	c.run(t, "rules", "grant", "--user", "admin", "--role", "administer")
	c.run(t, "rules", "grant", "--user", "deploy", "--role", "run-jobs,operate")
	c.run(t, "rules", "grant", "--group", "shop", "--role", "look", "--jobs", "pyth*")
	c.run(t, "rules", "grant", "--secret", "file:shop/kafka", "--jobs", "java")

	k := startTopics(t, broker)
	k.write(t, "before")
	var processes []*process
	for _, l := range languages {
		processes = append(processes, c.pending(t, commands[l.name], k, l.name, l.backend, asDeploy, "COMPAT_SLOW=1"))
	}
	if *check.Update && check.List(t, "pending/before.txt") == nil {
		await.Until(t, time.Minute, "the first results", func() bool { return processes[0].out.String() != "" })
		c.awaitCheckpoint(t, languages[0].name)
		c.awaitCheckpoint(t, languages[0].name)
		check.Write(t, "pending/before.txt", without(processes[0].results(), "clock", "early"))
	}
	for i, l := range languages {
		processes[i].awaitResults(t, check.List(t, "pending/before.txt"))
		c.awaitCheckpoint(t, l.name)
		c.run(t, "savepoint", l.name, "file://"+root+"/files/savepoint-"+l.name)
	}
	// The records come faster than the slow function takes them, in small batches, so that checkpoints pass between those.
	for _, record := range k.parts["backlog"] {
		if err := k.client.ProduceSync(t.Context(), record).FirstErr(); err != nil {
			t.Fatal(err)
		}
		time.Sleep(15 * time.Millisecond)
	}
	await.Until(t, time.Minute, "records in flight in the newest checkpoint of every job", func() bool {
		return !slices.ContainsFunc(languages, func(l language) bool { return !c.inFlight(t, l.name) })
	})
	c.run(t, "cluster", "stop", "--hard", "--dir", c.dir)
	for _, p := range processes {
		if strings.Contains(p.out.String(), "clock ") {
			t.Fatal("the window of the clock ended before the nodes were killed; try again on a machine that is less busy")
		}
	}
	pack(t, store)
}

// layOut claims the addresses and the directory of the stores for a new cluster.
func layOut(t *testing.T) {
	t.Helper()
	claim(t)
	if err := os.Mkdir(root+"/files", 0o700); err != nil {
		t.Fatal(err)
	}
	var nodes []string
	for i, host := range hosts {
		nodes = append(nodes, fmt.Sprintf(`{"name": "n%d", "client_address": "%s:7070", "peer_address": "%[2]s:7080", "pid": 0}`, i+1, host))
	}
	check.Write(t, root+"/cluster/cluster.json", []string{`{"version": 1, "nodes": [` + strings.Join(nodes, ", ") + `]}`})
}

// pack makes a store of the nodes' directories, their files, and any further names below root. A file source needs exact times.
func pack(t *testing.T, store string, more ...string) {
	t.Helper()
	script := `mkdir -p "$(dirname "$1")" && tar -C "$0" --format=posix --sort=name --owner=0 --group=0 --exclude='*.sock' --exclude=LOCK \
		--exclude=cluster.lock -cf - cluster/cluster.json cluster/n1 cluster/n2 cluster/n3 files "${@:2}" | xz -9 >"$1"`
	check.Run(t, nil, "bash", append([]string{"-o", "pipefail", "-c", script, root, store}, more...)...)
}
