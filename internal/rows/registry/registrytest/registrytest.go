// Package registrytest is a fake Schema Registry that Confluent's Python client accepts. It stores schemas exactly as sent, and
// checks neither their syntax nor their compatibility.
package registrytest

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
)

// Reference names a version of a subject.
type Reference struct {
	Name    string `json:"name"`
	Subject string `json:"subject"`
	Version int    `json:"version"`
}

type schema struct {
	Type       string      `json:"schemaType"`
	Text       string      `json:"schema"`
	References []Reference `json:"references,omitempty"`
}

// Registry is safe for concurrent use.
type Registry struct {
	URL string
	// Status, unless it is 0, is the HTTP status of the response to every request.
	Status atomic.Int32
	// Requests counts the requests.
	Requests atomic.Int64

	mux           http.ServeMux
	mu            sync.Mutex
	authorization string
	schemas       []schema         // by id, from 1
	subjects      map[string][]int // the id of each version
}

const guidPrefix = "abcdef00-0000-4000-8000-"

// Start serves a registry on a free port of the loopback interface until the test ends.
func Start(t testing.TB) *Registry {
	r := &Registry{subjects: map[string][]int{}}
	byID := func(request *http.Request, _ string) int {
		id, _ := strconv.Atoi(strings.TrimPrefix(request.PathValue("id"), guidPrefix))
		return id
	}
	r.handle("GET /schemas/ids/{id}", 40403, byID)
	r.handle("GET /schemas/guids/{id}", 40403, byID)
	r.handle("GET /subjects/{subject}/versions/{version}", 40401, r.version)
	r.handle("POST /subjects/{subject}/versions", 40401, func(request *http.Request, subject string) int { return r.add(subject, posted(request)) })
	r.handle("POST /subjects/{subject}", 40403, func(request *http.Request, subject string) int {
		if id := r.idOf(posted(request)); slices.Contains(r.subjects[subject], id) {
			return id
		}
		return 0
	})
	r.handle("/", 404, func(*http.Request, string) int { return 0 })
	server := httptest.NewServer(r)
	t.Cleanup(server.Close)
	r.URL = server.URL
	return r
}

// Register adds a schema of the type AVRO, PROTOBUF or JSON to a subject, and returns the schema's id.
func (r *Registry) Register(subject, schemaType, text string, references ...Reference) int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.add(subject, schema{schemaType, text, references})
}

// Require makes the registry refuse requests without this Authorization header.
func (r *Registry) Require(authorization string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.authorization = authorization
}

// ServeHTTP implements http.Handler.
func (r *Registry) ServeHTTP(w http.ResponseWriter, request *http.Request) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.Requests.Add(1)
	if status := r.Status.Load(); status != 0 {
		w.WriteHeader(int(status))
	} else if r.authorization != "" && request.Header.Get("Authorization") != r.authorization {
		w.WriteHeader(http.StatusUnauthorized)
	} else {
		r.mux.ServeHTTP(w, request)
	}
}

// `handle` registers a handler that responds with the schema whose id `find` returns, or else with errorCode.
func (r *Registry) handle(pattern string, errorCode int, find func(request *http.Request, subject string) int) {
	r.mux.HandleFunc(pattern, func(w http.ResponseWriter, request *http.Request) {
		subject := request.PathValue("subject")
		id := find(request, subject)
		if id < 1 || id > len(r.schemas) {
			w.WriteHeader(http.StatusNotFound)
			fmt.Fprintf(w, `{"error_code":%d,"message":"Not found"}`, errorCode)
			return
		}
		_ = json.NewEncoder(w).Encode(struct { // the client notices a broken answer
			schema
			ID      int    `json:"id"`
			GUID    string `json:"guid"`
			Subject string `json:"subject,omitempty"`
			Version int    `json:"version,omitempty"`
		}{r.schemas[id-1], id, fmt.Sprintf("%s%012d", guidPrefix, id), subject, slices.Index(r.subjects[subject], id) + 1})
	})
}

func posted(request *http.Request) (s schema) {
	_ = json.NewDecoder(request.Body).Decode(&s) // an invalid body is an empty schema, which no client accepts back
	s.Type = cmp.Or(s.Type, "AVRO")
	if len(s.References) == 0 {
		s.References = nil
	}
	return s
}

func (r *Registry) version(request *http.Request, subject string) int {
	ids := r.subjects[subject]
	version, err := strconv.Atoi(request.PathValue("version"))
	if err != nil || version == -1 {
		version = len(ids)
	}
	if version < 1 || version > len(ids) {
		return 0
	}
	return ids[version-1]
}

func (r *Registry) idOf(s schema) int {
	return slices.IndexFunc(r.schemas, func(known schema) bool { return reflect.DeepEqual(known, s) }) + 1
}

func (r *Registry) add(subject string, s schema) int {
	if r.idOf(s) == 0 {
		r.schemas = append(r.schemas, s)
	}
	id := r.idOf(s)
	if !slices.Contains(r.subjects[subject], id) {
		r.subjects[subject] = append(r.subjects[subject], id)
	}
	return id
}
