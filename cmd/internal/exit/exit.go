// Package exit holds the documented exit codes of the command line, and converts errors to a code and a message.
package exit

import (
	"context"
	"errors"
	"fmt"
)

// Code is an exit code of the program. The numbers are part of the program's interface.
type Code int

// The exit codes. Both the help text and the reference print Meanings, so that only one list has to be maintained.
const (
	OK          Code = 0
	Failure     Code = 1
	Usage       Code = 2
	NotFound    Code = 3
	Unavailable Code = 4
	Refused     Code = 5
	Interrupted Code = 130
)

// Meaning is one line of the exit code reference.
type Meaning struct {
	Code Code
	Text string
}

// Meanings lists every code in order.
func Meanings() []Meaning {
	return []Meaning{
		{OK, "done"},
		{Failure, "failed"},
		{Usage, "the command line or a value in it is not valid"},
		{NotFound, "no such job, state, key, operation or node"},
		{Unavailable, "no leader, or no node answers"},
		{Refused, "refused: the state of the job or cluster does not allow it"},
		{Interrupted, "interrupted by SIGINT or SIGTERM"},
	}
}

// Error is a failure with its exit code. Reason, if set, is an ErrorReason name without its prefix. Message is one sentence for the
// user.
type Error struct {
	Code    Code
	Reason  string
	Message string
	Cause   error
}

// Error returns the sentence that follows "holdfast: ".
func (e *Error) Error() string {
	if e.Reason == "" {
		return e.Message
	}
	return e.Reason + ": " + e.Message
}

// Unwrap gives the cause to errors.Is and errors.As.
func (e *Error) Unwrap() error { return e.Cause }

// Errorf returns an error with the given exit code. A %w verb in the format wraps the cause.
func Errorf(code Code, format string, args ...any) *Error {
	err := fmt.Errorf(format, args...)
	return &Error{Code: code, Message: err.Error(), Cause: errors.Unwrap(err)}
}

// CodeOf returns the exit code of an error; nil is OK. An error without a code
// is a Failure.
func CodeOf(err error) Code {
	if err == nil {
		return OK
	}
	var e *Error
	switch {
	case errors.As(err, &e):
		return e.Code
	case errors.Is(err, context.Canceled):
		return Interrupted
	default:
		return Failure
	}
}
