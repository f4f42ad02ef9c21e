package console

import (
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"maps"
	"net/http"
	"net/url"
	"sync"
	"time"
)

const (
	// sessionLife is the maximum duration of a sign-in.
	sessionLife = 12 * time.Hour
	// maxSessions limits the sessions of a node. At the limit, a new session replaces the oldest one.
	maxSessions = 4096
	// renewBefore is how long before its expiry a token is renewed.
	renewBefore = 30 * time.Second
	// formTokenField names the form field which proves that the console made the form.
	formTokenField = "form_token"
)

// `session` represents one sign-in. The token is kept on the node and not in a cookie, because browsers send cookies to every port
// of a host.
type session struct {
	began time.Time
	// signOutURL is the issuer's URL for ending the user's session with the issuer, or nil if the issuer has none.
	signOutURL *url.URL

	mu    sync.Mutex
	token string
	// renew gets the next token before the current one expires. It is nil if the token cannot be renewed.
	renew   func(context.Context) (token string, expires time.Time, err error)
	expires time.Time
}

// `current` returns the session's token, or "" for a nil session. A token that cannot be renewed is left to expire, so that the
// guard reports the expiry.
func (s *session) current(ctx context.Context) string {
	if s == nil {
		return ""
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.renew != nil && time.Until(s.expires) < renewBefore {
		// The new token must not be lost if the browser disconnects, because an issuer may accept each refresh token only once.
		if token, expires, err := s.renew(context.WithoutCancel(ctx)); err == nil {
			s.token, s.expires = token, expires
		} else if time.Now().After(s.expires) {
			s.renew = nil
		}
	}
	return s.token
}

// sessions holds the sessions of one node, by browser cookie.
type sessions struct {
	secret []byte

	mu  sync.Mutex
	all map[string]*session
}

func newSessions() *sessions {
	return &sessions{secret: []byte(rand.Text()), all: map[string]*session{}}
}

// `find` returns the browser's session, or nil if the browser is not signed in.
func (s *sessions) find(browser string) *session {
	s.mu.Lock()
	defer s.mu.Unlock()
	if found := s.all[browser]; found != nil && time.Since(found.began) < sessionLife {
		return found
	}
	delete(s.all, browser)
	return nil
}

func (s *sessions) add(browser string, added *session) {
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.all, func(_ string, old *session) bool { return time.Since(old.began) >= sessionLife })
	if len(s.all) >= maxSessions {
		oldest := ""
		for b, old := range s.all {
			if oldest == "" || old.began.Before(s.all[oldest].began) {
				oldest = b
			}
		}
		delete(s.all, oldest)
	}
	added.began = time.Now()
	s.all[browser] = added
}

func (s *sessions) remove(browser string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.all, browser)
}

// `sign` returns this node's signature of `text`. The signature is valid only for the given purpose.
func (s *sessions) sign(purpose, text string) string {
	mac := hmac.New(sha256.New, s.secret)
	mac.Write([]byte(purpose + "\x00" + text))
	return base64.RawURLEncoding.EncodeToString(mac.Sum(nil))
}

// formToken returns the token that goes into every form for a browser.
func (s *sessions) formToken(browser string) string { return s.sign("form", browser) }

// `issued` reports whether the given form token was issued to this browser.
func (s *sessions) issued(browser, token string) bool {
	return hmac.Equal([]byte(token), []byte(s.formToken(browser)))
}

// `secure` reports whether the browser uses HTTPS, either to the node or to a proxy in front of the node.
func (v *visit) secure() bool { return v.cfg.TLS || v.r.Header.Get("X-Forwarded-Proto") == "https" }

// cookieName returns a name that is unique to this node, because browsers share cookies among the ports of a host.
func (v *visit) cookieName() string {
	sum := sha256.Sum256([]byte(v.r.Host))
	name := "holdfast-" + hex.EncodeToString(sum[:4])
	if v.secure() {
		return "__Host-" + name
	}
	return name
}

// `recognize` reads the browser's cookie, or sets a new one.
func (v *visit) recognize() {
	if cookie, err := v.r.Cookie(v.cookieName()); err == nil && cookie.Value != "" {
		v.browser = cookie.Value
		return
	}
	v.browser = rand.Text()
	// A cross-site request arrives without the cookie, and must not replace the cookie.
	if v.r.Method == http.MethodGet {
		v.setCookie()
	}
}

func (v *visit) setCookie() {
	http.SetCookie(v.w, &http.Cookie{Name: v.cookieName(), Value: v.browser, Path: "/", HttpOnly: true, Secure: v.secure(), SameSite: http.SameSiteLaxMode})
}

// `begin` signs the browser in with a newly generated cookie.
func (v *visit) begin(s *session) {
	v.sessions.remove(v.browser)
	v.browser = rand.Text()
	v.sessions.add(v.browser, s)
	v.setCookie()
}
