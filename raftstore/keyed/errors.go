package keyed

import (
	"errors"
	"fmt"
)

// Errors of a Store, in addition to those of package keyedstate. All of them mean "not applied" and depend only on contents and
// input, so every replica returns the same one.
var (
	// ErrUnknownSpace: no space with that subtask id.
	ErrUnknownSpace = errors.New("keyed: unknown space")
	// ErrSpaceExists: Create of an id that is in use.
	ErrSpaceExists = errors.New("keyed: space exists")
	// ErrUnknownVersion: the space has no frozen version with that number.
	ErrUnknownVersion = errors.New("keyed: unknown version")
	// ErrVersionExists: Freeze of a version that is frozen already.
	ErrVersionExists = errors.New("keyed: version exists")
	// ErrCorruptSnapshot: the input of Read was not written by a View.
	ErrCorruptSnapshot = errors.New("keyed: corrupt snapshot")
	// ErrReleased: use of a View after Release.
	ErrReleased = errors.New("keyed: view released")
)

// wrapf returns an error that matches sentinel and adds a detail.
func wrapf(sentinel error, format string, args ...any) error {
	return fmt.Errorf("%w: %s", sentinel, fmt.Sprintf(format, args...))
}
