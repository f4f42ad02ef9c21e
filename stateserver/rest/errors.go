package rest

import (
	"net/http"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfast-io/holdfast/stateserver/failure"
	"github.com/holdfast-io/holdfast/stateserver/rest/httpstatus"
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

// Fail implements api.
func (*ownAPI) Fail(w http.ResponseWriter, err error) { writeError(w, err) }

// writeError writes the HTTP response for a call that failed with err.
func writeError(w http.ResponseWriter, err error) {
	st := status.Convert(err)
	writeStatus(w, httpstatus.Of(st), st)
}

func writeStatus(w http.ResponseWriter, httpStatus int, st *status.Status) {
	if st.Code() == codes.InvalidArgument && len(st.Details()) == 0 { // raised by the gateway, which sets no reason
		st = status.Convert(failure.InvalidRequest("request", strings.ToValidUTF8(st.Message(), "?")))
	}
	body, err := newCodec().Marshal(st.Proto())
	if err != nil {
		http.Error(w, st.Message(), httpStatus)
		return
	}
	httpstatus.Write(w, httpStatus, body)
}
