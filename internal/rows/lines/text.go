// Package lines implements the file formats with one value on each line: JSON Lines and plain text.
package lines

import (
	"bytes"
	"io"

	"github.com/holdfast-io/holdfast/internal/rows"
	"github.com/holdfast-io/holdfast/internal/rows/textfile"
)

// Text is the format whose rows are JSON strings, one for each line.
type Text struct {
	Read  textfile.ReadSettings
	Write textfile.WriteSettings
}

// Extension implements rows.FileFormat.
func (t *Text) Extension() string { return ".txt" + t.Write.Extension() }

// NewReader implements rows.FileFormat.
func (t *Text) NewReader(f rows.File, position []byte) (rows.Reader, error) {
	in, err := textfile.Open(f, t.Read)
	if err != nil {
		return nil, err
	}
	if err := in.Resume(position); err != nil {
		in.Close()
		return nil, err
	}
	return &textReader{Input: in}, nil
}

type textReader struct {
	*textfile.Input
	row []byte
}

func (r *textReader) Next() ([]byte, error) {
	if r.Shrink() {
		r.row = nil
	}
	line, err := r.Line()
	if err != nil {
		return nil, err
	}
	r.row, err = rows.AppendText(r.row[:0], line)
	return r.Result(line, r.row, err)
}

// NewWriter implements rows.FileFormat. A value that is not a string is written as JSON.
func (t *Text) NewWriter(w io.Writer, _ ...string) (rows.Writer, error) {
	c := &rows.Converter{}
	return t.Write.NewWriter(w, c, nil, func(dst []byte, row rows.Value) ([]byte, error) {
		v, err := rows.ParseValue(row)
		if err != nil {
			return dst, err
		}
		text, err := c.Text(v, 0)
		if hasLineEnd(text) {
			return dst, rows.Reject("the text has a line break; use the format json or csv")
		}
		return append(dst, text...), err
	}), nil
}

func hasLineEnd(b []byte) bool { return bytes.IndexByte(b, '\n') >= 0 || bytes.IndexByte(b, '\r') >= 0 }
