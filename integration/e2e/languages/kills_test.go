//go:build full

package languages

import (
	"os"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/clients/conformance"
	"github.com/holdfast-io/holdfast/integration/chaos"
	"github.com/holdfast-io/holdfast/integration/chaos/job"
	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/integration/kafka"
)

func TestMain(m *testing.M) {
	if os.Getenv(envJoinInGo) != "" {
		joinInGo()
		return
	}
	os.Exit(harness.Run(m))
}

func TestLanguageKills_Go(t *testing.T)            { kills(t, "go") }
func TestLanguageKills_GoOnNodes(t *testing.T)     { kills(t, "go-on-nodes") }
func TestLanguageKills_Python(t *testing.T)        { kills(t, "python") }
func TestLanguageKills_PythonOnNodes(t *testing.T) { kills(t, "python-on-nodes") }
func TestLanguageKills_Java(t *testing.T)          { kills(t, "java") }
func TestLanguageKills_TypeScript(t *testing.T)    { kills(t, "typescript") }

// kills: while processes, leaders and hosts die, an exactly-once sink has each result once.
func kills(t *testing.T, name string) {
	l := named(t, name)[0]
	r := newRun(t)
	r.Program = program(l, r)
	r.Survive(harness.Kills(), harness.Records())
}

// named makes test operators.
func named(t *testing.T, names ...string) []conformance.Language {
	t.Helper()
	harness.RequireEnv(t, harness.EnvKafka, harness.EnvBin)
	languages, err := conformance.Named(names...)
	if err != nil {
		t.Fatal(err)
	}
	return languages
}

// newRun prepares a job with an exactly-once sink.
func newRun(t *testing.T) *chaos.Run {
	t.Helper()
	c := harness.Processes(t, harness.Options{SessionTimeout: 2 * time.Second})
	r := chaos.NewRun(t, c, kafka.Shared(t), harness.Seed(), 2, 100, job.ExactlyOnce)
	r.Env, r.Job.Backend, r.Job.Directory = chaos.Patient(), "filesystem", c.CheckpointDir("job")
	return r
}

func program(l conformance.Language, r *chaos.Run, flags ...string) chaos.Program {
	path, words := l.Operator()
	return chaos.Conformant(path, append(words, flags...), r.Feed)
}
