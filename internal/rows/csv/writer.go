package csv

import (
	"bytes"
	"errors"
	"io"
	"regexp"
	"slices"

	"github.com/holdfast-io/holdfast/internal/rows"
	"github.com/holdfast-io/holdfast/internal/spelling"
)

type writer struct {
	*Format
	converter   *rows.Converter
	omit        []string
	needsQuotes [256]bool
	columns     rows.Columns
	binder      *rows.Binder // nil until the columns are known
	normalizers []rows.Normalizer
	value       []byte
}

// NewWriter implements rows.FileFormat. Without declared columns, the fields of the first row become the file's columns.
func (f *Format) NewWriter(out io.Writer, omit ...string) (rows.Writer, error) {
	w := f.newWriter(omit)
	var header []byte
	if f.Columns != nil {
		header = w.start(nil, f.Columns)
		if len(w.columns) == 0 {
			return nil, rows.Mismatched("a file needs a column besides those of its partition")
		}
	}
	return f.Write.NewWriter(out, w.converter, header, w.appendRow), nil
}

func (f *Format) newWriter(omit []string) *writer {
	w := &writer{Format: f, converter: f.Converter(), omit: omit}
	// Quote any field that contains a character that a delimiter-detecting reader could mistake for the delimiter.
	for _, c := range []byte{f.delimiter(), byte(f.Quote), '\r', '\n', ';', '\t', '|'} {
		w.needsQuotes[c] = true
	}
	w.needsQuotes[','] = w.needsQuotes[','] || f.Write.EscapeFormulas
	return w
}

// `start` sets the columns and appends the header.
func (w *writer) start(dst []byte, columns rows.Columns) []byte {
	w.columns, w.normalizers = columns.Without(w.omit), nil
	w.binder = w.converter.NewBinder(append(w.columns.Names(), w.omit...))
	header := dst
	for i, c := range w.columns {
		w.normalizers = append(w.normalizers, w.converter.Normalizer(&c.Type))
		if i > 0 {
			header = append(header, w.delimiter())
		}
		header = w.appendField(header, []byte(c.Name), true)
	}
	if !w.Header {
		return dst
	}
	return append(header, '\n')
}

func (w *writer) appendFirstRow(dst, row []byte) ([]byte, error) {
	var columns rows.Columns
	for s := rows.Fields(row); s.Next(); {
		columns = append(columns, rows.Column{Name: string(s.Name)})
	}
	dst, err := w.appendRow(w.start(dst, columns), row)
	if err == nil && len(w.columns) == 0 {
		err = rows.Reject("the row has no field to write")
	}
	if err != nil {
		w.binder = nil
	}
	return dst, err
}

func (w *writer) appendRow(dst []byte, row rows.Value) ([]byte, error) {
	if w.binder == nil {
		return w.appendFirstRow(dst, row)
	}
	values, err := w.binder.Bind(row)
	if err != nil {
		return dst, w.explain(err)
	}
	for i := range w.columns {
		if i > 0 {
			dst = append(dst, w.delimiter())
		}
		if w.value, err = w.normalizers[i](w.value[:0], values[i]); err == nil {
			dst, err = w.appendValue(dst, w.value, w.columns[i].Type.Kind)
		}
		if err != nil {
			return dst, rows.InColumn(w.columns[i].Name, err)
		}
	}
	return dst, nil
}

// `explain` corrects the remedy for an unknown field if there are no declared columns to add it to.
func (w *writer) explain(err error) error {
	m, ok := errors.AsType[*rows.Mismatch](err)
	if !ok || w.Columns != nil {
		return err
	}
	return &rows.Mismatch{Column: m.Column, Reason: "the file has the columns of its first row, which lacks this field; " +
		"declare the columns of the format with all fields, or set unknown-fields to ignore" + spelling.Suggest(m.Column, w.columns.Names())}
}

// appendNull appends a null. Many readers skip empty lines, so a null that would leave its line empty is written as a quoted empty
// field, unless such a field could be mistaken for a value.
func (w *writer) appendNull(dst []byte, kind rows.Kind) []byte {
	mayBeEmpty := kind == rows.String || kind == rows.Bytes || w.Columns == nil
	if len(w.columns) == 1 && w.Null == "" && !mayBeEmpty {
		return append(dst, byte(w.Quote), byte(w.Quote))
	}
	return append(dst, w.Null...)
}

func (w *writer) appendValue(dst []byte, v rows.Value, kind rows.Kind) ([]byte, error) {
	if v.IsNull() {
		return w.appendNull(dst, kind), nil
	}
	if kind == rows.JSON && w.Columns != nil {
		return w.appendField(dst, v, true), nil
	}
	text, err := w.converter.Text(v, 0)
	if kind.Numeric() && w.DecimalSeparator == ',' {
		if i := bytes.IndexByte(text, '.'); i >= 0 {
			text[i] = ','
		}
	}
	return w.appendField(dst, text, !kind.Numeric()), err
}

var (
	// formulaStart matches text that a spreadsheet would treat as a formula. It includes the full-width signs, which also start a
	// formula in East Asian spreadsheets.
	formulaStart   = regexp.MustCompile(`^([\t\r\n]|\s*[-=+@－＝＋＠])`)
	negativeNumber = regexp.MustCompile(`^-\d+(\.\d+)?([eE][-+]?\d+)?$`)
)

func (w *writer) appendField(dst, text []byte, mayBeFormula bool) []byte {
	formula := mayBeFormula && w.Write.EscapeFormulas && formulaStart.Match(text) && !negativeNumber.Match(text)
	if !formula && len(text) > 0 && text[0] != ' ' && text[len(text)-1] != ' ' && string(text) != w.Null &&
		!slices.ContainsFunc(text, func(c byte) bool { return w.needsQuotes[c] }) {
		return append(dst, text...)
	}
	if formula {
		text = append([]byte{'\''}, text...)
	}
	quote := byte(w.Quote)
	dst = append(dst, quote)
	for _, c := range text {
		dst = append(dst, c)
		if c == quote {
			dst = append(dst, c)
		}
	}
	return append(dst, quote)
}
