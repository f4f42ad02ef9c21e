package rest_test

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"

	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/stateserver/daemon"
	"github.com/holdfast-io/holdfast/stateserver/rest/gateway"
)

const spec = `{"spec": {"name": "a job", "operators": [{"uid": "in", "parallelism": 1, "source": {"connector": "datagen"}}]}}`

// node is a cluster of one.
type node struct {
	t *testing.T
	// url is that of its REST port, root the directory that it may write to.
	url, root string
}

func startNode(t *testing.T) node {
	t.Helper()
	cfg, root := daemon.DefaultConfig(), "file://"+t.TempDir()
	cfg.DataDir, cfg.Listen, cfg.PeerListen, cfg.RESTListen = t.TempDir(), "127.0.0.1:0", "127.0.0.1:0", "127.0.0.1:0"
	cfg.Raft.HeartbeatTimeout, cfg.Raft.NoFsync, cfg.Logger, cfg.AllowedRoots = 50*time.Millisecond, true, slog.New(slog.DiscardHandler), []string{root}
	d, err := daemon.Start(t.Context(), cfg)
	require.NoError(t, err)
	t.Cleanup(func() { _ = d.Close() })
	return node{t, "http://" + d.RESTAddress(), root}
}

// open sends a request, given as "METHOD /path", with headers as pairs.
func (n node) open(request, body string, headers ...string) *http.Response {
	n.t.Helper()
	method, path, _ := strings.Cut(request, " ")
	r, err := http.NewRequestWithContext(n.t.Context(), method, n.url+path, strings.NewReader(body))
	require.NoError(n.t, err)
	r.Header.Set("Content-Type", "application/json")
	for i := 0; i < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
	answer, err := http.DefaultClient.Do(r)
	require.NoError(n.t, err)
	return answer
}

// do returns the status, and the answer without the spaces that protojson scatters in it.
func (n node) do(request, body string, headers ...string) (int, string) {
	n.t.Helper()
	answer := n.open(request, body, headers...)
	defer answer.Body.Close()
	var text strings.Builder
	for d, e := json.NewDecoder(answer.Body), json.NewEncoder(&text); ; {
		var value any
		if err := d.Decode(&value); err == io.EOF {
			return answer.StatusCode, text.String()
		} else if err != nil || e.Encode(value) != nil {
			n.t.Fatalf("%s: %d and no JSON: %v", request, answer.StatusCode, err)
		}
	}
}

func (n node) want(request, body string, code int, part string, headers ...string) string {
	n.t.Helper()
	got, text := n.do(request, body, headers...)
	if got != code || !strings.Contains(text, part) {
		n.t.Errorf("%.200s: %d %.1000s, want %d with %s", request, got, text, code, part)
	}
	return text
}

// TestRoutes_EveryMethodHasOne fails for a method or a service that was added to the protos alone.
func TestRoutes_EveryMethodHasOne(t *testing.T) {
	var description struct {
		Paths map[string]map[string]struct{ OperationID string }
	}
	require.NoError(t, json.Unmarshal(gateway.OpenAPI, &description))
	n, routed := startNode(t), map[string]bool{}
	for path, methods := range description.Paths {
		for method, operation := range methods {
			routed[operation.OperationID] = true
			request := strings.ToUpper(method) + " " + strings.NewReplacer("{", "", "}", "").Replace(path)
			if _, text := n.do(request, "["); strings.Contains(text, "lists the routes") {
				t.Errorf("%s is described and not served: register its service in api.go", request)
			}
		}
	}
	protoregistry.GlobalFiles.RangeFilesByPackage("holdfast.v1", func(f protoreflect.FileDescriptor) bool {
		for i := range f.Services().Len() {
			s := f.Services().Get(i)
			for j := range s.Methods().Len() {
				// A worker's stream goes both ways.
				if m := s.Methods().Get(j); s.Name() != "OperatorService" && !routed[fmt.Sprint(s.Name(), "_", m.Name())] {
					t.Errorf("%s has no route: add one to routes.yaml, and run `make proto`", m.FullName())
				}
			}
		}
		return true
	})
}

