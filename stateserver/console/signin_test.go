package console

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	"golang.org/x/oauth2"

	"github.com/holdfast-io/holdfast/stateserver/access"
)

func TestSignIn_WithAToken(t *testing.T) {
	r := startRig(t)
	r.people = map[string]access.Identity{"secret": {Name: "ada"}}
	form := r.get("/jobs/j/sinks")
	r.want(form, 200, "With a token")
	r.want(r.post("/sign-in", form.form("token", "guess")), 401, "The token is not known.")
	if asked := r.requests("JobService/Describe"); len(asked) > 0 {
		t.Errorf("the node was asked for nobody: %v", asked)
	}
	site, _ := url.Parse(r.url) // it is the server's
	before := r.client.Jar.Cookies(site)

	d := r.post("/sign-in", form.form("token", " Bearer secret\n"))
	r.want(d, 200, "ada")
	if d.path != "/jobs/j/sinks" {
		t.Errorf("it leads to %s", d.path)
	}
	if after := r.client.Jar.Cookies(site); len(after) != 1 || after[0].Value == before[0].Value || strings.Contains(after[0].Value, "secret") {
		t.Errorf("the cookie was %v and is %v", before, after)
	}

	r.change(func() { r.people["secret"] = access.Identity{Name: "ada", Expires: time.Unix(1, 0)} })
	next := r.events("/jobs/j")
	if e := next(); !strings.Contains(e, "The token has expired.") || !strings.Contains(e, "/sign-in?next=") || !strings.HasPrefix(next(), "event: end") {
		t.Errorf("an open page: %q", e)
	}
	r.want(r.get("/"), 200, "The token has expired.")

	r.change(func() { r.people["secret"] = access.Identity{Name: "ada"} })
	r.post("/sign-out", r.get("/").form())
	r.want(r.get("/"), 200, "With a token")
	if e := r.events("/")(); !strings.Contains(e, "your session has ended") {
		t.Errorf("a page that was open: %q", e)
	}
}

func TestSignIn_LeadsOnlyToTheConsole(t *testing.T) {
	for _, path := range []string{"//example.com/jobs/", "https://example.com/jobs/a", `/jobs/../\example.com`, "javascript:alert(1)", "/sign-out", "jobs/a"} {
		if got := ownPath(path); got != "/" {
			t.Errorf("ownPath(%q) = %q", path, got)
		}
	}
}

func TestSignIn_RoleThatDoesNotSuffice(t *testing.T) {
	r := startRig(t)
	r.people = map[string]access.Identity{"t": {Name: "viewer"}}
	r.post("/sign-in", r.get("/").form("token", "t"))
	d := r.get("/jobs/j/sinks")
	r.want(d, 200, "NEEDS A DECISION")
	if strings.Contains(d.text, "Decide") || strings.Contains(d.text, "Cancel") {
		t.Errorf("it has buttons: %s", d.text)
	}
	r.want(r.get("/jobs/j/actions/cancel"), 403, "the role operate")
	r.want(r.get("/jobs/j/state"), 403, "the role read-state")
}

func TestSessions_AreBounded(t *testing.T) {
	s := newSessions()
	for i := range maxSessions {
		s.all[fmt.Sprint(i)] = &session{began: time.Now().Add(time.Duration(i-maxSessions) * time.Second)}
	}
	s.add("new", &session{})
	s.all["1"].began = time.Now().Add(-sessionLife)
	if s.find("0") != nil || s.find("1") != nil || s.find("2") == nil || s.find("new") == nil {
		t.Error("want the oldest and the expired one gone, and no other")
	}
}

