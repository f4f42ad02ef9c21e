package source

import (
	"errors"
	"time"
)

// Stateful is a [Source] that needs more than an offset to continue, such as a cursor or the names of finished files. The source's
// readers must implement [StatefulReader], and a job with such a source takes checkpoints.
//
// A checkpoint never falls between the records of one Poll. The offsets of records only identify the records in messages, and
// [Reader.Positions] only shows progress.
//
// Most programs should implement holdfast.CursorSource instead, which is built on this interface.
type Stateful interface {
	Source
	// HoldsTime reports whether event time must wait for the end of the source, because the source's records are not ordered by
	// time. With a [Lister], event time waits only for the end of each listing.
	HoldsTime() bool
}

// StatefulReader is a reader of a [Stateful] source.
type StatefulReader interface {
	Reader
	// State returns the reader's state after the last Poll, as a list of elements that must not change afterwards. Any reader of a
	// later attempt gets the elements of all readers in OpenOptions.State, and keeps the elements that belong to the reader's own
	// splits.
	State() [][]byte
}

// Committer is a [StatefulReader] whose external system keeps input until the reader confirms it, as a replication slot does.
type Committer interface {
	// Commit receives the reader's state in a completed checkpoint, from which the job would restart. A checkpoint may complete
	// without this call. Commit must return immediately, and may be called concurrently with Poll.
	Commit(state [][]byte)
}

// Reporter is a [Reader] that describes its progress for `holdfast describe` and the console.
type Reporter interface {
	// Report must not make network calls, and may be called concurrently with Poll.
	Report() Report
}

// Report describes the progress of a [Reporter].
type Report struct {
	// Activity says in a line what the reader does or waits for. It is empty if the reader just follows its input.
	Activity string
	// CurrentAt is the latest time whose input the reader has returned completely. It is zero if that is unknown.
	CurrentAt time.Time
}

// Lister is a [StatefulReader] that repeatedly lists the available input, as in a watched directory.
type Lister interface {
	// Listing reports the reader's progress through its newest listing, as of the last Poll.
	Listing() Listing
}

// Listing describes the progress of a [Lister].
type Listing struct {
	// Read is true if the reader has returned all of its records from this listing.
	Read bool
	// Vacant is set if the source has input, but none of the input belongs to this reader.
	Vacant bool
}

// ErrStateTooLarge reports that the state of a reader would exceed OpenOptions.StateBytes. It suspends the job.
var ErrStateTooLarge = errors.New("the state of the source is too large")

// UnreadableError reports input that a source cannot turn into a record, such as a line that does not parse. If Poll returns this
// error, the job is suspended.
type UnreadableError struct{ Reason string }

// Error implements error.
func (e *UnreadableError) Error() string { return e.Reason }

// AppendUnreadable adds input that cannot be turned into a record. The entry's value is the raw input. The job treats the entry as
// a record on which the source has failed.
func (b *Batch) AppendUnreadable(e Entry, why error) {
	if b.unreadable == nil {
		b.unreadable = map[int]error{}
	}
	b.unreadable[b.Len()] = &UnreadableError{why.Error()}
	b.Append(e)
}

// HasUnreadable reports whether AppendUnreadable has added any record.
func (b *Batch) HasUnreadable() bool { return b.unreadable != nil }

// Unreadable returns an [*UnreadableError] if record i was added by AppendUnreadable, and otherwise nil.
func (b *Batch) Unreadable(i int) error {
	if b.unreadable == nil {
		return nil
	}
	return b.unreadable[i]
}

// File names the file from which the records of a batch come.
type File struct {
	URL string
	// Rows is set if the offsets of the records count rows rather than lines.
	Rows bool
}

// SetFile says that all records of the batch come from one file, which belongs to one split of a [Stateful] source.
func (b *Batch) SetFile(f File) { b.file = f }

// File returns the file that SetFile has named, or the zero value.
func (b *Batch) File() File { return b.file }
