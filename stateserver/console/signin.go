package console

import (
	"net/http"
	"net/url"
	"strings"

	"github.com/holdfast-io/holdfast/stateserver/access"
)

// signInPath returns the path of the sign-in page, set up to return to the current page afterwards.
func (v *visit) signInPath() string {
	if strings.HasPrefix(v.r.URL.Path, "/sign-") {
		return "/sign-in"
	}
	return "/sign-in?next=" + url.QueryEscape(v.r.URL.RequestURI())
}

// ownPath returns `path` if it belongs to a page of the console, and otherwise the path of the overview.
func ownPath(path string) string {
	u, err := url.Parse(path)
	if err != nil || u.Scheme != "" || u.Host != "" || u.Path != "/nodes" && !strings.HasPrefix(u.Path, "/jobs/") || strings.Contains(u.Path, `\`) {
		return "/"
	}
	return u.RequestURI()
}

func signInPage(v *visit) (*page, error) {
	p := v.signInForm(v.query("next"))
	if v.sessions.find(v.browser) != nil {
		if err := v.identify(); err != nil {
			p.Notices = append(p.Notices, notice{Tone: warn, Text: explain(err).sentence})
		}
	}
	return p, nil
}

func (v *visit) signInForm(next string) *page {
	p, next := &page{Title: "Sign in", Narrow: true}, ownPath(next)
	if issuer, ok := v.cfg.Guard.OIDC(); ok {
		name := issuer.Issuer
		if u, err := url.Parse(name); err == nil {
			name = u.Host
		}
		p.add(block{Title: "With your account", Links: []link{{Text: "Sign in at " + name, Path: "/sign-in/oidc?next=" + url.QueryEscape(next), Tone: primary}}})
	}
	p.add(block{Title: "With a token", Form: &form{
		Post: true, Path: "/sign-in", Submit: "Sign in", Tone: primary,
		Hidden: map[string]string{formTokenField: v.sessions.formToken(v.browser), "next": next},
		Fields: []field{{Kind: "password", Name: "token", Label: "Token", Required: true, Help: "The same one as for the command line. It is not stored in the browser."}},
	}})
	return p
}

func signInWithToken(v *visit) (*page, error) {
	token := strings.TrimSpace(strings.TrimPrefix(v.posted("token"), "Bearer "))
	if token == "" {
		return v.signInFailed(v.posted("next"), refusal(http.StatusBadRequest, "Enter a token."))
	}
	return v.signIn(&session{token: token}, v.posted("next"))
}

// signIn begins the session s if the guard accepts the session's token.
func (v *visit) signIn(s *session, next string) (*page, error) {
	who, err := v.cfg.Guard.Identify(v.ctx, access.Credentials{Token: s.token, Address: v.r.RemoteAddr})
	if err != nil {
		return v.signInFailed(next, err)
	}
	s.expires = who.Expires
	v.begin(s)
	return v.redirect(ownPath(next))
}

func (v *visit) signInFailed(next string, err error) (*page, error) {
	p, why := v.signInForm(next), explain(err)
	p.status, p.Notices = why.status, []notice{{Tone: bad, Text: why.sentence}}
	return p, nil
}

// signOut ends the session, and sends the browser on to end the issuer's own session. The issuer would otherwise sign the browser
// in again without asking.
func signOut(v *visit) (*page, error) {
	s := v.sessions.find(v.browser)
	v.sessions.remove(v.browser)
	if s == nil || s.signOutURL == nil {
		return v.redirect("/sign-in")
	}
	issuer, _ := v.cfg.Guard.OIDC()
	to, query := *s.signOutURL, s.signOutURL.Query()
	query.Set("client_id", issuer.ClientID)
	s.mu.Lock()
	query.Set("id_token_hint", s.token)
	s.mu.Unlock()
	to.RawQuery = query.Encode()
	// Use a Refresh header, not a redirect. A redirect would count as the form's target, and the content policy forbids forms that
	// target another site.
	v.w.Header().Set("Refresh", "0; url="+to.String())
	return &page{Title: "Signed out", Narrow: true, Notices: []notice{
		{Tone: warn, Text: "You are signed out of the console, but may still be signed in at the issuer.", Link: link{Text: "Sign out at " + to.Host, Path: to.String()}},
	}}, nil
}
