package csv

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"

	"github.com/holdfast-io/holdfast/internal/bom"
	"github.com/holdfast-io/holdfast/internal/rows"
	"github.com/holdfast-io/holdfast/internal/rows/textfile"
)

type reader struct {
	rows.Absence
	*textfile.Input
	*splitter
	format       *Format
	header       []byte // the header line, if it has several names
	named, width int    // fields up to the last one with a name, and all fields
	columns      []column
	converter    *rows.Converter
	constants    rows.Constants
	skipped      int  // lines above the header that were taken for a title
	doubtsQuotes bool // the start of the file does not show whether quotes enclose fields
	empty        emptyRows
	row, scratch []byte
}

// column is a field that goes into the row.
type column struct {
	rows.Column
	index     int
	label     []byte
	normalize rows.Normalizer
	// The spellings of numbers and dates, inferred from the values.
	numbers   numberStyle
	separator *rows.Convention
	dates     textfile.DateColumn
}

// NewReader implements rows.FileFormat. The layout depends only on the start of the file, so a reader that resumes finds the same
// layout.
func (f *Format) NewReader(file rows.File, position []byte) (rows.Reader, error) {
	in, err := textfile.Open(file, f.Read.ReadSettings)
	if err != nil {
		return nil, err
	}
	own := *f
	own.Conventions = file.Conventions
	r := &reader{Input: in, format: &own, converter: own.SourceConverter()}
	if err = r.readHead(file); err == nil {
		err = in.Resume(position)
	}
	if err == nil {
		return r, nil
	}
	in.Close()
	if _, ok := errors.AsType[*rows.Mismatch](err); ok {
		err = rows.Mismatched("%s: %v", file.Name, err)
	}
	return nil, err
}

// excelSeparator matches the first line that tells Excel the delimiter.
var excelSeparator = regexp.MustCompile(`^"?(?i:sep)=([\t -~])"?(?:\r\n|\r|\n)`)

// skipPreamble consumes the lines before the table, and returns the possible delimiters.
func (r *reader) skipPreamble() ([]byte, error) {
	for i := 0; i < r.format.Read.SkipLines && (len(r.Data) > 0 || !r.EOF); i++ {
		if _, err := r.Line(); errors.Is(err, rows.ErrTooLarge) {
			continue
		} else if err != nil && !errors.Is(err, io.EOF) {
			return nil, err
		}
	}
	delimiters := []byte(",;\t|")
	if match := excelSeparator.FindSubmatch(r.Data); match != nil {
		delimiters = slices.Clone(match[1])
		r.Take(len(match[0]), 1)
	}
	if r.format.Delimiter != 0 {
		delimiters = []byte{r.format.delimiter()}
	}
	if len(r.Data) < textfile.HeadSize {
		return delimiters, r.More()
	}
	return delimiters, nil
}

func (r *reader) readHead(file rows.File) error {
	delimiters, err := r.skipPreamble()
	if err != nil {
		return err
	}
	head, eof := r.Data[:min(len(r.Data), textfile.HeadSize)], r.EOF && len(r.Data) <= textfile.HeadSize
	r.constants = r.format.Constants(file)
	l, err := r.findLayout(head, eof, delimiters)
	r.splitter = l.splitter
	if err != nil || r.format.Header && len(l.records) == 0 {
		return err
	}
	header := record{cells: r.format.Columns.Names(), width: len(r.format.Columns)}
	if r.format.Header {
		header = l.records[l.header]
	}
	r.named, r.width = len(header.cells), header.width
	if r.named > 1 {
		r.header = slices.Clone(head[header.start:header.end])
	}
	if r.format.Header && l.rowsEndInDelimiter() {
		r.width++
	}
	if err := r.chooseColumns(header.cells); err != nil {
		return err
	}
	if r.format.Read.Trim == "" {
		r.trim = r.isPadded(head[header.start:header.end])
	}
	r.learnQuoting(head[header.start:header.end], head[header.end:], eof)
	r.learnEmptyRows(head, file.EventTime)
	if r.format.Columns != nil {
		r.learnSpellings(r.sample(head[header.end:], eof, len(head)))
	}
	if err := r.checkTitle(head, l.records[:l.header], header); err != nil {
		return err
	}
	r.skipped = textfile.CountLines(head[:header.start])
	r.Take(header.end, textfile.CountLines(head[:header.end]))
	return nil
}

