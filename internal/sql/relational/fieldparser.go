package relational

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"
	"unicode/utf8"

	"github.com/holdfast-io/holdfast/internal/rows"
	"github.com/holdfast-io/holdfast/internal/rows/csv"
	"github.com/holdfast-io/holdfast/internal/rows/textfile"
	"github.com/holdfast-io/holdfast/internal/settings"
	"github.com/holdfast-io/holdfast/internal/sql/catalog"
	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// fieldParser converts the fields of a source's records to values (rule Q100).
// The formats' rules come first, so SQL reads a record as programs do.
type fieldParser struct {
	chain *Chain
	// `session` has the zone of the option time-zone.
	session   *value.Session
	converter rows.Converter
	dates     textfile.DateSettings
	// formatsFirst is set if the rules of the formats take precedence over PostgreSQL's. `shifts` is set if they move a time in UTC.
	formatsFirst, shifts bool
	// `digits` is how many digits after the second reach PostgreSQL's rounding.
	digits int
	// `changes` is set if the records have Debezium's form.
	changes bool
	// `cells` has the columns of numbers whose fields `csv` leaves as text.
	cells   []*planv1.Column
	csv     csv.Format
	scratch []byte
	// `conventions` only finds fields that contradict each other, so that a value does not depend on where reading began.
	conventions rows.Conventions
}

func newFieldParser(c *Chain, s *planv1.Source) (*fieldParser, error) {
	p := &fieldParser{chain: c, session: c.session, changes: s.GetEncoding() == planv1.Encoding_ENCODING_CHANGES}
	if err := settings.Pick(s.GetConnector().GetProperties(), &p.csv, &p.dates); err != nil {
		return nil, err
	}
	p.formatsFirst = s.GetConnector().GetEdition() > 0 || p.dates.DateOrder != ""
	if zone := p.csv.Zone; zone != nil {
		p.converter.Zone, p.session = zone, c.session.In(zone)
		p.shifts = p.formatsFirst && zone != time.UTC
	} else if c.session.Zone == value.UTC {
		p.converter.Zone = time.UTC
	}
	p.digits = 9
	if r := s.GetRelations()[0]; slices.ContainsFunc(r.GetKey(), func(i uint32) bool { return isTemporal(r.Columns[i].GetType()) }) {
		p.digits = 6 // stored keys were cut, and a change must find its row
	}
	for _, column := range s.GetRelations()[0].GetColumns() {
		i := p.csv.Columns.Find(catalog.PathOf(column)[0])
		if i >= 0 && p.csv.Columns[i].Type.Kind == rows.String && column.Metadata == "" && catalog.FormatKind(column.Type.Kind).Numeric() {
			p.cells = append(p.cells, column)
		}
	}
	return p, nil
}

// readUsual is the fast path for a text without escapes, and for the usual spellings of numbers and times.
func (p *fieldParser) readUsual(t *planv1.Type, field rows.Value, v *value.Value) (ok bool) {
	if t.Kind != planv1.Kind_KIND_TEXT && t.Kind != planv1.Kind_KIND_VARCHAR {
		if p.cells != nil || p.shifts && t.Kind == planv1.Kind_KIND_TIMESTAMP && rows.HasOffset(field.Unquoted()) {
			return false
		}
		*v, ok = value.ParseUsual(p.session, t, field.Unquoted())
		return ok
	}
	if t.Modifier != nil || bytes.IndexByte(field, '\\') >= 0 {
		return false
	}
	*v = value.Text(p.chain.text(field.Unquoted()))
	return true
}

// parse converts a field, which may be null.
func (p *fieldParser) parse(column *planv1.Column, field rows.Value) (v value.Value, err error) {
	t := column.GetType()
	switch {
	case field.IsNull():
		return v, nil
	case isTemporal(t):
		v, err = p.parseTime(column, field)
	case t.Element != nil && isTemporal(t.Element):
		return p.parseTimes(column, field)
	case p.changes && value.IsDocument(t) && field.IsText(): // Debezium writes a string that holds the document
		return p.parseContent(t, field)
	case slices.Contains(p.cells, column):
		var number string
		number, err = p.csv.PlainNumber(column.GetName(), string(field.Unquoted()), &p.conventions)
		if err = cmp.Or(p.conventions.Separator(column.GetName()).Conflict(), err); err == nil {
			v, err = value.ParseJSON(p.session, t, rows.Quote(number))
		}
	default:
		v, err = value.ParseJSON(p.session, t, field)
	}
	if err == nil {
		return v, nil
	}
	return value.Value{}, p.explain(t, field, err)
}

// explain returns the error for a field that does not fit its type, or nil if the field is a word for null.
func (p *fieldParser) explain(t *planv1.Type, field rows.Value, cause error) error {
	kind := catalog.FormatKind(t.Kind)
	if text, err := p.converter.Text(field, 0); err == nil && rows.MeansNull(text) && (kind.Numeric() || kind.Temporal() || kind == rows.Boolean) {
		return nil
	}
	if text, err := p.converter.Text(field, 0); err == nil && bytes.IndexByte(text, 0) >= 0 {
		return errNUL
	}
	if _, err := p.converter.Float(field, 64); err != nil && p.changes && kind == rows.Decimal {
		return fmt.Errorf("%w; if this is Debezium's base64, let it write schemas, or set its decimal.handling.mode to string", cause)
	}
	return cause
}

func (p *fieldParser) parseContent(t *planv1.Type, field rows.Value) (value.Value, error) {
	text, err := p.converter.Text(field, 0)
	if err != nil {
		return value.Value{}, err
	}
	return value.Parse(p.session, t, string(text))
}

// parsePlain converts the bytes of a key, a value or a header that has no format. Nil is null.
func (p *fieldParser) parsePlain(column *planv1.Column, data []byte) (value.Value, error) {
	switch t := column.GetType(); {
	case data == nil:
		return value.Value{}, nil
	case len(data) > rows.MaxRecord:
		return value.Value{}, rows.ErrTooLarge
	case column.Binary && binarySizes[t.Kind] > 0:
		return parseBinary(t, data)
	case t.Kind == planv1.Kind_KIND_BYTEA:
		return value.Text(string(data)), nil
	case !isText(data):
		return value.Value{}, errNotText
	case value.IsDocument(t) || t.Element == nil && value.IsCollatable(t):
		return value.Parse(p.session, t, string(data))
	}
	quoted, err := rows.AppendText(nil, data)
	if err != nil {
		return value.Value{}, err
	}
	return p.parse(column, quoted)
}

// errNUL replaces PostgreSQL's message about an escape of JSON, which the input need not have.
var errNUL = value.Errorf("22P05", "the value has a NUL character (U+0000), which SQL's text cannot hold; remove it from the input")

var errNotText = errors.New("expected text in UTF-8, got other bytes, which a column of the type bytea can hold")

func isText(data []byte) bool { return utf8.Valid(data) && bytes.IndexByte(data, 0) < 0 }
