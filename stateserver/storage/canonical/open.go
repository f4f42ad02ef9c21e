package canonical

import (
	"context"

	"github.com/holdfast-io/holdfast/stateserver/storage"
)

// File is a Reader for the file that a storage handle refers to.
type File struct {
	*Reader
	at *storage.ReaderAt
}

// Open reads the trailer, header and index of the file that a handle refers to. Errors name the file. The caller must close the
// File after finishing with all the File's iterators.
func Open(ctx context.Context, s storage.Storage, h storage.Handle) (*File, error) {
	at, err := storage.OpenAt(ctx, s, h)
	if err != nil {
		return nil, err
	}
	url := s.URL() + " (inline)"
	if h.File != nil {
		url = storage.JoinURL(s.URL(), h.File.Path)
	}
	r, err := newReader(at, at.Size(), url)
	if err != nil {
		_ = at.Close() // it was only read
		return nil, err
	}
	return &File{Reader: r, at: at}, nil
}

// Close closes the file.
func (f *File) Close() error { return f.at.Close() }
