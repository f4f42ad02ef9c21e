package csv

import (
	"bytes"
	"slices"
	"strings"

	"github.com/holdfast-io/holdfast/internal/bom"
	"github.com/holdfast-io/holdfast/internal/rows"
)

// MessageDecoder returns a function that reads a message as one record of a file without a header. Nothing is inferred from other
// messages, so a row does not depend on where reading began.
func (f *Format) MessageDecoder() rows.Transcoder {
	r := &reader{format: f, converter: f.SourceConverter(), splitter: f.newSplitter(f.delimiter()), named: len(f.Columns), width: len(f.Columns)}
	for i, c := range f.Columns {
		r.columns = append(r.columns, column{Column: c, index: i, label: rows.Label(c.Name), normalize: r.converter.Normalizer(&c.Type)})
	}
	r.learnSpellings(nil)
	return func(dst, message []byte) ([]byte, error) {
		message = bom.Trim(message)
		n, err := r.split(message, true)
		if err != nil {
			return dst, err
		}
		if len(bytes.TrimSpace(message[n:])) > 0 {
			return dst, rows.Reject("expected one record of CSV in the message, got several lines")
		}
		if err := r.convert(message); err != nil {
			return dst, err
		}
		return append(dst, r.row...), nil
	}
}

// MessageEncoder returns a function that writes a row as one record without a line end.
func (f *Format) MessageEncoder(c *rows.Converter) rows.Transcoder {
	w := f.newWriter(nil)
	w.converter = c
	w.start(nil, f.Columns)
	return func(dst, row []byte) ([]byte, error) {
		return w.appendRow(slices.Grow(dst, 1), row) // nil would be a tombstone
	}
}

// PlainNumber returns the number in a single cell, with a decimal point and without group separators.
func (f *Format) PlainNumber(cell string) (string, error) {
	var style numberStyle
	switch {
	case f.DecimalSeparator != 0:
		style = numberStyle{byte(f.DecimalSeparator), declared}
	case f.Delimiter != 0:
		style = evidence{}.style(f.delimiter(), false)
	}
	return style.respell(strings.TrimSpace(cell))
}
