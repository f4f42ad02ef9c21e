package lines

import (
	"bytes"
	"iter"
	"slices"

	"github.com/holdfast-io/holdfast/internal/rows"
	"github.com/holdfast-io/holdfast/internal/rows/textfile"
)

// `spellings` rewrites the dates and missing values of declared columns, which may be spelled as in CSV.
type spellings struct {
	textfile.DateSettings
	columns   rows.Columns
	indexes   map[string]int // the indexes of columns, by the names in the file
	dates     map[string]textfile.DateColumn
	converter rows.Converter
	// `always` is set if only the program knows the types, so that no failed conversion shows which records need respelling.
	always bool
}

// spellingsOf infers each column's date order from the start of a file.
func (j *JSON) spellingsOf(start []byte) spellings {
	s := spellings{DateSettings: j.Read.DateSettings, columns: j.Columns, dates: map[string]textfile.DateColumn{}, indexes: map[string]int{}}
	if j.Columns == nil {
		s.converter.Zone = j.Zone // no later step gives local times their zone
		s.columns = slices.DeleteFunc(slices.Clone(j.RowType), func(c rows.Column) bool { return !c.Type.Kind.Temporal() })
	}
	if !slices.ContainsFunc(s.columns, func(c rows.Column) bool { return c.Type.Kind.Temporal() }) {
		return s
	}
	start = start[:min(len(start), textfile.HeadSize)]
	var texts map[string][]string
	if hasDayOrMonthFirst(start) {
		texts = s.datesIn(start)
	}
	for _, c := range s.columns {
		if c.Type.Kind.Temporal() {
			s.dates[c.Name] = s.Column(c.Name, texts[c.Name], j.Conventions)
		}
	}
	s.always = j.Columns == nil && s.changeAny(start)
	return s
}

// changeAny reports whether the text has a date that would be respelled.
func (s *spellings) changeAny(text []byte) bool {
	for field := range fieldsIn(text) {
		if v, err := s.value(s.columnOf(field.Name), field.Value); err == nil && v.IsText() && !bytes.Equal(v, field.Value) {
			return true
		}
	}
	return false
}

// datesIn returns the texts of each column of dates or times.
func (s *spellings) datesIn(start []byte) map[string][]string {
	texts := map[string][]string{}
	for field := range textFields(start) {
		if c := s.columnOf(field.Name); c != nil && c.Type.Kind.Temporal() {
			text, _ := s.converter.Text(field.Value, 0) // the record fails when it is read
			texts[c.Name] = append(texts[c.Name], string(text))
		}
	}
	return texts
}

// hasDayOrMonthFirst reports whether any string in the text begins like 1/2/2026. Most files have none, and need no closer look.
func hasDayOrMonthFirst(text []byte) bool {
	for i := 0; i+1 < len(text); i++ {
		if text[i] == '"' && text[i+1]-'0' <= 9 && shortParts(text[i+1:], 2) {
			return true
		}
	}
	return false
}

// shortParts reports whether the text begins with n numbers of one or two digits, each followed by a separator.
func shortParts(text []byte, n int) bool {
	digits := 0
	for digits < len(text) && text[digits]-'0' <= 9 {
		digits++
	}
	rest := bytes.TrimLeft(text[digits:], `-/\., `)
	return digits > 0 && digits <= 2 && digits+len(rest) < len(text) && (n == 1 || shortParts(rest, n-1))
}

// textFields yields the fields at any level whose values are strings that begin with a digit. The text may end within a record.
func textFields(text []byte) iter.Seq[*rows.Scanner] {
	return func(yield func(*rows.Scanner) bool) {
		var object []byte
		for i, c := range text {
			if c != '{' && c != ',' {
				continue
			}
			object = append(append(object[:0], '{'), text[i+1:min(len(text), i+longestDateField)]...)
			if field := rows.Fields(object); field.Next() && field.Value.IsText() && field.Value[1]-'0' <= 9 && !yield(&field) {
				return
			}
		}
	}
}

const longestDateField = 200

// maxIndexes limits the number of names that `spellings` remembers.
const maxIndexes = 1024

// columnOf returns the column that a name in the file stands for, or nil.
func (s *spellings) columnOf(name []byte) *rows.Column {
	i, known := s.indexes[string(name)]
	if !known {
		i = s.columns.Find(string(name))
		if len(s.indexes) < maxIndexes && len(name) < longestDateField {
			s.indexes[string(name)] = i
		}
	}
	if i < 0 {
		return nil
	}
	return &s.columns[i]
}

func (s *spellings) respell(object []byte) ([]byte, error) {
	row, fields := []byte{'{'}, rows.Fields(object)
	for fields.Next() {
		v, err := s.value(s.columnOf(fields.Name), fields.Value)
		if err != nil {
			return nil, rows.InColumn(string(fields.Name), err)
		}
		row = append(append(append(append(row, fields.Key...), ':'), v...), ',')
	}
	return rows.Close(row, '}'), fields.Err
}

func (s *spellings) value(c *rows.Column, v rows.Value) (rows.Value, error) {
	if c == nil || c.Type.Unread || !v.IsText() {
		return v, nil
	}
	kind := c.Type.Kind
	if !kind.Temporal() && !kind.Numeric() && kind != rows.Boolean {
		return v, nil
	}
	switch text, err := s.converter.Text(v, 0); {
	case err != nil:
		return nil, err
	case rows.MeansNull(text):
		return rows.Value("null"), nil
	case kind.Temporal():
		iso, err := s.ISO(string(bytes.TrimSpace(text)), kind, s.dates[c.Name])
		if err == nil && s.converter.Zone != nil && kind == rows.Instant && !c.Type.OptionalZone && !rows.HasOffset([]byte(iso)) {
			return s.converter.Normalizer(&c.Type)(nil, rows.Quote(iso))
		}
		return rows.Quote(iso), err
	}
	return v, nil
}
