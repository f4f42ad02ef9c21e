package value

import (
	"encoding/hex"
	"math"

	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// ParseUsual is a fast path of Parse for the usual spellings of integers, decimals, dates and timestamps. It reports false for any
// other type or text. The value does not refer to `text`.
func ParseUsual(s *Session, t *planv1.Type, text []byte) (Value, bool) {
	switch t.Kind {
	case planv1.Kind_KIND_INT2, planv1.Kind_KIND_INT4, planv1.Kind_KIND_INT8:
		n, length := leadingDigits(text)
		return Int(n), length > 0 && length == len(text) && FitsInt(t.Kind, n)
	case planv1.Kind_KIND_NUMERIC:
		return usualNumeric(t, text)
	case planv1.Kind_KIND_UUID:
		return usualUUID(text)
	case planv1.Kind_KIND_DATE:
		days, ok := usualDate(text)
		return Int(days), ok && len(text) == dateLength
	case planv1.Kind_KIND_TIMESTAMP:
		return usualTimestamp(UTC, t, text)
	case planv1.Kind_KIND_TIMESTAMPTZ:
		return usualTimestamp(s.Zone, t, text)
	}
	return Value{}, false
}

// leadingDigits returns the value and the length of the digits with which a text begins, up to 18 of them.
func leadingDigits(text []byte) (n int64, length int) {
	for _, c := range text[:min(len(text), len(powersOfTen)-1)] {
		if !isDigit(c) {
			break
		}
		n = 10*n + int64(c-'0')
		length++
	}
	return n, length
}

func usualNumeric(t *planv1.Type, text []byte) (Value, bool) {
	whole, point := leadingDigits(text)
	if point == 0 || point == len(text) || text[point] != '.' || len(text) > len(powersOfTen) {
		return Value{}, false
	}
	decimals, scale := leadingDigits(text[point+1:])
	if t.Modifier != nil {
		if precision, declared := PrecisionAndScale(*t.Modifier); scale != declared || point+scale > precision {
			return Value{}, false
		}
	}
	return Numeric(whole*powersOfTen[scale]+decimals, scale), point+1+scale == len(text)
}

const dateLength, secondsLength = len("2026-03-29"), len("2026-03-29 14:30:00")

// digitPair returns the value of two digits, or else a number that is too large for any field.
func digitPair(a, b byte) int64 {
	if !isDigit(a) || !isDigit(b) {
		return math.MaxInt32
	}
	return int64(a-'0')*10 + int64(b-'0')
}

func usualDate(text []byte) (days int64, ok bool) {
	if len(text) < dateLength || text[4] != '-' || text[7] != '-' {
		return 0, false
	}
	year := 100*digitPair(text[0], text[1]) + digitPair(text[2], text[3])
	month := digitPair(text[5], text[6])
	day := digitPair(text[8], text[9])
	return Days(year, month, day), year >= 1 && year <= 9999 && ValidDay(year, month, day)
}

func usualTimestamp(zone *Zone, t *planv1.Type, text []byte) (Value, bool) {
	days, ok := usualDate(text)
	if !ok || len(text) < secondsLength || text[10] != ' ' && text[10] != 'T' || text[13] != ':' || text[16] != ':' {
		return Value{}, false
	}
	hour := digitPair(text[11], text[12])
	minute := digitPair(text[14], text[15])
	second := digitPair(text[17], text[18])
	rest := text[secondsLength:]
	var fraction int64
	var decimals int
	if len(rest) > 1 && rest[0] == '.' && isDigit(rest[1]) {
		fraction, decimals = leadingDigits(rest[1:])
		rest = rest[1+decimals:]
	}
	if hour > 23 || minute > 59 || second > 59 || decimals > 6 || t.Modifier != nil && decimals > int(*t.Modifier) {
		return Value{}, false
	}
	local := days*Day + hour*Hour + minute*Minute + second*Second + fraction*powersOfTen[6-decimals]
	if len(rest) == 0 {
		return Int(zone.Instant(local)), true
	}
	return Int(local), string(rest) == "Z" || string(rest) == "+00" || string(rest) == "+00:00"
}

// usualUUID reads a uuid as PostgreSQL prints it.
func usualUUID(text []byte) (Value, bool) {
	if len(text) != 36 || text[8] != '-' || text[13] != '-' || text[18] != '-' || text[23] != '-' {
		return Value{}, false
	}
	var digits [32]byte
	copy(digits[:], text[:8])
	copy(digits[8:], text[9:13])
	copy(digits[12:], text[14:18])
	copy(digits[16:], text[19:23])
	copy(digits[20:], text[24:])
	var id [16]byte
	_, err := hex.Decode(id[:], digits[:])
	return Text(string(id[:])), err == nil
}
