package logins

import (
	"context"
	"errors"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-io/holdfast/internal/require"
)

// A server accepts one password, and counts the failures.
type server struct {
	Gate
	password string
	failures atomic.Int32
}

func (s *server) logIn(ctx context.Context, password string) error {
	end, err := s.Begin(ctx, KeyOf(password))
	if err != nil {
		return err
	}
	<-time.After(20 * time.Millisecond)
	if password != s.password {
		s.failures.Add(1)
		err = errors.New("wrong password")
	}
	end(err, err != nil)
	return err
}

func TestGate_ManyCallersCauseFewFailures(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &server{password: "new"}
		var callers sync.WaitGroup
		for range 50 {
			callers.Go(func() {
				for began := time.Now(); time.Since(began) < 10*time.Minute; <-time.After(time.Second) {
					if s.logIn(t.Context(), "old") == nil {
						t.Error("the old password is accepted")
					}
				}
			})
		}
		callers.Wait()
		if n := s.failures.Load(); n != 5 {
			t.Errorf("ten minutes cause %d failed logins, want 5", n)
		}
		if err := s.logIn(t.Context(), "new"); err != nil {
			t.Errorf("a changed secret is not tried at once: %v", err)
		}
	})
}

func TestGate_NoticesARepairAtTheServer(t *testing.T) {
	for name, c := range map[string]struct {
		haste Haste
		event func(*server)
		works bool
	}{
		"not during the pause": {AfterPause, func(*server) {}, false},
		"after the pause":      {AfterPause, func(*server) { <-time.After(pauses[0]) }, true},
		"if a user waits":      {AtOnce, func(*server) {}, true},
		"if a job starts":      {AfterPause, (*server).EndPauses, true},
		"not if others try":    {Never, func(*server) { <-time.After(pauses[0]) }, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := &server{}
			_ = s.logIn(t.Context(), "mine")
			s.password = "mine"
			c.event(s)
			if err := s.logIn(With(t.Context(), c.haste), "mine"); (err == nil) != c.works {
				t.Errorf("%s: the login gives %v", name, err)
			}
		})
	}
}

// RoundTrip refuses every request.
func (s *server) RoundTrip(r *http.Request) (*http.Response, error) {
	s.failures.Add(1)
	return unauthorized(r), nil
}

func TestTransport_AnswersARefusedLoginItself(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &server{}
		for _, password := range []string{"a", "a", "b", "a", "b"} {
			request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://127.0.0.1/", nil)
			require.NoError(t, err)
			request.SetBasicAuth("app", password)
			response, err := Transport{&s.Gate, s}.RoundTrip(request)
			require.NoError(t, err)
			require.NoError(t, response.Body.Close())
			if response.StatusCode != http.StatusUnauthorized {
				t.Errorf("the status is %d", response.StatusCode)
			}
		}
		if n := s.failures.Load(); n != 2 {
			t.Errorf("two passwords cause %d failed logins", n)
		}
	})
}
