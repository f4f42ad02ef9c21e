package lines

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"

	"github.com/holdfast-io/holdfast/internal/bom"
	"github.com/holdfast-io/holdfast/internal/rows"
	"github.com/holdfast-io/holdfast/internal/rows/textfile"
)

// JSON is the JSON Lines format. It also reads a single array of objects, and objects that span several lines or share a line.
type JSON struct {
	rows.FileSettings
	Read  JSONReadSettings
	Write textfile.WriteSettings
}

// JSONReadSettings are the properties that only sources have.
type JSONReadSettings struct {
	textfile.ReadSettings
	textfile.DateSettings
}

var (
	arrayStart    = regexp.MustCompile(`^\s*\[\s*[{\]]`)
	indentedStart = regexp.MustCompile(`^\s*\{[ \t]*[\r\n]\s*"`)
)

// ignoresLines reports whether a file's first object spans several lines or shares its line with another object, as in files from
// Amazon's Firehose.
func ignoresLines(start []byte) bool {
	start = bytes.TrimSpace(start[:min(len(start), textfile.HeadSize)])
	n := elementLength(start)
	return n > 0 && start[0] == '{' && json.Valid(start[:n]) &&
		(hasLineEnd(start[:n]) || bytes.HasPrefix(bytes.TrimLeft(start[n:], " \t"), []byte("{")))
}

// Extension implements rows.FileFormat.
func (j *JSON) Extension() string { return ".jsonl" + j.Write.Extension() }

// NewReader implements rows.FileFormat.
func (j *JSON) NewReader(f rows.File, position []byte) (rows.Reader, error) {
	in, err := textfile.Open(f, j.Read.ReadSettings)
	if err != nil {
		return nil, err
	}
	own := *j
	own.Conventions = f.Conventions
	r := &jsonReader{Input: in, record: in.Line, inArray: arrayStart.Match(in.Data), spellings: own.spellingsOf(in.Data)}
	if r.inArray || indentedStart.Match(in.Data) || ignoresLines(in.Data) {
		r.record = r.element
	}
	r.format, r.constants = &own, j.Constants(f)
	r.prepare()
	if err := in.Resume(position); err != nil {
		in.Close()
		return nil, err
	}
	return r, nil
}

type jsonReader struct {
	*textfile.Input
	format    *JSON
	constants rows.Constants
	record    func() ([]byte, error)
	inArray   bool
	spellings spellings
	checker   rows.Checker
	speller   *speller        // nil if rows need neither respelled names nor partition columns
	normalize rows.Normalizer // nil without columns
	row       []byte
}

// `prepare` gives the reader new converters and buffers, which releases the memory that earlier records needed.
func (r *jsonReader) prepare() {
	j := r.format
	r.row, r.checker = nil, rows.Checker{}
	if j.Columns != nil {
		r.normalize = j.SourceConverter().RowNormalizer(j.Columns)
	}
	if len(r.constants) > 0 || j.Columns == nil && j.RowType != nil {
		r.speller = newSpeller(j.Spellings(), r.constants, j.Conventions)
	}
}

// EndsInLine implements rows.LineReader. JSON that is cut off after a bracket is invalid, and so never becomes a wrong row.
func (r *jsonReader) EndsInLine() (bool, error) { return r.LacksEnding("\r\n}]") }

func (r *jsonReader) Next() ([]byte, error) {
	if r.Shrink() {
		r.prepare()
	}
	for {
		record, err := r.record()
		if err != nil {
			return nil, err
		}
		// Files that were concatenated have a byte order mark in the middle.
		text := bytes.TrimSpace(bom.Trim(record))
		if len(text) == 0 || string(text) == "null" { // a topic's tombstone, in an export of the topic
			continue
		}
		if r.spellings.always && text[0] == '{' {
			row, err := r.convertRespelled(text)
			return r.Result(record, row, err)
		}
		row, err := r.convert(text)
		if err != nil {
			row, err = r.convertRespelled(text)
		}
		return r.Result(record, row, err)
	}
}

func (r *jsonReader) convert(text []byte) (_ []byte, err error) {
	switch {
	case text[0] != '{':
		return nil, rows.Fields(text).Err
	case r.speller != nil:
		if text, _, err = r.speller.spell(text); err != nil || r.normalize == nil {
			return text, err
		}
	case r.normalize == nil:
		return text, r.checker.Check(text)
	}
	r.row, err = r.normalize(r.row[:0], text)
	return r.row, err
}