func TestAPI_LifeOfAJob(t *testing.T) {
	n := startNode(t)
	n.want("GET /api/v1/jobs", "", http.StatusOK, `{"jobs":[]}`)
	n.want("POST /api/v1/jobs", spec, http.StatusOK, `"joined":false`)
	n.want("GET /api/v1/jobs/a%20job", "", http.StatusOK, `"ended_ms":"0"`)
	n.want("POST /api/v1/jobs/a%20job/resume", "", http.StatusConflict, `"reason":"JOB_STATE"`)

	watch := n.open("GET /api/v1/jobs/a%20job/watch", "")
	defer watch.Body.Close()
	lines := bufio.NewScanner(watch.Body)
	if !lines.Scan() || !strings.Contains(lines.Text(), "JOB_STATUS_CREATED") || watch.Header.Get("Content-Type") != "application/x-ndjson" {
		t.Fatalf("the watch begins with %s as %s", lines.Text(), watch.Header.Get("Content-Type"))
	}
	n.want("POST /api/v1/jobs/a%20job/cancel", `{"requestId": "r"}`, http.StatusOK, `"status":"JOB_STATUS_CANCELED"`)
	last := ""
	for lines.Scan() {
		last = lines.Text()
	}
	if !strings.Contains(last, "JOB_STATUS_CANCELED") {
		t.Errorf("the watch ends with %s", last)
	}
}

// TestAPI_SnapshotByStreams writes more than one message may have, and reads it again.
func TestAPI_SnapshotByStreams(t *testing.T) {
	n := startNode(t)
	body := fmt.Sprintf(`{"begin": {"directory": %q}}
		{"operator": {"operator_uid": "o", "states": [{"name": "s", "kind": "STATE_KIND_VALUE", "type": "bytes"}]}}`, n.root)
	const entries = 100
	for i := range entries {
		body += fmt.Sprintf(`{"entries": {"operator_uid": "o", "state_name": "s", "entries": [{"key": "%04d", "value": %q}]}}`, i, strings.Repeat("A", 100<<10))
	}
	var written struct{ Path string }
	require.NoError(t, json.Unmarshal([]byte(n.want("POST /api/v1/snapshots", body, http.StatusOK, n.root, "Content-Type", "application/x-ndjson")), &written))
	read := n.want("POST /api/v1/snapshots/read", fmt.Sprintf(`{"path": %q, "operator_uid": "o", "state_name": "s", "keys_only": true}`, written.Path), http.StatusOK, `"key":"0042"`)
	if got := strings.Count(read, `"key":`); got != entries {
		t.Errorf("%d entries were read, want %d", got, entries)
	}
	n.want("GET /api/v1/snapshots/verify?path="+url.QueryEscape(written.Path), "", http.StatusOK, `"problems":0`)
	n.want("POST /api/v1/snapshots", body[:len(body)/2], http.StatusBadRequest, "unexpected EOF")
}

