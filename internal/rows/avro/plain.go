package avro

import (
	"encoding/binary"
	"math"
	"math/bits"
	"slices"
	"strconv"

	"github.com/holdfast-io/holdfast/internal/rows"
)

// Most fields of most records are scalars of a few types. One loop decodes a run of such plain fields, eight bytes at a time. The loop
// stops before any unusual value and leaves that value to the field's own decoder, which therefore gives all errors.

type plainKind byte

// The kinds from plainInt on begin with a varint.
const (
	notPlain plainKind = iota
	plainNull
	plainBool
	plainDouble
	plainInt
	plainTime
	plainString
	plainDecimal
)

// labelBytes is the length of the longest label of a plain field.
const labelBytes = 48

// plainField describes a field to the loop.
type plainField struct {
	kind plainKind
	// `optional` is set for a union with null, whose index is encoded as the byte `null`.
	optional    bool
	null        byte
	paddedLabel [labelBytes]byte
	labelLength uint
	// mostZigzag is the highest encoding of a number that is in the type's range.
	mostZigzag uint64
	scale      int
	printTime  func(dst []byte, n int64) ([]byte, error)
}

// `plain` describes a field that is written as w and read as r.
func (d *decoder) plain(label []byte, w, r *node) (p plainField) {
	if w.isOptional() && r.isOptional() {
		null := slices.IndexFunc(w.children, (*node).isNull)
		p.optional, p.null = true, byte(2*null)
		w, r = w.children[1-null], r.children[1-slices.IndexFunc(r.children, (*node).isNull)]
	}
	if d.connect != nil || w.Type != r.Type || len(label) > labelBytes {
		return plainField{}
	}
	p.labelLength, p.mostZigzag = uint(copy(p.paddedLabel[:], label)), math.MaxUint64
	switch w.Type {
	case "boolean":
		p.kind = plainBool
	case "double":
		p.kind = plainDouble
	case "int", "long":
		p.kind, p.mostZigzag = plainInt, math.MaxUint64>>(64-widths[w.Type])
		if t, isTime := temporalOf(w, r); isTime {
			p.kind, p.printTime = plainTime, t.Printer()
		}
	case "string":
		p.kind = plainString
	case "bytes":
		if w.isDecimal() && 0 <= w.Scale && w.Scale <= 18 {
			p.kind, p.scale = plainDecimal, w.Scale
		}
	}
	if p.kind == notPlain || !w.readableAs(r) {
		return plainField{}
	}
	d.hasPlain = true
	return p
}

const (
	// `window` is the most bytes that one call of plainFields reads or writes. Positions are taken modulo this size, which lets the
	// compiler drop its bounds checks.
	window = 1 << 11
	// scalarRoom is more than the bytes of any value but a string, and of any label.
	scalarRoom = 64
)

// `span` is a window, with room for a label or a word at its last position.
type span [window + labelBytes]byte

func (s *span) word(at uint) uint64       { return binary.LittleEndian.Uint64(s[at%window:]) }
func (s *span) setWord(at uint, w uint64) { binary.LittleEndian.PutUint64(s[at%window:], w) }

// `pad` returns the payload with enough capacity after it for plainFields. The end of a large payload is left to the fields' decoders.
func (d *decoder) pad(payload []byte) []byte {
	if len(payload) > window || !d.hasPlain {
		return slices.Clip(payload)
	}
	if d.padded == nil {
		d.padded = make([]byte, window+len(span{}))
	}
	return d.padded[:copy(d.padded, payload)]
}

// plainFields appends the leading plain fields, each with a comma after it, and returns their number.
func (d *decoder) plainFields(dst []byte, fields []field) (_ []byte, done int) {
	if cap(d.in) < len(span{}) {
		return dst, 0
	}
	dst = slices.Grow(dst, len(span{}))
	read, written, done := decodePlain((*span)(dst[len(dst):cap(dst)]), (*span)(d.in[:cap(d.in)]), uint(min(len(d.in), window)), fields)
	d.in = d.in[read:]
	return dst[:len(dst)+int(written)], done
}

