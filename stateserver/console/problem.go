package console

import (
	"errors"
	"fmt"
	"net/http"
	"strings"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// `problem` is an error in the form in which a page shows it.
type problem struct {
	status   int
	sentence string
}

func (p *problem) Error() string { return p.sentence }

// refusal returns an error that the console itself raises.
func refusal(status int, format string, args ...any) error {
	return &problem{status, fmt.Sprintf(format, args...)}
}

var statusOfCode = map[codes.Code]int{
	codes.InvalidArgument: http.StatusBadRequest, codes.OutOfRange: http.StatusBadRequest,
	codes.Unauthenticated: http.StatusUnauthorized, codes.PermissionDenied: http.StatusForbidden, codes.NotFound: http.StatusNotFound,
	codes.FailedPrecondition: http.StatusConflict, codes.AlreadyExists: http.StatusConflict, codes.Aborted: http.StatusConflict,
	codes.ResourceExhausted: http.StatusTooManyRequests,
	codes.Unavailable:       http.StatusServiceUnavailable, codes.DeadlineExceeded: http.StatusServiceUnavailable, codes.Canceled: http.StatusServiceUnavailable,
}

// explain turns an error of the console or of a service into a problem for a page.
func explain(err error) *problem {
	var own *problem
	if errors.As(err, &own) {
		return own
	}
	s := status.Convert(err)
	p := &problem{status: statusOfCode[s.Code()], sentence: sentence(s.Message())}
	switch {
	case p.status == 0:
		p.status = http.StatusInternalServerError
	case s.Code() == codes.DeadlineExceeded:
		p.sentence = "The cluster did not answer in time."
	case hasReason(err, holdfastv1.ErrorReason_ERROR_REASON_NO_LEADER):
		p.sentence = "The cluster has no leader at the moment. If this lasts, most of its nodes are down: the page Nodes shows which."
	}
	return p
}

func (p *problem) title() string {
	switch p.status {
	case http.StatusNotFound:
		return "Not found"
	case http.StatusUnauthorized:
		return "Not signed in"
	case http.StatusForbidden:
		return "Not allowed"
	case http.StatusServiceUnavailable:
		return "No answer"
	}
	return "That did not work"
}

// hasReason reports whether err is a service error with the given reason.
func hasReason(err error, reason holdfastv1.ErrorReason) bool {
	for _, detail := range status.Convert(err).Details() {
		if info, ok := detail.(*errdetails.ErrorInfo); ok {
			return "ERROR_REASON_"+info.GetReason() == reason.String()
		}
	}
	return false
}

// `sentence` turns a message from the cluster into a sentence.
func sentence(message string) string {
	message = lines(strings.TrimSpace(message))
	if message == "" {
		return ""
	}
	// A first word that is not all lower case may be somebody's name.
	if first, _, _ := strings.Cut(message, " "); first != "" && strings.Trim(first, "abcdefghijklmnopqrstuvwxyz") == "" {
		message = strings.ToUpper(message[:1]) + message[1:]
	}
	if !strings.ContainsAny(message[len(message)-1:], ".?!") {
		message += "."
	}
	return message
}
