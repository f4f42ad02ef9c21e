//go:build full

// Package programs runs what users wrote for a release with the clients and the nodes of this build.
package programs

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/holdfast-io/holdfast/compat/internal/check"
	"github.com/holdfast-io/holdfast/internal/fakekafka"
)

// TestPrograms compares what each program prints with what it printed with the release. The Python program also runs
// with the client of the release, which is beside it: a cluster is upgraded before its programs.
func TestPrograms(t *testing.T) {
	dir := t.TempDir()
	env := append(os.Environ(), "HOME="+dir, "XDG_CONFIG_HOME="+dir, "HOLDFASTD="+check.Program(t, "holdfastd"),
		"HOLDFAST_STORAGE_ALLOWED_ROOTS=file://"+dir, "HOLDFAST_ADDRESS=")
	var started struct{ Address string }
	out := check.Run(t, env, check.Program(t, "holdfast"), "cluster", "start", "--dir", dir+"/cluster", "--nodes", "1", "-o", "json")
	t.Cleanup(func() {
		stop := exec.Command(check.Program(t, "holdfast"), "cluster", "stop", "--hard", "--dir", dir+"/cluster")
		stop.Env = env
		if out, err := stop.CombinedOutput(); err != nil {
			t.Errorf("the node does not stop: %v\n%s", err, out)
		}
	})
	if err := json.Unmarshal([]byte(out), &started); err != nil {
		t.Fatal(err)
	}
	env = append(env, "HOLDFAST_ADDRESS="+started.Address)
	program := check.Program(t, "compat-program")
	t.Run("Settings", func(t *testing.T) {
		t.Parallel()
		got := check.Run(t, env, program, "settings", "-addresses", started.Address, "-directory", "file://"+dir)
		compare(t, "settings.txt", got)
	})
	t.Run("Connectors", func(t *testing.T) {
		t.Parallel()
		brokers := kafka(t, "letters-1", "letters-2", "letters-3")
		compare(t, "connectors.txt", check.Run(t, env, program, "connectors", "-brokers", brokers))
	})
	t.Run("Python", func(t *testing.T) {
		t.Parallel()
		python(t, env, "file://"+dir)
	})
}

// python runs the program with the client of the last release, and with this one.
func python(t *testing.T, env []string, directory string) {
	t.Helper()
	for _, client := range []string{"python/836860c0.whl", filepath.Join(check.Root(), "clients", "python")} {
		t.Run(filepath.Base(client), func(t *testing.T) {
			brokers := kafka(t, "words", "results-1", "results-2", "results-3")
			path, err := filepath.Abs(client)
			if err != nil {
				t.Fatal(err)
			}
			env := append(slices.Clone(env), "PYTHONPATH="+path, "PYTHONDONTWRITEBYTECODE=1", "HOLDFAST_SUBMISSION_ID="+filepath.Base(client), "HOLDFAST_FRESH=true")
			env = append(env, "HOLDFAST_KEEP_OUTPUT=true")
			interpreter := filepath.Join(check.Root(), "build", "venv-python", "bin", "python")
			compare(t, "python.txt", check.Run(t, env, interpreter, "python/program.py", brokers, directory))
		})
	}
}

// kafka has topics of one partition each. That with the name words has 300 of them.
func kafka(t *testing.T, topics ...string) string {
	t.Helper()
	broker, err := fakekafka.New(kfake.NumBrokers(1), kfake.SeedTopics(1, topics...))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(broker.Close)
	address := broker.ListenAddrs()[0]
	if slices.Contains(topics, "words") {
		client, err := kgo.NewClient(kgo.SeedBrokers(address))
		if err != nil {
			t.Fatal(err)
		}
		defer client.Close()
		var words []*kgo.Record
		for i := range 300 {
			words = append(words, &kgo.Record{Topic: "words", Value: []byte(fmt.Sprint([]string{"kelp", "reef", "tide"}[i%3], i%7))})
		}
		if err := client.ProduceSync(t.Context(), words...).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	return address
}

func compare(t *testing.T, list, out string) {
	t.Helper()
	list = filepath.Join("expected", list)
	if *check.Update {
		check.Write(t, list, strings.Split(strings.TrimSpace(out), "\n"))
		return
	}
	if want := strings.Join(check.List(t, list), "\n"); strings.TrimSpace(out) != want {
		t.Errorf("the program prints\n%s\nand with the release\n%s", out, want)
	}
}
