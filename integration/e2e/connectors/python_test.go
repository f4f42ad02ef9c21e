//go:build full

package connectors

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/integration/kafka"
	"github.com/holdfast-io/holdfast/internal/rows/registry/registrytest"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/postgrestest"
)

func python(t *testing.T, args ...string) harness.Command {
	root := harness.ModuleRoot(t)
	return harness.Command{
		Path: filepath.Join(root, "build", "venv-python", "bin", "python"), Args: args, Env: []string{"PYTHONPATH=" + filepath.Join(root, "clients", "python")},
	}
}

// TestConnectors_Python provides the servers for clients/python/tests/oncluster.
func TestConnectors_Python(t *testing.T) {
	k, c, db := kafka.Shared(t), startCluster(t, 1), postgrestest.Start(t)
	env := []string{"KAFKA=" + k.Bootstrap, "REGISTRY=" + registrytest.Start(t).URL, "PSQL=" + db.Program("psql"), "DATABASE=" + db.URL(), "PGPASSWORD=" + postgrestest.Password, "FILES=" + c.FilesDir()}
	for _, name := range []string{"files", "own", "topics"} {
		t.Run(name, func(t *testing.T) {
			pytest := python(t, "-m", "pytest", "-q", "--tb=short", filepath.Join(harness.ModuleRoot(t), "clients", "python", "tests", "oncluster", name+".py"))
			run := harness.StartProgram(t, pytest.Path, pytest.Args, c.Addresses(), slices.Concat(pytest.Env, env)...)
			defer func() { t.Log(strings.TrimSpace(run.Output())) }()
			if status := run.WaitExit(t); status != 0 {
				t.Errorf("pytest ended with the status %d", status)
			}
		})
	}
}
