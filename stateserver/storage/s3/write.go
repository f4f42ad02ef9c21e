package s3

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"unicode"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/encrypt"

	"github.com/holdfast-io/holdfast/stateserver/storage"
)

const (
	// singlePut is the largest file that is sent in one request. Larger ones use multipart uploads.
	singlePut = 10 << 20

	// smallFile is the threshold for pooled buffers: once a file exceeds this size, the file's bytes move into a buffer from the
	// `buffers` pool.
	smallFile = 1 << 20

	// partSize is the size of a part. With the 10,000 parts that S3 allows, the largest file is 156 GiB.
	partSize = 16 << 20

	// partsAtOnce is how many parts of each file are uploaded at a time.
	partsAtOnce = 2
)

// `buffers` is a pool of buffers, each large enough for a file that fits into one request.
var buffers = sync.Pool{New: func() any { return new([singlePut]byte) }}

// errGivenUp is the error with which an upload is aborted.
var errGivenUp = errors.New("the upload was aborted")

// `writer` buffers the first bytes of a file. Once the file exceeds singlePut, the writer streams the file as a multipart upload.
type writer struct {
	ctx  context.Context
	b    *bucket
	name string
	done bool

	first  []byte
	buffer *[singlePut]byte // holds first, or nil
	pipe   *io.PipeWriter   // set: the upload runs
	ended  chan error       // the upload's result
}

// Create starts writing a file. Nothing is sent yet.
func (b *bucket) Create(ctx context.Context, name string) (storage.Writer, error) {
	if err := b.checkFile("write", name); err != nil {
		return nil, err
	}
	if err := ctx.Err(); err != nil {
		return nil, b.wrap("write", name, err)
	}
	return &writer{ctx: ctx, b: b, name: name}, nil
}

func (w *writer) Write(p []byte) (int, error) {
	if err := w.ctx.Err(); err != nil {
		return 0, w.b.wrap("write", w.name, err)
	}
	if w.pipe == nil {
		if len(w.first)+len(p) <= singlePut {
			if w.buffer == nil && len(w.first)+len(p) > smallFile {
				w.buffer = buffers.Get().(*[singlePut]byte)
				w.first = append(w.buffer[:0], w.first...)
			}
			w.first = append(w.first, p...)
			return len(p), nil
		}
		w.start()
	}
	n, err := w.pipe.Write(p)
	return n, w.b.wrap("write", w.name, err)
}

// `start` starts the multipart upload. If the upload fails, the next Write and Commit return the error.
func (w *writer) start() {
	r, pipe := io.Pipe()
	w.pipe, w.ended = pipe, make(chan error, 1)
	body := io.MultiReader(bytes.NewReader(w.first), r)
	w.first, w.buffer = nil, nil
	go func() {
		opts := w.b.options()
		opts.NumThreads, opts.ConcurrentStreamParts = partsAtOnce, true
		_, err := w.b.core.Client.PutObject(w.ctx, w.b.name, w.b.key(w.name), body, -1, opts)
		_ = r.CloseWithError(errors.Join(err, io.ErrClosedPipe)) // it never fails
		w.ended <- err
	}()
}

// putOptions returns the options that apply to every file that is written.
func (c Config) putOptions() (minio.PutObjectOptions, error) {
	o := minio.PutObjectOptions{PartSize: partSize, ContentType: "application/octet-stream"}
	switch strings.ToLower(c.Encryption) {
	case "", "none":
		if c.KMSKey != "" {
			return o, errors.New("s3.sse.kms.key-id is set, but s3.sse.type is not sse-kms")
		}
	case "sse-s3":
		o.ServerSideEncryption = encrypt.NewSSE()
	case "sse-kms":
		var err error
		if o.ServerSideEncryption, err = encrypt.NewSSEKMS(c.KMSKey, nil); err != nil {
			return o, fmt.Errorf("s3.sse.kms.key-id: %w", err)
		}
	default:
		return o, fmt.Errorf("s3.sse.type %q is unknown; use none, sse-s3 or sse-kms", c.Encryption)
	}
	if c.ACL != "" {
		o.UserMetadata = map[string]string{"x-amz-acl": cannedACL(c.ACL)}
	}
	return o, nil
}

// cannedACL returns a canned ACL in S3's spelling; Hadoop writes BucketOwnerFullControl.
func cannedACL(name string) string {
	var out strings.Builder
	for i, c := range name {
		if i > 0 && unicode.IsUpper(c) {
			out.WriteByte('-')
		}
		out.WriteRune(unicode.ToLower(c))
	}
	return out.String()
}

func (b *bucket) options() minio.PutObjectOptions {
	o := b.s.put
	o.SendContentMd5 = b.s.md5.Load()
	return o
}

// Commit completes the upload.
func (w *writer) Commit() error {
	if w.done {
		return w.b.wrap("commit", w.name, os.ErrClosed)
	}
	w.done = true
	if w.pipe == nil {
		err := w.putFirst()
		if wantsMD5(err) && !w.b.s.md5.Swap(true) {
			err = w.putFirst()
		}
		if err == nil && w.buffer != nil { // a failed request may still be reading the buffer
			buffers.Put(w.buffer)
		}
		w.first, w.buffer = nil, nil
		return w.b.wrap("commit", w.name, err)
	}
	_ = w.pipe.Close() // it never fails
	return w.b.wrap("commit", w.name, <-w.ended)
}

// putFirst writes a file in one request.
func (w *writer) putFirst() error {
	_, err := w.b.core.Client.PutObject(w.ctx, w.b.name, w.b.key(w.name), bytes.NewReader(w.first), int64(len(w.first)), w.b.options())
	return err
}

// Abort ends the upload; the client aborts the upload's parts.
func (w *writer) Abort() error {
	if w.done {
		return nil
	}
	w.done, w.first = true, nil
	if w.pipe != nil {
		_ = w.pipe.CloseWithError(errGivenUp) // it never fails
		if err := <-w.ended; err == nil {
			return w.b.wrap("abort", w.name, errors.New("the upload completed although it was aborted"))
		}
	}
	return nil
}
