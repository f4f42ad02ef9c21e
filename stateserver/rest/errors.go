package rest

import (
	"net/http"
	"strings"

	"github.com/grpc-ecosystem/grpc-gateway/v2/runtime"
	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfast-io/holdfast/stateserver/failure"
)

// Refuse implements api.
func (*ownAPI) Refuse(w http.ResponseWriter, httpStatus int, message string) {
	code := codes.InvalidArgument
	switch httpStatus {
	case http.StatusUnauthorized:
		code = codes.Unauthenticated
	case http.StatusForbidden:
		code = codes.PermissionDenied
	case http.StatusNotFound, http.StatusMethodNotAllowed:
		code = codes.Unimplemented
	}
	writeStatus(w, httpStatus, status.New(code, message))
}

// writeError answers with the error of a call.
func writeError(w http.ResponseWriter, err error) {
	st := status.Convert(err)
	code := runtime.HTTPStatusFromCode(st.Code())
	switch {
	case st.Code() == codes.FailedPrecondition: // the request is fine, and may work later
		code = http.StatusConflict
	case st.Code() == codes.ResourceExhausted && !mayRetry(st):
		code = http.StatusRequestEntityTooLarge
	}
	writeStatus(w, code, st)
}

func mayRetry(st *status.Status) bool {
	for _, d := range st.Details() {
		if _, ok := d.(*errdetails.RetryInfo); ok {
			return true
		}
	}
	return false
}

func writeStatus(w http.ResponseWriter, httpStatus int, st *status.Status) {
	if st.Code() == codes.InvalidArgument && len(st.Details()) == 0 { // of the gateway, which knows no reasons
		st = status.Convert(failure.InvalidRequest("request", strings.ToValidUTF8(st.Message(), "?")))
	}
	body, err := newCodec().Marshal(st.Proto())
	if err != nil {
		http.Error(w, st.Message(), httpStatus)
		return
	}
	switch httpStatus {
	case http.StatusUnauthorized:
		w.Header().Set("WWW-Authenticate", "Bearer")
	case http.StatusTooManyRequests, http.StatusServiceUnavailable:
		w.Header().Set("Retry-After", "1")
	}
	w.Header().Set("Content-Type", jsonType)
	w.WriteHeader(httpStatus)
	_, _ = w.Write(body) // the caller is gone
}
