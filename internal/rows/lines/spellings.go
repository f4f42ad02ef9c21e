package lines

import (
	"bytes"
	"regexp"

	"github.com/holdfast-io/holdfast/internal/rows"
	"github.com/holdfast-io/holdfast/internal/rows/textfile"
)

// stringOrNonFinite also matches strings, so that the words inside them are passed over.
var stringOrNonFinite = regexp.MustCompile(`"(?:[^"\\]|\\.)*"?|NaN|-?Infinity`)

// quoteNonFinite puts the bare NaN and Infinity of Python's json.dumps in quotes.
func quoteNonFinite(text []byte) []byte {
	if !bytes.Contains(text, []byte("NaN")) && !bytes.Contains(text, []byte("Infinity")) {
		return text
	}
	return stringOrNonFinite.ReplaceAllFunc(text, func(match []byte) []byte {
		if match[0] == '"' {
			return match
		}
		return rows.Quote(string(match))
	})
}

// spellings rewrites the dates and missing values of declared columns, which may be spelled as in CSV.
type spellings struct {
	textfile.DateSettings
	kinds      map[string]rows.Kind
	dateOrders map[string]string
	converter  rows.Converter
}

// spellingsOf finds the order of each column's dates at the start of a file.
func (j *JSON) spellingsOf(start []byte) spellings {
	s := spellings{DateSettings: j.Read.DateSettings, kinds: map[string]rows.Kind{}, dateOrders: map[string]string{}}
	for _, c := range j.Columns {
		kind := c.Type.Kind
		if kind.Temporal() || kind.Numeric() || kind == rows.Boolean {
			s.kinds[c.Name] = kind
		}
		if kind.Temporal() {
			s.dateOrders[c.Name] = textfile.DateOrderOf(s.textsOf(c.Name, start[:min(len(start), textfile.HeadSize)]))
		}
	}
	return s
}

// textsOf returns the strings that follow a field's name in text, which may end within a record.
func (s *spellings) textsOf(name string, text []byte) (texts []string) {
	for _, rest := range bytes.Split(text, rows.Quote(name))[1:] {
		if field := rows.Fields(append([]byte(`{""`), rest[:min(len(rest), longestDate)]...)); field.Next() && field.Value.IsText() {
			value, _ := s.converter.Text(field.Value, 0) // the record fails when it is read
			texts = append(texts, string(value))
		}
	}
	return texts
}

const longestDate = 80

func (s *spellings) respell(object []byte) ([]byte, error) {
	row, fields := []byte{'{'}, rows.Fields(object)
	for fields.Next() {
		v, err := s.value(string(fields.Name), fields.Value)
		if err != nil {
			return nil, rows.InColumn(string(fields.Name), err)
		}
		row = append(append(append(append(row, fields.Key...), ':'), v...), ',')
	}
	return rows.Close(row, '}'), fields.Err
}

func (s *spellings) value(name string, v rows.Value) (rows.Value, error) {
	kind, typed := s.kinds[name]
	if !typed || !v.IsText() {
		return v, nil
	}
	switch text, err := s.converter.Text(v, 0); {
	case err != nil:
		return nil, err
	case textfile.MeansNull(text):
		return rows.Value("null"), nil
	case kind.Temporal():
		iso, err := s.ISO(string(bytes.TrimSpace(text)), kind, s.dateOrders[name])
		return rows.Quote(iso), err
	}
	return v, nil
}
