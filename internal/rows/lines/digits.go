package lines

import (
	"bytes"
	"math/big"
	"regexp"
	"strconv"

	"github.com/holdfast-io/holdfast/internal/rows/textfile"
)

// floatDigits is the number of significant digits that a float always preserves.
const floatDigits = 15

// stringOrFraction matches a JSON string or a number with a fraction. Strings are matched only so that the digits inside strings
// are skipped.
var stringOrFraction = regexp.MustCompile(`"(?:[^"\\]|\\.)*"|\d+\.\d+(?:[eE][-+]?\d+)?`)

// Warning implements rows.Warner. It looks at the next 128 KiB of the file.
func (r *jsonReader) Warning() (kind, text string) {
	if fields := r.format.Spellings(); fields != nil {
		return r.absentField(fields)
	}
	head := r.Data[:min(len(r.Data), textfile.HeadSize)]
	head = head[:bytes.LastIndexAny(head, ",}")+1] // the last number may be cut off
	if !hasLongDigits(head) {
		return "", ""
	}
	for _, token := range stringOrFraction.FindAll(head, -1) {
		if token[0] != '"' && losesDigits(string(token)) {
			return "long-numbers", "a number has more digits than a float keeps, and the rows have no declared type, so the program may round it; " +
				"declare its field as a decimal"
		}
	}
	return "", ""
}

// hasLongDigits reports whether `text` contains a decimal point within a run of more than floatDigits digits. It is much faster
// than stringOrFraction.
func hasLongDigits(text []byte) bool {
	digits, hasPoint := 0, false
	for _, c := range text {
		switch {
		case c >= '0' && c <= '9':
			digits++
		case c == '.':
			hasPoint = true
		default:
			digits, hasPoint = 0, false
		}
		if hasPoint && digits > floatDigits {
			return true
		}
	}
	return false
}

// losesDigits reports whether reading a number as a float would lose digits. losesDigits returns false for the shortest form of a
// float, and for the form with 17 digits that C programs write.
func losesDigits(number string) bool {
	if len(number) <= floatDigits {
		return false
	}
	nearest, err := strconv.ParseFloat(number, 64)
	if err != nil || nearest == 0 { // the number's exponent may be too large for exact arithmetic
		return false
	}
	exact, ok := new(big.Rat).SetString(number)
	if !ok {
		return false
	}
	for _, digits := range []int{-1, 17} {
		kept, _ := new(big.Rat).SetString(strconv.FormatFloat(nearest, 'g', digits, 64)) // a finite float always parses
		if kept.Cmp(exact) == 0 {
			return false
		}
	}
	return true
}
