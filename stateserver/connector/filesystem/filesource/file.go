package filesource

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"io"
	"regexp"
	"strings"
	"sync"
	"time"

	"github.com/holdfast-io/holdfast/internal/rows"
	"github.com/holdfast-io/holdfast/stateserver/connector"
	"github.com/holdfast-io/holdfast/stateserver/storage"
)

// file is a file that a listing has found.
type file struct {
	storage.DataFile
	env *connector.Env
	// `listed` is the access of the path that has the file.
	listed *connector.Access
	// `dir` is the directory that Name is relative to. `url` is used in messages.
	dir, url string
	id       fileID
	// `settled` is the time at which the file may be read, if the file has not changed by then. A watched file that is found to lack its
	// last line end gets hasOpenLine, and waits until `abandoned`.
	settled, abandoned time.Time
	hasOpenLine        bool
	// losesDigest is set if the state has no room for the file's digest.
	losesDigest bool
}

// `partition` returns the column values that are encoded in the file's directory names.
func (f *file) partition() (all []rows.PartitionValue) {
	own := strings.Count(strings.TrimSuffix(f.dir, "/"), "/")
	elements := strings.Split(strings.TrimSuffix(f.dir, "/")+"/"+f.Name, "/")
	for i, element := range elements[:len(elements)-1] {
		if column, text, ok := strings.Cut(element, "="); ok && column != "" {
			all = append(all, rows.PartitionValue{Column: unescape(column), Text: unescape(text), IfDeclared: i <= own})
		}
	}
	return all
}

var escape = regexp.MustCompile(`%[[:xdigit:]]{2}`)

// `unescape` undoes Hive's escaping. Any other percent sign is left unchanged.
func unescape(name string) string {
	return escape.ReplaceAllStringFunc(name, func(code string) string {
		b, _ := hex.DecodeString(code[1:]) // the pattern has checked it
		return string(b)
	})
}

// fileID is a hash of a file's URL.
type fileID uint64

func newFile(p path, dir string, f storage.DataFile) *file {
	url := storage.JoinURL(dir, f.Name)
	return &file{DataFile: f, env: p.env, listed: p.access, dir: dir, url: strings.ToValidUTF8(url, "?"), id: fileID(hash(url))}
}

func hash(s string) uint64 {
	sum := sha256.Sum256([]byte(s))
	return binary.BigEndian.Uint64(sum[:])
}

// `content` reads one version of a file. Consecutive reads share a request.
type content struct {
	ctx   context.Context
	store storage.DataStore
	file  storage.DataFile
	// The node watches `access` during each read.
	env    *connector.Env
	access *connector.Access

	mu sync.Mutex
	// `body` is nil, or the open response with the bytes from `offset` to before `end`. The reads have been consecutive from `start` on.
	body               io.ReadCloser
	start, offset, end int64
	// err is the store's last error. It is kept because a format may wrongly report such an error as damage.
	err error
}

// openContent opens the directory of a file.
func openContent(ctx context.Context, f *file) (*content, error) {
	access := readAccess(f)
	defer f.env.Using(access)()
	store, err := f.env.OpenDirectory(f.dir)
	if err != nil {
		return nil, err
	}
	return &content{ctx: ctx, store: store, file: f.DataFile, env: f.env, access: access}, nil
}

// ReadAt implements io.ReaderAt.
func (c *content) ReadAt(p []byte, offset int64) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	defer c.env.Using(c.access)()
	n := int(max(min(int64(len(p)), c.file.Size-offset), 0))
	if offset < 0 {
		return 0, errors.New("the file refers to an offset before its start")
	}
	// A request may have timed out while the job was not taking records, so its error only leads to a new request.
	if n > 0 && (c.body == nil || c.offset != offset || offset+int64(n) > c.end || c.fill(p[:n]) != nil) {
		if err := c.request(p[:n], offset); err != nil {
			c.err = err
			return 0, err
		}
	}
	if n < len(p) {
		return n, io.EOF
	}
	return n, nil
}

// `request` fills p by sending a new request.
func (c *content) request(p []byte, offset int64) error {
	c.closeBody()
	if offset != c.offset {
		c.start = offset
	}
	length := c.file.Size - offset
	if _, charges := c.store.(storage.RangeOpener); charges && (offset > 0 || len(p) < streamingRead) {
		length = min(max(int64(len(p)), (offset-c.start)/aheadShare), length)
	}
	body, err := openRange(c.ctx, c.store, c.file, offset, length)
	if err != nil {
		return err
	}
	c.body, c.offset, c.end = body, offset, offset+length
	return c.fill(p)
}

// A reader that begins with streamingRead bytes at the start gets the whole file in one request. Any other request asks for one read, or
// for a share of the consecutive bytes before it, so that a seek wastes little.
const streamingRead, aheadShare = 64 << 10, 4

// openRange returns a reader that has at least `length` bytes.
func openRange(ctx context.Context, store storage.DataStore, f storage.DataFile, offset, length int64) (io.ReadCloser, error) {
	if ranges, ok := store.(storage.RangeOpener); ok {
		return ranges.OpenRange(ctx, f, offset, length)
	}
	return store.Open(ctx, f, offset)
}

func (c *content) fill(p []byte) error {
	n, err := io.ReadFull(c.body, p)
	c.offset += int64(n)
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return errors.New("the store sent fewer bytes than the file has")
	}
	return err
}

func (c *content) storeError() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.err
}

func (c *content) closeBody() {
	if c.body != nil {
		_ = c.body.Close() // it was only read
		c.body = nil
	}
}

func (c *content) close() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.closeBody()
	_ = c.store.Close() // it was only read
}
