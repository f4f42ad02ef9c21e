package lines

import (
	"bytes"
	"fmt"
	"iter"
	"slices"

	"github.com/holdfast-io/holdfast/internal/rows"
	"github.com/holdfast-io/holdfast/internal/rows/textfile"
)

// mostNamesCompared limits the names among which a misspelled field is looked for, and mostNamesShown those in a warning.
const mostNamesCompared, mostNamesShown = 256, 8

// absentField returns a warning if no object in the next 128 KiB has one of the fields, while some have another name. For a field that
// may be null, that name must be like the field's. A misspelled field would otherwise be empty in every row, without a word.
func (r *jsonReader) absentField(fields rows.Columns) (kind, text string) {
	var others []string
	found := make([]bool, len(fields))
	for _, name := range namesIn(r.Data[:min(len(r.Data), textfile.HeadSize)]) {
		if i := fields.Find(name); i >= 0 {
			found[i] = true
		} else {
			others = append(others, name)
		}
	}
	for i, field := range fields {
		given := slices.ContainsFunc(r.constants, func(c rows.Constant) bool { return rows.Fold(c.Name) == rows.Fold(field.Name) })
		alike := rows.Alike(field.Name, others)
		if len(alike) == 0 && field.Type.NotNull {
			alike = others[:min(len(others), mostNamesShown)]
		}
		if !found[i] && !given && !field.Type.Unread && len(alike) > 0 {
			return "absent-field", fmt.Sprintf("the first objects have no field %q, but they have %.40q; if you mean one of those, correct the name", field.Name, alike)
		}
	}
	return "", ""
}

// namesIn returns the names of the fields of the complete objects in a text, each name once.
func namesIn(text []byte) (names []string) {
	seen := map[string]bool{}
	for field := range fieldsIn(text) {
		if !seen[string(field.Name)] {
			seen[string(field.Name)] = true
			names = append(names, string(field.Name))
		}
		if len(names) > mostNamesCompared {
			return nil // the names are data, as in a map
		}
	}
	return names
}

// fieldsIn yields the fields of the complete objects in a text.
func fieldsIn(text []byte) iter.Seq[*rows.Scanner] {
	return func(yield func(*rows.Scanner) bool) {
		for {
			text = bytes.TrimLeft(text, " \t\r\n,[]")
			n := elementLength(text)
			if n == 0 {
				return
			}
			for s := rows.Fields(text[:n]); s.Next(); {
				if !yield(&s) {
					return
				}
			}
			text = text[n:]
		}
	}
}
