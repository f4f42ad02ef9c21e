//go:build full

// Package semantics compares what comes of a job with what its input leads to, for the test
// operator of each client, on a cluster of three processes and a real Kafka that are killed.
package semantics

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/clients/conformance"
	"github.com/holdfast-io/holdfast/integration/chaos"
	"github.com/holdfast-io/holdfast/integration/chaos/job"
	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/integration/kafka"
)

func TestSemantics(t *testing.T) {
	harness.RequireEnv(t, harness.EnvKafka, harness.EnvBin)
	languages, err := conformance.Chosen()
	if err != nil {
		t.Fatal(err)
	}
	for i, l := range languages {
		t.Run(l.Name, func(t *testing.T) {
			hold := func(scenario string, run func(testing.TB)) {
				t.Run(scenario, func(t *testing.T) { l.Hold(t, "semantics", scenario, run) })
			}
			hold("checkpoints enabled: nothing is lost", func(t testing.TB) { kills(t, l, job.NoSink) })
			hold("at-least-once output: perhaps twice, and nothing lost", func(t testing.TB) { kills(t, l, job.AtLeastOnce) })
			hold("exactly-once output: nothing lost, and nothing twice", func(t testing.TB) { kills(t, l, job.ExactlyOnce) })
			hold("accumulators of windows: all nodes die while a value is added, and each counts once", func(t testing.TB) { killsInFold(t, l) })
			// The others kill no node, and share a cluster. Where they need another client it is the next one.
			c, other := harness.Processes(t, harness.Options{}), languages[(i+1)%len(languages)]
			for _, s := range append(savepoints(), features...) {
				hold(s.name, func(t testing.TB) { s.run(newScene(t, c, l, other)) })
			}
		})
	}
}

// session is how long a cluster waits for who is silent.
const session = 2 * time.Second

// kills lets records go through a job while operators, leaders and hosts die. Every
// checkpoint that completes behind a kill is compared with the input, and in the end the
// output, by the oracle of the chaos.
func kills(t testing.TB, l conformance.Language, guarantee string) {
	t.Helper()
	c, k := harness.Processes(t, harness.Options{SessionTimeout: session}), kafka.Shared(t)
	r := chaos.NewRun(t, c, k, harness.Seed(), 2, 100, guarantee)
	path, words := l.Operator()
	r.Program, r.Env = chaos.Conformant(path, words, r.Feed), chaos.Patient()
	r.Job.Backend, r.Job.Directory = "filesystem", c.CheckpointDir("job")
	r.Survive(harness.Kills(), harness.Records())
}

// killsInFold kills every node while the function of a window has a current record, and the accumulators of others are in a checkpoint.
func killsInFold(t testing.TB, l conformance.Language) {
	t.Helper()
	s := newScene(t, harness.Processes(t, harness.Options{SessionTimeout: session}), l, l)
	control, start := t.TempDir(), time.Now()
	s.produceAt(start, "a", "a", "b")
	o := s.start(l, "--state", "fold", "--control", control, "--backend", "filesystem", "--checkpoint-dir", s.c.CheckpointDir(s.job))
	s.waitCheckpointOf(3)
	s.produceAt(start, "a", "hold:x", "b")
	harness.Until(t, "the function to hold a record", func() error {
		_, err := os.Stat(filepath.Join(control, "x.held"))
		return err
	})
	s.c.KillAll()
	if err := os.WriteFile(filepath.Join(control, "x.go"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	s.c.StartAll()
	s.waitCheckpointOf(6)
	s.c.StopWithSavepoint(s.job, s.c.CheckpointDir("savepoints"), true) // which closes the sessions
	s.finishes(o)
	at := start.UnixMilli()
	want := []string{fmt.Sprintf("a@%d=3", at), fmt.Sprintf("b@%d=2", at), fmt.Sprintf("hold:x@%d=1", at)}
	if got := slices.Sorted(slices.Values(lines(o))); !slices.Equal(got, want) {
		t.Errorf("the operator printed %q, want %q", got, want)
	}
}
