package filesource

import (
	"errors"
	"io"

	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/stateserver/storage"
)

// The reasons why the rest of a file cannot be read.
const gapChanged, gapDamaged source.Gap = "file_changed", "file_damaged"

// gapError suspends the job until the user accepts that rows are missing (invariant 11).
type gapError struct {
	what string
	at   *source.OffsetOutOfRangeError
}

func (e *gapError) Error() string {
	return e.what + "; `holdfast resume --accept-gap` continues without the rest of that file, and `holdfast run --fresh` starts from scratch"
}

func (e *gapError) Unwrap() error { return e.at }

// `gap` returns the error for a file whose remainder cannot be read, or nil if the user has accepted that loss. The user's consent
// does not cover files that appear after the consent was given.
func (r *reader) gap(id fileID, kind source.Gap, what string) error {
	if r.options.AcceptGap && r.listings == 1 {
		r.options.Notice("gap", what+"; the gap was accepted, so the rest of that file is skipped")
		return nil
	}
	i := r.splitOf(id)
	return &gapError{what, &source.OffsetOutOfRangeError{Topic: splitTopic, Partition: r.options.Splits[i].Partition, Offset: r.offsets[i], First: r.offsets[i], Gap: kind}}
}

// storeFailure converts a store's error into the error that Poll returns.
func storeFailure(err error) error {
	switch {
	case errors.Is(err, storage.ErrAccessDenied):
		return &source.UnreadableError{Reason: err.Error()}
	case errors.Is(err, io.EOF): // a closed connection must not be mistaken for the end of the source
		return errors.New(err.Error())
	}
	return err
}
