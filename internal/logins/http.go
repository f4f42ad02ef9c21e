package logins

import (
	"errors"
	"net/http"
)

var errUnauthorized = errors.New("the server has refused the login")

// Transport passes the HTTP requests that have credentials through a gate. While a login must not be tried, the transport itself answers
// with the status 401.
type Transport struct {
	Gate *Gate
	Next http.RoundTripper
}

// RoundTrip implements http.RoundTripper.
func (t Transport) RoundTrip(r *http.Request) (*http.Response, error) {
	credentials := r.Header.Get("Authorization")
	if credentials == "" {
		return t.Next.RoundTrip(r)
	}
	end, refusal := t.Gate.Begin(r.Context(), KeyOf(r.URL.Host, credentials))
	if refusal != nil {
		return unauthorized(r), nil
	}
	response, err := t.Next.RoundTrip(r)
	if err == nil && response.StatusCode == http.StatusUnauthorized {
		end(errUnauthorized, true)
	} else {
		end(err, false)
	}
	return response, err
}

// `unauthorized` answers a request without sending it.
func unauthorized(r *http.Request) *http.Response {
	if r.Body != nil {
		_ = r.Body.Close() // nothing was read
	}
	return &http.Response{StatusCode: http.StatusUnauthorized, Header: http.Header{}, Body: http.NoBody, Request: r}
}
