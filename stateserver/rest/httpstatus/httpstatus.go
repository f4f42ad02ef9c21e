// Package httpstatus maps the errors of calls to HTTP responses, for both APIs of the REST port.
package httpstatus

import (
	"net/http"

	"github.com/grpc-ecosystem/grpc-gateway/v2/runtime"
	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// Of returns the HTTP status code for a gRPC status.
func Of(st *status.Status) int {
	switch {
	case st.Code() == codes.FailedPrecondition: // the request is fine, and may work later
		return http.StatusConflict
	case st.Code() == codes.ResourceExhausted && !mayRetry(st):
		return http.StatusRequestEntityTooLarge
	}
	return runtime.HTTPStatusFromCode(st.Code())
}

func mayRetry(st *status.Status) bool {
	for _, d := range st.Details() {
		if _, ok := d.(*errdetails.RetryInfo); ok {
			return true
		}
	}
	return false
}

// Write sends a JSON response with the headers that the status requires.
func Write(w http.ResponseWriter, code int, body []byte) {
	switch code {
	case http.StatusUnauthorized:
		w.Header().Set("WWW-Authenticate", "Bearer")
	case http.StatusTooManyRequests, http.StatusServiceUnavailable:
		w.Header().Set("Retry-After", "1")
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(code)
	_, _ = w.Write(body) // the caller is gone
}