// convertRespelled makes a second attempt to convert a record in which some values are not in row notation.
func (r *jsonReader) convertRespelled(text []byte) ([]byte, error) {
	text = rows.QuoteNonFinite(text)
	row, err := r.spellings.respell(text)
	if err != nil {
		return nil, explain(text, err)
	}
	return r.convert(row)
}

// `explain` adds the location and the likely cause to a syntax error.
func explain(text []byte, err error) error {
	syntax, ok := errors.AsType[*json.SyntaxError](json.Unmarshal(text, new(json.RawMessage)))
	if !ok || errors.Is(err, rows.ErrTooDeep) {
		return err
	}
	before, rest, hint := bytes.TrimSpace(text[:syntax.Offset-1]), text[syntax.Offset-1:], ""
	switch {
	case rest[0] == '\'':
		hint = "; use double quotes"
	case len(before) == 0:
		hint = "; each line must be an object, so remove titles, comments and code fences"
	case string(rest) == "," || before[len(before)-1] == ',' && (rest[0] == '}' || rest[0] == ']'):
		hint = "; remove the last comma"
	}
	return rows.Reject("the text is not valid JSON at byte %d of %d%s", syntax.Offset, len(text), hint)
}

// `element` consumes the next value of a file whose values are not delimited by line endings.
func (r *jsonReader) element() ([]byte, error) {
	for {
		rest := bytes.TrimLeft(r.Data, " \t\r\n,[]")
		gap := r.Data[:len(r.Data)-len(rest)]
		if n := elementLength(rest); n > 0 {
			r.Take(len(gap), textfile.CountLines(gap))
			return r.Take(n, textfile.CountLines(rest[:n])), nil
		}
		if r.EOF && len(rest) == 0 && (!r.inArray || bytes.IndexByte(gap, ']') >= 0) {
			return nil, io.EOF
		}
		if r.EOF {
			return nil, r.Damaged(fmt.Errorf("the JSON is cut off, or lacks a bracket or quote after line %d", r.Place().Number))
		}
		if err := r.More(); errors.Is(err, rows.ErrTooLarge) {
			return nil, r.Damaged(fmt.Errorf("a value after line %d is larger than 16 MiB; write one object on each line", r.Place().Number))
		} else if err != nil {
			return nil, err
		}
	}
}

// elementLength finds the end of a value by looking only at brackets and quotes. It returns 0 if more text is needed.
func elementLength(text []byte) int {
	depth, quoted := 0, false
	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case c == '\\':
			i++
		case c == '"':
			quoted = !quoted
		case quoted:
		case depth == 0 && (c == ',' || c == ']' || c == '\n'):
			return i
		case c == '{' || c == '[':
			depth++
		case c == '}' || c == ']':
			depth--
			if depth <= 0 {
				return i + 1
			}
		}
	}
	return 0
}

// NewWriter implements rows.FileFormat.
func (j *JSON) NewWriter(w io.Writer, omit ...string) (rows.Writer, error) {
	c := j.Converter()
	convert := func(dst []byte, row rows.Value) ([]byte, error) {
		return rows.AppendUnmarked(dst, bytes.TrimSpace(row)), c.Check(row)
	}
	if j.Columns != nil {
		convert = c.RowNormalizer(j.Columns.Without(omit))
	}
	var kept []byte
	return j.Write.NewWriter(w, c, nil, func(dst []byte, row rows.Value) (_ []byte, err error) {
		if len(omit) > 0 {
			if kept, err = appendWithout(kept[:0], row, omit); err != nil {
				return dst, err
			}
			row = kept
		}
		start := len(dst)
		if dst, err = convert(dst, row); err == nil && hasLineEnd(dst[start:]) { // in valid JSON, line ends are only white space
			dst = dst[:start+len(slices.DeleteFunc(dst[start:], func(c byte) bool { return c == '\n' || c == '\r' }))]
		}
		return dst, err
	}), nil
}

func appendWithout(dst, row []byte, omit []string) ([]byte, error) {
	s := rows.Fields(row)
	for dst = append(dst, '{'); s.Next(); {
		if !slices.Contains(omit, string(s.Name)) {
			dst = append(append(append(append(dst, s.Key...), ':'), s.Value...), ',')
		}
	}
	return rows.Close(dst, '}'), s.Err
}
