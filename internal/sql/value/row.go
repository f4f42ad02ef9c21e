package value

import (
	"encoding/binary"
	"errors"
	"math"
)

// A stored value begins with a byte that is either its form, or one of these plus a small integer or the length of a short text.
const (
	shortInt  = 64
	shortText = 128
)

var errDamagedRow = errors.New("the encoding of a row is damaged")

// AppendRow appends the values of a row, without a count. Rows are identical exactly if their encodings are equal. The format is stored.
func AppendRow(dst []byte, r Row) []byte {
	for i := range r {
		v := &r[i]
		switch {
		case v.form == formInt && uint64(v.n) < shortText-shortInt:
			dst = append(dst, shortInt+byte(v.n))
			continue
		case v.form == formText && len(v.s) < 256-shortText:
			dst = append(append(dst, shortText+byte(len(v.s))), v.s...)
			continue
		}
		dst = append(dst, byte(v.form))
		switch v.form {
		case formInt, formSpecial:
			dst = binary.AppendVarint(dst, v.n)
		case formFloat:
			dst = binary.LittleEndian.AppendUint64(dst, uint64(v.n))
		case formText, formUnread:
			dst = appendCounted(dst, v.s)
		case formSmall:
			dst = binary.AppendVarint(binary.AppendVarint(dst, v.n), int64(v.aux))
		case formLarge, formInterval:
			dst = appendCounted(binary.AppendVarint(binary.AppendVarint(dst, v.n), int64(v.aux)), v.s)
		}
	}
	return dst
}

func appendCounted(dst []byte, text string) []byte {
	return append(binary.AppendVarint(dst, int64(len(text))), text...)
}

// DecodeRow appends all values that AppendRow has encoded. They may refer to `encoded`.
func DecodeRow(dst Row, encoded string) (Row, error) {
	dst, _, err := decodeUpTo(dst, encoded, math.MaxInt)
	return dst, err
}

// decodeUpTo appends values until dst has a given length.
func decodeUpTo(dst Row, encoded string, length int) (_ Row, rest string, _ error) {
	d := rowDecoder{rest: encoded}
	for d.rest != "" && len(dst) < length {
		head := d.rest[0]
		d.rest = d.rest[1:]
		v := Value{form: form(head)}
		switch {
		case head >= shortText:
			v = Text(d.take(int64(head - shortText)))
		case head >= shortInt:
			v = Int(int64(head - shortInt))
		case v.form == formInt || v.form == formSpecial:
			v.n = d.varint()
		case v.form == formSmall:
			v.n, v.aux = d.varint(), int32(d.varint())
		case v.form == formFloat && len(d.rest) >= 8:
			v.n = int64(binary.LittleEndian.Uint64([]byte(d.take(8))))
		case v.form == formText:
			v.s = d.take(d.varint())
		case v.form == formLarge || v.form == formInterval:
			v.n, v.aux, v.s = d.varint(), int32(d.varint()), d.take(d.varint())
		case v.form == formUnread:
			v.s = d.take(d.varint())
		case v.form != formNull:
			d.damaged = true
		}
		if d.damaged || uint32(v.aux) > MaxScale && v.form != formInterval {
			return dst, "", errDamagedRow
		}
		dst = append(dst, v)
	}
	return dst, d.rest, nil
}

type rowDecoder struct {
	rest    string
	damaged bool
}

// next returns the next value, or NULL at the end.
func (d *rowDecoder) next() Value {
	var one [1]Value
	_, d.rest, _ = decodeUpTo(one[:0], d.rest, 1) // a damaged value is the end
	return one[0]
}

func (d *rowDecoder) take(length int64) string {
	if uint64(length) > uint64(len(d.rest)) {
		d.damaged = true
		return ""
	}
	taken := d.rest[:length]
	d.rest = d.rest[length:]
	return taken
}

func (d *rowDecoder) varint() int64 {
	var zigzag uint64
	for i := range min(len(d.rest), binary.MaxVarintLen64) {
		b := d.rest[i]
		zigzag |= uint64(b&0x7f) << (7 * i)
		if b < 0x80 {
			d.rest = d.rest[i+1:]
			return int64(zigzag>>1) ^ -int64(zigzag&1)
		}
	}
	d.damaged = true
	return 0
}
