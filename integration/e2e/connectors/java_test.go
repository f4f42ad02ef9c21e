//go:build full

package connectors

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/integration/kafka"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/rows/registry/registrytest"
	"github.com/holdfast-io/holdfast/internal/rows/rowstest"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/postgrestest"
)

func makeJava(t *testing.T, env []string, args ...string) {
	cmd := exec.CommandContext(t.Context(), "make", append([]string{"-s", "-C", filepath.Join(harness.ModuleRoot(t), "clients", "java")}, args...)...)
	cmd.Env, cmd.Stdout, cmd.Stderr = append(os.Environ(), env...), t.Output(), t.Output()
	require.NoError(t, cmd.Run())
}

// java builds the Java client, and returns the command that runs a class of its tests or examples.
func java(t *testing.T, class string) harness.Command {
	makeJava(t, nil, "build")
	return harness.Command{Path: filepath.Join(harness.ModuleRoot(t), "clients/java/scripts/java.sh"), Args: []string{"", class}}
}

// TestConnectors_Java provides the servers and the input for ConnectorJobsTest.java.
func TestConnectors_Java(t *testing.T) {
	k, c, db := kafka.Shared(t), startCluster(t, 1), postgrestest.Start(t)
	users := k.Topic("users", 1)
	for _, event := range [][2]string{
		{`{"id":1}`, `{"op":"r","after":{"id":1,"name":"Ann","bio":"long"}}`},
		{`{"id":2}`, `{"op":"c","after":{"id":2,"name":"Bob","bio":null}}`},
		{`{"id":1}`, `{"op":"u","after":{"id":1,"name":"Anna","bio":"__debezium_unavailable_value"}}`},
		{`{"id":2}`, `{"op":"d","before":{"id":2,"name":null,"bio":null}}`},
	} {
		require.NoError(t, k.Client().ProduceSync(t.Context(), &kgo.Record{Topic: users, Key: []byte(event[0]), Value: []byte(event[1])}).FirstErr())
	}
	columns, golden := rowstest.Golden(t)
	require.NoError(t, os.MkdirAll(c.FilesDir(), 0o755))
	require.NoError(t, os.WriteFile(filepath.Join(c.FilesDir(), "golden.jsonl"), []byte(strings.Join(golden, "\n")), 0o644))
	makeJava(t, append(harness.SecurityEnv(c.Addresses()),
		"HOLDFAST_ADDRESS="+c.Addresses()[0], "HOLDFAST_TEST_FILES="+c.FilesDir(), "GOLDEN_COLUMNS="+columns,
		"KAFKA="+k.Bootstrap, "USERS="+users, "PRICES="+k.Topic("prices", 1), "REGISTRY="+registrytest.Start(t).URL,
		"PSQL="+db.Program("psql"), "DATABASE="+db.URL(), "PGPASSWORD="+postgrestest.Password,
	), "test", "TEST_ARGS=-c io.holdfast.ConnectorJobsTest")
	rowstest.Equal(t, "the golden rows after every format", rowstest.Arrow(t, filepath.Join(c.FilesDir(), "golden")), golden)
}
