package storage

import (
	"context"
	"fmt"
	"slices"
)

// HandleWriter writes the content of one handle. The content stays inline up to a threshold, and otherwise becomes a file. It is
// not safe for concurrent use.
type HandleWriter struct {
	ctx       context.Context
	s         Storage
	name      string
	threshold int64
	maxInline int64 // inline limit of a storage without files; 0 if the storage has files
	inline    []byte
	file      *FileWriter
}

// CreateHandle starts writing a handle. If the content becomes a file, that file gets the given name. In a storage without files all content
// stays inline, up to the storage's limit (ErrTooLarge).
func CreateHandle(ctx context.Context, s Storage, name string, threshold int64) *HandleWriter {
	return &HandleWriter{ctx: ctx, s: s, name: name, threshold: threshold, maxInline: maxInlineOf(s)}
}

// Write appends.
func (h *HandleWriter) Write(p []byte) (int, error) {
	n, err := h.write(p)
	MeterOf(h.ctx).addBytes(n)
	return n, err
}

func (h *HandleWriter) write(p []byte) (int, error) {
	if h.file != nil {
		return h.file.Write(p)
	}
	size := int64(len(h.inline)) + int64(len(p))
	switch {
	case h.maxInline > 0 && size > h.maxInline:
		return 0, &Error{
			Op: "write", URL: h.s.URL(), Kind: ErrTooLarge,
			Err:    fmt.Errorf("the snapshot %s has more than %d bytes, which is the limit of this storage", h.name, h.maxInline),
			Remedy: "set execution.checkpointing.dir to a directory of files",
		}
	case h.maxInline > 0 || size <= h.threshold:
		h.inline = append(h.inline, p...)
		return len(p), nil
	}
	f, err := Create(h.ctx, h.s, h.name)
	if err != nil {
		return 0, err
	}
	h.file = f
	if _, err := f.Write(h.inline); err != nil {
		return 0, err
	}
	h.inline = nil
	return f.Write(p)
}

// Commit returns the handle. If the content is a file, the file is now durable and visible.
func (h *HandleWriter) Commit() (Handle, error) {
	if h.file == nil {
		return Handle{Inline: slices.Clip(h.inline)}, nil
	}
	f, err := h.file.Commit()
	if err != nil {
		return Handle{}, err
	}
	return Handle{File: &f}, nil
}

// Abort discards the content. After Commit, Abort does nothing.
func (h *HandleWriter) Abort() error {
	if h.file == nil {
		return nil
	}
	return h.file.Abort()
}
