package rows

import (
	"fmt"
	"slices"
	"strings"
	"unicode"

	"github.com/holdfast-io/holdfast/internal/bom"
	"github.com/holdfast-io/holdfast/internal/spelling"
)

// Fold returns the form in which names in files are compared: "Customer Name", "customer_name" and "customerName" are equal.
func Fold(name string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsSpace(r) || r == '_' || r == '-' || r == '.' || r == bom.Mark {
			return -1
		}
		return unicode.ToLower(r)
	}, name)
}

// AsField returns a column's name as a program could name a field, without the symbols: "Cost (EUR) %" becomes cost_eur.
func AsField(name string) string {
	words := strings.FieldsFunc(strings.ToLower(name), func(r rune) bool { return !unicode.In(r, unicode.Letter, unicode.Digit, unicode.Mark) })
	return strings.Join(words, "_")
}

// withSymbols returns the index of the only name that differs from a column's by symbols, as "Cost $" does from cost, or else -1.
func withSymbols(column string, names []string) int {
	folded := Fold(column)
	matches := func(name string) bool { return name != "" && Fold(AsField(name)) == folded }
	i := slices.IndexFunc(names, matches)
	if i < 0 || slices.ContainsFunc(names[i+1:], matches) {
		return -1
	}
	return i
}

// Find returns the index of the column that a name in a file stands for, or -1. An exact name wins over a folded one.
func (cs Columns) Find(name string) int {
	if i := slices.IndexFunc(cs, func(c Column) bool { return c.Name == name }); i >= 0 {
		return i
	}
	folded := Fold(name)
	return slices.IndexFunc(cs, func(c Column) bool { return Fold(c.Name) == folded })
}

// Respell returns a file's column names, each respelled to match the corresponding declared column. A name keeps its spelling if
// the file also contains that column's exact name. Any error is a *Mismatch.
func (cs Columns) Respell(names []string) ([]string, error) {
	respelled := slices.Clone(names)
	for i, name := range names {
		c := cs.Find(name)
		if c < 0 || slices.Contains(names, cs[c].Name) {
			continue
		}
		if other := slices.Index(respelled, cs[c].Name); other >= 0 {
			return nil, errBothNamed(other, i, cs[c].Name)
		}
		respelled[i] = cs[c].Name
	}
	return respelled, nil
}

func errBothNamed(first, second int, name string) error {
	return Mismatched("columns %d and %d of the file are both named %q; rename one", first+1, second+1, name)
}

// Spellings returns the columns that determine the field names in a source's rows. These are the declared columns, or else the
// fields of the program's type, or else nil.
func (s FileSettings) Spellings() Columns {
	if s.Columns != nil {
		return s.Columns
	}
	return s.RowType
}

// SetRowType sets RowType. Every format with columns has this method. If a client has derived Columns from the same fields,
// `fields` replaces those columns too, because `fields` is more precise. Derived columns must use the notation that older nodes
// know, which lacks OptionalZone.
func (s *FileSettings) SetRowType(fields Columns) {
	s.RowType = fields
	if s.Columns != nil && s.Columns.String() == fields.String() {
		s.Columns = fields
	}
}

// Declare adds the other columns of a table to Columns, as unread ones. `all` has the table's columns in order.
func (s *FileSettings) Declare(all Columns) {
	read := s.Columns.Names()
	s.Columns = slices.Clone(all)
	for i, c := range all {
		s.Columns[i].Type.Unread = !slices.Contains(read, c.Name)
	}
}

// SourceConverter returns a new Converter for the values in a file. It matches the names of nested fields as Match does.
func (s FileSettings) SourceConverter() *Converter {
	return &Converter{Zone: s.Zone, IgnoreUnknown: true, FoldNames: true, Conventions: s.Conventions}
}

// Match returns, for each declared column, the column's index among the file's column names, or -1 if the column is absent. An
// exact name wins over a folded one, and that over one with symbols. Any error is a *Mismatch.
func (s FileSettings) Match(names []string) ([]int, error) {
	declared, indexes := s.Columns.Names(), make([]int, len(s.Columns))
	names = s.withoutOtherFields(declared, names)
	exact, folded := map[string][]int{}, map[string][]int{}
	for i, name := range names {
		if slices.Contains(declared, name) {
			exact[name] = append(exact[name], i)
		} else {
			folded[Fold(name)] = append(folded[Fold(name)], i)
		}
	}
	spare := slices.Clone(names)
	for i, name := range declared {
		found := exact[name]
		if found == nil {
			found = folded[Fold(name)]
		}
		if len(found) > 1 && !s.Columns[i].Type.Unread {
			return nil, errBothNamed(found[0], found[1], name)
		}
		indexes[i] = -1
		if found != nil {
			indexes[i], spare[found[0]] = found[0], ""
		}
	}
	for i, name := range declared {
		if indexes[i] >= 0 {
			continue
		}
		if found := withSymbols(name, spare); found >= 0 {
			indexes[i], spare[found] = found, ""
		}
	}
	if len(indexes) > 0 && slices.Max(indexes) < 0 {
		return nil, Mismatched("the file has none of the columns %s", strings.Join(declared, ", "))
	}
	for i, c := range s.Columns {
		if indexes[i] >= 0 && names[indexes[i]] != c.Name && !c.Type.Unread {
			s.Conventions.Spelling(declared, c.Name, names[indexes[i]]).Choose(sameField)
		}
		if indexes[i] >= 0 || c.Type.Unread {
			continue
		}
		if c.Type.NotNull {
			return nil, errNoColumn(c.Name, names, spare)
		}
		if other := similar(c.Name, spare); other != "" && s.UnknownFields != "ignore" {
			return nil, Mismatched("%s, or else set unknown-fields to ignore", hasOther(c.Name, other))
		}
	}
	return indexes, nil
}

