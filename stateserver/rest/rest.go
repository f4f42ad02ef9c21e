// Package rest is what a node serves at rest-listen: its public services as JSON below /api/, and Flink's REST API at
// all other paths. It is a gRPC client of its own node, which checks rights and asks the leader. See DESIGN.md.
package rest

import (
	"context"
	"mime"
	"net/http"
	"net/url"
	"strings"
	"unicode/utf8"

	"google.golang.org/grpc"

	"github.com/holdfast-io/holdfast/stateserver/access"
	"github.com/holdfast-io/holdfast/stateserver/intake"
	"github.com/holdfast-io/holdfast/stateserver/rest/flink"
)

// Node is the part of a node that the REST port depends on.
type Node interface {
	// Local must make its calls for the caller of [access.WithCredentials].
	Local() grpc.ClientConnInterface
	// ScreenREST returns a status unless the caller is known.
	ScreenREST(ctx context.Context, c access.Credentials) error
	// Gate is the room that the node has for requests.
	Gate() *intake.Gate
}

// New makes the handler of the port.
func New(node Node) (http.Handler, error) {
	own, err := newAPI(node.Local())
	if err != nil {
		return nil, err
	}
	return &port{node: node, own: own, flink: flink.New(node.Local())}, nil
}

// api is one of the APIs of the port.
type api interface {
	http.Handler
	// Refuse answers with an error in the form that clients of this API read.
	Refuse(w http.ResponseWriter, httpStatus int, message string)
	// Fail answers with the status of a call, in the same form.
	Fail(w http.ResponseWriter, err error)
}

type port struct {
	node       Node
	own, flink api
}

// draining drops the rest of the body before it answers with an error, so that the client gets to read the answer.
type draining struct {
	http.ResponseWriter
	body *intake.Body
}

// WriteHeader implements [http.ResponseWriter].
func (w draining) WriteHeader(code int) {
	if code >= http.StatusBadRequest {
		_ = w.body.Close() // it cannot fail
		w.body.Discard()
	}
	w.ResponseWriter.WriteHeader(code)
}

// Unwrap is for [http.ResponseController].
func (w draining) Unwrap() http.ResponseWriter { return w.ResponseWriter }

// ServeHTTP implements [http.Handler].
func (p *port) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	to := p.flink
	if r.URL.Path == "/api" || strings.HasPrefix(r.URL.Path, "/api/") {
		to = p.own
	}
	w.Header().Set("X-Content-Type-Options", "nosniff")
	w.Header().Set("Cache-Control", "no-store")
	if flink.RefuseJAR(w, r) { // which is no JSON, and has a better reason than that
		return
	}
	body := p.node.Gate().NewBody(w, r)
	defer body.Close()
	w = draining{w, body}
	if code, why := refusal(r); code != 0 {
		to.Refuse(w, code, why)
		return
	}
	caller, ok := credentials(r)
	if !ok {
		to.Refuse(w, http.StatusUnauthorized, "the header Authorization takes a token, as in: Authorization: Bearer TOKEN")
		return
	}
	if r.ContentLength != 0 { // without a body there is nothing to decode before the services judge the call
		if err := p.node.ScreenREST(r.Context(), caller); err != nil {
			to.Fail(w, err)
			return
		}
	}
	r = r.WithContext(access.WithCredentials(r.Context(), caller))
	r.Body = body
	to.ServeHTTP(w, r)
}

// refusal returns the status and the reason of a request that no API gets; 0 if there is none. A browser shows the user's
// certificate and reaches the user's loopback ports for any page, so nothing is taken that a page could have sent.
func refusal(r *http.Request) (httpStatus int, why string) {
	if origin := r.Header.Get("Origin"); origin != "" {
		if u, err := url.Parse(origin); err != nil || u.Host != r.Host {
			return http.StatusForbidden, "this API does not answer web pages of another origin"
		}
	}
	// A page can send POST without asking first, but not with this type. For PUT and PATCH it must ask, and is refused.
	if r.Method == http.MethodPost && !isJSON(r.Header.Get("Content-Type")) {
		return http.StatusUnsupportedMediaType, "POST needs the header Content-Type: application/json, also without a body"
	}
	query, err := url.ParseQuery(r.URL.RawQuery)
	if err != nil {
		return http.StatusBadRequest, "the query cannot be read: " + err.Error()
	}
	texts := []string{r.URL.Path}
	for name, values := range query {
		texts = append(append(texts, name), values...)
	}
	for _, text := range texts {
		if !utf8.ValidString(text) {
			return http.StatusBadRequest, "path and query must be UTF-8"
		}
	}
	return 0, ""
}

func isJSON(contentType string) bool {
	media, _, err := mime.ParseMediaType(contentType)
	return err == nil && (media == jsonType || media == streamType)
}

// credentials returns what the caller presents; false if that is nothing that a node knows.
func credentials(r *http.Request) (c access.Credentials, ok bool) {
	c.Address = r.RemoteAddr
	if r.TLS != nil && len(r.TLS.VerifiedChains) > 0 {
		c.Certificate = r.TLS.VerifiedChains[0][0]
	}
	header := r.Header.Get("Authorization")
	if header == "" {
		return c, true
	}
	scheme, token, _ := strings.Cut(header, " ")
	c.Token = strings.TrimSpace(token)
	return c, strings.EqualFold(scheme, "Bearer") && c.Token != ""
}
