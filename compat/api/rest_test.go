//go:build full

package api

import (
	"encoding/json"
	"io"
	"net/http"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/compat/internal/check"
)

// TestREST calls each route of the list, with names that do not exist and a body that is no JSON, so that nothing changes.
// The node may refuse such a call, but not as it refuses a route that it does not have.
func TestREST(t *testing.T) {
	base := startNode(t)
	parameter := regexp.MustCompile(`\{[^}]*\}`)
	served := func(route string) bool {
		method, path, _ := strings.Cut(route, " ")
		path = parameter.ReplaceAllString(path, "1")
		request, err := http.NewRequestWithContext(t.Context(), method, base+path, strings.NewReader("{"))
		if err != nil {
			t.Fatal(err)
		}
		request.Header.Set("Content-Type", "application/json")
		response, err := http.DefaultClient.Do(request)
		if err != nil {
			t.Fatal(err)
		}
		defer response.Body.Close()
		body, err := io.ReadAll(response.Body)
		if err != nil {
			t.Fatal(err)
		}
		// Only the refusal of an unknown route refers to the description of the API.
		return response.StatusCode < 400 || !strings.Contains(string(body), "openapi")
	}
	for _, route := range []string{"GET /api/v1/nothing", "DELETE /api/v1/jobs", "GET /jobs/{job}/nothing", "DELETE /overview"} {
		if served(route) {
			t.Errorf("%s does not exist, and this test takes it for served", route)
		}
	}
	for _, route := range check.List(t, "rest.txt") {
		if !served(route) {
			t.Errorf("rest.txt: released, and gone: %s", route)
		}
	}
}

// startNode returns the URL of the REST API of a cluster of one node.
func startNode(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	env := append(os.Environ(), "HOME="+dir, "XDG_CONFIG_HOME="+dir, "HOLDFASTD="+check.Program(t, "holdfastd"), "HOLDFAST_ADDRESS=")
	out := check.Run(t, env, check.Program(t, "holdfast"), "cluster", "start", "--dir", dir+"/cluster", "--nodes", "1", "-o", "json")
	t.Cleanup(func() {
		stop := exec.Command(check.Program(t, "holdfast"), "cluster", "stop", "--hard", "--dir", dir+"/cluster")
		stop.Env = env
		if out, err := stop.CombinedOutput(); err != nil {
			t.Errorf("the node does not stop: %v\n%s", err, out)
		}
	})
	var started struct {
		Nodes []struct {
			REST string `json:"rest_url"`
		}
	}
	if err := json.Unmarshal([]byte(out), &started); err != nil || len(started.Nodes) != 1 || started.Nodes[0].REST == "" {
		t.Fatalf("cluster start names no REST API (%v):\n%s", err, out)
	}
	return strings.TrimSuffix(started.Nodes[0].REST, "/")
}