// findLayout finds the layout of the file. A file without a header may include or omit the declared partition columns.
func (r *reader) findLayout(head []byte, eof bool, delimiters []byte) (layout, error) {
	l, err := r.format.findLayout(head, eof, delimiters)
	if r.format.Header || len(r.constants) == 0 || l.score > 0 {
		return l, err
	}
	narrow := *r.format
	narrow.Columns = narrow.Columns.Without(r.constants.Names())
	if len(narrow.Columns) > 0 {
		r.format = &narrow
	}
	return r.format.findLayout(head, eof, delimiters)
}

func (r *reader) chooseColumns(names []string) error {
	if !utf8.ValidString(strings.Join(names, ",")) {
		return rows.Mismatched("in the header, %v", textfile.ErrEncoding)
	}
	s := r.format.FileSettings
	declared, taken := s.Columns.Names(), map[string]int{}
	for i, name := range names {
		if name == "" { // pandas writes its index column without a name
			names[i] = fmt.Sprint("column", i+1)
		} else if !slices.Contains(declared, name) {
			names[i] = norm.NFC.String(name)
		}
		if len(declared) == 0 {
			names[i] = unused(names[i], taken)
			s.Columns = append(s.Columns, rows.Column{Name: names[i], Type: rows.Type{Kind: rows.String}})
		}
	}
	r.constants = r.constants.Without(names)
	s.Columns = s.Columns.Without(r.constants.Names())
	indexes, err := s.Match(names)
	r.Absence = s.Absence(indexes, names)
	for i, index := range indexes {
		if c := s.Columns[i]; index >= 0 {
			r.columns = append(r.columns, column{Column: c, index: index, label: rows.Label(c.Name), normalize: r.converter.Normalizer(&c.Type)})
		}
	}
	return err
}

// `unused` returns a unique name for a column. As in DuckDB, the second column named a becomes a_1. `taken` counts the uses of each
// name.
func unused(name string, taken map[string]int) string {
	for taken[name]++; taken[name] > 1; taken[name]++ {
		name = fmt.Sprint(name, "_", taken[name]-1)
	}
	return name
}

// learnSpellings infers how each column writes numbers and dates from the column's unambiguous values, or else from those of the
// source's other files. The ambiguous values are then read in the same way.
func (r *reader) learnSpellings(records []record) {
	found := make([]evidence, len(r.columns))
	var numbers []string
	for i := range r.columns {
		c := &r.columns[i]
		var cells []string
		for _, rec := range records {
			if rec.width == r.width && c.index < len(rec.cells) {
				cells = append(cells, rec.cells[c.index])
			}
		}
		if kind := c.Type.Kind; kind.Numeric() {
			found[i] = evidenceOf(cells, kind, r.delimiter)
			if r.format.Read.SeparatorScope == "file" {
				numbers = append(numbers, cells...)
			} else if r.format.DecimalSeparator == 0 {
				c.separator = r.format.Conventions.Separator(c.Name)
				found[i].share(c.separator)
			}
		} else if kind.Temporal() {
			c.dates = r.format.Read.Column(c.Name, cells, r.format.Conventions)
		}
	}
	commas := slices.ContainsFunc(found, func(e evidence) bool { return e.commas > 0 })
	ofFile := styleOfFile(numbers, r.delimiter)
	for i := range r.columns {
		c := &r.columns[i]
		switch {
		case r.format.DecimalSeparator != 0:
			c.numbers = numberStyle{byte(r.format.DecimalSeparator), declared}
		case r.format.Read.SeparatorScope == "file":
			c.numbers = ofFile
		default:
			c.numbers = found[i].style(r.delimiter, commas)
		}
	}
}

