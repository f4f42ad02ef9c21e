package storage

import (
	"crypto/sha256"
	"fmt"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// DefaultInlineThreshold is the largest number of bytes that a handle stores inline. It matches Flink's default for
// execution.checkpointing.data-inline-threshold (20 kb).
const DefaultInlineThreshold = 20 << 10

// DefaultWorkers is how many files are read or checked at a time.
const DefaultWorkers = 4

// DefaultMaxInline is the jobmanager storage's limit for one handle: 5 MiB, as in Flink's JobManagerCheckpointStorage.
const DefaultMaxInline = 5 << 20

// FileHandle refers to a committed file, and records the size and hashes that the file's content must match.
type FileHandle struct {
	Path   string // relative to the job's or the savepoint's directory
	Size   int64  // bytes
	SHA256 [sha256.Size]byte
	// Tail holds the last bytes of the file, up to tailSize. If a format ends in checksums of its content, those checksums identify
	// the file without a full read. "" means unknown.
	Tail string
}

// tailSize is the length of a Tail, which is the size of the canonical format's trailer.
const tailSize = 48

// Handle represents the contents of one snapshot file. It either holds the bytes inline or refers to a file. The zero value is an
// empty inline handle.
type Handle struct {
	Inline []byte
	File   *FileHandle // set: Inline is nil
}

// Size returns the number of bytes that the handle stands for.
func (h Handle) Size() int64 {
	if h.File != nil {
		return h.File.Size
	}
	return int64(len(h.Inline))
}

// Proto returns the handle in the form that manifests and the log store. The result shares the bytes of Inline.
func (h Handle) Proto() *holdfastv1.Content {
	if h.File == nil {
		return &holdfastv1.Content{Handle: &holdfastv1.Content_Inline{Inline: h.Inline}}
	}
	return &holdfastv1.Content{Handle: &holdfastv1.Content_File{File: &holdfastv1.FileHandle{
		Path: h.File.Path, Size: uint64(h.File.Size), Sha256: h.File.SHA256[:], Tail: []byte(h.File.Tail),
	}}}
}

// HandleOf converts the result of Proto back to a handle. It refuses a path that leaves the directory, an invalid size and a hash of the wrong
// length. The handle shares the inline bytes.
func HandleOf(p *holdfastv1.Content) (Handle, error) {
	switch h := p.GetHandle().(type) {
	case *holdfastv1.Content_Inline:
		return Handle{Inline: h.Inline}, nil
	case *holdfastv1.Content_File:
		f := h.File
		if err := CheckName(f.GetPath()); err != nil {
			return Handle{}, fmt.Errorf("handle of a file: %w", err)
		}
		if int64(f.GetSize()) < 0 {
			return Handle{}, fmt.Errorf("handle of %s: %d is not a valid file size", f.GetPath(), f.GetSize())
		}
		if len(f.GetSha256()) != sha256.Size {
			return Handle{}, fmt.Errorf("handle of %s: a hash of %d bytes is not a SHA-256", f.GetPath(), len(f.GetSha256()))
		}
		if len(f.GetTail()) > min(tailSize, int(f.GetSize())) {
			return Handle{}, fmt.Errorf("handle of %s: a tail of %d bytes is invalid", f.GetPath(), len(f.GetTail()))
		}
		return Handle{File: &FileHandle{
			Path: f.GetPath(), Size: int64(f.GetSize()), SHA256: [sha256.Size]byte(f.GetSha256()), Tail: string(f.GetTail()),
		}}, nil
	default:
		return Handle{}, fmt.Errorf("a handle has neither bytes nor a file: it is damaged or was written by a newer version")
	}
}