// withoutOtherFields blanks each of a file's names that this file or another has beside a column's exact name.
func (s FileSettings) withoutOtherFields(declared, names []string) []string {
	columnOf := byFold(declared)
	left := slices.Clone(names)
	for i, name := range names {
		column := columnOf(name)
		if column == NoColumn {
			column = columnOf(AsField(name))
		}
		if column == NoColumn || slices.Contains(declared, name) {
			continue
		}
		spelling := s.Conventions.Spelling(declared, declared[column], name)
		if slices.Contains(names, declared[column]) {
			spelling.Show(otherField)
		} else if spelling.Shown() != 0 {
			left[i] = ""
		}
	}
	return left
}

// Absence is a Warner for a file that lacks an optional column. It is empty if there is nothing to warn of.
type Absence string

// Absence takes the result of Match. A column may be misnamed if the file lacks it while others of the file's columns are not read.
func (s FileSettings) Absence(indexes []int, names []string) Absence {
	absent := -1
	for i, index := range slices.Backward(indexes) {
		if index < 0 && !s.Columns[i].Type.Unread {
			absent = i
		}
	}
	read := len(slices.DeleteFunc(slices.Clone(indexes), func(i int) bool { return i < 0 }))
	if absent < 0 || read == len(names) || s.UnknownFields == "ignore" {
		return ""
	}
	return Absence(fmt.Sprintf("the file has no column %q, so that field is null in every row; if you mean another of its columns, correct the name",
		s.Columns[absent].Name))
}

// AbsentField is like Absence for a source without declared columns. It compares the fields of the program's type with the file's
// respelled names and its partition columns.
func (s FileSettings) AbsentField(names, constants []string) Absence {
	fields := s.RowType.Without(constants).Names()
	absent := slices.IndexFunc(fields, func(field string) bool { return !slices.Contains(names, field) })
	unread := slices.ContainsFunc(names, func(name string) bool { return !slices.Contains(fields, name) })
	if absent < 0 || !unread || s.UnknownFields == "ignore" {
		return ""
	}
	return Absence(fmt.Sprintf("the file has no column %q, so that field has its default in every row; if you mean another of its columns, correct the name",
		fields[absent]))
}

// Warning implements Warner.
func (a Absence) Warning() (kind, text string) {
	if a == "" {
		return "", ""
	}
	return "absent-field", string(a)
}

// errNoColumn returns the error for a missing column. The error quotes the names in the file's header only if most of those names
// are declared columns. Otherwise the header may really be a data row, whose values must not be shown.
func errNoColumn(column string, names, spare []string) error {
	unknown := len(slices.DeleteFunc(slices.Clone(spare), func(name string) bool { return name == "" }))
	if 2*unknown < len(names) {
		return Mismatched("the file has no column %q; it has %.300q", column, strings.Join(names, ", "))
	}
	if other := similar(column, spare); other != "" {
		return Mismatched("%s", hasOther(column, other))
	}
	return Mismatched("the file has no column %q among its %d columns", column, len(names))
}

func hasOther(column, other string) string {
	return fmt.Sprintf("the file has no column %q, but has %.100q; if you mean that one, name the field %.100s", column, other, AsField(other))
}

// `similar` returns a name that looks like a misspelling of the column, or like the column's name followed by a unit.
func similar(column string, names []string) string {
	if len(column) < 5 {
		return "" // all short names are near each other
	}
	if i := slices.IndexFunc(names, func(name string) bool { return strings.HasPrefix(Fold(name), Fold(column)) }); i >= 0 {
		return names[i]
	}
	return spelling.Nearest(column, names)
}

// Alike returns the names that are similar to a column's, or that share a word with it.
func Alike(column string, names []string) []string {
	const shortestWord = 4
	nearest, words := similar(column, names), strings.Split(AsField(column), "_")
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		shared := func(word string) bool { return len(word) >= shortestWord && slices.Contains(words, word) }
		return name != nearest && !slices.ContainsFunc(strings.Split(AsField(name), "_"), shared)
	})
}

// Without returns the columns that are not named in `omit`.
func (cs Columns) Without(omit []string) Columns {
	return slices.DeleteFunc(slices.Clone(cs), func(c Column) bool { return slices.Contains(omit, c.Name) })
}
