package rowcodec

import (
	"math"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"
	"unsafe"
)

// `encode` appends the row for the struct at the given address. It returns false if the struct has an optional field. It also
// returns false if a value needs an escape or an exponent, or cannot be represented in JSON.
func (s flatStruct) encode(dst []byte, from unsafe.Pointer) ([]byte, bool) {
	for i := range s {
		f, ok := &s[i], true
		dst = append(dst, f.label...)
		switch at := unsafe.Add(from, f.offset); f.kind {
		case flatString:
			text := *(*string)(at)
			dst, ok = append(append(append(dst, '"'), text...), '"'), needsNoEscape(text)
		case flatNumber:
			start := len(dst)
			if dst = append(dst, *(*string)(at)...); len(dst) == start {
				return nil, false
			}
			_, n := plainFloat(dst[start:])
			ok = start+n == len(dst)
		case flatTime:
			text, err := (*time.Time)(at).AppendText(append(dst, '"'))
			dst, ok = append(text, '"'), err == nil
		case flatBytes:
			dst = appendMarked(dst, *(*[]byte)(at))
		case flatInt32:
			dst = strconv.AppendInt(dst, int64(*(*int32)(at)), 10)
		case flatInt64:
			dst = strconv.AppendInt(dst, *(*int64)(at), 10)
		case flatBool:
			dst = strconv.AppendBool(dst, *(*bool)(at))
		case flatFloat:
			size := math.Abs(*(*float64)(at))
			dst, ok = strconv.AppendFloat(dst, *(*float64)(at), 'f', -1, 64), size == 0 || 1e-6 <= size && size < 1e21
		}
		if !ok || f.optional {
			return nil, false
		}
	}
	return append(dst, '}'), true
}

// escapedASCII marks the printable characters that encoding/json escapes.
var escapedASCII = [256]bool{'"': true, '\\': true, '<': true, '>': true, '&': true}

func needsNoEscape(text string) bool {
	var all byte
	for _, c := range []byte(text) {
		all |= c
		if c < ' ' || escapedASCII[c] {
			return false
		}
	}
	return all < utf8.RuneSelf || utf8.ValidString(text) && !strings.Contains(text, "\u2028") && !strings.Contains(text, "\u2029")
}
