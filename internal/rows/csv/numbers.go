package csv

import (
	"bytes"
	"regexp"
	"strings"

	"golang.org/x/text/unicode/norm"

	"github.com/holdfast-io/holdfast/internal/rows"
)

// numberStyle holds a column's decimal separator, or 0 if that is unknown, and how certain the separator is.
type numberStyle struct {
	separator byte
	certainty int
}

const (
	assumed  = iota // no evidence against the point: 1.234 has a fraction, but 1,234 is ambiguous
	observed        // other values of the column show the separator
	declared        // set by decimal-separator, so the other one is never accepted
)

var (
	// Groups have three digits, or two before the last group as in India.
	withPoint = regexp.MustCompile(`^[-+]?(\d*|[1-9]\d{0,2}([,' ]\d{2,3})*[,' ]\d{3})(\.\d*)?([eE][-+]?\d+)?$`)
	withComma = regexp.MustCompile(`^[-+]?(\d*|[1-9]\d{0,2}([.' ]\d{3})+)(,\d*)?([eE][-+]?\d+)?$`)
	notFinite = regexp.MustCompile(`(?i)^(nan|[-+]?inf(inity)?)$`)

	fromPoint   = strings.NewReplacer(",", "", "'", "", " ", "")
	fromComma   = strings.NewReplacer(".", "", "'", "", " ", "", ",", ".")
	typographic = strings.NewReplacer("−", "-", "’", "'")

	errAmbiguousNumber = rows.Reject("the point or comma could mark decimals or thousands; set decimal-separator")
	errOtherSeparator  = rows.Reject("the number does not fit decimal-separator")
	errNotFinite       = rows.Reject("the column cannot hold NaN or an infinity; declare it as DOUBLE, or set csv.null-literal")
	errNoNumber        = rows.Reject("expected a number without a unit or other text; remove the text, or declare the column as STRING. If the text means null, set csv.null-literal")
)

// `outlier` limits how many ambiguous numbers, such as 1,234, may take their decimal separator from one unambiguous number in the
// same column. The limit keeps a stray cell from multiplying a column by 1,000.
const outlier = 20

// `evidence` counts the values of a column that can have only a decimal point, only a decimal comma, or either.
type evidence struct{ points, commas, either int }

func evidenceOf(cells []string, kind rows.Kind, delimiter byte) (e evidence) {
	integer := kind >= rows.TinyInt && kind <= rows.BigInt
	for _, cell := range cells {
		if !strings.ContainsAny(cell, ".,") {
			continue
		}
		cell = tidyNumber(cell)
		point, comma := withPoint.MatchString(cell), withComma.MatchString(cell)
		if point && comma && integer && !strings.HasSuffix(cell, "000") { // the value is a whole number only if the separator is a thousands separator
			comma = delimiter == ';' || !strings.Contains(cell, ",")
			point = delimiter != ';' || !strings.Contains(cell, ".")
		}
		switch {
		case point && comma:
			e.either++
		case point:
			e.points++
		case comma:
			e.commas++
		}
	}
	return e
}

// `share` tells the source's convention what a file shows. A file that shows nothing takes the source's word, as that of one value.
func (e *evidence) share(c *rows.Convention) {
	if e.points > 0 {
		c.Show(rows.DecimalPoint)
	}
	if e.commas > 0 {
		c.Show(rows.DecimalComma)
	}
	if e.points == 0 && e.commas == 0 {
		e.points, e.commas = min(int(c.Shown()&rows.DecimalPoint), 1), min(int(c.Shown()&rows.DecimalComma), 1)
	}
}

// wayOf returns the way that a decimal separator stands for.
func wayOf(separator byte) rows.Way {
	if separator == ',' {
		return rows.DecimalComma
	}
	return rows.DecimalPoint
}

// `style` returns the number style that a column's values indicate. commasNearby is true if any column of the file has a decimal
// comma. That hint can make a value fail, but never changes how a value is read.
func (e evidence) style(delimiter byte, commasNearby bool) numberStyle {
	switch {
	case e.commas == 0 && e.points > 0 && e.points*outlier >= e.either:
		return numberStyle{'.', observed}
	case e.points == 0 && e.commas > 0 && e.commas*outlier >= e.either:
		return numberStyle{',', observed}
	case commasNearby || delimiter == ';': // spreadsheets write semicolons where the comma marks decimals
		return numberStyle{}
	}
	return numberStyle{'.', assumed}
}

