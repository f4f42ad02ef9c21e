package s3

import (
	"bytes"
	"context"
	"crypto/md5"
	"encoding/base64"
	"errors"
	"fmt"
	"hash"
	"io"
	"iter"
	"os"
	"path"
	"strings"

	"github.com/minio/minio-go/v7"

	"github.com/holdfast-io/holdfast/stateserver/storage"
)

// dataStore implements [storage.DataStore]. A staged file is a multipart upload that is not completed.
type dataStore struct {
	b    *bucket
	temp string
}

// OpenData implements [storage.DataScheme].
func (s *Scheme) OpenData(root, dir storage.Location, temp string) (storage.DataStore, error) {
	b, err := s.Open(context.Background(), root, dir)
	if err != nil {
		return nil, err
	}
	return dataStore{b.(*bucket), temp}, nil
}

func (d dataStore) Close() error { return nil }

func (d dataStore) List(ctx context.Context, dir string, depth int) iter.Seq2[storage.DataFile, error] {
	return func(yield func(storage.DataFile, error) bool) {
		prefix := d.b.below(dir)
		for o := range d.b.core.ListObjectsIter(ctx, d.b.name, minio.ListObjectsOptions{Prefix: prefix, Recursive: depth != 1}) {
			if o.Err != nil {
				yield(storage.DataFile{}, d.b.wrap("list", dir, o.Err))
				return
			}
			rel := strings.TrimPrefix(o.Key, prefix)
			if strings.HasSuffix(o.Key, "/") || storage.Hidden(rel) || depth > 0 && strings.Count(rel, "/") >= depth {
				continue
			}
			if !yield(dataFile(d.b.nameOf(o.Key), o), nil) {
				return
			}
		}
		if err := ctx.Err(); err != nil { // the library ends its listing silently
			yield(storage.DataFile{}, err)
		}
	}
}

func dataFile(name string, o minio.ObjectInfo) storage.DataFile {
	return storage.DataFile{Name: name, Size: o.Size, Version: strings.Trim(o.ETag, `"`)}
}

func (d dataStore) Stat(ctx context.Context, name string) (storage.DataFile, error) {
	info, err := d.b.core.StatObject(ctx, d.b.name, d.b.key(name), minio.StatObjectOptions{})
	return dataFile(name, info), d.b.wrap("stat", name, err)
}

func (d dataStore) Open(ctx context.Context, f storage.DataFile, offset int64) (io.ReadCloser, error) {
	return d.OpenRange(ctx, f, offset, -1)
}

// OpenRange implements [storage.RangeOpener].
func (d dataStore) OpenRange(ctx context.Context, f storage.DataFile, offset, length int64) (io.ReadCloser, error) {
	var opts minio.GetObjectOptions
	if err := setRange(&opts, offset, length); err != nil {
		return nil, d.b.wrap("read", f.Name, err)
	}
	body, info, _, err := d.b.core.GetObject(ctx, d.b.name, d.b.key(f.Name), opts)
	if isCode(err, "InvalidRange") {
		err = storage.ErrChanged
	} else if err == nil && dataFile(f.Name, info).Version != f.Version {
		err = errors.Join(storage.ErrChanged, body.Close())
	}
	if err != nil {
		return nil, d.b.wrap("read", f.Name, err)
	}
	return &reader{b: d.b, name: f.Name, body: body, left: info.Size}, nil
}

func (d dataStore) PutIfAbsent(ctx context.Context, name string, content []byte) error {
	opts := d.b.options()
	opts.SendContentMd5, opts.DisableMultipart = true, true
	opts.SetMatchETagExcept("*")
	_, err := d.b.core.Client.PutObject(ctx, d.b.name, d.b.key(name), bytes.NewReader(content), int64(len(content)), opts)
	if isCode(err, "PreconditionFailed") {
		err = storage.ErrExists
	}
	return d.b.wrap("create", name, err)
}

