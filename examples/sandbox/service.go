package main

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"os"
	"sync"
	"time"
)

// answers serves a JSON value for each path.
type answers map[string]any

func (a answers) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if answer, found := a[r.URL.Path]; found {
		_ = json.NewEncoder(w).Encode(answer) // it fails only if the caller is gone
	} else {
		http.NotFound(w, r)
	}
}

// startService serves the answers in a file until the process ends.
func startService(file string) error {
	text, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	var service answers
	if err := json.Unmarshal(text, &service); err != nil {
		return err
	}
	var asked sync.Map
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		time.Sleep(200 * time.Millisecond)
		if _, again := asked.LoadOrStore(r.URL.Path, true); again {
			service.ServeHTTP(w, r)
		} else {
			http.Error(w, "try again", http.StatusServiceUnavailable)
		}
	}))
	return export("SERVICE", server.URL)
}