// decodePlain decodes fields from the first `size` bytes of the input. It may look at later bytes, but never uses a value that needs them.
func decodePlain(out, in *span, size uint, fields []field) (read, written uint, done int) {
	for ; done < len(fields) && written < window-2*scalarRoom; done++ {
		f := &fields[done].plainField
		*(*[labelBytes]byte)(out[written%window:]) = f.paddedLabel
		at, to, kind := read, written+f.labelLength, f.kind
		if f.optional {
			kind, at = f.branch(in[at%window]), at+1
		}
		w, n := in.word(at), int64(0)
		if kind >= plainInt {
			zigzag, length := w&0x7f, uint(1)
			if w&0x80 != 0 {
				zigzag, length = uvarint(w)
			}
			n, at = int64(zigzag>>1)^-int64(zigzag&1), at+length
			if length > 8 || zigzag > f.mostZigzag {
				break
			}
		}
		switch {
		case kind == plainString && uint64(n) < uint64(window-scalarRoom-to):
			at, to = at+uint(n), copyString(out, to, in, at, uint(n))
		case kind == plainInt && uint64(n) < 10:
			out[to%window] = '0' + byte(n)
			to++
		case kind == plainInt && uint64(n) < 1e8:
			text, length := rows.IntWord(uint32(n))
			out.setWord(to, text)
			to += uint(length)
		case kind == plainBool && byte(w) <= 1:
			const textFalse, textTrue = 0x65736c6166, 0x65757274
			out.setWord(to, textFalse^(textFalse^textTrue)*(w&1))
			at, to = at+1, to+5-uint(w&1)
		case kind == plainNull:
			out.setWord(to, 0x6c6c756e)
			to += 4
		case kind == plainInt:
			to = uint(len(strconv.AppendInt(out[:to], n, 10)))
		case kind == plainDouble:
			at, to = at+8, uint(len(rows.AppendFloat(out[:to], math.Float64frombits(w), 64)))
		case kind == plainDecimal && uint64(n-1) < 8:
			unscaled := int64(bits.ReverseBytes64(in.word(at))) >> ((64 - 8*n) & 63)
			at, to = at+uint(n), uint(len(rows.AppendDecimal(out[:to], unscaled, f.scale)))
		case kind == plainTime:
			text, err := f.printTime(out[:to], n)
			if err != nil {
				return read, written, done
			}
			to = uint(len(text))
		default:
			return read, written, done
		}
		if at > size || to == 0 {
			break
		}
		out[to%window] = ','
		read, written = at, to+1
	}
	return read, written, done
}

// `branch` returns the kind of an optional field's value, given the encoded index of the union.
func (f *plainField) branch(index byte) plainKind {
	switch index {
	case f.null:
		return plainNull
	case 2 - f.null:
		return f.kind
	}
	return notPlain
}

// uvarint returns the varint at the start of a word, and its size. The size is 9 if the varint does not end within the word.
func uvarint(w uint64) (n uint64, size uint) {
	ends := ^w & 0x8080808080808080
	n = w & (ends ^ (ends - 1))
	n = n&0x007f007f007f007f | n&0x7f007f007f007f00>>1
	n = n&0x00003fff00003fff | n&0x3fff00003fff0000>>2
	return n&0x0fffffff | n>>32<<28, uint(bits.TrailingZeros64(ends))/8 + 1
}

// copyString writes n bytes of the input as a JSON string, and returns the position after the string. It returns 0 unless the bytes are
// ASCII that needs no escape.
func copyString(out *span, to uint, in *span, at, n uint) uint {
	out[to%window] = '"'
	var unplain uint64
	for ; n > 8; at, to, n = at+8, to+8, n-8 {
		w := in.word(at)
		out.setWord(to+1, w)
		unplain |= rows.Unplain(w)
	}
	w := in.word(at)
	out.setWord(to+1, w)
	if unplain|rows.Unplain(w)<<(64-8*n) != 0 {
		return 0
	}
	out[(to+1+n)%window] = '"'
	return to + n + 2
}
