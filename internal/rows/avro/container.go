package avro

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"github.com/klauspost/compress/zstd"

	"github.com/holdfast-io/holdfast/internal/rows"
)

const (
	magic = "Obj\x01"
	// maxBlock limits the bytes of a block, packed or not, and maxMetadata those of an entry in a file's header.
	maxBlock, maxMetadata = 256 << 20, 16 << 20
	readAhead             = 256 << 10
)

var errCutOff = errors.New("it is cut off")

// `container` reads the header and the blocks of an object container file, as section "Object Container Files" of Avro's specification
// defines them. Its errors say what is wrong with the file, unless `outage` is set.
type container struct {
	file rows.File
	in   *bufio.Reader
	// `fetched` is the offset of the next byte that `in` will get.
	fetched int64
	// `outage` is an error of the file's store or of the memory budget.
	outage error

	schema, codec string
	marker        [16]byte
	packed, block []byte
	// `zstd` is nil unless that is the codec. `window` is the size of its largest window so far.
	zstd   *zstd.Decoder
	window int
}

func newContainer(file rows.File) *container {
	c := &container{file: file}
	c.in = bufio.NewReaderSize(c, int(min(file.Size, readAhead)))
	return c
}

// Read implements io.Reader, for c.in.
func (c *container) Read(b []byte) (int, error) {
	if c.fetched >= c.file.Size {
		return 0, errCutOff
	}
	b = b[:min(int64(len(b)), c.file.Size-c.fetched)]
	c.outage = c.file.ReadFull(b, c.fetched)
	if c.outage != nil {
		return 0, c.outage
	}
	c.fetched += int64(len(b))
	return len(b), nil
}

// `offset` returns the position of the next byte to be consumed.
func (c *container) offset() int64 { return c.fetched - int64(c.in.Buffered()) }

func (c *container) seek(offset int64) {
	c.fetched = offset
	c.in.Reset(c)
}

// `length` reads the size of what follows.
func (c *container) length(what string, limit int64) (int, error) {
	n, err := binary.ReadVarint(c.in)
	switch {
	case err != nil:
		return 0, err
	case n < 0 || n > c.file.Size-c.offset():
		return 0, fmt.Errorf("it is cut off, or the size of %s is damaged", what)
	case n > limit:
		return 0, fmt.Errorf("%s is larger than %d MiB", what, limit>>20)
	}
	return int(n), nil
}

func (c *container) readHeader() error {
	if start, _ := c.in.Peek(len(magic)); string(start) != magic { // c.outage keeps the error
		if rows.HasTarName(c.file.Name) {
			return rows.ErrTar
		}
		return errors.New("it does not begin with Obj, so it is no Avro container file; unpack it, or choose its format")
	}
	_, _ = c.in.Discard(len(magic)) // they are buffered
	for {
		count, err := binary.ReadVarint(c.in)
		if count < 0 && err == nil { // the size of the entries follows
			count = -count
			_, err = binary.ReadVarint(c.in)
		}
		if err != nil {
			return err
		}
		if count == 0 {
			_, err = io.ReadFull(c.in, c.marker[:])
			return err
		}
		for range count {
			if err := c.readEntry(); err != nil {
				return err
			}
		}
	}
}

// readEntry reads a key of the header's metadata, and the key's value.
func (c *container) readEntry() error {
	key, err := c.readText()
	if err != nil {
		return err
	}
	value, err := c.readText()
	switch key {
	case "avro.schema":
		c.schema = value
	case "avro.codec":
		c.codec = value
	}
	return err
}

// readText reads a text of the header, and cuts it off just above the size of the largest schema.
func (c *container) readText() (string, error) {
	n, err := c.length("the header", maxMetadata)
	if err != nil {
		return "", err
	}
	text := make([]byte, min(n, rows.MaxSchema+1))
	if _, err = io.ReadFull(c.in, text); err == nil {
		_, err = c.in.Discard(n - len(text))
	}
	return string(text), err
}

// `grow` returns the first n bytes of one of c's buffers, and keeps the buffer's content.
func (c *container) grow(buffer *[]byte, n int) ([]byte, error) {
	if n > cap(*buffer) {
		size := n + n/4
		if err := c.charge(size - cap(*buffer)); err != nil {
			return nil, err
		}
		*buffer = append(make([]byte, 0, size), *buffer...)
	}
	*buffer = (*buffer)[:n]
	return *buffer, nil
}

// `charge` charges the job for c's buffers, and for `more` bytes that are about to be allocated.
func (c *container) charge(more int) error {
	c.outage = c.file.Memory.Keep(int64(c.in.Size() + cap(c.packed) + cap(c.block) + c.window + more))
	return c.outage
}

func (c *container) release() {
	if c.zstd != nil {
		c.zstd.Close()
	}
	c.packed, c.block, c.zstd = nil, nil, nil
	c.file.Memory.Release()
}

// nextBlock returns the number of records in the next block, and their bytes, which are valid until the next call.
func (c *container) nextBlock() (count int64, records []byte, err error) {
	if count, err = binary.ReadVarint(c.in); err != nil {
		return 0, nil, err
	}
	n, err := c.length("a block", maxBlock)
	if err != nil {
		return 0, nil, err
	}
	c.packed = c.packed[:0]
	packed, err := c.grow(&c.packed, n+len(c.marker))
	if err != nil {
		return 0, nil, err
	}
	if _, err := io.ReadFull(c.in, packed); err != nil {
		return 0, nil, err
	}
	if count < 0 || [16]byte(packed[n:]) != c.marker {
		return 0, nil, errors.New("a block is damaged, because it does not end in the file's marker")
	}
	records, err = c.unpack(packed[:n])
	return count, records, err
}
