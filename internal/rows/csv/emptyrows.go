package csv

import (
	"bytes"
	"errors"
	"slices"

	"github.com/holdfast-io/holdfast/internal/rows"
	"github.com/holdfast-io/holdfast/internal/rows/textfile"
)

// emptyRows decides whether a record without values is a row of nulls, as written by a database, or just padding from a
// spreadsheet.
type emptyRows struct {
	needsValue bool // a column cannot be null
	mayPad     bool // lines end in CR or CRLF, as in files from spreadsheets
	// `measured` is set once the end of the current run of empty rows is known. `padding` is set if that run reaches the end of the
	// file.
	measured, padding bool
	skipped           int
}

func (r *reader) learnEmptyRows(head []byte, eventTime string) {
	length, _ := textfile.FirstLine(head, true)
	r.empty.mayPad = length < len(head) && head[length] == '\r'
	timeColumns := rows.TimeColumns(eventTime, func(name string) bool {
		return slices.ContainsFunc(r.columns, func(c column) bool { return c.Name == name })
	})
	r.empty.needsValue = slices.ContainsFunc(r.columns, func(c column) bool {
		return slices.Contains(timeColumns, c.Name) || c.Type.NotNull && r.width == 1 // writers quote the empty text of a single column
	})
}

// takeEmpty handles the empty record of n bytes that has just been split, and reports whether the record produced a row in r.row.
// If takeEmpty has to read ahead first, it leaves the record to be split again.
func (r *reader) takeEmpty(n int) (isRow bool, err error) {
	e := &r.empty
	noRow := len(r.fields) < min(r.width, 2) || len(r.fields) == 0 // a comment, or an empty line among several columns
	if noRow || r.format.Read.EmptyRows == "skip" {
		r.Take(n, r.lines)
		return false, nil
	}
	if e.mayPad && !e.measured {
		e.measured = true
		e.padding, err = r.restIsEmpty()
		return false, err
	}
	if record := r.Take(n, r.lines); e.needsValue || e.padding || !r.isRow(record) {
		e.skipped++
		return false, nil
	}
	return true, nil
}

// restIsEmpty reports whether the rest of the file contains no value. It looks ahead by at most the maximum record size.
func (r *reader) restIsEmpty() (bool, error) {
	for len(bytes.TrimLeft(r.Data, string(r.delimiter)+" \t\r\n")) == 0 {
		if r.EOF {
			return true, nil
		}
		if err := r.More(); errors.Is(err, rows.ErrTooLarge) {
			return true, nil
		} else if err != nil {
			return false, err
		}
	}
	return false, nil
}
