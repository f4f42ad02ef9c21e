package keyed

import (
	"errors"
	"fmt"
)

// Errors of a Store, in addition to the errors of package keyedstate. Each error means "not applied" and depends only on contents
// and input, so every replica returns the same one.
var (
	// ErrUnknownSpace means that no space has the given subtask id.
	ErrUnknownSpace = errors.New("keyed: unknown space")
	// ErrSpaceExists means that Create was called with an id that is already in use.
	ErrSpaceExists = errors.New("keyed: space exists")
	// ErrUnknownVersion: the space has no frozen version with that number.
	ErrUnknownVersion = errors.New("keyed: unknown version")
	// ErrVersionExists means that Freeze was called with a version that is already frozen.
	ErrVersionExists = errors.New("keyed: version exists")
	// ErrCorruptSnapshot: the input of Read was not written by a View.
	ErrCorruptSnapshot = errors.New("keyed: corrupt snapshot")
	// ErrReleased means that a View was used after Release.
	ErrReleased = errors.New("keyed: view released")
)

// wrapf returns an error that matches `sentinel` and includes the formatted detail.
func wrapf(sentinel error, format string, args ...any) error {
	return fmt.Errorf("%w: %s", sentinel, fmt.Sprintf(format, args...))
}
