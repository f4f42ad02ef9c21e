package csv

import (
	"bytes"
	"errors"

	"github.com/holdfast-io/holdfast/internal/rows"
	"github.com/holdfast-io/holdfast/internal/rows/textfile"
)

// quoteRemedy ends each message about a stray quote.
const quoteRemedy = "if quotes are ordinary text, set csv.disable-quote-character to true"

var errAmbiguousQuotes = rows.Reject("quotes enclose several lines, each of which could be a row; %s, and otherwise to false", quoteRemedy)

// `quoting` is the evidence that one record gives about the use of quotes in the file.
type quoting int

const (
	undecided quoting = iota
	enclosing         // the record makes sense only if quotes enclose fields
	stray             // the record's first line makes sense only if quotes are text
	ambiguous         // quotes join lines that each have the full width
)

// learnQuoting decides whether quotes are ordinary text. Many programs separate fields with tabs or bars, and never quote a field.
func (r *reader) learnQuoting(header, body []byte, eof bool) {
	if r.format.Read.NoQuotes != "" || r.escape != 0 || r.width < 2 || r.delimiter != '\t' && r.delimiter != '|' ||
		bytes.IndexByte(header, r.quote) >= 0 {
		return
	}
	hasStray := false
	for len(body) > 0 {
		n, err := r.split(body, eof)
		if errors.Is(err, errMore) {
			break
		}
		found := r.quotingOf(body, eof, n, err)
		if found == enclosing {
			return
		}
		hasStray = hasStray || found == stray
		if found == stray || err != nil {
			_, n = textfile.FirstLine(body, eof)
		}
		if n < 0 {
			break
		}
		body = body[n:]
	}
	r.noQuotes, r.doubtsQuotes = hasStray, !hasStray
}

// quotingOf classifies the first record of the text, for which `split` has just returned n and err.
func (r *reader) quotingOf(text []byte, eof bool, n int, err error) quoting {
	length, next := textfile.FirstLine(text, eof)
	line := text[:length]
	if next < 0 || bytes.IndexByte(line, r.quote) < 0 {
		return undecided
	}
	switch fits := err == nil && r.named <= len(r.fields) && len(r.fields) <= r.width; {
	case !fits && r.fullLines(line) && !r.hasEscapedQuote(line):
		return stray
	case !fits:
		return undecided
	case !r.fullLines(text[:n]):
		return enclosing
	case r.lines > 1:
		return ambiguous
	case len(r.undoubled) > 0:
		return enclosing
	}
	return undecided
}

// fullLines reports whether each line of `text` has as many fields as the header when quotes are treated as ordinary text.
func (r *reader) fullLines(text []byte) bool {
	for len(text) > 0 {
		length, next := textfile.FirstLine(text, true)
		if bytes.Count(text[:length], []byte{r.delimiter})+1 != r.width {
			return false
		}
		text = text[next:]
	}
	return true
}

func (r *reader) hasEscapedQuote(line []byte) bool {
	return r.escape == 0 && bytes.Contains(line, []byte{'\\', r.quote})
}

// `cut` splits the next record, and returns its length. If the record's quotes make no sense, only the record's first line fails,
// so that a stray quote does not swallow the rows after it.
func (r *reader) cut() (int, error) {
	for {
		n, err := r.split(r.Data, r.EOF)
		if err == nil && (!r.doubtsQuotes || r.lines == 1 && len(r.fields) == r.width) {
			return n, nil
		}
		if _, next := textfile.FirstLine(r.Data, r.EOF); next < 0 || errors.Is(err, errMore) {
			if err = r.More(); err == nil {
				continue
			} else if !errors.Is(err, rows.ErrTooLarge) {
				return 0, err
			}
			err = errLongQuote
		}
		switch found := r.quotingOf(r.Data, r.EOF, n, err); {
		case r.doubtsQuotes && found == stray:
			return r.splitWithoutQuotes(r.Data, r.EOF)
		case r.doubtsQuotes && found == ambiguous:
			return 0, r.Failed(r.Take(n, r.lines), errAmbiguousQuotes)
		case err != nil:
			return 0, r.failLine(err)
		}
		return n, nil
	}
}

// failLine consumes a line, and returns an error that marks the line as failed.
func (r *reader) failLine(cause error) error {
	line, err := r.Line()
	if err != nil {
		return err
	}
	if r.hasEscapedQuote(line) {
		cause = rows.Reject("%v; if backslashes escape quotes, set csv.escape-character to a backslash", cause)
	}
	return r.Failed(line, cause)
}
