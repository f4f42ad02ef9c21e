//go:build full

package queries

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/testport"
)

// TestQueries_Languages runs the tests of the other clients, with TLS and with one dead node among their addresses.
func TestQueries_Languages(t *testing.T) {
	r := newRig(t, harness.Options{TLS: true, KeepState: time.Hour})
	r.Kill(r.Followers()[0])
	for language, script := range map[string]string{
		"python":     "PYTHONPATH=clients/python build/venv-python/bin/python -m pytest -q --tb=short clients/python/tests/oncluster/queries.py",
		"typescript": "make -C clients/typescript build && node --test-reporter=spec clients/typescript/build/queries.js",
		"java":       "HOLDFAST_TEST_QUERIES=1 make -C clients/java test TEST_ARGS='-c io.holdfast.QueriesTest'",
	} {
		t.Run(language, func(t *testing.T) {
			cmd := exec.Command("sh", "-c", script)
			cmd.Dir = harness.ModuleRoot(t)
			if out, err := cmd.CombinedOutput(); err != nil {
				t.Errorf("%v\n%s", err, out)
			}
		})
	}
}

// TestQueries_WebBackend runs the example, and reads its job by REST and by the command line too.
func TestQueries_WebBackend(t *testing.T) {
	if harness.AllTLS() {
		t.Skip("this scenario uses a REST port without TLS")
	}
	r := newRig(t, harness.Options{Size: 1, Files: true, Flags: []string{"--rest-listen", "127.0.0.1:0"}})
	orders, address := filepath.Join(r.FilesDir(), "orders"), testport.Free(t, 1)[0]
	require.NoError(t, os.CopyFS(orders, os.DirFS(filepath.Join(harness.ModuleRoot(t), "examples", "serve-state", "orders"))))
	harness.StartProgram(t, harness.Binary(t, "holdfast-example-backend"), []string{orders, address}, r.Addresses())
	url := "http://" + address + "/customers"
	r.wantHTTP(url+"/7/items/apple", 200, `^2\n$`)
	r.wantHTTP(url+"/70", 404, "")

	var node struct {
		REST string `json:"rest_address"`
	}
	text, err := os.ReadFile(filepath.Join(r.Node(0).DataDir, "daemon.json"))
	require.NoError(t, err)
	require.NoError(t, json.Unmarshal(text, &node))
	url = "http://" + node.REST + "/api/v1/jobs/shop/operators/customers/states/"
	r.wantHTTP(url+"items/query?keys=7&keys=70", 200, `"key":"7", ?"found":true, ?"value":{"apple":\d.*"key":"70", ?"found":false.*"checkpoint_id":"[1-9]`)
	r.wantHTTP(url+"items/query?keys=7&map_key=apple&live=true", 200, `"value":\d.*"checkpoint_id":"0"`)
	r.wantHTTP(url+"total/query?keys=seven", 400, "keys of the type int64")
	r.wantHTTP(url+"total/query?keys=7&map_key=apple", 400, "only maps have entries")

	for line, want := range map[string]string{
		"query shop --state items --entry apple 7": `7 +\d+\n.*exit 0`,
		"query shop --state total 7 70":            `70 +\(absent\).*the first is 70.*exit 3`,
		"query shop --state total --limit 2":       `--page-token .*exit 0`,
		"query":                                    `needs JOB.*exit 2`,
		"get shop --state total 7":                 `7 +\d+\n.*exit 0`,
	} {
		out, said, code := r.CommandLine().Run(strings.Fields("state " + line)...)
		if got := fmt.Sprint(out, said, "exit ", code); !regexp.MustCompile("(?s)" + want).MatchString(got) {
			t.Errorf("%s: got %q, want %s", line, got, want)
		}
	}
}

func (r rig) wantHTTP(url string, status int, pattern string) {
	r.t.Helper()
	r.Until(url, func() error {
		answer, err := http.Get(url)
		if err != nil {
			return err
		}
		defer answer.Body.Close()
		body, err := io.ReadAll(answer.Body)
		if answer.StatusCode != status || !regexp.MustCompile(pattern).Match(body) {
			return fmt.Errorf("got %d %s, want %d %s", answer.StatusCode, body, status, pattern)
		}
		return err
	})
}
