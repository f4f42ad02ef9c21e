package console

import (
	"bytes"
	"context"
	"errors"
	"net/http"
	"strings"
	"time"

	"github.com/dustin/go-humanize"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfast-io/holdfast/stateserver/access"
)

const (
	// callWait is the timeout of one call to the node. It is longer than an election, but short enough for a user to wait.
	callWait = 5 * time.Second
	// longWait is the timeout for an action, a comparison, or one page of an export.
	longWait = 30 * time.Second
	// maxFormBytes is the maximum size of a posted form.
	maxFormBytes = 64 << 10
)

// `visit` is one request from a browser.
type visit struct {
	*Console
	w http.ResponseWriter
	r *http.Request
	// ctx carries the visitor's credentials.
	ctx context.Context
	// `browser` is the value of the cookie that identifies the browser.
	browser string
	who     access.Identity
}

// loader builds the page for a request. If it returns neither a page nor an error, it has already written the response. If it
// returns both, the error is shown within the page.
type loader func(*visit) (*page, error)

// `public` returns a handler that serves a page without requiring a sign-in.
func (c *Console) public(load loader) http.HandlerFunc { return c.serve(load, false) }

// `serve` returns a handler for a page. If `private` is set, the handler reads a form only from an authenticated visitor.
func (c *Console) serve(load loader, private bool) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		v := &visit{Console: c, w: w, r: r, ctx: r.Context(), who: access.Identity{Anonymous: true}}
		if err := v.admit(private); err != nil {
			v.show(nil, err)
			return
		}
		v.show(load(v))
	}
}

// signedIn serves a page, or its event stream, to authenticated visitors.
func (c *Console) signedIn(load loader) http.HandlerFunc {
	known := func(v *visit) (*page, error) {
		if err := v.identify(); err != nil {
			return nil, err
		}
		return load(v)
	}
	return c.serve(func(v *visit) (*page, error) {
		if v.r.Method == http.MethodGet && v.r.Header.Get("Accept") == eventStream {
			v.follow(known)
			return nil, nil
		}
		p, err := known(v)
		if err != nil && explain(err).status == http.StatusUnauthorized && v.r.Method == http.MethodGet {
			return v.redirect(v.signInPath())
		}
		return p, err
	}, true)
}

// `admit` refuses a form that the console did not issue.
func (v *visit) admit(private bool) error {
	v.recognize()
	if v.r.Method != http.MethodPost {
		return nil
	}
	if private {
		if err := v.identify(); err != nil {
			return err
		}
	}
	_ = http.NewResponseController(v.w).SetReadDeadline(time.Now().Add(longWait)) // every server of a node supports deadlines
	v.r.Body = http.MaxBytesReader(v.w, v.r.Body, maxFormBytes)
	if err := v.r.ParseForm(); err != nil {
		return refusal(http.StatusBadRequest, "The form cannot be read, or is larger than %s. Nothing was done.", humanize.IBytes(maxFormBytes))
	}
	if !v.sessions.issued(v.browser, v.r.PostForm.Get(formTokenField)) {
		return refusal(http.StatusForbidden, "This form is out of date, or did not come from the console. Nothing was done: open it again. The console needs cookies.")
	}
	return nil
}

// `identify` authenticates the visitor. It is called again for each update of a page, since tokens expire and rules change.
func (v *visit) identify() (err error) {
	credentials := access.Credentials{Token: v.sessions.find(v.browser).current(v.r.Context()), Address: v.r.RemoteAddr}
	v.ctx = access.WithCredentials(v.r.Context(), credentials)
	if v.who, err = v.cfg.Guard.Identify(v.ctx, credentials); err != nil {
		v.who = access.Identity{Anonymous: true}
	}
	if credentials.Token == "" && status.Code(err) == codes.Unauthenticated { // the guard's message is about the credentials of programs
		return refusal(http.StatusUnauthorized, "You are not signed in, or your session has ended.")
	}
	return err
}

// `ask` makes one RPC on behalf of the visitor.
func ask[Q, A, O any](v *visit, call func(context.Context, Q, ...O) (A, error), request Q) (A, error) {
	return askWithin(v, callWait, call, request)
}

func askWithin[Q, A, O any](v *visit, limit time.Duration, call func(context.Context, Q, ...O) (A, error), request Q) (A, error) {
	ctx, cancel := context.WithTimeout(v.ctx, limit)
	defer cancel()
	return call(ctx, request)
}

// `query` returns the named query parameter of the request's URL.
func (v *visit) query(name string) string { return v.r.URL.Query().Get(name) }

// `posted` returns the named form field, trimmed of the whitespace that pasting tends to add.
func (v *visit) posted(name string) string {
	return strings.ToValidUTF8(strings.TrimSpace(v.r.PostForm.Get(name)), "\uFFFD")
}

func (v *visit) redirect(to string) (*page, error) {
	http.Redirect(v.w, v.r, to, http.StatusSeeOther)
	return nil, nil
}

// frame is a page together with the elements that all pages share.
type frame struct {
	*page
	Node, User, FormToken string
}

func (v *visit) show(p *page, err error) {
	if err != nil {
		p = v.failed(p, err)
	}
	if p == nil {
		return
	}
	f := frame{page: p, Node: v.cfg.NodeName}
	if !v.who.Anonymous {
		f.User, f.FormToken = plain(v.who.Name), v.sessions.formToken(v.browser)
	}
	var b bytes.Buffer
	if err := templates().ExecuteTemplate(&b, "document", f); err != nil {
		v.cfg.Logger.Error("a page of the console cannot be rendered", "path", v.r.URL.Path, "err", err)
		http.Error(v.w, "This page cannot be rendered. The log of the node says why.", http.StatusInternalServerError)
		return
	}
	v.w.Header().Set("Content-Type", "text/html; charset=utf-8")
	if p.status != 0 {
		v.w.WriteHeader(p.status)
	}
	_, _ = b.WriteTo(v.w) // the browser has left
}

// `failed` adds an error to a partly built page.
func (v *visit) failed(p *page, err error) *page {
	why := explain(err)
	n := notice{Tone: bad, Text: why.sentence}
	if p == nil {
		p = &page{Title: why.title()}
		n.Link = link{Text: "Go to the overview", Path: "/"}
	}
	if why.status == http.StatusUnauthorized {
		n.Link = link{Text: "Sign in", Path: v.signInPath()}
	}
	var own *problem
	// If the cluster cannot serve the page now, keep the page live, so that the page loads automatically once the cluster recovers.
	p.Live = v.r.Method == http.MethodGet && !errors.As(err, &own) && (p.Live || p.Job == nil) &&
		(why.status == http.StatusServiceUnavailable || why.status == http.StatusNotFound)
	p.status, p.Notices = why.status, append(p.Notices, n)
	return p
}
