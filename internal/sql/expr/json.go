package expr

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-io/holdfast/internal/sql/value"
)

func document(v value.Value) value.JSONB { return value.JSONB(v.Text()) }

func isContainer(j value.JSONB) bool { return j.IsObject() || j.IsArray() }

func jsonType(j value.JSONB) string {
	switch {
	case j.IsObject():
		return "object"
	case j.IsArray():
		return "array"
	case j.IsString():
		return "string"
	case j.IsNumber():
		return "number"
	case j == "null":
		return "null"
	}
	return "boolean"
}

func jsonTypeOf(s string) string { return jsonType(value.JSONB(s)) }

// field returns the value of an object's key, or "".
func field(j value.JSONB, name string) value.JSONB {
	if !j.IsObject() {
		return ""
	}
	for key, member := range j.Members {
		if key.Unquoted() == name {
			return member
		}
	}
	return ""
}

func memberCount(j value.JSONB) (count int64) {
	for range j.Members {
		count++
	}
	return count
}

// element returns an element of an array, or "". A negative index counts from the end.
func element(j value.JSONB, index int64) value.JSONB {
	if !j.IsArray() {
		return ""
	}
	if index < 0 {
		index += memberCount(j)
	}
	for _, member := range j.Members {
		if index == 0 {
			return member
		}
		index--
	}
	return ""
}

// asArray wraps anything but an array in one.
func asArray(j value.JSONB) value.JSONB {
	if j.IsArray() {
		return j
	}
	return "[" + j + "]"
}

// found returns a part of a document as the call's result, which is jsonb or text. An empty part is missing.
func (c *call) found(j value.JSONB) (value.Value, error) {
	switch {
	case j == "", j == "null" && c.result.Kind == text:
		return null, nil
	case c.result.Kind == text:
		return value.Text(j.Unquoted()), nil
	}
	return value.Text(string(j)), nil
}

func jsonMember(c *call) (Func, error) {
	if c.kind(1) != integer {
		return c.onBoth(func(v, key value.Value) (value.Value, error) { return c.found(field(document(v), key.Text())) })
	}
	return c.onBoth(func(v, index value.Value) (value.Value, error) {
		if document(v).IsObject() {
			return null, nil
		}
		return c.found(element(asArray(document(v)), index.Int()))
	})
}

// jsonPath is also the subscript, which does not evaluate its path for a NULL.
func jsonPath(c *call) (Func, error) {
	path := call{args: c.args[1:]}
	return func(row value.Row) (value.Value, error) {
		v, err := c.args[0](row)
		if err != nil || v.IsNull() && c.name == "subscript" {
			return null, err
		}
		values, err := path.evaluate(make(value.Row, 0, 8), row)
		if err != nil || v.IsNull() || slices.ContainsFunc(values, value.Value.IsNull) {
			return null, err
		}
		j := document(v)
		for i := 0; i < len(values) && j != ""; i++ {
			j = step(j, values[i].Text())
		}
		return c.found(j)
	}, nil
}

func jsonbByPath(c *call) (Func, error) {
	return c.onBoth(func(v, path value.Value) (value.Value, error) {
		j := document(v)
		for name := range path.Elements {
			if name.IsNull() || j == "" {
				return null, nil
			}
			j = step(j, name.Text())
		}
		return c.found(j)
	})
}

// pathIndex reads a part of a path as the index of an element.
func pathIndex(name string) (int64, error) {
	return strconv.ParseInt(strings.TrimLeft(name, " \t\n\v\f\r"), 10, 32)
}

func step(j value.JSONB, name string) value.JSONB {
	if !j.IsArray() {
		return field(j, name)
	}
	index, err := pathIndex(name)
	if err != nil {
		return ""
	}
	return element(j, index)
}

// isNamed reports whether a member is a field with that key, or an element that is that string.
func isNamed(key, member value.JSONB, name string) bool {
	label := cmp.Or(key, member)
	return label.IsString() && label.Unquoted() == name
}

func hasKey(j value.JSONB, name string) bool {
	for key, member := range j.Members {
		if isNamed(key, member, name) {
			return true
		}
	}
	return isNamed("", j, name)
}

func jsonHasKey(v, name value.Value) (value.Value, error) {
	return value.Bool(hasKey(document(v), name.Text())), nil
}

// jsonHasKeys returns ?| if a present key is decisive, and ?& if a missing one is.
func jsonHasKeys(decisive bool) builder {
	return func(c *call) (Func, error) {
		return func(row value.Row) (value.Value, error) {
			values, err := c.evaluate(make(value.Row, 0, 8), row)
			if err != nil || values[0].IsNull() {
				return null, err
			}
			for _, name := range values[1:] {
				if !name.IsNull() && hasKey(document(values[0]), name.Text()) == decisive {
					return value.Bool(decisive), nil
				}
			}
			return value.Bool(!decisive), nil
		}, nil
	}
}

// jsonbHasElements is jsonHasKeys for the elements of an array.
func jsonbHasElements(decisive bool) builder {
	return ofTwo(func(v, names value.Value) (value.Value, error) {
		for name := range names.Elements {
			if !name.IsNull() && hasKey(document(v), name.Text()) == decisive {
				return value.Bool(decisive), nil
			}
		}
		return value.Bool(!decisive), nil
	})
}

func jsonContains(a, b value.Value) (value.Value, error) {
	whole, part := document(a), document(b)
	if whole.IsArray() && !isContainer(part) { // only at the top does an array contain a scalar
		return value.Bool(anyContains(whole, part)), nil
	}
	return value.Bool(contains(whole, part)), nil
}

func contains(whole, part value.JSONB) bool {
	if whole == "" || jsonType(whole) != jsonType(part) {
		return false
	}
	for key, member := range part.Members {
		if key == "" && !anyContains(whole, member) || key != "" && !contains(field(whole, key.Unquoted()), member) {
			return false
		}
	}
	return isContainer(part) || whole.Normalized() == part.Normalized()
}

func anyContains(array, part value.JSONB) bool {
	for _, member := range array.Members {
		if contains(member, part) {
			return true
		}
	}
	return false
}

func jsonArrayLength(v value.Value) (value.Value, error) {
	if !document(v).IsArray() {
		return null, value.Errorf(value.CodeInvalidParameter, "cannot get array length of a jsonb %s", jsonType(document(v)))
	}
	return value.Int(memberCount(document(v))), nil
}
