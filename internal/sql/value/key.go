package value

import (
	"bytes"
	"encoding/binary"
	"math/bits"
	"slices"
	"strings"

	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// The first bytes of keys. Only NULL begins with the lowest or the highest byte, also in descending order.
const (
	keyNullFirst = 0x00
	keyMiddle    = 0x80
	keyNullLast  = 0xff
)

// AppendKey appends bytes that are equal exactly for values that GROUP BY puts together. No key is a prefix of another, and all integer
// types have the same keys, as have both floats. The format is stored.
func AppendKey(dst []byte, t *planv1.Type, v Value) []byte {
	switch v.form {
	case formNull:
		return append(dst, keyNullFirst)
	case formInt:
		return appendIntKey(dst, v.n)
	case formFloat:
		ordered := uint64(v.n) | 1<<63
		if v.Float() < 0 {
			ordered = ^uint64(v.n)
		}
		return binary.BigEndian.AppendUint64(append(dst, keyMiddle), ordered)
	case formInterval:
		days, micros := v.Interval().Span()
		return appendIntKey(appendIntKey(dst, days), micros)
	case formText:
		switch t.GetKind() {
		case planv1.Kind_KIND_CHAR:
			return appendTextKey(dst, Unpadded(v.s))
		case planv1.Kind_KIND_JSONB:
			return appendTextKey(dst, JSONB(v.s).Normalized())
		case planv1.Kind_KIND_ARRAY:
			return appendArrayKey(dst, t, v)
		case planv1.Kind_KIND_RECORD:
			return appendRecordKey(dst, t, v)
		}
		return appendTextKey(dst, v.s)
	case formUnread:
		return appendTextKey(dst, v.s)
	}
	return appendNumericKey(dst, v)
}

// AppendSortKey is like AppendKey, and the bytes also sort as PostgreSQL sorts the values. Text sorts by its bytes, and jsonb in an
// order of no meaning. The only error is that of LabelIndex.
func AppendSortKey(dst []byte, k *planv1.SortKey, v Value) ([]byte, error) {
	switch {
	case v.IsNull() && k.NullsFirst:
		return append(dst, keyNullFirst), nil
	case v.IsNull():
		return append(dst, keyNullLast), nil
	case v.form == formText && Has(k.Type, planv1.Kind_KIND_ENUM):
		var err error
		if v, err = withLabelIndexes(k.Type, v); err != nil {
			return dst, err
		}
	}
	start := len(dst)
	dst = AppendKey(dst, k.Type, v)
	if k.Descending {
		invert(dst[start:])
	}
	return dst, nil
}

// LabelIndex returns the place of an enum's label. It fails for a label that the type did not have when the job was planned.
func LabelIndex(t *planv1.Type, v Value) (int, error) {
	index := slices.Index(t.Labels, v.s)
	if index < 0 {
		return 0, Errorf(CodeSyntax, "invalid input value for enum %s: %s; if the label is newer than the job, use --rebuild", t.Name, Quote(v.s))
	}
	return index, nil
}

// withLabelIndexes replaces each label of an enum in a value with its place.
func withLabelIndexes(t *planv1.Type, v Value) (_ Value, err error) {
	switch {
	case v.IsNull():
	case t.Kind == planv1.Kind_KIND_ENUM:
		index, err := LabelIndex(t, v)
		return Int(int64(index)), err
	case t.Kind == planv1.Kind_KIND_ARRAY:
		return MapArray(t, v, func(element Value) (Value, error) { return withLabelIndexes(t.Element, element) })
	case t.Kind == planv1.Kind_KIND_RECORD:
		fields := v.Fields()
		for i := 0; i < len(fields) && err == nil; i++ {
			fields[i], err = withLabelIndexes(t.Fields[i].Type, fields[i])
		}
		v = Text(string(AppendRow(nil, fields)))
	}
	return v, err
}

// appendMemberKey appends the key of an element or a field. There NULL is the greatest value.
func appendMemberKey(dst []byte, t *planv1.Type, v Value) []byte {
	if v.IsNull() {
		return append(dst, keyNullLast)
	}
	return AppendKey(dst, t, v)
}

// appendArrayKey appends the elements, a zero byte, the number of dimensions, their lengths, and their lower bounds.
func appendArrayKey(dst []byte, t *planv1.Type, v Value) []byte {
	dst = append(dst, keyMiddle)
	for d := v.elements(); d.rest != ""; {
		dst = appendMemberKey(dst, t.Element, d.next())
	}
	dimensions := v.Dimensions()
	dst = append(dst, 0, byte(len(dimensions)))
	for _, d := range dimensions {
		dst = appendIntKey(dst, d.Length)
	}
	for _, d := range dimensions {
		dst = appendIntKey(dst, d.Lower)
	}
	return dst
}

func appendRecordKey(dst []byte, t *planv1.Type, v Value) []byte {
	dst = append(dst, keyMiddle)
	d := rowDecoder{rest: v.s}
	for _, f := range t.Fields {
		dst = appendMemberKey(dst, f.Type, d.next())
	}
	return dst
}

func invert(key []byte) {
	for i := range key {
		key[i] = ^key[i]
	}
}

// appendIntKey appends a byte for the sign and the length, and then the significant bytes.
func appendIntKey(dst []byte, n int64) []byte {
	length := (bits.Len64(uint64(n^n>>63)) + 7) / 8
	dst = append(dst, byte(keyMiddle+length)^byte(n>>63))
	for shift := 8 * (length - 1); shift >= 0; shift -= 8 {
		dst = append(dst, byte(n>>shift))
	}
	return dst
}

// IntKeyLength returns the length of the key with which some keys begin. That must be the key of an integer, or of NULL.
func IntKeyLength(keys []byte) int {
	if keys[0] == keyNullFirst {
		return 1
	}
	return 1 + int(max(keys[0], ^keys[0])-keyMiddle)
}

// appendTextKey writes a zero byte as 00 ff, and the end as 00 00.
func appendTextKey(dst []byte, text string) []byte {
	dst = append(dst, keyMiddle)
	for {
		zero := strings.IndexByte(text, 0)
		if zero < 0 {
			return append(append(dst, text...), 0, 0)
		}
		dst = append(append(dst, text[:zero]...), 0, 0xff)
		text = text[zero+1:]
	}
}

// appendNumericKey appends the sign, the exponent, the digits without trailing zeros, and a zero byte.
func appendNumericKey(dst []byte, v Value) []byte {
	dst = append(dst, byte(keyMiddle+v.Sign()+v.specialRank()))
	if v.IsSpecial() || v.n == 0 {
		return dst
	}
	var buffer [20]byte
	digits := v.AppendDigits(buffer[:0])
	start := len(dst)
	dst = appendIntKey(dst, int64(len(digits)-v.Scale()))
	dst = append(append(dst, bytes.TrimRight(digits, "0")...), 0)
	if v.n < 0 {
		invert(dst[start:])
	}
	return dst
}

// CanDecodeKey reports whether the values of a type can be read from their keys.
func CanDecodeKey(t *planv1.Type) bool {
	return hasIntKey(t) || t.GetKind() == planv1.Kind_KIND_UUID || t.GetKind() == planv1.Kind_KIND_TEXT || t.GetKind() == planv1.Kind_KIND_VARCHAR
}

func hasIntKey(t *planv1.Type) bool {
	switch t.GetKind() {
	case planv1.Kind_KIND_INT2, planv1.Kind_KIND_INT4, planv1.Kind_KIND_INT8, planv1.Kind_KIND_DATE, planv1.Kind_KIND_TIMESTAMP, planv1.Kind_KIND_TIMESTAMPTZ:
		return true
	}
	return false
}

// DecodeKey returns the value with whose key some keys begin, and the other keys. CanDecodeKey must be true for the type.
func DecodeKey(t *planv1.Type, keys string) (_ Value, rest string) {
	switch first := keys[0]; {
	case first == keyNullFirst:
		return Value{}, keys[1:]
	case hasIntKey(t):
		end := IntKeyLength([]byte{first})
		n := int64(first>>7) - 1
		for i := 1; i < end; i++ {
			n = n<<8 | int64(keys[i])
		}
		return Int(n), keys[end:]
	}
	if end := 1 + strings.IndexByte(keys[1:], 0); keys[end+1] == 0 { // the text has no zero byte
		return Text(keys[1:end]), keys[end+2:]
	}
	text, rest, _ := strings.Cut(keys[1:], "\x00\x00")
	return Text(strings.ReplaceAll(text, "\x00\xff", "\x00")), rest
}
