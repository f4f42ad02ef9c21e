package rows

// IsCanonical reports whether `text`, which has no quotes, is already in the form that AppendScalar would produce, so that the text
// can simply be copied. IsCanonical recognizes only the usual values of numbers and instants.
func IsCanonical(text []byte, t *Type) bool {
	if t.Kind == Instant {
		return isCanonicalInstant(text, t.Precision)
	}
	start := 0
	if at(text, 0) == '-' {
		start = 1
	}
	point := skipDigits(text, start)
	whole, fraction := point-start, max(len(text)-point-1, 0)
	switch {
	case whole == 0 || whole > 18 || text[start] == '0' && point > 1: // with a leading zero, or perhaps a negative zero
		return false
	case point < len(text) && (text[point] != '.' || fraction == 0 || skipDigits(text, point+1) < len(text)):
		return false
	case t.Kind == Decimal:
		return t.Precision == 0 && fraction <= 18 || fraction == t.Scale && whole+fraction <= t.Precision
	case t.Kind == Double:
		return 0 < fraction && fraction <= 6 && whole+fraction <= 15 && (fraction == 1 || text[len(text)-1] != '0')
	}
	return fraction == 0 && (t.Kind == BigInt || t.Kind == Int && whole <= 9)
}

// daysOfMonth holds the length of each month. February has 28 days here, so 29 February takes the general conversion.
var daysOfMonth = [...]int{0, 31, 28, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31}

func isCanonicalInstant(b []byte, precision int) bool {
	const seconds = len("2006-01-02T15:04:05")
	last := len(b) - 1
	if last < seconds || b[4] != '-' || b[7] != '-' || b[10] != 'T' || b[13] != ':' || b[16] != ':' || b[last] != 'Z' {
		return false
	}
	if digits := last - seconds - 1; last > seconds &&
		(b[seconds] != '.' || digits == 0 || digits%3 != 0 || digits > precision || skipDigits(b, seconds+1) != last || string(b[last-3:last]) == "000") {
		return false
	}
	month, day := pair(b, 5), pair(b, 8)
	return b[0] != '0' && skipDigits(b, 0) == 4 && month <= 12 && 1 <= day && day <= daysOfMonth[month] && pair(b, 11) < 24 && pair(b, 14) < 60 && pair(b, 17) < 60
}
