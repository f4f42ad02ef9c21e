package csv

import (
	"bytes"
	"cmp"
	"slices"
	"strings"

	"github.com/holdfast-io/holdfast/internal/bom"
	"github.com/holdfast-io/holdfast/internal/rows"
)

// MessageDecoder returns a function that reads a message as one record of a file without a header. Nothing is inferred from other
// messages, so a row does not depend on where reading began. Messages that contradict each other cause a *rows.Mismatch.
func (f *Format) MessageDecoder() rows.Transcoder {
	own := *f
	own.Conventions = new(rows.Conventions)
	r := &reader{format: &own, converter: own.SourceConverter(), splitter: f.newSplitter(f.delimiter()), named: len(f.Columns), width: len(f.Columns)}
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
		err = r.convert(message)
		if err := cmp.Or(own.Conventions.Conflict(), err); err != nil {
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

// PlainNumber returns the number in a single cell, with a decimal point and without group separators. It tells `source` about the
// number.
func (f *Format) PlainNumber(column, cell string, source *rows.Conventions) (string, error) {
	var style numberStyle
	switch {
	case f.DecimalSeparator != 0:
		style, source = numberStyle{byte(f.DecimalSeparator), declared}, nil
	case f.Delimiter != 0:
		style = evidence{}.style(f.delimiter(), false)
	}
	return style.respell(strings.TrimSpace(cell), source.Separator(column))
}