// styleOfFile returns one style for the cells of all numeric columns. A single cell that shows its separator decides.
func styleOfFile(cells []string, delimiter byte) numberStyle {
	e := evidenceOf(cells, rows.Double, delimiter)
	e.either = 0
	return e.style(delimiter, e.commas > 0)
}

// tidyNumber replaces typographic characters with plain ones, and rewrites accounting negatives such as (5) and 5- as -5.
func tidyNumber(s string) string {
	s = typographic.Replace(strings.Map(func(r rune) rune {
		if r >= '！' && r <= '～' || r == '\u00a0' || r == '\u202f' || r == '\u2009' { // full width, and narrow spaces
			return rune(norm.NFKC.String(string(r))[0])
		}
		return r
	}, s))
	if len(s) > 2 && s[0] == '(' && s[len(s)-1] == ')' {
		return "-" + s[1:len(s)-1]
	}
	if number, ok := strings.CutSuffix(s, "-"); ok {
		return "-" + number
	}
	return s
}

// `respell` returns the number with a decimal point and without group separators. It tells c, which may be nil, about the number.
func (style numberStyle) respell(s string, c *rows.Convention) (string, error) {
	s = tidyNumber(s)
	point, comma := withPoint.MatchString(s), withComma.MatchString(s)
	if !point && !comma || !strings.ContainsAny(s, "0123456789") {
		if notFinite.MatchString(s) {
			return s, nil
		}
		return "", errNoNumber
	}
	switch ambiguous := point && comma && strings.ContainsAny(s, ".,"); {
	case ambiguous || style.certainty == declared:
		if style.separator == 0 || style.certainty == assumed && strings.Contains(s, ",") {
			c.Choose(0)
			return "", errAmbiguousNumber
		}
		c.Choose(wayOf(style.separator))
		point, comma = point && style.separator == '.', comma && style.separator == ','
	case !comma:
		c.Show(rows.DecimalPoint)
	case !point:
		c.Show(rows.DecimalComma)
	}
	switch {
	case point:
		return fromPoint.Replace(s), nil
	case comma:
		return fromComma.Replace(s), nil
	}
	return "", errOtherSeparator
}

// `shape` counts the digits around the separator of a number such as -12.50. For any other spelling, the count of whole digits is
// 0.
func shape(text []byte, separator byte) (whole, fraction int) {
	if text[0] == '-' {
		text = text[1:]
	}
	whole = len(text)
	for i, c := range text {
		if c-'0' <= 9 {
			continue
		}
		if c != separator || c == 0 || fraction > 0 || i == len(text)-1 {
			return 0, 0
		}
		whole, fraction = i, len(text)-i-1
	}
	return whole, fraction
}

func (r *reader) appendNumber(dst []byte, c *column, text []byte) ([]byte, error) {
	whole, fraction := shape(text, c.numbers.separator)
	if whole == 0 {
		number, err := c.numbers.respell(string(text), c.separator)
		if err != nil {
			return dst, err
		}
		if (c.Type.Kind < rows.Float || c.Type.Precision > 0) && notFinite.MatchString(number) {
			return dst, errNotFinite
		}
		return r.appendText(dst, c, []byte(number))
	}
	if fraction == 3 && whole <= 3 && text[len(text)-4-whole] != '0' { // it could be a group of thousands
		c.separator.Choose(wayOf(c.numbers.separator))
	} else if fraction > 0 {
		c.separator.Show(wayOf(c.numbers.separator))
	}
	if fraction > 0 && c.numbers.separator == ',' {
		r.scratch = appendQuoted(r.scratch[:0], text)
		r.scratch[len(text)-fraction] = '.'
		return c.normalize(dst, r.scratch)
	}
	// Most numbers are already in the row's notation, and are copied.
	switch t := &c.Type; {
	case whole > 1 && text[0] == '0' || bytes.HasPrefix(text, []byte("-0")) || whole > 18:
	case fraction == 0 && (t.Kind == rows.BigInt || t.Kind == rows.Int && whole <= 9), fraction > 0 && t.Kind == rows.Double:
		return append(dst, text...), nil
	case t.Kind == rows.Decimal && (t.Precision == 0 || fraction == t.Scale && whole+fraction <= t.Precision):
		return appendQuoted(dst, text), nil
	}
	return r.appendText(dst, c, text)
}
