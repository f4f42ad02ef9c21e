package keyed

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"github.com/cespare/xxhash/v2"

	"github.com/holdfast-io/holdfast/keyedstate"
)

// A snapshot consists of records. Each has a type (1 byte), a payload length (uint32) and a payload. All numbers are little endian.
// DESIGN.md describes the payloads.
const (
	recordHeader  byte = 1 // magic, format
	recordSpace   byte = 2 // id and configuration
	recordImage   byte = 3 // holds a version; the version's tables follow
	recordTable   byte = 4 // holds a table's position and totals; the table's entries follow
	recordEntries byte = 5
	recordRef     byte = 6 // holds the position of an earlier table of this space
	recordEnd     byte = 7 // checksum
)

const (
	snapshotMagic  = "HFKEYED\x00"
	snapshotFormat = 1

	recordHead = 5
	// chunkBytes is the size at which an `entries` record is closed and the buffer is written.
	chunkBytes = 64 << 10
	maxPayload = chunkBytes + keyedstate.MaxKeyBytes + keyedstate.MaxValueBytes + 1<<10
)

// recordWriter builds records in one buffer and writes the buffer out in chunks. After an error, nothing more is written.
type recordWriter struct {
	w     io.Writer
	buf   []byte
	start int // of the open record
	sum   *xxhash.Digest
	err   error
}

func newRecordWriter(w io.Writer) *recordWriter {
	return &recordWriter{w: w, buf: make([]byte, 0, 2*chunkBytes), sum: xxhash.New()}
}

func (w *recordWriter) begin(typ byte) {
	w.start = len(w.buf)
	w.buf = append(w.buf, typ, 0, 0, 0, 0)
}

func (w *recordWriter) u8(v byte)    { w.buf = append(w.buf, v) }
func (w *recordWriter) u32(v uint32) { w.buf = binary.LittleEndian.AppendUint32(w.buf, v) }
func (w *recordWriter) u64(v uint64) { w.buf = binary.LittleEndian.AppendUint64(w.buf, v) }

// `full` reports whether the open record should be closed.
func (w *recordWriter) full() bool { return len(w.buf)-w.start >= chunkBytes }

func (w *recordWriter) end() {
	binary.LittleEndian.PutUint32(w.buf[w.start+1:], uint32(len(w.buf)-w.start-recordHead))
	if len(w.buf) >= chunkBytes {
		w.flush()
	}
}

func (w *recordWriter) flush() {
	if w.err == nil {
		_, _ = w.sum.Write(w.buf) // never fails
		_, w.err = w.w.Write(w.buf)
	}
	w.buf = w.buf[:0]
}

// `close` writes the end record, which holds a checksum over all preceding bytes.
func (w *recordWriter) close() error {
	w.flush()
	sum := w.sum.Sum64()
	w.begin(recordEnd)
	w.u64(sum)
	w.end()
	w.flush()
	return w.err
}

// recordReader reads records. It never allocates more than the size of the input plus one chunk.
type recordReader struct {
	r   io.Reader
	buf []byte
	sum *xxhash.Digest // the checksum of all records before the most recently read one
	// `head` holds the header of the most recently read record, which is not yet included in `sum`.
	head [recordHead]byte
}

// `next` returns the next record. The payload is valid until the next call.
func (r *recordReader) next() (typ byte, payload []byte, err error) {
	if len(r.buf) > 0 || r.head[0] != 0 {
		_, _ = r.sum.Write(r.head[:])
		_, _ = r.sum.Write(r.buf)
	}
	if err := r.fill(r.head[:]); err != nil {
		return 0, nil, err
	}
	n := int(binary.LittleEndian.Uint32(r.head[1:]))
	if n > maxPayload {
		return 0, nil, wrapf(ErrCorruptSnapshot, "a record of %d bytes is too large", n)
	}
	r.buf = r.buf[:0]
	for len(r.buf) < n {
		from := len(r.buf)
		step := min(n-from, chunkBytes)
		if cap(r.buf)-from < step {
			r.buf = append(make([]byte, 0, 2*from+2*step), r.buf...)
		}
		r.buf = r.buf[:from+step]
		if err := r.fill(r.buf[from:]); err != nil {
			return 0, nil, err
		}
	}
	return r.head[0], r.buf, nil
}

func (r *recordReader) fill(b []byte) error {
	_, err := io.ReadFull(r.r, b)
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return wrapf(ErrCorruptSnapshot, "cut off")
	}
	if err != nil {
		return fmt.Errorf("keyed: read snapshot: %w", err)
	}
	return nil
}

// `payload` decodes the fields of a record. Reading past the end sets the field `short` and yields zeros.
type payload struct {
	b     []byte
	short bool
}

// `bytes` returns the next n bytes without copying them, or nil if fewer remain.
func (p *payload) bytes(n uint32) []byte {
	if uint64(n) > uint64(len(p.b)) {
		p.b, p.short = nil, true
		return nil
	}
	out := p.b[:n]
	p.b = p.b[n:]
	return out
}

func (p *payload) u8() byte {
	if b := p.bytes(1); b != nil {
		return b[0]
	}
	return 0
}

func (p *payload) u32() uint32 {
	if b := p.bytes(4); b != nil {
		return binary.LittleEndian.Uint32(b)
	}
	return 0
}

func (p *payload) u64() uint64 {
	if b := p.bytes(8); b != nil {
		return binary.LittleEndian.Uint64(b)
	}
	return 0
}

// `done` reports whether the payload was read to its end and no further.
func (p *payload) done() bool { return !p.short && len(p.b) == 0 }
