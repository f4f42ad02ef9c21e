package s3test

import (
	"net/http"
	"sync/atomic"
	"time"
)

// Fault interferes with a request. It returns true if it has answered the request; otherwise the server answers.
type Fault func(s *Server, w http.ResponseWriter, r *http.Request) (answered bool)

// Inject starts a fault, and returns a function that ends the fault.
func (s *Server) Inject(f Fault) (lift func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.next++
	id := s.next
	s.faults[id] = f
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.faults, id)
	}
}

// Refuse returns a fault that answers with an S3 error.
func Refuse(status int, code, message string) Fault {
	return func(_ *Server, w http.ResponseWriter, r *http.Request) bool {
		refuse(w, r, status, code, message)
		return true
	}
}

// Slow returns a fault that delays each response.
func Slow(delay time.Duration) Fault {
	return func(s *Server, _ http.ResponseWriter, r *http.Request) bool {
		select {
		case <-time.After(delay):
		case <-r.Context().Done():
		case <-s.closing:
		}
		return false
	}
}

// Stall returns a fault that sends half of each object, and then keeps the connection open without sending more.
func Stall() Fault {
	return func(s *Server, w http.ResponseWriter, r *http.Request) bool {
		s.mu.Lock()
		o, ok := s.objects[s.keyOf(r)]
		s.mu.Unlock()
		if r.Method != http.MethodGet || !ok || len(o.bytes) < 2 {
			return false
		}
		if body, ok := o.begin(w, r); ok {
			_, _ = w.Write(body[:len(body)/2]) // who went away needs none
		}
		_ = http.NewResponseController(w).Flush()
		s.hang(r)
		return true
	}
}

// Silent answers nothing.
func Silent() Fault {
	return func(s *Server, _ http.ResponseWriter, r *http.Request) bool {
		s.hang(r)
		return true
	}
}

func (s *Server) hang(r *http.Request) {
	select {
	case <-r.Context().Done():
	case <-s.closing:
	}
}

// Times limits a fault to n requests.
func Times(n int32, f Fault) Fault {
	var left atomic.Int32
	left.Store(n)
	return func(s *Server, w http.ResponseWriter, r *http.Request) bool {
		return left.Add(-1) >= 0 && f(s, w, r)
	}
}

// On limits a fault to the requests of one method.
func On(method string, f Fault) Fault {
	return func(s *Server, w http.ResponseWriter, r *http.Request) bool {
		return r.Method == method && f(s, w, r)
	}
}
