package csv

import (
	"slices"
	"strings"

	"github.com/holdfast-io/holdfast/internal/rows"
	"github.com/holdfast-io/holdfast/internal/rows/textfile"
)

// checkTitle fails if the lines above the header could be data, which would be lost if they were skipped as a title.
func (r *reader) checkTitle(head []byte, above []record, header record) error {
	if r.format.Read.AboveHeader == "skip" {
		return nil
	}
	number := func(line record) int { return textfile.CountLines(head[:line.start]) + 1 }
	for i, line := range above {
		text := head[line.start:line.end]
		if i+1 < len(above) && isOtherHeader(string(text), header) {
			return rows.Mismatched("lines %d and %d both look like a header, as if two files with different columns had been joined; "+
				"split the file, or set csv.skip-lines to leave out the first part", number(line), number(header))
		}
		if r.couldBeRow(line, text) {
			return rows.Mismatched("line %d is above the header, but could be a row; remove it, or set csv.skip-lines to the number of "+
				"lines above the header", number(line))
		}
	}
	return nil
}

// isOtherHeader reports whether most names of a line, with any of the usual delimiters, are also in the header.
func isOtherHeader(line string, header record) bool {
	names := strings.FieldsFunc(line, func(c rune) bool { return strings.ContainsRune(",;\t|\"\r\n", c) })
	shared := 0
	for _, name := range names {
		if slices.ContainsFunc(header.cells, func(cell string) bool { return rows.Fold(cell) == rows.Fold(name) }) {
			shared++
		}
	}
	return 2*shared > len(names)
}

// couldBeRow reports whether a line has values in most columns, and no value contradicts its column's type. A line that begins with
// a number may lack the last columns.
func (r *reader) couldBeRow(line record, text []byte) bool {
	if _, err := r.split(text, true); err != nil || 2*line.filled() <= r.named {
		return false
	}
	if r.format.Columns == nil {
		return true
	}
	for textfile.LooksNumeric(line.cells[0]) && len(r.fields) < r.named {
		r.fields = append(r.fields, field{})
	}
	return r.isRow(text)
}
