package textfile

import (
	"cmp"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/holdfast-io/holdfast/internal/rows"
)

// DateSettings are the properties of the sources that read dates in formats other than ISO 8601.
type DateSettings struct {
	DateOrder string `key:"date-order" choices:"DMY,MDY,YMD" doc:"The order of day, month and year in a date such as 01/02/2026."`
}

var (
	// datePattern captures the first part of a date, the separator, the other two parts, and the time.
	datePattern = regexp.MustCompile(`(?i)^(?:(?:mon|tue|wed|thu|fri|sat|sun)[a-z]*,? )?` +
		`(\d{1,4}|[a-z]{3,9})(?:st|nd|rd|th)?([-/. ]) ?(\d{1,2}|[a-z]{3,9})(?:st|nd|rd|th)?[-/., ] ?(\d{1,4})(?:(?:T|,? +)(.+))?$`)
	compactDate  = regexp.MustCompile(`^((?:19|20)\d\d)()(\d\d)(\d\d)(?:[T ](.+))?$`)
	clockPattern = regexp.MustCompile(`(?i)^(\d{1,2})(:\d\d(?::\d\d(?:[.,]\d+)?)?)(?:[ \x{202f}]?([ap])\.?m\.?)?(.*)$`)

	errAmbiguousDate = rows.Reject("the day and the month could be in either order; set date-order to DMY or MDY")
	errShortYear     = rows.Reject("the year has two digits; write four, or set date-order to read it as 1969 to 2068")
	errNumberAsDate  = rows.Reject("expected a date or time, got a number, whose unit is unknown; format the cells as dates, or declare a column of numbers")
)

// DateColumn has what is known about the order of day and month in a column. The zero value knows nothing.
type DateColumn struct {
	// `order` is DMY, MDY, or "".
	order      string
	convention *rows.Convention
}

// The date orders that a column's values can show.
var (
	wayOfOrder = map[string]rows.Way{"DMY": rows.DayFirst, "MDY": rows.MonthFirst}
	orderOfWay = map[rows.Way]string{rows.DayFirst: "DMY", rows.MonthFirst: "MDY"}
)

// Column infers the date order of a column from the first cells of a file, or else from what the source has shown before.
func (d DateSettings) Column(name string, cells []string, source *rows.Conventions) DateColumn {
	if d.DateOrder != "" {
		return DateColumn{}
	}
	c := source.DateOrder(name)
	return DateColumn{cmp.Or(dateOrderOf(cells), orderOfWay[c.Shown()]), c}
}

// Watched is like Column, but infers nothing.
func (d DateSettings) Watched(name string, source *rows.Conventions) DateColumn {
	return DateColumn{convention: d.Column(name, nil, source).convention}
}

// Order returns the inferred date order, or "".
func (c DateColumn) Order() string { return c.order }

// dateOrderOf infers the date order from the dates whose day is above 12. It returns "" unless those dates agree on an order.
func dateOrderOf(cells []string) string {
	var dayFirst, monthFirst bool
	for _, cell := range cells {
		if strings.IndexAny(cell, "-/. ") > 2 {
			continue
		}
		if m := datePattern.FindStringSubmatch(cell); m != nil && len(m[4]) == 4 {
			a, b := number(m[1]), number(m[3])
			dayFirst, monthFirst = dayFirst || a > 12 && b > 0 && b <= 12, monthFirst || b > 12 && a > 0 && a <= 12
		}
	}
	switch {
	case dayFirst == monthFirst:
		return ""
	case dayFirst:
		return "DMY"
	}
	return "MDY"
}

// `number` parses a string of digits, or returns 0.
func number(digits string) int {
	n, _ := strconv.Atoi(digits)
	return n
}

// monthNamed returns the month with the English name or abbreviation, or 0.
func monthNamed(name string) int {
	for month := time.January; month <= time.December; month++ {
		if full := month.String(); len(name) <= len(full) && strings.EqualFold(full[:len(name)], name) {
			return int(month)
		}
	}
	return 0
}

// ISO rewrites a date or time of the given kind in ISO 8601, or else returns s unchanged.
func (d DateSettings) ISO(s string, kind rows.Kind, c DateColumn) (string, error) {
	if kind == rows.Time {
		return isoClock(s), nil
	}
	m := datePattern.FindStringSubmatch(s)
	if m == nil {
		m = compactDate.FindStringSubmatch(s)
	}
	if m == nil && LooksNumeric(s) {
		return "", errNumberAsDate
	} else if m == nil {
		return s, nil
	}
	iso, err := d.isoDate([3]string{m[1], m[3], m[4]}, m[2], c)
	if m[5] != "" {
		iso += "T" + isoClock(m[5])
	}
	return iso, err
}

// isoDate puts the parts of a date in the order of ISO 8601. The converter validates the result.
func (d DateSettings) isoDate(parts [3]string, separator string, c DateColumn) (string, error) {
	a, b, order := number(parts[0]), number(parts[1]), cmp.Or(d.DateOrder, c.order)
	switch {
	case monthNamed(parts[0]) > 0:
		order = "MDY"
	case len(parts[0]) == 4:
		order = "YMD"
	case len(parts[2]) == 4 && monthNamed(parts[1]) > 0:
		order = "DMY"
	case order != "":
	case a > 12 || a == b || separator == "." || len(parts[2]) != 4:
		order = "DMY"
	case b > 12:
		order = "MDY"
	}
	if len(parts[2]) == 4 && len(parts[0]) < 4 {
		c.note(a, b, order)
	}
	if order == "" {
		return "", errAmbiguousDate
	}
	part := func(letter string) string { return parts[strings.Index(order, letter)] }
	year := part("Y")
	if short, err := time.Parse("06", year); err == nil && d.DateOrder == "" {
		return "", errShortYear
	} else if err == nil {
		year = strconv.Itoa(short.Year())
	}
	return fmt.Sprintf("%s-%02d-%02d", year, cmp.Or(number(part("M")), monthNamed(part("M"))), number(part("D"))), nil
}

// `note` tells the column's convention about a date that begins with the numbers a and b, and is read in the given order.
func (c DateColumn) note(a, b int, order string) {
	switch {
	case a == b || min(a, b) < 1 || min(a, b) > 12:
	case a > 12:
		c.convention.Show(rows.DayFirst)
	case b > 12:
		c.convention.Show(rows.MonthFirst)
	default:
		c.convention.Choose(wayOfOrder[order])
	}
}

// isoClock turns 1:05 PM into 13:05. It returns any other text unchanged.
func isoClock(s string) string {
	m := clockPattern.FindStringSubmatch(s)
	if m == nil || m[3] != "" && number(m[1]) > 12 {
		return s
	}
	hour := number(m[1])
	if m[3] != "" {
		hour %= 12
	}
	if strings.EqualFold(m[3], "p") {
		hour += 12
	}
	return fmt.Sprintf("%02d%s%s", hour, m[2], m[4])
}
