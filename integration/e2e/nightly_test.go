//go:build full

package e2e

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	kafkaclient "github.com/holdfast-io/holdfast/clients/go/kafka"
	"github.com/holdfast-io/holdfast/clients/go/sink"
	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/integration/kafka"
	"github.com/holdfast-io/holdfast/internal/require"
)

// envNightly turns this test binary into testdata/nightly.py in Go.
const envNightly = "HOLDFAST_TEST_NIGHTLY"

// TestNightly starts a bounded program again and again, as cron does: each run continues with the positions and the state of
// the last one, and one that begins fresh has neither.
func TestNightly(t *testing.T) {
	root := harness.ModuleRoot(t)
	binary, err := os.Executable()
	require.NoError(t, err)
	programs := map[string]harness.Command{
		"go": {Path: binary, Env: []string{envNightly + "=1"}},
		"python": {Path: filepath.Join(root, "build", "venv-python", "bin", "python"), Env: []string{"PYTHONPATH=" + pythonClient(root)},
			Args: []string{filepath.Join(root, "integration", "e2e", "testdata", "nightly.py")}},
	}
	for name, program := range programs {
		t.Run(name, func(t *testing.T) { nightly(t, program, 1) })
	}
	t.Run("at any parallelism", func(t *testing.T) { nightly(t, programs["go"], 4, 1, 3, 4, 2) })
}

// nightly runs the program each night at the next parallelism, the last one for good.
func nightly(t *testing.T, program harness.Command, parallelism ...int) {
	b, c := sharedBroker(t), harness.Processes(t, harness.Options{})
	in, counts := b.topic(1), b.topic(1)
	program.Args = append(program.Args, b.address, in, counts)
	program.Env = append(program.Env, c.ClientEnv()...)
	reader := kafka.Shared(t).Read(counts, 1, true)
	for n, night := range []struct{ words, env, want, log string }{
		{"a b a", "", "(a,1) (b,1) (a,2)", ""},
		{"a", "", "(a,3)", "with the state and the positions of checkpoint"},
		{"", "", "", "with the state and the positions of checkpoint"},
		{"b", "HOLDFAST_FRESH=true", "(a,1) (b,1) (a,2) (a,3) (b,2)", "it begins without state"},
		{"b c", "", "(b,3) (c,1)", "with the state and the positions of checkpoint"},
	} {
		b.produce(in, strings.Fields(night.words)...)
		run := program
		run.Env = append(slices.Clone(program.Env), night.env, "HOLDFAST_KEEP_OUTPUT=true", fmt.Sprintf("HOLDFAST_PARALLELISM=%d", parallelism[min(n, len(parallelism)-1)]))
		log := createLog(t)
		defer log.Close()
		run.Stdout, run.Stderr = log, log
		p, err := harness.Spawn(run)
		require.NoError(t, err)
		select {
		case <-p.Done():
		case <-time.After(harness.Patience()):
			p.Kill()
		}
		text, err := os.ReadFile(log.Name())
		if code := p.ExitCode(); err != nil || code != 0 || !strings.Contains(string(text), night.log) {
			t.Fatalf("with %q the program ended with %d, and should say %q:\n%s", night.words, code, night.log, text)
		}
		var got []string
		harness.Until(t, "what the run has counted", func() error {
			reader.ToEnd(func(r *kgo.Record) { got = append(got, string(r.Value)) })
			if len(got) < len(strings.Fields(night.want)) {
				return fmt.Errorf("%v is there", got)
			}
			return nil
		})
		want := strings.Fields(night.want)
		if len(parallelism) > 1 { // there is no order between subtasks
			slices.Sort(got)
			slices.Sort(want)
		}
		if !slices.Equal(got, want) {
			t.Fatalf("after %q came %v, want %v", night.words, got, want)
		}
	}
}

// nightlyProgram does not return in a process that is to be one.
func nightlyProgram() {
	if os.Getenv(envNightly) == "" {
		return
	}
	err := countWords(os.Args[1], os.Args[2], os.Args[3])
	fmt.Fprintln(os.Stderr, "the program ended:", err)
	os.Exit(holdfast.ExitCode(err))
}

func countWords(servers, topic, counts string) error {
	env := holdfast.GetExecutionEnvironment()
	env.EnableCheckpointing(200*time.Millisecond, holdfast.ExactlyOnce)
	source := kafkaclient.NewSource(topic, kafkaclient.Properties{"bootstrap.servers": servers, "group.id": topic, "auto.offset.reset": "earliest"}).
		WithBounded(kafkaclient.Latest())
	words := holdfast.FromSource(env, "source", source, func(r holdfast.Record) (order, error) {
		word := string(r.Value)
		return order{User: &word}, nil
	})
	counted := holdfast.FlatMap(holdfast.KeyBy(words, func(o order) string { return *o.User }), "counter", &orderCounter{})
	results := kafkaclient.NewSink(counts, kafkaclient.Properties{"bootstrap.servers": servers}).WithDeliveryGuarantee(sink.ExactlyOnce)
	holdfast.SinkTo(counted, "sink", results, holdfast.SimpleStringSerializer)
	return env.Execute(context.Background(), "nightly")
}
