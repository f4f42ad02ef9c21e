// Package csv reads the CSV files that people and spreadsheets produce, and writes CSV that follows RFC 4180.
package csv

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/holdfast-io/holdfast/internal/rows"
	"github.com/holdfast-io/holdfast/internal/rows/textfile"
)

// Format is the CSV format with its properties.
type Format struct {
	rows.FileSettings
	Delimiter        Character `key:"csv.field-delimiter" doc:"One character, or \\t. By default a sink writes commas, and a source finds a comma, semicolon, tab or bar by the header."`
	Quote            Character `key:"csv.quote-character" default:"\"" doc:"Encloses a field. Inside the field it is doubled."`
	Null             string    `key:"csv.null-literal" doc:"Stands for null when it is not quoted. A source also reads an unquoted empty field as null."`
	Header           bool      `key:"csv.header" default:"true" doc:"Whether a line names the columns. Without it, the fields have the order of the declared columns."`
	DecimalSeparator Character `key:"decimal-separator" doc:"A point or a comma, for declared columns of numbers. By default a sink writes a point, and a source finds it by the values."`

	Read  ReadSettings
	Write WriteSettings
}

// ReadSettings are the properties that only sources have.
type ReadSettings struct {
	textfile.ReadSettings
	textfile.DateSettings
	SkipLines      int       `key:"csv.skip-lines" default:"-1" min:"-1" doc:"The number of lines above the header. With -1 the header is searched for."`
	Comments       bool      `key:"csv.allow-comments" default:"false" doc:"Whether lines that start with # are skipped."`
	NoQuotes       string    `key:"csv.disable-quote-character" choices:"true,false" doc:"Whether quotes are ordinary characters. By default they are if a file with tabs or bars shows that."`
	Escape         Character `key:"csv.escape-character" doc:"Inside quotes, makes the quote or escape character after it ordinary. Spark writes a backslash."`
	Trim           string    `key:"csv.trim-spaces" choices:"true,false" doc:"Whether spaces around unquoted text are dropped. By default they are if the header has such spaces."`
	EmptyRows      string    `key:"csv.empty-rows" default:"nulls" choices:"nulls,skip" doc:"Whether a line of only delimiters is a row of nulls, or is skipped. The padding of spreadsheets is always skipped."`
	AboveHeader    string    `key:"csv.rows-above-header" default:"fail" choices:"fail,skip" doc:"What happens if the header is searched for, and a line above it could be a row."`
	SeparatorScope string    `key:"csv.decimal-separator-scope" default:"column" choices:"column,file" doc:"Whether the decimal separator is found for each column, or once for each file."`
}

// WriteSettings are the properties that only sinks have.
type WriteSettings struct {
	textfile.WriteSettings
	EscapeFormulas bool `key:"csv.escape-formulas" default:"false" doc:"Whether text that a spreadsheet would run as a formula gets an apostrophe in front."`
}

// Character is one ASCII character; 0 if it is not set.
type Character byte

// UnmarshalText takes the character itself, or an escape such as \t or \u0001.
func (c *Character) UnmarshalText(text []byte) error {
	s := string(text)
	if unquoted, err := strconv.Unquote(`"` + s + `"`); err == nil {
		s = unquoted
	}
	if len(s) != 1 || s[0] >= utf8.RuneSelf || strings.ContainsAny(s, "\x00\r\n") {
		return fmt.Errorf("must be one ASCII character other than a line end, got %.20q", text)
	}
	*c = Character(s[0])
	return nil
}

// Validate returns an error if the properties contradict each other.
func (f *Format) Validate() error {
	switch {
	case f.delimiter() == byte(f.Quote) || f.Quote == ' ':
		return errors.New("csv.quote-character must differ from csv.field-delimiter and from a space")
	case f.DecimalSeparator != 0 && f.DecimalSeparator != '.' && f.DecimalSeparator != ',':
		return errors.New("decimal-separator must be a point or a comma")
	case strings.ContainsAny(f.Null, string([]byte{f.delimiter(), byte(f.Quote), '\r', '\n'})):
		return errors.New("csv.null-literal must not contain the delimiter, the quote or a line end")
	case f.Columns == nil && (!f.Header || f.DecimalSeparator != 0 || f.Read.DateOrder != ""):
		return errors.New("columns must be set if decimal-separator or date-order is set, or csv.header is false")
	}
	return nil
}

func (f *Format) delimiter() byte {
	if f.Delimiter == 0 {
		return ','
	}
	return byte(f.Delimiter)
}

// Extension implements rows.FileFormat.
func (f *Format) Extension() string { return ".csv" + f.Write.Extension() }
