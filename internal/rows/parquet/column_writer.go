package parquet

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"slices"
	"sync"

	"github.com/parquet-go/parquet-go/format"

	"github.com/holdfast-io/holdfast/internal/rows/pack"
)

// The limits of a page. A page ends after the first row that reaches any of these limits.
const (
	pageBytes   = 128 << 10
	pageEntries = 20000
)

// columnWriter buffers one leaf column.
type columnWriter struct {
	level
	physical format.Type
	size     int  // the size of a value, or 0 for BYTE_ARRAY
	signed   bool // bytes are ordered as a two's complement
	codec    string
	chunk
}

// chunk is the part of a column that is in the current row group.
type chunk struct {
	// The open page, and how much of it belongs to complete rows.
	values, definitions, repetitions []byte
	keptValues, keptEntries          int

	pages                    [][]byte
	packedSize, unpackedSize int64
	entries, nulls           int64
	dictionary               dictionary
	bounds                   bounds
}

// scratch is the memory for encoding a page, which all columns share.
type scratch struct {
	body, packed []byte
	indexes      []uint32
}

var scratches = sync.Pool{New: func() any { return new(scratch) }}

func (c *columnWriter) addLevels(definition, repetition byte) {
	c.definitions = append(c.definitions, definition)
	if c.repeated > 0 {
		c.repetitions = append(c.repetitions, repetition)
	}
}

func (c *columnWriter) undoRow() {
	c.values, c.definitions = c.values[:c.keptValues], c.definitions[:c.keptEntries]
	c.repetitions = c.repetitions[:min(c.keptEntries, len(c.repetitions))]
}

func (c *columnWriter) endRow() {
	if len(c.values) >= pageBytes || len(c.definitions) >= pageEntries {
		c.endPage()
	}
	c.keptValues, c.keptEntries = len(c.values), len(c.definitions)
}

func (c *columnWriter) buffered() int64 {
	return c.packedSize + int64(cap(c.values)+cap(c.definitions)+cap(c.repetitions)+c.dictionary.memory())
}

func (c *columnWriter) endPage() {
	s := scratches.Get().(*scratch)
	defer scratches.Put(s)
	s.body = appendLevels(appendLevels(s.body[:0], c.repetitions, c.repeated), c.definitions, c.defined)
	h := format.DataPageHeader{NumValues: int32(len(c.definitions)), DefinitionLevelEncoding: format.RLE, RepetitionLevelEncoding: format.RLE}
	if c.physical != format.Boolean && c.dictionary.encode(c.values, c.size, &s.indexes) {
		width := max(1, levelWidth(c.dictionary.count()-1))
		h.Encoding, s.body = format.RLEDictionary, appendHybrid(append(s.body, byte(width)), s.indexes, width)
	} else {
		c.widenBounds(c.values)
		if c.physical == format.Boolean {
			s.body = appendPacked(s.body, c.values, 1)
		} else {
			s.body = append(s.body, c.values...)
		}
	}
	c.pages = append(c.pages, c.seal(&format.PageHeader{Type: format.DataPage, DataPageHeader: some(h)}, s.body, s))
	c.entries += int64(len(c.definitions))
	c.nulls += int64(len(c.definitions) - bytes.Count(c.definitions, []byte{c.defined}))
	c.values, c.definitions, c.repetitions = c.values[:0], c.definitions[:0], c.repetitions[:0]
}

// `seal` returns a compressed page with its header, and adds the page's size to the chunk's totals.
func (c *columnWriter) seal(h *format.PageHeader, body []byte, s *scratch) []byte {
	s.packed = pack.Block(c.codec, s.packed, body)
	h.UncompressedPageSize, h.CompressedPageSize, h.CRC = int32(len(body)), int32(len(s.packed)), int32(crc32.ChecksumIEEE(s.packed))
	header := marshal(h)
	c.packedSize, c.unpackedSize = c.packedSize+int64(len(header)+len(s.packed)), c.unpackedSize+int64(len(header)+len(body))
	return append(header, s.packed...)
}

// endChunk returns the pages to write at `offset`, and releases the column's memory.
func (c *columnWriter) endChunk(offset int64) (format.ColumnMetaData, [][]byte) {
	if len(c.definitions) > 0 {
		c.endPage()
	}
	m := format.ColumnMetaData{
		Type: c.physical, Encoding: []format.Encoding{format.Plain, format.RLE}, PathInSchema: c.path, Codec: codecs[c.codec],
		NumValues: c.entries, DataPageOffset: offset,
	}
	pages := c.pages
	if n := c.dictionary.count(); n > 0 {
		h := format.DictionaryPageHeader{NumValues: int32(n), Encoding: format.Plain}
		page := c.seal(&format.PageHeader{Type: format.DictionaryPage, DictionaryPageHeader: some(h)}, c.dictionary.values, new(scratch))
		m.DictionaryPageOffset, m.DataPageOffset, m.Encoding = offset, offset+int64(len(page)), append(m.Encoding, format.RLEDictionary)
		pages = slices.Insert(pages, 0, page)
		c.widenBounds(c.dictionary.values)
	}
	m.TotalCompressedSize, m.TotalUncompressedSize, m.Statistics = c.packedSize, c.unpackedSize, c.statistics()
	c.chunk = chunk{}
	return m, pages
}

func appendLevels(dst, levels []byte, highest byte) []byte {
	if highest == 0 {
		return dst
	}
	out := appendHybrid(append(dst, 0, 0, 0, 0), levels, levelWidth(int(highest)))
	binary.LittleEndian.PutUint32(out[len(dst):], uint32(len(out)-len(dst)-4))
	return out
}

// appendHybrid appends `values` in the encoding that `hybrid` decodes. It writes eight or more equal values as a repeated run, and
// bit-packs the other values in groups of eight.
func appendHybrid[T byte | uint32](dst []byte, values []T, width uint) []byte {
	for len(values) > 0 {
		n := runLength(values)
		if n >= 8 {
			dst = appendFixed(binary.AppendUvarint(dst, uint64(n)<<1), int64(values[0]), int(width+7)/8)
		} else {
			for n = 8; n < len(values) && runLength(values[n:]) < 8; {
				n += 8
			}
			dst = appendPacked(binary.AppendUvarint(dst, uint64(n/8)<<1|1), values[:min(n, len(values))], width)
		}
		values = values[min(n, len(values)):]
	}
	return dst
}

func runLength[T byte | uint32](values []T) (n int) {
	for n < len(values) && values[n] == values[0] {
		n++
	}
	return n
}

// appendPacked packs the values into bits, and pads them to a multiple of eight values.
func appendPacked[T byte | uint32](dst []byte, values []T, width uint) []byte {
	end := len(dst) + (len(values)+7)/8*int(width)
	var pending uint64
	var bits uint
	for _, v := range values {
		for pending, bits = pending|uint64(v)<<bits, bits+width; bits >= 8; pending, bits = pending>>8, bits-8 {
			dst = append(dst, byte(pending))
		}
	}
	for ; len(dst) < end; pending = 0 {
		dst = append(dst, byte(pending))
	}
	return dst
}
