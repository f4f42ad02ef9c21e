package parquet

import (
	"encoding/binary"
	"hash/crc32"
	"math/bits"

	"github.com/parquet-go/parquet-go/format"

	"github.com/holdfast-io/holdfast/internal/rows"
)

// readAhead is how much of a column is fetched at once, so that small pages do not each cost a request.
const readAhead = 256 << 10

// columnReader is a cursor over the entries of one leaf column in one row group.
type columnReader struct {
	// The levels of the current entry. After the last entry, `definition` is -1.
	definition, repetition int
	row                    int64

	*node
	reader *reader
	size   int // the size of a value, or 0 for BYTE_ARRAY

	codec                    format.CompressionCodec
	offset, end              int64 // the file offsets of the first byte that has not been read ahead, and of the chunk's end
	ahead                    input
	buffer, page, scratch    []byte
	inChunk, inPage          int64 // the number of entries left after the current page, and within that page
	definitions, repetitions hybrid
	dictionary               entries
	value                    values // must be called once for each entry that has a value
}

// `forget` drops all references to the pages of the row group.
func (c *columnReader) forget() {
	*c = columnReader{node: c.node, reader: c.reader, size: c.size, row: -1}
}

func (c *columnReader) start(chunk *columnChunk) {
	m := &chunk.MetaData
	switch {
	case chunk.CryptoMetadata.Value != nil:
		fail("encrypted columns are not supported")
	case chunk.FilePath != "":
		fail("columns in other files are not supported")
	}
	c.offset = m.DataPageOffset
	if m.DictionaryPageOffset > 0 && (m.DictionaryPageOffset < c.offset || c.offset == 0) {
		c.offset = m.DictionaryPageOffset
	}
	if c.offset < 0 || c.offset > c.reader.file.Size || m.Type != c.element.Type.V {
		fail("column %q has invalid metadata", c.element.Name)
	}
	c.codec, c.end, c.inChunk = m.Codec, c.offset+m.TotalCompressedSize, m.NumValues
	c.advance()
}

// `advance` moves to the next entry.
func (c *columnReader) advance() {
	if c.inPage == 0 && !c.nextPage() {
		return
	}
	c.inPage--
	c.definition, c.repetition = c.definitions.next(), c.repetitions.next()
	if c.repetition == 0 {
		c.row++
	}
}

// skipTo moves to the first entry of a row.
func (c *columnReader) skipTo(row int64) {
	for entries := 0; c.row < row; entries++ {
		if c.repetition == 0 {
			entries = 0
		} else if entries > rows.MaxRecord { // a few bytes can encode billions of entries
			fail("a row has more than %d values in column %q", rows.MaxRecord, c.element.Name)
		}
		if c.definition == c.defined {
			c.value()
		}
		c.advance()
	}
}

// nextPage reports whether another page has entries.
func (c *columnReader) nextPage() bool {
	if c.definition < 0 {
		fail("column %q has fewer rows than its row group", c.element.Name)
	}
	for c.inPage == 0 {
		if c.inChunk <= 0 {
			c.definition, c.repetition, c.row = -1, 0, c.row+1
			return false
		}
		switch h, packed := c.readPage(); h.Type {
		case format.DictionaryPage:
			c.readDictionary(h, packed)
		case format.DataPage:
			c.startPageV1(h, packed)
		case format.DataPageV2:
			c.startPageV2(h, packed)
		}
		c.inChunk -= c.inPage
		if c.inPage < 0 || c.inChunk < 0 {
			fail("a page of column %q has an invalid number of values", c.element.Name)
		}
	}
	return true
}

// `fetch` extends the read-ahead buffer to at least n bytes. The chunk's end is only a hint, because old writers recorded that
// position incorrectly.
func (c *columnReader) fetch(n int) {
	missing, left := int64(n-len(c.ahead)), c.reader.file.Size-c.offset
	if missing <= 0 {
		return
	}
	if missing > left || n > maxPage {
		panic(cutOff)
	}
	more, kept := int(min(left, max(missing, min(c.end-c.offset, missing+readAhead)))), len(c.ahead)
	c.buffer = c.reader.grow(c.buffer, kept+more)
	copy(c.buffer, c.ahead)
	c.reader.readAt(c.buffer[kept:], c.offset)
	c.ahead, c.offset = c.buffer, c.offset+int64(more)
}

