package textfile

import (
	"bufio"
	"bytes"
	"cmp"
	"compress/bzip2"
	"errors"
	"fmt"
	"io"
	"path"
	"strings"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"
	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/htmlindex"
	"golang.org/x/text/encoding/unicode"

	"github.com/holdfast-io/holdfast/internal/bom"
	"github.com/holdfast-io/holdfast/internal/rows"
)

// ReadSettings are the properties of every source of text files.
type ReadSettings struct {
	Encoding Encoding `key:"encoding" doc:"The encoding of files without a byte order mark, such as windows-1252, shift_jis or utf-16le. By default UTF-8."`
}

// Encoding is a character encoding, named as in the WHATWG Encoding Standard.
type Encoding struct{ encoding.Encoding }

// UnmarshalText looks up the encoding by its name.
func (e *Encoding) UnmarshalText(name []byte) (err error) {
	if e.Encoding, err = htmlindex.Get(strings.Replace(string(name), "latin-", "latin", 1)); err != nil {
		return fmt.Errorf("must be an encoding such as utf-8, windows-1252 or shift_jis, got %.100q", name)
	}
	return nil
}

// maxWindow is the largest zstd window size that a file may use. It matches the zstd command's default limit.
const maxWindow = 128 << 20

// notText lists the magic bytes of binary file formats that people mistake for text.
var notText = map[string]string{
	"PAR1\x15":         "a Parquet file; set format to parquet",
	"PK\x03\x04":       "a ZIP archive inside another compressed file; unpack it",
	"\xd0\xcf\x11\xe0": "an Excel workbook; save it as CSV",
	"Obj\x01":          "an Avro container file; set format to avro",
	"\xfd7zXZ":         "packed with xz; use gzip or zstd",
}

// `sequence` reads a file in order. It remembers any read error, so that an outage is not mistaken for damage.
type sequence struct {
	rows.File
	next int64
	err  error
}

func (s *sequence) Read(b []byte) (int, error) {
	if s.next >= s.Size {
		return 0, io.EOF
	}
	b = b[:min(int64(len(b)), s.Size-s.next)]
	if s.err == nil {
		s.err = s.ReadFull(b, s.next)
	}
	if s.err != nil {
		return 0, s.err
	}
	s.next += int64(len(b))
	return len(b), nil
}

// `stream` decompresses and transcodes a file.
type stream struct {
	file       sequence
	raw        *bufio.Reader
	unpacker   io.ReadCloser // or nil
	text       io.Reader
	transcoded bool
	mark       int64 // length of the byte order mark, unless the text is transcoded
}

func (s *stream) open(f rows.File, declared Encoding) error {
	s.file.File = f
	s.raw = bufio.NewReaderSize(&s.file, int(min(f.Size, blockSize)))
	if err := f.Memory.Keep(2*blockSize + s.window()); err != nil {
		return err
	}
	if err := s.unpack(); err != nil {
		return err
	}
	unpacked := s.raw
	if s.unpacker != nil {
		unpacked = bufio.NewReader(s.unpacker)
	}
	start, err := unpacked.Peek(min(rows.TarHeadSize, unpacked.Size()))
	if err != nil && !errors.Is(err, io.EOF) {
		return s.classify(err)
	}
	if rows.IsTar(f.Name, start) {
		return s.Damaged(rows.ErrTar)
	}
	for magic, what := range notText {
		if bytes.HasPrefix(start, []byte(magic)) {
			return s.Damaged(errors.New("it is " + what))
		}
	}
	mark := len(start) - len(bom.Trim(start))
	unmarked := cmp.Or(declared.Encoding, unicode.UTF8)
	s.transcoded = bom.IsUTF16(start) || mark == 0 && unmarked != unicode.UTF8
	if s.transcoded {
		s.text = bom.NewReader(unpacked, unmarked.NewDecoder())
		return nil
	}
	s.text, s.mark = unpacked, int64(mark)
	_, err = unpacked.Discard(mark)
	return err
}

// `window` returns the number of bytes needed to decompress the first frame of a zstd file, or 0 for any other file.
func (s *stream) window() int64 {
	var h zstd.Header
	start, _ := s.raw.Peek(zstd.HeaderMaxSize) // s.file keeps the error
	if h.Decode(start) != nil {
		return 0
	}
	if h.SingleSegment {
		h.WindowSize = h.FrameContentSize
	}
	if h.WindowSize > maxWindow { // the decoder refuses it
		return 0
	}
	return int64(h.WindowSize)
}

func (s *stream) unpack() error {
	start, _ := s.raw.Peek(10) // s.file keeps the error
	switch extension := strings.ToLower(path.Ext(s.file.Name)); {
	case len(start) == 0:
	case bytes.HasPrefix(start, []byte("PK\x03\x04")) || bytes.HasPrefix(start, []byte("PK\x05\x06")):
		return s.unzip()
	case bytes.HasPrefix(start, []byte("\x1f\x8b")) || extension == ".gz":
		r, err := gzip.NewReader(s.raw)
		if err != nil {
			return s.classify(err)
		}
		s.unpacker = r
	case bytes.HasPrefix(start, []byte("\x28\xb5\x2f\xfd")) || extension == ".zst":
		r, err := zstd.NewReader(s.raw, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxMemory(maxWindow))
		if err != nil {
			return s.classify(err)
		}
		s.unpacker = r.IOReadCloser()
	case bytes.HasPrefix(start, []byte("BZh")) && bytes.HasSuffix(start, []byte("1AY&SY")) || extension == ".bz2":
		s.unpacker = io.NopCloser(bzip2.NewReader(s.raw))
	}
	return nil
}

// `direct` reports whether the text is the file's own bytes, so that seek works.
func (s *stream) direct() bool { return s.unpacker == nil && !s.transcoded }

func (s *stream) seek(offset int64) {
	s.file.next = s.mark + offset
	s.raw.Reset(&s.file)
}

func (s *stream) classify(err error) error {
	if s.file.err != nil {
		return s.file.err
	}
	return s.Damaged(errors.New("the compressed data is damaged or cut off: " + err.Error())) // not wrapped: it may be io.EOF
}

// Damaged wraps an error as a *rows.DamagedFile.
func (s *stream) Damaged(err error) error { return &rows.DamagedFile{File: s.file.Name, Err: err} }

// Close implements rows.Reader.
func (s *stream) Close() {
	s.file.Memory.Release()
	if s.unpacker != nil {
		_ = s.unpacker.Close() // Close only repeats the error of a read
	}
}
