package csv

import (
	"bytes"
	"errors"
	"slices"

	"github.com/holdfast-io/holdfast/internal/rows"
	"github.com/holdfast-io/holdfast/internal/rows/textfile"
)

// maxFields bounds the memory for one record. A spreadsheet has at most 16,384 columns.
const maxFields = 1 << 16

var (
	errMore       = errors.New("the record continues beyond the end of the text")
	errOpenQuote  = rows.Reject("a quote is not closed; %s", quoteRemedy)
	errLongQuote  = rows.Reject("a quote is not closed within 16 MiB; %s", quoteRemedy)
	errAfterQuote = rows.Reject("a quote is not closed, or a quote inside a field is not doubled; %s", quoteRemedy)
	errTooWide    = rows.Reject("the record has more than %d fields", maxFields)
)

type field struct {
	text   []byte
	quoted bool
	plain  bool // the text needs no escape in JSON
}

func (f field) hasValue() bool { return len(bytes.TrimSpace(f.text)) > 0 }

// Classes of bytes outside quotes.
const (
	ordinary = iota
	needsEscape
	endsField
)

// splitter cuts records into fields. encoding/csv does not say whether a field was quoted, and allocates each record.
type splitter struct {
	comments, noQuotes, trim bool
	delimiter, quote         byte
	escape                   byte // 0 if quotes are only doubled
	class                    [256]byte

	fields    []field // of the last record
	lines     int     // of the last record
	undoubled []byte
}

func (f *Format) newSplitter(delimiter byte) *splitter {
	s := &splitter{delimiter: delimiter, quote: byte(f.Quote)}
	s.comments, s.noQuotes, s.trim = f.Read.Comments, f.Read.NoQuotes == "true", f.Read.Trim == "true"
	if f.Read.Escape != f.Quote {
		s.escape = byte(f.Read.Escape)
	}
	for c := range s.class {
		if c < ' ' || c > '~' || c == '"' || c == '\\' {
			s.class[c] = needsEscape
		}
	}
	s.class[delimiter], s.class['\n'], s.class['\r'] = endsField, endsField, endsField
	return s
}

// `split` splits the first record of `text` into fields, and returns the record's length including the line ending.
func (s *splitter) split(text []byte, eof bool) (n int, err error) {
	s.fields, s.undoubled, s.lines = s.fields[:0], s.undoubled[:0], 1
	if s.comments && len(text) > 0 && text[0] == '#' {
		n, _ = textfile.FirstLine(text, eof)
	} else if n, err = s.splitFields(text, eof); err != nil {
		return 0, err
	}
	if n = textfile.SkipLineEnd(text, n, eof); n < 0 {
		return 0, errMore
	}
	return n, nil
}

// splitWithoutQuotes is like split, for one line whose quotes are ordinary text.
func (s *splitter) splitWithoutQuotes(text []byte, eof bool) (int, error) {
	s.noQuotes = true
	defer func() { s.noQuotes = false }()
	return s.split(text, eof)
}

// isPadded reports whether a line has spaces around an unquoted value.
func (s *splitter) isPadded(line []byte) bool {
	_, err := s.split(line, true)
	return err == nil && slices.ContainsFunc(s.fields, func(f field) bool {
		value := bytes.Trim(f.text, " ")
		return !f.quoted && 0 < len(value) && len(value) < len(f.text)
	})
}

func (s *splitter) splitFields(text []byte, eof bool) (i int, err error) {
	for ; len(s.fields) < maxFields; i++ {
		start := i
		if i = s.skipSpaces(text, i); i < len(text) && text[i] == s.quote && !s.noQuotes {
			if i, err = s.quoted(text, i+1, eof); err != nil {
				return 0, err
			}
		} else {
			first, classes := i, byte(ordinary)
			for ; i < len(text) && s.class[text[i]] != endsField; i++ {
				classes |= s.class[text[i]]
			}
			end := i
			if s.trim {
				for start = first; end > start && text[end-1] == ' '; {
					end--
				}
			}
			s.fields = append(s.fields, field{text: text[start:end], plain: classes == ordinary})
		}
		if i == len(text) || text[i] != s.delimiter {
			return i, nil
		}
	}
	return 0, errTooWide
}

func (s *splitter) skipSpaces(text []byte, i int) int {
	for i < len(text) && text[i] == ' ' && s.delimiter != ' ' {
		i++
	}
	return i
}

// `quoted` adds the quoted field whose text begins at `start`, and returns the index of the delimiter or line ending after that
// field.
func (s *splitter) quoted(text []byte, start int, eof bool) (int, error) {
	copied := len(s.undoubled)
	for i := start; ; {
		n := bytes.IndexByte(text[i:], s.quote)
		if s.escape != 0 {
			if next := s.unescape(text, i, i+n); next > i {
				i = next
				continue
			}
		}
		if n < 0 && eof {
			return 0, errOpenQuote
		} else if n < 0 {
			return 0, errMore
		}
		if i+n+1 < len(text) && text[i+n+1] == s.quote {
			s.undoubled, i = append(s.undoubled, text[i:i+n+1]...), i+n+2
			continue
		}
		content := text[i : i+n]
		if i > start {
			s.undoubled = append(s.undoubled, content...)
			content = s.undoubled[copied:]
		}
		s.fields, s.lines = append(s.fields, field{text: content, quoted: true}), s.lines+textfile.CountLines(content)
		if i = s.skipSpaces(text, i+n+1); i < len(text) && s.class[text[i]] != endsField {
			return 0, errAfterQuote
		}
		return i, nil
	}
}

// unescape copies the text from `start` through the last escape before the quote at text[quote], and returns the index after that
// escape. An escape character that precedes anything but a quote or another escape character is ordinary text.
func (s *splitter) unescape(text []byte, start, quote int) int {
	for i := start; i < quote; i++ {
		if text[i] == s.escape && (text[i+1] == s.escape || text[i+1] == s.quote) {
			s.undoubled = append(append(s.undoubled, text[start:i]...), text[i+1])
			i++
			start = i + 1
		}
	}
	return start
}

// `blank` reports whether the last record is an empty row: nothing but delimiters and spaces.
func (s *splitter) blank() bool {
	for _, f := range s.fields {
		if f.quoted || f.hasValue() {
			return false
		}
	}
	return true
}
