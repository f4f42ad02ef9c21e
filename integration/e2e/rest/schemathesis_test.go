//go:build full

package rest

import (
	"cmp"
	"encoding/json"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/internal/require"
)

// envExamples is how many requests TestSchemathesis makes up for each operation; envSeed makes others up.
const envExamples, envSeed = "HOLDFAST_TEST_EXAMPLES", "HOLDFAST_TEST_SEED"

// deadEnd returns a port that hangs up on everybody, and counts them.
func deadEnd(t *testing.T, callers *atomic.Int64) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { _ = l.Close() })
	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			callers.Add(1)
			_ = conn.Close()
		}
	}()
	return l.Addr().String()
}

// TestSchemathesis sends a node valid and invalid requests that are made up from its OpenAPI description. No answer is a
// server error, and each is as the description says.
func TestSchemathesis(t *testing.T) {
	program := filepath.Join(tool(t, "schemathesis"), "bin", "schemathesis")
	c := startCluster(t, harness.Options{Size: 1})
	id := startJob(t, c, "counts")
	startJob(t, c, "ended")
	require.NoError(t, c.Cancel("ended"))
	directory := c.CheckpointDir("savepoints")
	begun := c.BeginSavepoint(id, directory)
	real, err := json.Marshal(map[string]any{
		"job": "counts", "operator_uid": "counter", "state_name": "count", "state.checkpoint_id": 0, "page_token": "",
		"operation_id": begun.OperationId, "checkpoint_id": begun.CheckpointId, "directory": directory,
		"path": c.WaitOperation(begun.OperationId).Checkpoint.SavepointPath, "source": "keys", "node": "n1",
	})
	require.NoError(t, err)
	succeeded := filepath.Join(t.TempDir(), "succeeded")
	var callers atomic.Int64
	env := []string{
		"SCHEMATHESIS_HOOKS=" + testdata(t, "hooks.py"), "PYTHONDONTWRITEBYTECODE=1", "NO_COLOR=1",
		"REST_REAL=" + string(real), "REST_ENDED_JOB=ended", "REST_DEAD_END=" + deadEnd(t, &callers), "REST_SUCCEEDED=" + succeeded,
	}
	// What ends the job, deletes the savepoint or locks the caller out comes last, or nothing would be left to ask about.
	const ending = "Cancel|Stop|DisposeSavepoint|SetRules"
	for _, filter := range []string{"--exclude-operation-id-regex", "--include-operation-id-regex"} {
		out, err := run(t, env, "", program, "run", "http://"+restAddress(t, c, 0)+"/api/openapi.json", filter, ending,
			"--seed", cmp.Or(os.Getenv(envSeed), "1"), "--max-examples", cmp.Or(os.Getenv(envExamples), "15"), "--phases", "fuzzing", "--mode", "all",
			"--checks", "not_a_server_error,status_code_conformance,content_type_conformance,response_schema_conformance,lines_conformance",
			"--generation-database", "none", "--suppress-health-check", "all", "--request-timeout", "60", "--warnings", "off")
		if err != nil {
			t.Fatalf("schemathesis: %v\n%s", err, out)
		}
		t.Log(out[strings.LastIndex(out, "API Operations"):])
	}
	text, err := os.ReadFile(succeeded)
	require.NoError(t, err)
	names := slices.Compact(slices.Sorted(strings.FieldsSeq(string(text))))
	t.Logf("%d operations have succeeded: %s", len(names), names)
	for _, name := range []string{"JobService_Describe", "JobService_ListCheckpoints", "JobService_Watch", "StateService_Scan", "StateService_DescribeSnapshot"} {
		if !slices.Contains(names, name) {
			t.Errorf("%s has never succeeded, so its answer was not checked", name)
		}
	}
	if callers.Load() == 0 {
		t.Error("the node has never called the port that hooks.py puts in place of made-up addresses")
	}
	if !c.Running(0) {
		t.Error("the node has ended")
	}
}