func (d dataStore) Delete(ctx context.Context, name string) error {
	if err := d.b.core.RemoveObject(ctx, d.b.name, d.b.key(name), minio.RemoveObjectOptions{}); !isCode(err, "NoSuchKey") {
		return d.b.wrap("delete", name, err)
	}
	return nil
}

func (d dataStore) Stage(ctx context.Context, name string) (storage.Stager, error) {
	f, err := os.CreateTemp(d.temp, ".upload-")
	if err != nil {
		return nil, fmt.Errorf("buffer an upload: %w", err)
	}
	if err := os.Remove(f.Name()); err != nil { // an unlinked buffer file cannot outlive the process
		return nil, errors.Join(err, f.Close())
	}
	return &stager{ctx: ctx, b: d.b, buffer: f, hash: md5.New(), file: storage.StagedFile{Name: name}}, nil
}

func (d dataStore) Reveal(ctx context.Context, f storage.StagedFile) error {
	parts := make([]minio.CompletePart, len(f.ETags))
	for i, etag := range f.ETags {
		parts[i] = minio.CompletePart{PartNumber: i + 1, ETag: etag}
	}
	_, err := d.b.core.CompleteMultipartUpload(ctx, d.b.name, d.b.key(f.Name), f.Upload, parts, minio.PutObjectOptions{})
	if isCode(err, "NoSuchUpload") {
		err = storage.ErrNotFound
	}
	return d.b.wrap("complete", f.Name, err)
}

func (d dataStore) Sweep(ctx context.Context, obsolete func(base string) bool) error {
	_, err := d.b.deleteUploads(ctx, "", func(u minio.ObjectMultipartInfo) bool { return obsolete(path.Base(u.Key)) })
	return err
}

// stager implements [storage.Stager]. It buffers each part on disk, because a sink has many files open at once.
type stager struct {
	ctx    context.Context
	b      *bucket
	file   storage.StagedFile
	buffer *os.File
	size   int64
	hash   hash.Hash
}

// Write cuts the parts at exactly partSize, because Cloudflare R2 requires all parts but the last to have the same size.
func (s *stager) Write(p []byte) (written int, err error) {
	for written < len(p) && err == nil {
		var n int
		piece := p[written:min(len(p), written+int(partSize-s.size))]
		n, err = s.buffer.WriteAt(piece, s.size)
		s.hash.Write(piece[:n])
		written += n
		s.size += int64(n)
		if err == nil && s.size == partSize {
			err = s.upload()
		}
	}
	return written, err
}

// upload sends the buffer as the next part.
func (s *stager) upload() (err error) {
	key := s.b.key(s.file.Name)
	if s.file.Upload == "" {
		if s.file.Upload, err = s.b.core.NewMultipartUpload(s.ctx, s.b.name, key, s.b.options()); err != nil {
			return s.b.wrap("write", "", err)
		}
	}
	opts := minio.PutObjectPartOptions{Md5Base64: base64.StdEncoding.EncodeToString(s.hash.Sum(nil))}
	part, err := s.b.core.PutObjectPart(s.ctx, s.b.name, key, s.file.Upload, len(s.file.ETags)+1, io.NewSectionReader(s.buffer, 0, s.size), s.size, opts)
	s.file.ETags, s.size = append(s.file.ETags, part.ETag), 0
	s.hash.Reset()
	return s.b.wrap("write", "", err)
}

func (s *stager) Finish() (_ storage.StagedFile, err error) {
	defer s.buffer.Close()
	if s.size > 0 || len(s.file.ETags) == 0 {
		err = s.upload()
	}
	return s.file, err
}

func (s *stager) Abort() {
	_ = s.buffer.Close() // it may be closed already
	if s.file.Upload != "" {
		_ = s.b.core.AbortMultipartUpload(s.ctx, s.b.name, s.b.key(s.file.Name), s.file.Upload) // a sweep tries again
	}
}
