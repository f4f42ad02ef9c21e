package values

import (
	"strconv"
	"strings"
	"time"
)

// Rows holds the contents of a window or a join for one key, with one row for each window or retained value. The keys of a row are
// strings.
type Rows []Map

// Columns returns the fields of a row, with each aggregate as a field of its own.
func Columns(row Map) (flat Map) {
	for _, field := range row {
		if aggregates, nested := field.Value.(Map); nested {
			flat = append(flat, aggregates...)
		} else {
			flat = append(flat, MapEntry{strings.ReplaceAll(keyText(field.Key), "_", " "), field.Value})
		}
	}
	return flat
}

// String prints the rows in one line.
func (r Rows) String() string {
	rows := make([]string, len(r))
	for i, row := range r {
		var fields []string
		for _, field := range Columns(row) {
			fields = append(fields, Text(field.Key)+": "+element(field.Value))
		}
		rows[i] = strings.Join(fields, ", ")
	}
	return strings.Join(rows, "; ")
}

// Remark is an explanation in a row, as opposed to a user's text.
type Remark string

// Time is a time in ms since 1970.
type Time int64

// InCalendar reports whether the year has four digits.
func (t Time) InCalendar() bool {
	year := moment(int64(t)).Year()
	return year >= 0 && year <= 9999
}

// String returns the time in RFC 3339, or as a number if its year does not have four digits.
func (t Time) String() string {
	if !t.InCalendar() {
		return strconv.FormatInt(int64(t), 10)
	}
	return moment(int64(t)).Format(time.RFC3339Nano)
}

// MarshalText implements [encoding.TextMarshaler].
func (t Time) MarshalText() ([]byte, error) { return []byte(t.String()), nil }
