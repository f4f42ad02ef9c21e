// Package s3test is an in-process S3 server for tests, which can be made to delay, stall or refuse requests.
package s3test

import (
	"encoding/xml"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"
)

// Server is an S3 server that keeps objects in memory and accepts any bucket. Requests must be signed, but the signature is not verified.
type Server struct {
	// URL is the server's endpoint, to be used as s3.endpoint.
	URL string

	mu       sync.Mutex
	objects  map[string]object // by bucket/key
	uploads  map[string]*upload
	next     int
	faults   map[int]Fault
	requests []Request
	closing  chan struct{}
}

// Request is a request that the server received.
type Request struct {
	Method, Host, Path, Query string
	Header                    http.Header
}

type object struct {
	bytes    []byte
	modified time.Time
}

type upload struct {
	key   string
	began time.Time
	parts map[int][]byte
}

// New starts a server that stops when the test ends.
func New(t testing.TB) *Server {
	t.Helper()
	s := &Server{objects: map[string]object{}, uploads: map[string]*upload{}, faults: map[int]Fault{}, closing: make(chan struct{})}
	web := httptest.NewServer(s)
	s.URL = web.URL
	t.Cleanup(func() {
		close(s.closing)
		web.CloseClientConnections()
		web.Close()
	})
	return s
}

// Requests returns the requests received so far.
func (s *Server) Requests() []Request {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.requests)
}

// Keys returns the sorted names of all objects. Each name includes the object's bucket.
func (s *Server) Keys() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Sorted(maps.Keys(s.objects))
}

// ServeHTTP implements http.Handler.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.mu.Lock()
	s.requests = append(s.requests, Request{r.Method, r.Host, r.URL.Path, r.URL.RawQuery, r.Header.Clone()})
	var faults []Fault
	for _, id := range slices.Sorted(maps.Keys(s.faults)) {
		faults = append(faults, s.faults[id])
	}
	s.mu.Unlock()
	for _, f := range faults {
		if f(s, w, r) {
			return
		}
	}
	s.serve(w, r)
}

// serve answers a request as S3 does.
func (s *Server) serve(w http.ResponseWriter, r *http.Request) {
	if r.Header.Get("Authorization") == "" {
		refuse(w, r, http.StatusForbidden, "AccessDenied", "Access Denied.")
		return
	}
	key, q := s.keyOf(r), r.URL.Query()
	_, object, _ := strings.Cut(key, "/")
	switch {
	case object == "" && q.Has("location"):
		answer(w, struct {
			XMLName xml.Name `xml:"LocationConstraint"`
		}{})
	case object == "" && r.Method == http.MethodGet && q.Has("uploads"):
		s.listUploads(w, key, q.Get("prefix"))
	case object == "" && r.Method == http.MethodGet:
		s.list(w, key, q.Get("prefix"))
	case object == "" && r.Method == http.MethodPost && q.Has("delete"):
		s.deleteMany(w, r, key)
	case q.Has("uploads") || q.Has("uploadId"):
		s.multipart(w, r, key)
	default:
		s.object(w, r, key)
	}
}

// keyOf returns bucket/key, whether the bucket is in the path or in the host name.
func (s *Server) keyOf(r *http.Request) string {
	path := strings.TrimPrefix(r.URL.Path, "/")
	if bucket, _, ok := strings.Cut(r.Host, "."); ok && bucket != "127" {
		return bucket + "/" + path
	}
	return path
}

// `object` serves a request for one object.
func (s *Server) object(w http.ResponseWriter, r *http.Request, key string) {
	switch r.Method {
	case http.MethodPut:
		body, err := bodyOf(r)
		if err != nil {
			refuse(w, r, http.StatusBadRequest, "IncompleteBody", err.Error())
			return
		}
		s.put(key, body)
		w.Header().Set("ETag", `"x"`)
	case http.MethodDelete:
		s.mu.Lock()
		delete(s.objects, key)
		s.mu.Unlock()
		w.WriteHeader(http.StatusNoContent)
	default:
		s.get(w, r, key)
	}
}

func (s *Server) put(key string, body []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.objects[key] = object{body, time.Now()}
}

// get serves an object, a range of the object, or the object's metadata.
func (s *Server) get(w http.ResponseWriter, r *http.Request, key string) {
	s.mu.Lock()
	o, ok := s.objects[key]
	s.mu.Unlock()
	if !ok {
		refuse(w, r, http.StatusNotFound, "NoSuchKey", "The specified key does not exist.")
		return
	}
	body, ok := o.begin(w, r)
	if !ok {
		refuse(w, r, http.StatusRequestedRangeNotSatisfiable, "InvalidRange", "The requested range is not satisfiable")
		return
	}
	if r.Method != http.MethodHead {
		_, _ = w.Write(body) // who went away needs none
	}
}

// begin sends the response header for an object or the requested range of the object. The caller sends the body.
func (o object) begin(w http.ResponseWriter, r *http.Request) (body []byte, ok bool) {
	body, status := o.bytes, http.StatusOK
	if from, to, ok := strings.Cut(strings.TrimPrefix(r.Header.Get("Range"), "bytes="), "-"); ok {
		first, _ := strconv.Atoi(from)
		last, err := strconv.Atoi(to)
		if err != nil || last >= len(body) {
			last = len(body) - 1
		}
		if first > last {
			return nil, false
		}
		body, status = body[first:last+1], http.StatusPartialContent
	}
	w.Header().Set("Content-Length", strconv.Itoa(len(body)))
	w.Header().Set("ETag", `"x"`)
	w.Header().Set("Last-Modified", o.modified.UTC().Format(http.TimeFormat))
	w.WriteHeader(status)
	return body, true
}

// refuse answers with an error.
func refuse(w http.ResponseWriter, r *http.Request, status int, code, message string) {
	w.WriteHeader(status)
	if r.Method != http.MethodHead {
		_, _ = fmt.Fprintf(w, "<Error><Code>%s</Code><Message>%s</Message></Error>", code, message)
	}
}

func answer(w http.ResponseWriter, v any) {
	w.Header().Set("Content-Type", "application/xml")
	_ = xml.NewEncoder(w).Encode(v) // who went away needs none
}