// Names returns the names of the columns that the reader takes from the file, even if the file has no rows.
func (r *reader) Names() (names []string) {
	for _, c := range r.columns {
		names = append(names, c.Name)
	}
	return names
}

// Inferred implements rows.Inferrer.
func (r *reader) Inferred() string {
	if r.columns == nil {
		return ""
	}
	var found []string
	if r.format.Delimiter == 0 {
		found = append(found, fmt.Sprintf("the delimiter is %q", r.delimiter))
	}
	if r.skipped > 0 {
		found = append(found, fmt.Sprintf("the header is line %d", max(r.format.Read.SkipLines, 0)+r.skipped+1))
	}
	if r.noQuotes && r.format.Read.NoQuotes == "" {
		found = append(found, "quotes are text")
	}
	if r.trim && r.format.Read.Trim == "" {
		found = append(found, "spaces around fields are padding")
	}
	if r.empty.skipped > 0 {
		found = append(found, fmt.Sprintf("empty rows that were skipped: %d", r.empty.skipped))
	}
	for _, c := range r.columns {
		if c.numbers == (numberStyle{',', observed}) {
			found = append(found, c.Name+" has a decimal comma")
		} else if c.dates.Order() != "" {
			found = append(found, c.Name+" has the date order "+c.dates.Order())
		}
	}
	for _, c := range r.format.Columns.Without(r.constants.Names()) {
		if !slices.ContainsFunc(r.columns, func(read column) bool { return read.Name == c.Name }) {
			found = append(found, c.Name+" is absent")
		}
	}
	return strings.Join(found, "; ")
}

func (r *reader) Next() ([]byte, error) {
	if r.Shrink() {
		r.row, r.scratch, r.fields, r.undoubled = nil, nil, nil, nil
		*r.converter = *r.format.SourceConverter()
	}
	for len(r.Data) > 0 || !r.EOF {
		n, err := r.cut()
		if err != nil {
			return nil, err
		}
		if !r.blank() {
			record := r.Take(n, r.lines)
			r.empty.measured, err = false, r.convert(record)
			if err != nil {
				err = r.explain(err)
			}
			return r.Result(record, r.row, err)
		}
		if isRow, err := r.takeEmpty(n); err != nil {
			return nil, err
		} else if isRow {
			return r.row, nil
		}
	}
	return nil, io.EOF
}

var totalLabel = regexp.MustCompile(`(?i)^\s*((grand |sub)?totals?|sum)\b`)

// `explain` adds the likely cause to the error of a line that holds no data.
func (r *reader) explain(err error) error {
	hasDigit := func(f field) bool { return bytes.ContainsAny(f.text, "0123456789") }
	isEmpty := func(f field) bool { return len(f.text) == 0 }
	switch first := r.fields[0].text; {
	case bytes.HasPrefix(first, []byte("```")):
		return rows.Reject("the line is a code fence of Markdown; remove it")
	case totalLabel.Match(first):
		return rows.Reject("the line looks like a row of totals; if so, remove it or skip failed records: %v", err)
	case !slices.ContainsFunc(r.fields, hasDigit) && slices.ContainsFunc(r.fields, isEmpty):
		return rows.Reject("the line looks like a row of units or notes; if so, remove it or skip failed records: %v", err)
	}
	return err
}

func (r *reader) convert(record []byte) (err error) {
	if n := len(r.fields); n < r.named || n > r.width || slices.ContainsFunc(r.fields[r.named:], field.hasValue) {
		if r.lines > 1 {
			return rows.Reject("expected %d fields, got %d in %d lines that quotes join; %s", r.named, n, r.lines, quoteRemedy)
		}
		return rows.Reject("expected %d fields separated by %q, got %d", r.named, r.delimiter, n)
	}
	if r.header != nil && bytes.Equal(bom.Trim(record), r.header) {
		return rows.Reject("the line repeats the header")
	}
	row := append(r.row[:0], '{')
	for i := range r.columns {
		c := &r.columns[i]
		if c.Type.Unread {
			continue
		}
		if row, err = r.appendField(append(row, c.label...), c, &r.fields[c.index]); err != nil {
			if errors.Is(err, rows.ErrNotUTF8) {
				err = textfile.ErrEncoding
			}
			return rows.InColumn(c.Name, err)
		}
		if row = append(row, ','); len(row) > rows.MaxRecord {
			return rows.ErrTooLarge
		}
	}
	r.row = rows.Close(row, '}')
	if len(r.constants) > 0 {
		r.row, err = r.constants.AddTo(r.row)
	}
	return err
}