// startIssuer lets everybody in as ada. Its first ID token is about to expire.
func (r *rig) startIssuer() {
	mux, challenge := http.NewServeMux(), ""
	server := httptest.NewServer(mux)
	r.t.Cleanup(server.Close)
	r.issuer = access.OIDC{Issuer: server.URL, ClientID: "holdfast"}
	r.people = map[string]access.Identity{"first": {Name: "ada", Expires: time.Now().Add(renewBefore)}, "second": {Name: "ada, renewed", Expires: time.Now().Add(time.Hour)}}
	answer := func(w http.ResponseWriter, fields map[string]string) {
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(fields) // the console says what it lacks
	}
	mux.HandleFunc("/.well-known/openid-configuration", func(w http.ResponseWriter, _ *http.Request) {
		answer(w, map[string]string{"issuer": server.URL, "authorization_endpoint": server.URL + "/authorize", "token_endpoint": server.URL + "/token",
			"end_session_endpoint": server.URL + "/logout?tenant=t"})
	})
	mux.HandleFunc("/authorize", func(w http.ResponseWriter, q *http.Request) {
		r.change(func() { challenge = q.FormValue("code_challenge") })
		http.Redirect(w, q, q.FormValue("redirect_uri")+"?"+url.Values{"code": {q.FormValue("scope")}, "state": {q.FormValue("state")}}.Encode(), http.StatusFound)
	})
	mux.HandleFunc("/token", func(w http.ResponseWriter, q *http.Request) {
		r.change(func() {
			switch {
			case q.FormValue("refresh_token") == "again":
				answer(w, map[string]string{"access_token": "x", "id_token": "second"})
			case q.FormValue("code") == "openid" && oauth2.S256ChallengeFromVerifier(q.FormValue("code_verifier")) == challenge:
				answer(w, map[string]string{"access_token": "x", "id_token": "first", "refresh_token": "again"})
			default:
				http.Error(w, "wrong code", http.StatusBadRequest)
			}
		})
	})
}

func TestSignIn_WithOIDC(t *testing.T) {
	r := startRig(t)
	r.startIssuer()
	r.want(r.get("/nodes"), 200, "Sign in at 127.0.0.1")

	var callback, refresh string
	r.client.Transport = roundTripper(func(q *http.Request) (*http.Response, error) {
		answer, err := http.DefaultTransport.RoundTrip(q)
		if err == nil {
			refresh = answer.Header.Get("Refresh")
		}
		return answer, err
	})
	r.client.CheckRedirect = func(q *http.Request, _ []*http.Request) error {
		if q.URL.Path == callbackPath {
			callback = q.URL.RequestURI()
		}
		return nil
	}
	d := r.get("/sign-in/oidc?next=/nodes")
	r.want(d, 200, "ada, renewed")
	if d.path != "/nodes" {
		t.Errorf("it leads to %s", d.path)
	}
	r.want(r.anotherBrowser().get(callback), 400, "not started in this browser")

	r.want(r.post("/sign-out", d.form()), 200, "Sign out at 127.0.0.1")
	if want := "0; url=" + r.issuer.Issuer + "/logout?client_id=holdfast&id_token_hint=second&tenant=t"; refresh != want {
		t.Errorf("signing out leads to %q, want %q", refresh, want)
	}
	r.want(r.get("/nodes"), 200, "Sign in at 127.0.0.1")

	r.issuer.Issuer += "/misspelt"
	r.want(r.anotherBrowser().get("/sign-in/oidc"), 502, "404 Not Found")
}

type roundTripper func(*http.Request) (*http.Response, error)

func (f roundTripper) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

func TestSignIn_AsksEachIssuerForARefreshTokenInItsWay(t *testing.T) {
	for issuer, want := range map[string]string{google: "openid email|offline|consent", "https://issuer.invalid": "openid email offline_access||"} {
		r := startRig(t)
		discovery := roundTripper(func(*http.Request) (*http.Response, error) { // nothing leaves this process
			w := httptest.NewRecorder()
			err := json.NewEncoder(w).Encode(map[string]string{"issuer": issuer, "authorization_endpoint": "https://issuer.invalid/authorize"})
			return w.Result(), err
		})
		r.issuer = access.OIDC{Issuer: issuer, ClientID: "holdfast", Scopes: []string{"email", "offline_access"}, Client: &http.Client{Transport: discovery}}
		var got string
		r.client.CheckRedirect = func(q *http.Request, _ []*http.Request) error {
			got = q.FormValue("scope") + "|" + q.FormValue("access_type") + "|" + q.FormValue("prompt")
			return http.ErrUseLastResponse
		}
		r.get("/sign-in/oidc")
		if got != want {
			t.Errorf("%s is asked for %q, want %q", issuer, got, want)
		}
	}
}