func TestPort_BadInput(t *testing.T) {
	n := startNode(t)
	for _, c := range []struct {
		request, body string
		code          int
		part          string
		headers       []string
	}{
		{"GET /api/v1/jobs/%3Cimg%20onerror=x%3E'%2F%2525", "", 404, `no job \"\u003cimg onerror=x\u003e'/%25\"`, nil},
		{"GET /api/v1/jobs/%2541", "", 404, `no job \"%41\"`, nil},
		{"GET /api/v1/jobs/none/watch", "", 404, `{"code":5,"details":[{"@type"`, nil},
		{"GET /api/v1/operations/x/chk-1", "", 404, `no operation \"x/chk-1\"`, nil},
		{"GET /api/v1/operations/x%2Fchk-1", "", 404, `no operation \"x/chk-1\"`, nil},
		{"GET /api/v1/jobs/%FF", "", 400, "UTF-8", nil},
		{"GET /api/v1/snapshots?path=%FF", "", 400, "UTF-8", nil},
		{"GET /api/v1/snapshots?path=%zz", "", 400, "the query cannot be read", nil},
		{"GET /api/v1/jobs/j/operators/o/states/s?checkpoint_id=3", "", 400, `no parameter \"checkpoint_id\"`, nil},
		{"GET /api/v1/jobs/j/operators/o/states/s?state.checkpoint_id=3", "", 404, "JOB_NOT_FOUND", nil},
		{"GET /api/v1/cluster/snapshot?stael=true", "", 400, `no parameter \"stael\"`, nil},
		{"GET /api/v1/jobs/j/checkpoints/x", "", 400, "INVALID_REQUEST", nil},
		{"POST /api/v1/jobs/j/cancel?purge=true", "", 400, "in the body", nil},
		{"POST /api/v1/jobs/j/cancel", `{"prug": true}`, 400, `unknown field \"prug\"`, nil},
		{"POST /api/v1/jobs", `{"release": "` + strings.Repeat("x", 8<<20) + `"}`, 413, "more than 8 MiB", nil},
		{"POST /api/v1/jobs", `{"release": "` + strings.Repeat("x", 5<<20) + `"}`, 413, "VALUE_TOO_LARGE", nil},
		{"POST /api/v1/jobs", strings.Repeat(`{"spec":`, 500_000), 400, "nested more than 32 levels", nil},
		{"POST /api/v1/jobs", `{"spec":{"name":"wide","operators":[` + strings.Repeat("{},", 1_000_000) + "{}]}}", 413, "send fewer elements", nil},
		{"POST /api/v1/jobs", `{"release": "} \" ]"} and what follows`, 400, "INVALID_JOB_SPEC", nil},
		{"POST /api/v1/jobs", "null", 400, "unexpected token null", nil},
		{"POST /savepoint-disposal", `{"savepoint-path":"` + strings.Repeat("x", 2<<20) + `"}`, 413, "more than 1 MiB", nil},
		{"POST /savepoint-disposal", strings.Repeat("[", 900_000), 400, "nested more than 32 levels", nil},
		{"POST /api/v1/snapshots", "", 400, "must name its directory", nil},
		{"POST /api/v1/cluster/leader", "", 409, "the only voter", nil},
		{"POST /api/v1/cluster/recover", "", 409, "nothing was recovered", nil},
		{"GET /api/v1/jobs/j/cancel", "", 405, "lists the routes", nil},
		{"GET /api", "", 404, "lists the routes", nil},
		{"GET /api/v1/jobs", "", 401, "Bearer TOKEN", []string{"Authorization", "Basic YTpi"}},

		{"GET /api/v1/jobs", "", 403, "another origin", []string{"Origin", "https://page.test"}},
		{"GET /api/v1/jobs", "", 200, "jobs", []string{"Origin", n.url}},
		{"PATCH /jobs/j", "", 403, `{"errors":["this API does not answer`, []string{"Origin", "null"}},
		{"POST /api/v1/jobs/j/cancel", "{}", 415, "application/json", []string{"Content-Type", "text/plain"}},
		{"POST /v1/jobs/j/stop", "{}", 415, `{"errors":["POST needs`, []string{"Content-Type", ""}},

		{"POST /jars/upload", strings.Repeat("x", 2<<20), 404, "runs no JARs", []string{"Content-Type", "multipart/form-data; boundary=b"}},
		{"POST /v1/jobs", "", 404, "runs no JARs", nil},
		{"GET /taskmanagers", "", 404, "does not have GET /taskmanagers", nil},
		{"GET /v1/jobs/none/", "", 404, `{"errors":["no job \"none\"`, nil},
	} {
		n.want(c.request, c.body, c.code, c.part, c.headers...)
	}
}