// isRow converts a doubtful line, and reports whether it fits all columns, including the unread ones.
func (r *reader) isRow(record []byte) bool {
	return r.convert(record) == nil && !slices.ContainsFunc(r.columns, func(c column) bool {
		_, err := r.appendField(nil, &c, &r.fields[c.index])
		return err != nil
	})
}

func (r *reader) appendField(dst []byte, c *column, f *field) ([]byte, error) {
	text, kind := f.text, c.Type.Kind
	switch {
	case len(text) == 0 && kind == rows.String && c.Type.NotNull:
		return append(dst, `""`...), nil
	case !f.quoted && (len(text) == 0 || string(text) == r.format.Null):
		return c.normalize(dst, nil)
	case kind == rows.String && c.Type.Precision == 0 && f.plain:
		return appendQuoted(dst, text), nil
	case kind == rows.String && c.Type.Precision == 0:
		return rows.AppendText(dst, text)
	case kind == rows.String || kind == rows.Bytes:
		return r.appendText(dst, c, text)
	}
	converted, err := r.appendTyped(dst, c, bytes.TrimSpace(text))
	if err != nil && rows.MeansNull(text) {
		return c.normalize(dst, nil)
	}
	return converted, err
}

// appendTyped converts a field of a column that holds neither text nor bytes.
func (r *reader) appendTyped(dst []byte, c *column, text []byte) ([]byte, error) {
	switch kind := c.Type.Kind; {
	case len(text) == 0:
		return c.normalize(dst, nil)
	case kind.Numeric():
		return r.appendNumber(dst, c, text)
	case kind == rows.Boolean:
		return appendBoolean(dst, text)
	case kind.Temporal():
		return r.appendTime(dst, c, text)
	case kind != rows.UUID:
		if v, err := rows.ParseValue(text); err == nil {
			return c.normalize(dst, v)
		}
	}
	return r.appendText(dst, c, text)
}

func (r *reader) appendTime(dst []byte, c *column, text []byte) ([]byte, error) {
	if rows.IsCanonical(text, &c.Type) {
		return appendQuoted(dst, text), nil
	}
	if converted, err := r.appendText(dst, c, text); err == nil {
		return converted, nil
	}
	iso, err := r.format.Read.ISO(string(text), c.Type.Kind, c.dates)
	if err != nil {
		return dst, err
	}
	return r.appendText(dst, c, []byte(iso))
}

func appendQuoted(dst, plain []byte) []byte { return append(append(append(dst, '"'), plain...), '"') }

// appendText converts `text` as if the text were a JSON string in a row.
func (r *reader) appendText(dst []byte, c *column, text []byte) (_ []byte, err error) {
	if r.scratch, err = rows.AppendText(r.scratch[:0], text); err != nil {
		return dst, err
	}
	return c.normalize(dst, r.scratch)
}

func appendBoolean(dst, text []byte) ([]byte, error) {
	lower := make([]byte, 0, 8)
	for _, c := range text[:min(len(text), cap(lower))] {
		if c >= 'A' {
			c |= 0x20
		}
		lower = append(lower, c)
	}
	switch string(lower) {
	case "true", "t", "yes", "y", "1":
		return append(dst, "true"...), nil
	case "false", "f", "no", "n", "0":
		return append(dst, "false"...), nil
	}
	return dst, rows.Reject("expected true or false, yes or no, 1 or 0")
}
