//go:build full

package stores

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/holdfast-io/holdfast/compat/internal/check"
	"github.com/holdfast-io/holdfast/internal/await"
	"github.com/holdfast-io/holdfast/internal/fakekafka"
	"github.com/holdfast-io/holdfast/internal/require"
)

// program runs that of compat/programs. It returns the last line of each key: all that its states have in the end,
// which is the same whether the job was ever stopped or not.
func (c *cluster) program(t *testing.T, args ...string) []string {
	t.Helper()
	return last(check.Run(t, c.env, check.Program(t, "compat-program"), append([]string{"kinds"}, args...)...))
}

// restore is program below `holdfast run`, which keeps its output in a file.
func (c *cluster) restore(t *testing.T, path, name string, args ...string) []string {
	t.Helper()
	logs := t.TempDir()
	run := []string{"run", "--from-savepoint", path, "--job", name, "--parallelism", "2", "--log-dir", logs, "--", check.Program(t, "compat-program"), "kinds"}
	c.run(t, append(run, args...)...)
	var out strings.Builder
	files, err := filepath.Glob(logs + "/*.out") // one for each process
	for _, file := range files {
		text, failed := os.ReadFile(file)
		err = errors.Join(err, failed)
		out.Write(text)
	}
	if err != nil {
		t.Fatal(err)
	}
	return last(out.String())
}

func last(out string) []string {
	found := map[string]string{}
	for line := range strings.Lines(out) {
		if key, _, ok := strings.Cut(line, " "); ok && strings.HasPrefix(key, "key-") {
			found[key] = strings.TrimSpace(line)
		}
	}
	return slices.Sorted(maps.Values(found))
}

// ends compares what a job ends with. The release writes the list with a job that nothing interrupts; in it a value
// with a TTL of a second is still there, as it must not be in one that has waited since.
func (c *cluster) ends(t *testing.T, release, records string, lines []string) {
	t.Helper()
	list := release + "/records-" + records + ".txt"
	if check.List(t, list) == nil {
		lines = c.program(t, "-name", "whole-"+strings.NewReplacer("/", "-", " ", "-").Replace(t.Name()), "-records", records)
		for i := range lines {
			lines[i] = strings.Replace(lines[i], `"brief":"there"`, `"brief":"none"`, 1)
		}
	}
	same(t, list, lines)
}

// running starts the program of a job that ran when the cluster of the release was killed: it goes on from its newest
// checkpoint to its end.
func (c *cluster) running(t *testing.T, release, backend string, args ...string) {
	storage := "file://" + root + "/files/checkpoints"
	if backend == "memory" {
		storage = "jobmanager"
	}
	poll(t, "a job that says what it waits for", func() bool { // that is in the JSON of the release too
		var out struct {
			WaitsFor string `json:"waits_for"`
		}
		c.json(t, &out, "describe", "running-"+backend)
		return out.WaitsFor != ""
	})
	c.ends(t, release, "240", c.program(t, append(args, "-name", "running-"+backend, "-backend", backend, "-storage", storage, "-records", "240", "-rate", "40")...))
}

// restored begins jobs on one backend from the savepoints of all, and from the retained checkpoint of its own.
func (c *cluster) restored(t *testing.T, release, backend string) {
	for _, from := range backends {
		for _, s := range c.snapshots(t, from) {
			if s.flag == "--checkpoint" && from != backend {
				continue
			}
			t.Run("from "+from+s.flag, func(t *testing.T) {
				name := "restored-" + backend + "-" + from + s.flag
				c.ends(t, release, "1000", c.restore(t, s.path, name, "-backend", backend, "-records", "1000"))
			})
		}
	}
}

// awaitProblem waits until a sink says why it does not publish: that is in the JSON of the release too.
func (c *cluster) awaitProblem(t *testing.T) {
	poll(t, "a sink that says that Kafka is away", func() bool {
		var out struct {
			Sinks []struct{ Problem struct{ Message string } }
		}
		c.json(t, &out, "sink", "list", "unpublished")
		for _, s := range out.Sinks {
			if s.Problem.Message != "" {
				return true
			}
		}
		return false
	})
}

// output starts the Kafka that was away when the release ran. What a finished job had left to publish is there once,
// in transactions that are committed.
func (c *cluster) output(t *testing.T, list string) {
	c.awaitProblem(t)
	kafka, err := fakekafka.New(kfake.NumBrokers(1), kfake.Ports(9092), kfake.SeedTopics(1, "results"),
		kfake.ListenFn(func(network, _ string) (net.Listener, error) { return net.Listen(network, broker) }))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(kafka.Close)
	poll(t, "all output to be published", func() bool {
		var out struct {
			Sinks []struct{ Units int }
		}
		c.json(t, &out, "sink", "list", "unpublished")
		waits := 0
		for _, s := range out.Sinks {
			waits += s.Units
		}
		return waits == 0
	})
	client, err := kgo.NewClient(kgo.SeedBrokers(broker), kgo.ConsumeTopics("results"), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	// All output is published, so a record that is written now comes after it.
	const end = "the end"
	ctx, cancel := context.WithTimeout(t.Context(), await.Patience())
	defer cancel()
	require.NoError(t, client.ProduceSync(ctx, &kgo.Record{Topic: "results", Value: []byte(end)}).FirstErr())
	var lines []string
	for !slices.Contains(lines, end) {
		fetches := client.PollFetches(ctx)
		require.NoError(t, fetches.Err())
		fetches.EachRecord(func(r *kgo.Record) { lines = append(lines, string(r.Value)) })
	}
	lines = slices.DeleteFunc(lines, func(line string) bool { return line == end })
	slices.Sort(lines)
	same(t, list, lines)
}

// backup looks into a backup that the release made of its cluster, and makes a cluster of it that knows the same jobs.
func (c *cluster) backup(t *testing.T, list string) {
	file, dir := root+"/files/backup.snap", root+"/restored"
	c.json(t, nil, "snapshot", "inspect", file)
	c.json(t, nil, "snapshot", "restore", file, "--dir", dir, "--nodes", "1")
	// A directory of its own: a new cluster deletes files that nothing in its backup names.
	other := &cluster{fields: map[string]bool{}, holdfast: c.holdfast, env: append(slices.Clone(c.env), "HOLDFAST_STORAGE_ALLOWED_ROOTS=file://"+dir)}
	defer other.run(t, "cluster", "stop", "--hard", "--dir", dir)
	var started struct{ Address string }
	other.json(t, &started, "cluster", "start", "--dir", dir)
	var all struct{ Jobs []job }
	other.json(t, &all, "list", "--address", started.Address)
	var lines []string
	for _, j := range all.Jobs {
		lines = append(lines, fmt.Sprintf("%s %s, newest checkpoint %d", j.Name, j.status(), j.Newest))
	}
	same(t, list, lines)
}
