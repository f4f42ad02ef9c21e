package storage

import (
	"context"
	"errors"
	"io/fs"
	"syscall"
)

// These are the kinds of errors, for errors.Is.
var (
	// ErrNotFound means that the file, the bucket or the root does not exist.
	ErrNotFound = errors.New("not found")
	// ErrAccessDenied means a missing permission or wrong credentials.
	ErrAccessDenied = errors.New("access denied")
	// ErrNoSpace means that the disk or a quota is full.
	ErrNoSpace = errors.New("no space left")
	// ErrUnavailable means that the storage does not respond. It may recover.
	ErrUnavailable = errors.New("unavailable")
	// ErrCorrupt means that the content differs from what was written.
	ErrCorrupt = errors.New("corrupt")
	// ErrInvalidName means that a name or URL is malformed.
	ErrInvalidName = errors.New("invalid name")
	// ErrRefused means that a directory is outside the allowed roots.
	ErrRefused = errors.New("refused")
	// ErrUnknownScheme means that the node does not support the scheme.
	ErrUnknownScheme = errors.New("unknown scheme")
	// ErrNoFiles means that the storage is the jobmanager storage, which holds no files.
	ErrNoFiles = errors.New("this checkpoint storage cannot hold files")
	// ErrRejected means that the server refuses an option in the node's settings.
	ErrRejected = errors.New("rejected")
	// ErrTooLarge means that the content exceeds the jobmanager storage's limit for one handle.
	ErrTooLarge = errors.New("too large")
	// ErrContent means that the content to be written is itself invalid.
	ErrContent = errors.New("wrong content")
)

// `permanent` lists the kinds of errors that are not retried.
var permanent = []error{
	ErrNotFound, ErrAccessDenied, ErrNoSpace, ErrCorrupt, ErrInvalidName, ErrRefused, ErrUnknownScheme, ErrNoFiles, ErrTooLarge, ErrRejected,
	ErrContent,
	context.Canceled,
}

// Error describes a failed operation on one file or directory of a storage.
type Error struct {
	Op     string // what was tried, as in "write"
	URL    string // the full URL: scheme, authority and path
	Kind   error  // one of the kinds above, or nil if unclassified
	Err    error  // the cause
	Remedy string // what to do about it; may be empty
}

// Error returns "OP URL: CAUSE; REMEDY".
func (e *Error) Error() string {
	s := e.Op + " " + e.URL + ": "
	switch {
	case e.Err != nil:
		s += e.Err.Error()
	case e.Kind != nil:
		s += e.Kind.Error()
	default:
		s += "failed"
	}
	if e.Remedy != "" {
		s += "; " + e.Remedy
	}
	return s
}

// Unwrap returns both the kind and the cause, so that errors.Is matches either.
func (e *Error) Unwrap() []error {
	var errs []error
	if e.Kind != nil {
		errs = append(errs, e.Kind)
	}
	if e.Err != nil {
		errs = append(errs, e.Err)
	}
	return errs
}

// OSKind classifies an operating system error, and returns nil if the error fits no kind.
func OSKind(err error) error {
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return ErrNotFound
	case errors.Is(err, fs.ErrPermission), errors.Is(err, syscall.EROFS):
		return ErrAccessDenied
	case errors.Is(err, syscall.ENOSPC), errors.Is(err, syscall.EDQUOT), errors.Is(err, syscall.EFBIG):
		return ErrNoSpace
	case errors.Is(err, syscall.ENOTDIR), errors.Is(err, syscall.ELOOP), errors.Is(err, syscall.ENAMETOOLONG):
		return ErrInvalidName
	default:
		return nil
	}
}

// Permanent reports whether err is permanent, so that a retry cannot succeed.
func Permanent(err error) bool {
	for _, p := range permanent {
		if errors.Is(err, p) {
			return true
		}
	}
	return false
}