func (c *columnReader) readPage() (*format.PageHeader, input) {
	h := &format.PageHeader{}
	n := unmarshal(c.ahead, h)
	for ; n == 0; n = unmarshal(c.ahead, h) {
		c.fetch(len(c.ahead) + 1 + len(c.ahead)/8)
	}
	if uint32(h.CompressedPageSize) > maxPage || uint32(h.UncompressedPageSize) > maxPage {
		fail("a page of column %q is larger than 256 MiB", c.element.Name)
	}
	c.ahead.take(n)
	c.fetch(int(h.CompressedPageSize))
	packed := c.ahead.take(int(h.CompressedPageSize))
	if h.CRC != 0 && uint32(h.CRC) != crc32.ChecksumIEEE(packed) {
		fail("a page of column %q has a wrong checksum", c.element.Name)
	}
	return h, packed
}

// `unpacked` returns a page's decompressed content, which is valid until the next page is read.
func (c *columnReader) unpacked(packed []byte, size int32) input {
	if c.codec == format.Uncompressed {
		return packed
	}
	if size < 0 {
		panic(cutOff)
	}
	c.page = c.reader.grow(c.page, int(size))
	unpack(c.codec, c.page, packed)
	return c.page
}

// `entries` holds the values of a dictionary. `bounds` stores the start and end offsets of each value in `data`, as four-byte
// numbers.
type entries struct{ data, bounds []byte }

func (c *columnReader) readDictionary(h *format.PageHeader, packed []byte) {
	count, size := int(h.DictionaryPageHeader.V.NumValues), int(h.UncompressedPageSize)
	if count < 0 || count > size+1 {
		panic(cutOff)
	}
	page := c.reader.grow(nil, size)
	unpack(c.codec, page, packed)
	next, d, end := c.decoder(format.Plain, page), entries{page, c.reader.grow(nil, 8*count)[:0]}, 0
	physical := c.element.Type.V
	if physical == format.Boolean {
		d.data = []byte{0, 1}
	}
	for range count {
		v, start := next(), end
		switch physical {
		case format.Boolean:
			start = int(v[0])
		case format.ByteArray:
			start += 4 // its length
		}
		end = start + len(v)
		d.bounds = binary.LittleEndian.AppendUint64(d.bounds, uint64(start)|uint64(end)<<32)
	}
	c.dictionary = d
}

func levelWidth(highest int) uint { return uint(bits.Len(uint(highest))) }

func (c *columnReader) startPageV1(h *format.PageHeader, packed []byte) {
	v1, in := &h.DataPageHeader.V, c.unpacked(packed, h.UncompressedPageSize)
	levels := func(highest int, encoding format.Encoding) hybrid {
		if highest == 0 {
			return hybrid{}
		}
		if encoding != format.RLE {
			fail("the encoding %v of levels is not supported", encoding)
		}
		return hybrid{width: levelWidth(highest), in: in.prefixed()}
	}
	c.repetitions = levels(c.repeated, v1.RepetitionLevelEncoding)
	c.definitions = levels(c.defined, v1.DefinitionLevelEncoding)
	c.value, c.inPage = c.decoder(v1.Encoding, in), int64(v1.NumValues)
}

func (c *columnReader) startPageV2(h *format.PageHeader, in input) {
	v2 := &h.DataPageHeaderV2.V
	c.repetitions = hybrid{width: levelWidth(c.repeated), in: in.take(int(v2.RepetitionLevelsByteLength))}
	c.definitions = hybrid{width: levelWidth(c.defined), in: in.take(int(v2.DefinitionLevelsByteLength))}
	if !v2.IsCompressed.Valid || v2.IsCompressed.V {
		in = c.unpacked(in, h.UncompressedPageSize-v2.RepetitionLevelsByteLength-v2.DefinitionLevelsByteLength)
	}
	c.value, c.inPage = c.decoder(v2.Encoding, in), int64(v2.NumValues)
}
