package storage

import (
	"context"
	"errors"
	"io"
	"iter"
	"time"
)

// jobManager is the storage that keeps all content inline and has no files.
type jobManager struct{ max int64 }

// NewJobManager returns the equivalent of Flink's JobManagerCheckpointStorage. This storage has no files: each handle carries up to
// maxInline bytes, or DefaultMaxInline if maxInline is not positive.
func NewJobManager(maxInline int64) Storage {
	if maxInline <= 0 {
		maxInline = DefaultMaxInline
	}
	return jobManager{max: maxInline}
}

func (j jobManager) MaxInline() int64 { return j.max }

func (jobManager) URL() string { return "jobmanager" }

func (j jobManager) refuse(op, name string) error {
	return &Error{
		Op: op, URL: JoinURL(j.URL(), name), Kind: ErrNoFiles, Err: errors.New("the storage jobmanager cannot hold files"),
		Remedy: "set execution.checkpointing.dir to a directory of files",
	}
}

func (j jobManager) Create(_ context.Context, name string) (Writer, error) {
	return nil, j.refuse("write", name)
}

func (j jobManager) Open(_ context.Context, name string, _, _ int64) (io.ReadCloser, error) {
	return nil, j.refuse("read", name)
}

func (j jobManager) Stat(_ context.Context, name string) (FileInfo, error) {
	return FileInfo{}, &Error{Op: "stat", URL: JoinURL(j.URL(), name), Kind: ErrNotFound}
}

func (jobManager) List(context.Context, string) iter.Seq2[FileInfo, error] {
	return func(func(FileInfo, error) bool) {}
}

func (jobManager) Delete(context.Context, string) error { return nil }

func (jobManager) DeleteAll(context.Context, string) error { return nil }

func (jobManager) DeleteUnfinished(context.Context, string, time.Time) (int, error) { return 0, nil }

func (jobManager) Close() error { return nil }

// InlineOnly is a Storage without files.
type InlineOnly interface {
	// MaxInline returns the size limit of one handle.
	MaxInline() int64
}

// Wrapper is a Storage that wraps another.
type Wrapper interface {
	// Unwrap returns the wrapped storage.
	Unwrap() Storage
}

// maxInlineOf returns the handle size limit of a storage without files, and 0 for any other.
func maxInlineOf(s Storage) int64 {
	for {
		if i, ok := s.(InlineOnly); ok {
			return i.MaxInline()
		}
		w, ok := s.(Wrapper)
		if !ok {
			return 0
		}
		s = w.Unwrap()
	}
}
