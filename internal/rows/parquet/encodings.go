package parquet

import (
	"encoding/binary"
	"math"

	"github.com/parquet-go/parquet-go/format"
)

// The decoders return one value at a time, so a huge count in a damaged page allocates no memory.

// bitsAt returns a number of the given width from b, starting at the given bit, lowest bit first.
func bitsAt(b []byte, bit, width uint) uint64 {
	if bit/8+8 <= uint(len(b)) && width <= 56 {
		return binary.LittleEndian.Uint64(b[bit/8:]) >> (bit % 8) & (1<<width - 1)
	}
	if bit+width > 8*uint(len(b)) {
		panic(cutOff)
	}
	var padded [9]byte
	copy(padded[:], b[bit/8:])
	return (binary.LittleEndian.Uint64(padded[:])>>(bit%8) | uint64(padded[8])<<(64-bit%8)) & (1<<width - 1)
}

// `hybrid` decodes the mix of repeated and bit-packed runs that Parquet calls RLE.
type hybrid struct {
	in              input
	width, bit      uint
	repeats, packed uint64 // values left in the run
	value           int
	run             []byte
}

func (h *hybrid) next() int {
	if h.repeats == 0 {
		h.unpack()
	}
	h.repeats--
	return h.value
}

// `unpack` decodes the next repeated run or bit-packed value into the `value` and `repeats` fields.
func (h *hybrid) unpack() {
	if h.width == 0 {
		h.repeats = math.MaxUint64
		return
	}
	for h.packed == 0 {
		header := h.in.uvarint()
		if count := min(header>>1, math.MaxInt32); header&1 == 1 {
			h.run, h.bit, h.packed = h.in.take(min(int(count)*int(h.width), len(h.in))), 0, 8*count
		} else {
			h.value, h.repeats = int(bitsAt(h.in.take(int(h.width+7)/8), 0, h.width)), count
			if count > 0 {
				return
			}
		}
	}
	h.value, h.repeats = int(bitsAt(h.run, h.bit, h.width)), 1
	h.bit, h.packed = h.bit+h.width, h.packed-1
}

// deltas decodes DELTA_BINARY_PACKED.
type deltas struct {
	in               input
	blocks, perBlock uint64 // miniblocks in a block, and values in a miniblock
	left, inBlock    uint64 // values left in all, and in the miniblock
	started          bool
	value, least     int64
	widths           input
	packed           []byte
	width, bit       uint
}

func newDeltas(in input) *deltas {
	size, blocks, count, first := in.uvarint(), in.uvarint(), in.uvarint(), in.varint()
	if blocks == 0 || size < blocks || size > 1<<24 || size/blocks%8 != 0 {
		fail("a delta block has an invalid size")
	}
	return &deltas{in: in, blocks: blocks, perBlock: size / blocks, left: count, value: first}
}

func (d *deltas) nextBlock() {
	if len(d.widths) == 0 {
		d.least, d.widths = d.in.varint(), d.in.take(int(d.blocks))
	}
	d.width = uint(d.widths.take(1)[0])
	if d.width > 64 {
		fail("a delta has more than 64 bits")
	}
	d.packed, d.bit, d.inBlock = d.in.take(min(int(d.perBlock/8)*int(d.width), len(d.in))), 0, d.perBlock
}

func (d *deltas) next() int64 {
	if d.left == 0 {
		panic(cutOff)
	}
	d.left--
	if !d.started {
		d.started = true
		return d.value
	}
	if d.inBlock == 0 {
		d.nextBlock()
	}
	d.value += d.least + int64(bitsAt(d.packed, d.bit, d.width))
	d.bit, d.inBlock = d.bit+d.width, d.inBlock-1
	return d.value
}

// `rest` returns the bytes that follow the last value. It must be called on a new decoder.
func (d deltas) rest() input {
	for covered := uint64(1); covered < d.left; covered += d.perBlock {
		d.nextBlock()
	}
	return d.in
}

// `values` is a function that returns the next value in the PLAIN encoding, but without a length, and with a boolean as one byte.
type values func() []byte

var booleans = [2][]byte{{0}, {1}}

func (c *columnReader) decoder(encoding format.Encoding, in input) values {
	switch physical := c.element.Type.V; {
	case len(in) == 0: // a page of nulls
		return func() []byte { panic(cutOff) }
	case encoding == format.Plain && physical == format.Boolean:
		h := hybrid{width: 1, run: in, packed: 8 * uint64(len(in))}
		return func() []byte { return booleans[h.next()] }
	case encoding == format.RLE && physical == format.Boolean:
		h := hybrid{width: 1, in: in.prefixed()}
		return func() []byte { return booleans[h.next()] }
	case encoding == format.Plain && physical == format.ByteArray:
		return in.prefixed
	case encoding == format.Plain:
		return func() []byte { return in.take(c.size) }
	case encoding == format.PlainDictionary || encoding == format.RLEDictionary: //nolint:staticcheck // old files have it
		return dictionaryValues(in, c.dictionary)
	case encoding == format.DeltaBinaryPacked && (physical == format.Int32 || physical == format.Int64):
		d, value := newDeltas(in), make([]byte, 0, 8)
		return func() []byte { return binary.LittleEndian.AppendUint64(value, uint64(d.next()))[:c.size] }
	case encoding == format.DeltaLengthByteArray && physical == format.ByteArray:
		return deltaLengthValues(in)
	case encoding == format.DeltaByteArray && physical >= format.ByteArray:
		return c.deltaValues(in)
	case encoding == format.ByteStreamSplit && c.size > 0 && len(in)%c.size == 0:
		c.scratch = c.reader.grow(c.scratch, c.size)
		return splitValues(in, c.scratch)
	}
	fail("the encoding %v (%d) is not supported for %v", encoding, int(encoding), c.element.Type.V)
	return nil
}

func dictionaryValues(in input, dictionary entries) values {
	h := hybrid{width: uint(in[0]), in: in[1:]}
	if h.width > 32 {
		fail("a dictionary index has more than 32 bits")
	}
	return func() []byte {
		i := 8 * h.next()
		if i >= len(dictionary.bounds) {
			fail("an index is beyond the dictionary")
		}
		bounds := binary.LittleEndian.Uint64(dictionary.bounds[i:])
		return dictionary.data[uint32(bounds) : bounds>>32]
	}
}

func deltaLengthValues(in input) values {
	lengths := newDeltas(in)
	in = lengths.rest()
	return func() []byte { return in.take(int(int32(lengths.next()))) }
}

func (c *columnReader) deltaValues(in input) values {
	prefixes := newDeltas(in)
	suffix := deltaLengthValues(prefixes.rest())
	var value []byte
	return func() []byte {
		shared := int(uint32(prefixes.next()))
		if shared > len(value) {
			panic(cutOff)
		}
		rest := suffix()
		if n := shared + len(rest); n > cap(value) {
			c.scratch = c.reader.grow(c.scratch, n)
			value = append(c.scratch[:0], value[:shared]...)
		}
		if value = append(value[:shared], rest...); c.size > 0 && len(value) != c.size {
			fail("a fixed-length value has the wrong length")
		}
		return value
	}
}

func splitValues(in input, value []byte) values {
	count, i := len(in)/len(value), 0
	return func() []byte {
		if i == count {
			panic(cutOff)
		}
		for stream := range value {
			value[stream] = in[stream*count+i]
		}
		i++
		return value
	}
}
