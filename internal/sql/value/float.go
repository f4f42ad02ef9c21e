package value

import (
	"cmp"
	"errors"
	"math"
	"math/big"
	"strconv"
	"strings"

	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

func floatBits(kind planv1.Kind) int {
	if kind == planv1.Kind_KIND_FLOAT4 {
		return 32
	}
	return 64
}

// ParseFloat reads a real or a double precision.
func ParseFloat(kind planv1.Kind, text string) (Value, error) {
	number := trim(text)
	c := cursor{number}
	c.sign()
	if strings.EqualFold(c.rest, "nan") {
		return Float(math.NaN()), nil
	}
	if len(c.rest) > 2 && c.rest[0] == '0' && c.rest[1]|0x20 == 'x' {
		return Value{}, Errorf(CodeUnsupported, "the hexadecimal number %s is not supported; write it with decimal digits", Quote(text))
	}
	f, err := strconv.ParseFloat(number, floatBits(kind))
	if err != nil && !errors.Is(err, strconv.ErrRange) || strings.Contains(number, "_") {
		return Value{}, syntaxError(kind, text)
	}
	c.take(func(b byte) bool { return b == '0' || b == '.' })
	if err != nil || f == 0 && isDigit(c.peek()) {
		return Value{}, rangeError(kind, text)
	}
	return Float(f), nil
}

// NumericToFloat returns the real or double precision that is nearest to a numeric.
func NumericToFloat(kind planv1.Kind, v Value) (Value, error) {
	if kind == planv1.Kind_KIND_FLOAT8 && v.form == formSmall && abs(v.n) < 1<<53 && v.Scale() < len(powersOfTen) {
		return Float(float64(v.n) / float64(powersOfTen[v.aux])), nil
	}
	return ParseFloat(kind, string(appendNumeric(nil, v)))
}

func appendFloat(dst []byte, kind planv1.Kind, f float64) []byte {
	switch {
	case math.IsNaN(f):
		return append(dst, "NaN"...)
	case math.IsInf(f, 0):
		return appendNumeric(dst, InfiniteNumeric(cmp.Compare(f, 0)))
	}
	size := floatBits(kind)
	low, high := 1e-4, 1e15
	if size == 32 {
		low, high = float64(float32(1e-4)), 1e6
	}
	if f == 0 || math.Abs(f) >= low && math.Abs(f) < high {
		return strconv.AppendFloat(dst, f, 'f', -1, size)
	}
	// Unlike Go, PostgreSQL prints no number that lies exactly halfway to the next float. Only large integers can do so.
	text := strconv.FormatFloat(f, 'e', -1, size)
	for decimals := 1; math.Abs(f) >= high && !strictlyNearest(text, f, size); decimals++ {
		text = strconv.FormatFloat(f, 'e', decimals, size)
	}
	return append(dst, text...)
}

// strictlyNearest reports whether f is nearer to a decimal number than every other float.
func strictlyNearest(text string, f float64, size int) bool {
	if parsed, _ := strconv.ParseFloat(text, size); parsed != f {
		return false
	}
	halfwayBits := uint(54)
	if size == 32 {
		halfwayBits = 25
	}
	number, _, err := big.ParseFloat(text, 10, 1100, big.ToZero)
	return err != nil || number.MinPrec() != halfwayBits
}
