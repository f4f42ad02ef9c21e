// Package rest is what a node serves at rest-listen: its public services as JSON below /api/, and Flink's REST API at
// all other paths. It is a gRPC client of its own node, which checks rights and asks the leader. See DESIGN.md.
package rest

import (
	"mime"
	"net/http"
	"net/url"
	"strings"
	"unicode/utf8"

	"google.golang.org/grpc"

	"github.com/holdfast-io/holdfast/stateserver/access"
	"github.com/holdfast-io/holdfast/stateserver/rest/flink"
)

// New makes the handler of the port. conn must make its calls for the caller of [access.WithCredentials].
func New(conn grpc.ClientConnInterface) (http.Handler, error) {
	own, err := newAPI(conn)
	if err != nil {
		return nil, err
	}
	return &port{own: own, flink: flink.New(conn)}, nil
}

// api is one of the APIs of the port.
type api interface {
	http.Handler
	// Refuse answers with an error in the form that clients of this API read.
	Refuse(w http.ResponseWriter, httpStatus int, message string)
}

type port struct{ own, flink api }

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
	if code, why := refusal(r); code != 0 {
		to.Refuse(w, code, why)
		return
	}
	caller, ok := credentials(r)
	if !ok {
		to.Refuse(w, http.StatusUnauthorized, "the header Authorization takes a token, as in: Authorization: Bearer TOKEN")
		return
	}
	to.ServeHTTP(w, r.WithContext(access.WithCredentials(r.Context(), caller)))
}

// refusal is the status and the reason of a request that no API gets; 0 if there is none. A browser shows the user's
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

// credentials are what the caller presents; false if that is nothing that a node knows.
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
