package rows

import (
	"bytes"
	"slices"
)

// NullPartition is Hive's name for the partition of null values and of empty text.
const NullPartition = "__HIVE_DEFAULT_PARTITION__"

// PartitionValue is a directory named Column=Text, without its escapes.
type PartitionValue struct {
	Column, Text string
	// IfDeclared is set for a directory in the source's own path. Such a directory becomes a column only if the rows declare a
	// column with that name.
	IfDeclared bool
}

// Constant is a column that has the same value in all rows of a file.
type Constant struct {
	Name  string
	field []byte // `"name":value,`
	err   error  // a *Rejection, if the value does not fit the column
}

// Constants are the columns that a file gets from the directories in the file's path.
type Constants []Constant

// Constants returns the partition columns of a file. A value is text, unless its column or field has another type.
func (s FileSettings) Constants(f File) (all Constants) {
	declared := s.Spellings()
	for _, p := range f.Partition {
		c := Column{p.Column, Type{Kind: String}}
		if i := declared.Find(p.Column); i >= 0 {
			c = declared[i]
		} else if declared != nil || p.IfDeclared {
			continue
		}
		if c.Type.Unread {
			all = append(all, Constant{Name: c.Name})
			continue
		}
		field, err := s.appendPartitionValue(Label(c.Name), p.Text, &c.Type)
		all = append(all.Without([]string{c.Name}), Constant{c.Name, append(field, ','), InColumn(c.Name, err)})
	}
	return all
}

func (s FileSettings) appendPartitionValue(dst []byte, text string, t *Type) ([]byte, error) {
	normalize := s.SourceConverter().Normalizer(t)
	if text == NullPartition && t.Kind == String && t.NotNull {
		text = ""
	} else if text == NullPartition {
		return normalize(dst, nil)
	}
	if v, err := ParseValue([]byte(text)); err == nil && t.Kind >= Array {
		return normalize(dst, v)
	}
	v, err := AppendText(nil, []byte(text))
	if err != nil {
		return dst, err
	}
	out, err := normalize(dst, v)
	switch {
	case err != nil && text == "NULL" && t.Kind != String: // as DuckDB writes it
		return normalize(dst, nil)
	case err != nil && t.Kind == Boolean: // Python writes True
		return normalize(dst, bytes.ToLower(v))
	}
	return out, err
}

// Without returns the constants whose names are not in `names`. A column in the file itself takes precedence over a directory.
func (cs Constants) Without(names []string) Constants {
	return slices.DeleteFunc(slices.Clone(cs), func(c Constant) bool {
		return slices.ContainsFunc(names, func(name string) bool { return Fold(name) == Fold(c.Name) })
	})
}

// Names returns the names of the constants.
func (cs Constants) Names() (names []string) {
	for _, c := range cs {
		names = append(names, c.Name)
	}
	return names
}

// AddTo appends the constants to a JSON object, and reuses the object's memory. Any error is a *Rejection.
func (cs Constants) AddTo(object []byte) ([]byte, error) {
	if len(cs) == 0 {
		return object, nil
	}
	if object = bytes.TrimSpace(object[:len(object)-1]); len(object) > 1 {
		object = append(object, ',')
	}
	for i := range cs {
		if cs[i].err != nil {
			return object, cs[i].err
		}
		object = append(object, cs[i].field...)
	}
	return Close(object, '}'), nil
}
