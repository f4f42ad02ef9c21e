package storage

import (
	"context"
	"io"
	"iter"
	"time"
)

// Storage is one directory of files. Names are relative to that directory, use slashes, and must pass CheckName. Where a directory
// is expected, "" means the storage's own directory.
//
// All methods may be called concurrently, and by several processes.
//
// # Consistency
//
// A committed file is visible to every later Open, Stat and List in every process, and a deleted file is visible to none of these
// calls. Files are never modified: Create with an existing name replaces the whole file.
//
// # Errors
//
// Each error is an *Error with the operation, the full URL and one of the kinds in errors.go. When a context ends, the operation
// fails with the context's error.
type Storage interface {
	// URL names the directory in messages and manifests, as in s3://bucket/prefix.
	URL() string

	// Create starts a file, and creates any missing parent directories. The file is invisible until Commit. ctx applies to all
	// writes, not only to this call.
	//
	// Create may return ErrAccessDenied, ErrNoSpace or ErrUnavailable. A storage without files returns ErrNoFiles.
	Create(ctx context.Context, name string) (Writer, error)

	// Open reads `length` bytes from `offset`. A negative `length` reads to the end. A range beyond the end yields ErrCorrupt,
	// either from Open or from the read that reaches the end. ctx applies to all reads.
	//
	// ErrNotFound.
	Open(ctx context.Context, name string, offset, length int64) (io.ReadCloser, error)

	// Stat describes a committed file. It returns ErrNotFound for a missing file or a directory.
	Stat(ctx context.Context, name string) (FileInfo, error)

	// List yields the committed files below dir recursively and in no order, with names relative to the storage. A missing
	// directory has no files. An error ends the sequence.
	List(ctx context.Context, dir string) iter.Seq2[FileInfo, error]

	// Delete removes a file. A missing file is not an error.
	Delete(ctx context.Context, name string) error

	// DeleteAll removes the files that List yields for dir, unfinished files, and the directories that this leaves empty, including
	// dir. A missing directory is not an error. Nobody may write below dir during the call. Use [DeleteOwn] if dir may contain
	// files that Holdfast did not write.
	DeleteAll(ctx context.Context, dir string) error

	// DeleteUnfinished removes the unfinished files below dir that were last written before the given time, by the storage's clock.
	// It returns how many it removed.
	DeleteUnfinished(ctx context.Context, dir string, before time.Time) (int, error)

	// Close releases the connections. All writers and readers must already be closed.
	Close() error
}

// Writer writes one file, and ends with one call of Commit or Abort. It is not safe for concurrent use.
type Writer interface {
	io.Writer

	// Commit makes the file durable, then visible. After an error it is unknown whether the file is visible; a visible file is
	// always complete.
	Commit() error

	// Abort discards the file. After Commit, Abort does nothing, so a caller can defer Abort.
	Abort() error
}

// FileInfo describes a committed file.
type FileInfo struct {
	Name     string    // relative to the storage
	Size     int64     // bytes
	Modified time.Time // when the file was written, according to the storage's clock
}
