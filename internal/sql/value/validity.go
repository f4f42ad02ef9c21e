package value

import (
	"encoding/json"
	"errors"
	"regexp"
	"slices"
	"strings"
	"unsafe"

	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// Some functions turn an invalid input into a null or a false. This file tells such an input from one that only the nodes cannot read.

// IsOwnLimit reports whether PostgreSQL may accept a text for which Parse has returned an error. The error may be nil.
func IsOwnLimit(err error) bool {
	e, ok := errors.AsType[*Error](err)
	if !ok || e.isCertain || errors.Is(err, errDimensions) || errors.Is(err, errBounds) {
		return false
	}
	return e.Code == CodeUnsupported || e.Code == CodeLimit
}

// ForValidation returns the session for those functions. Without a database it has all spellings, since PostgreSQL got these before the functions.
func (s *Session) ForValidation() *Session {
	if s.hasServer {
		return s
	}
	return s.WithAllSpellings()
}

// maxDocumentDepth is the nesting up to which the package json validates.
const maxDocumentDepth = 10000

// CheckJSON returns an error unless a text is a document.
func CheckJSON(text string) error {
	if json.Valid(unsafe.Slice(unsafe.StringData(text), len(text))) {
		return nil
	}
	for c, depth := (cursor{text}), 0; c.rest != ""; {
		switch {
		case c.quoted() != "":
		case c.skip('[') || c.skip('{'):
			depth++
		case c.skip(']') || c.skip('}'):
			depth--
		default:
			c.rest = c.rest[1:]
		}
		if depth > maxDocumentDepth {
			return Errorf(CodeLimit, "a json may be nested at most %d deep", maxDocumentDepth)
		}
	}
	return errJSONSyntax
}

var (
	letterRun = regexp.MustCompile(`[a-z]+`)
	digitRun  = regexp.MustCompile(`\d+`)
	clockRun  = regexp.MustCompile(`(^|\s)\d+:[\d:]*`)
	monthWord = regexp.MustCompile(`jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec`)
	// wholeTime matches the words that stand for a whole value, or that begin a Julian day.
	wholeTime = regexp.MustCompile(`allballs|epoch|infinity|now|today|tomorrow|yesterday|(^|[^a-z])(j|jd|julian)([^a-z]|$)`)
)

// mayBeTime reports whether a text in lower case has the parts that any spelling of a kind of time needs.
func mayBeTime(kind planv1.Kind, text string) bool {
	numbers := digitRun.FindAllString(text, -1)
	switch {
	case wholeTime.MatchString(text):
		return true
	case kind == planv1.Kind_KIND_INTERVAL:
		return strings.HasPrefix(text, "p") || !slices.ContainsFunc(letterRun.FindAllString(text, -1), isForeignToIntervals)
	case kind == planv1.Kind_KIND_TIME:
		return strings.Contains(text, ":") || len(numbers) > 1 || len(numbers) == 1 && len(numbers[0]) >= len("1430")
	case len(numbers) == 1 && numbers[0] == trim(text):
		return mayBeCompactDate(numbers[0])
	}
	numbers = digitRun.FindAllString(clockRun.ReplaceAllString(text, " "), -1)
	switch {
	case slices.ContainsFunc(numbers, func(n string) bool { return len(n) >= len("260329") }):
		return true
	case len(numbers) == 2: // a year needs a month and a day, or its day of the year
		return monthWord.MatchString(text) || len(numbers[0]) == 3 || len(numbers[1]) == 3
	}
	return len(numbers) > 2
}

func isForeignToIntervals(word string) bool {
	_, isUnit := findUnit(word)
	return !isUnit && !slices.Contains([]string{"ago", "at", "on", "qtr", "quarter", "timezone"}, word)
}

// mayBeCompactDate reports whether some digits end with a month and a day, as a number of seconds rarely does.
func mayBeCompactDate(digits string) bool {
	if len(digits) < len("260329") {
		return false
	}
	const leapYear = 2000
	end := digitsValue(digits[len(digits)-len("0329"):])
	return ValidDay(leapYear, end/100, end%100)
}
