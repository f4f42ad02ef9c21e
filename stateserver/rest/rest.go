// Package rest serves a node's rest-listen port: the public services as JSON below /api/, and Flink's REST API at all other paths.
// The package is a gRPC client of that same node, which checks permissions and forwards to the leader. See DESIGN.md.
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
	// Local returns an in-process connection. Its calls must run as the caller set by [access.WithCredentials].
	Local() grpc.ClientConnInterface
	// ScreenREST returns an error status unless the caller is known.
	ScreenREST(ctx context.Context, c access.Credentials) error
	// Gate returns the gate that limits the node's memory for requests.
	Gate() *intake.Gate
}

// New creates the port's handler.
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
	// Refuse writes an error response in the format that clients of this API expect.
	Refuse(w http.ResponseWriter, httpStatus int, message string)
	// Fail writes the status of a failed call, in the same format as Refuse.
	Fail(w http.ResponseWriter, err error)
}

type port struct {
	node       Node
	own, flink api
}

// `draining` is a response writer that discards the rest of the request body before sending an error, so that the client can read
// the response.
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

// Unwrap returns the underlying writer, for use by [http.ResponseController].
func (w draining) Unwrap() http.ResponseWriter { return w.ResponseWriter }

// ServeHTTP implements [http.Handler].
func (p *port) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	to := p.flink
	if r.URL.Path == "/api" || strings.HasPrefix(r.URL.Path, "/api/") {
		to = p.own
	}
	w.Header().Set("X-Content-Type-Options", "nosniff")
	w.Header().Set("Cache-Control", "no-store")
	if flink.RefuseJAR(w, r) { // a JAR is not JSON, but deserves a more specific error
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
	if r.ContentLength != 0 { // without a body, nothing is decoded before the services authorize the call
		if err := p.node.ScreenREST(r.Context(), caller); err != nil {
			to.Fail(w, err)
			return
		}
	}
	r = r.WithContext(access.WithCredentials(r.Context(), caller))
	r.Body = body
	to.ServeHTTP(w, r)
}

// refusal returns the status and the reason for a request that must not reach an API, or 0 for an acceptable request. Every request
// that a web page could have sent is refused, because any page can make a browser present the user's certificate and reach the
// user's loopback ports.
func refusal(r *http.Request) (httpStatus int, why string) {
	if origin := r.Header.Get("Origin"); origin != "" {
		if u, err := url.Parse(origin); err != nil || u.Host != r.Host {
			return http.StatusForbidden, "this API does not answer web pages of another origin"
		}
	}
	// A web page can send POST without a preflight request, but not with this content type. PUT and PATCH need a preflight request,
	// which is refused.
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

// credentials returns the caller's credentials, or false if they are of an unsupported kind.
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
