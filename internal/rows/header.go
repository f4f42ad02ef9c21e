package rows

import (
	"slices"
	"strings"
	"unicode"

	"github.com/holdfast-io/holdfast/internal/spelling"
)

// Fold returns the form in which names in files are compared: "Customer Name", "customer_name" and "customerName" are equal.
func Fold(name string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsSpace(r) || r == '_' || r == '-' || r == '.' || r == '\uFEFF' {
			return -1
		}
		return unicode.ToLower(r)
	}, name)
}

// Match returns the index of each declared column among the names that a file has, or -1 if it is absent.
// An exact name wins over a folded one. The error is a *Mismatch.
func (s FileSettings) Match(names []string) ([]int, error) {
	declared, indexes := s.Columns.Names(), make([]int, len(s.Columns))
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
		if len(found) > 1 {
			return nil, Mismatched("columns %d and %d of the file are both named %q; rename one", found[0]+1, found[1]+1, name)
		}
		if indexes[i] = -1; found != nil {
			indexes[i], spare[found[0]] = found[0], ""
		}
	}
	if slices.Max(indexes) < 0 {
		return nil, Mismatched("the file has none of the columns %s", strings.Join(declared, ", "))
	}
	for i, c := range s.Columns {
		if indexes[i] >= 0 {
			continue
		}
		if c.Type.NotNull {
			return nil, Mismatched("the file has no column %q; it has %.300q", c.Name, strings.Join(names, ", "))
		}
		if other := similar(c.Name, spare); other != "" && s.UnknownFields != "ignore" {
			return nil, Mismatched("the file has no column %q, but has %.100q; rename one, or set unknown-fields to ignore if they differ", c.Name, other)
		}
	}
	return indexes, nil
}

// similar returns a name that looks like a misspelling of the column, or like the column with a unit after it.
func similar(column string, names []string) string {
	if len(column) < 5 {
		return "" // all short names are near each other
	}
	if i := slices.IndexFunc(names, func(name string) bool { return strings.HasPrefix(Fold(name), Fold(column)) }); i >= 0 {
		return names[i]
	}
	return spelling.Nearest(column, names)
}

// Without returns the columns that are not named in omit.
func (cs Columns) Without(omit []string) Columns {
	return slices.DeleteFunc(slices.Clone(cs), func(c Column) bool { return slices.Contains(omit, c.Name) })
}
