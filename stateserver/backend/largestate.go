package backend

import (
	"context"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/backend/filestore"
)

// The interfaces in this file are optional. They keep costs independent of the size of a state; see LARGE-STATE.md.

// SourcedFiles is a Files that can be read by range, and perhaps from other nodes. A method that receives a SourcedFiles may keep
// it and use it after returning.
type SourcedFiles interface {
	Files
	Sources() filestore.Sources
}

// LinkingFiles is a Files that may be on the file system of the working state (rule F21).
type LinkingFiles interface {
	Files
	// Link has the effect of Create, of writing the local file's content, and of Commit, but makes a hard link to that file. Nobody
	// may write to the local file ever again. After any error, the caller copies the file with Create instead.
	Link(ctx context.Context, local, name, format string, shared bool) (*holdfastv1.StateHandle, error)
}

// InliningFiles is a Files that puts the content of small files into their handles, which every later checkpoint must then repeat.
type InliningFiles interface {
	Files
	// NoInline returns the same Files, except that it stores even small files separately, if its storage can.
	NoInline() Files
}

// Viewer is a Backend that can look keys up in a snapshot without reading the whole snapshot.
type Viewer interface {
	// View opens a snapshot as a State that supports only Get, Scan and Close. ctx bounds the opening, and spec.Lifetime the reads.
	// A read does not wait for an unreachable storage. Instead the read fails, and so does every later read.
	View(ctx context.Context, spec Spec, files Files, handles []*holdfastv1.StateHandle) (State, error)
}

// Adopter is a State that can start from the files of other subtasks (rule F8).
type Adopter interface {
	// Adopt is like Restore, but takes the snapshots of all subtasks whose key groups overlap this state's. Afterwards, Load may
	// add the named states that no donor supplies.
	Adopt(ctx context.Context, files Files, donors []Donor) error
}

// Donor is the snapshot of one subtask of an earlier job that had the same number of key groups.
type Donor struct {
	Handles []*holdfastv1.StateHandle
	// States maps the numbers of the states to adopt to their new numbers. Kind, type and TTL must be unchanged.
	States map[uint32]uint32
}

// EarlyUploader is a State that can upload files between incremental checkpoints (rule F10).
type EarlyUploader interface {
	// UploadEarly is called at most once, by the goroutine that has just written a snapshot.
	UploadEarly(files EarlyFiles)
}

// EarlyFiles creates files that any later checkpoint of the same attempt may refer to.
type EarlyFiles interface {
	Files
	// Delete deletes a file that was created through this interface. No completed or pending checkpoint may refer to the file.
	Delete(ctx context.Context, h *holdfastv1.StateHandle) error
}

// Maintainer is a State that has work to do even when no changes arrive, such as removing expired entries.
type Maintainer interface {
	// Maintain works for a few milliseconds, and reports whether more work is due. The owner calls it about once a second, and more
	// often while it returns true. If the work fails, the state is lost and the next call on the State returns an error.
	Maintain(nowMs int64) (more bool)
}
