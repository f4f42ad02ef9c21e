//go:build full

package connectors

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/integration/kafka"
	"github.com/holdfast-io/holdfast/internal/rows/registry/registrytest"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/postgrestest"
)

// typescript builds the client, and returns the command for a program of clients/typescript/test.
func typescript(t *testing.T, program string) harness.Command {
	dir := filepath.Join(harness.ModuleRoot(t), "clients", "typescript")
	if out, err := exec.Command("make", "-C", dir, "build").CombinedOutput(); err != nil {
		t.Fatalf("make build: %v\n%s", err, out)
	}
	return harness.Command{Path: "node", Args: []string{"--test-reporter=spec", filepath.Join(dir, "build", program+".js")}}
}

// TestConnectors_TypeScript provides the servers for clients/typescript/test/connectors.ts.
func TestConnectors_TypeScript(t *testing.T) {
	program, k, c, db := typescript(t, "connectors"), kafka.Shared(t), startCluster(t, 1), postgrestest.Start(t)
	env := []string{
		"KAFKA=" + k.Bootstrap, "ORDERS=" + k.Topic("orders", 1), "USERS=" + k.Topic("users", 1), "REGISTRY=" + registrytest.Start(t).URL,
		"PSQL=" + db.Program("psql"), "DATABASE=" + db.URL(), "PGPASSWORD=" + postgrestest.Password, "FILES=" + c.FilesDir(),
		"CLI=" + harness.Binary(t, "holdfast"), "HOLDFASTD=" + harness.Binary(t, "holdfastd"),
	}
	ctx, cancel := context.WithTimeout(t.Context(), 3*harness.Patience())
	defer cancel()
	tests := exec.CommandContext(ctx, program.Path, program.Args...)
	tests.Env, tests.Stdout, tests.Stderr = slices.Concat(os.Environ(), c.ClientEnv(), env), t.Output(), t.Output()
	if err := tests.Run(); err != nil {
		t.Errorf("the tests ended with %v", err)
	}
}
