package expr

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-io/holdfast/internal/sql/value"
)

// This file reads the type json, whose parts keep their text.

func documentType(s string) string { return jsonType(value.JSONB(value.JSON(s).Trimmed())) }

func countMembers(j value.JSON) (count int64) {
	for range j.Members {
		count++
	}
	return count
}

func documentLength(v value.Value) (value.Value, error) {
	j := value.JSON(v.Text())
	if !j.IsArray() {
		return null, value.Errorf(value.CodeInvalidParameter, "cannot get array length of a json %s", documentType(v.Text()))
	}
	return value.Int(countMembers(j)), nil
}

func documentMember(c *call) (Func, error) {
	byIndex := c.kind(1) == integer
	return c.onBoth(func(v, which value.Value) (value.Value, error) {
		j := value.JSON(v.Text())
		if err := j.CheckEscapes(); err != nil || byIndex != j.IsArray() {
			return null, err
		}
		if byIndex {
			which = value.Text(strconv.FormatInt(which.Int(), 10))
		}
		return c.found(value.JSONB(follow(j, value.Row{which})))
	})
}

// documentPath takes the path as an array, or as further arguments.
func documentPath(c *call) (Func, error) {
	return func(row value.Row) (value.Value, error) {
		values, err := c.evaluate(make(value.Row, 0, 8), row)
		if err != nil || slices.Contains(values, null) {
			return null, err
		}
		j, path := value.JSON(values[0].Text()), values[1:]
		if c.kind(1) == array {
			if err := c.reserve(path[0].Cardinality() * int64(null.Size())); err != nil {
				return null, err
			}
			path = slices.Collect(path[0].Elements)
		}
		if slices.Contains(path, null) {
			return null, nil
		}
		if err := j.CheckEscapes(); err != nil {
			return null, err
		}
		part := value.JSONB(follow(j, path))
		if len(path) == 0 && !isContainer(part) && (c.result.Kind != text || !part.IsString() && part != "null") {
			return value.Text(strings.TrimRight(string(j), " \t\n\r")), nil // PostgreSQL keeps the spaces before a scalar
		}
		return c.found(part)
	}, nil
}

// follow returns the last part of a document that has a path, or "". A repeated key may lead to several parts.
func follow(j value.JSON, path value.Row) (last value.JSON) {
	if len(path) == 0 {
		return j.Trimmed()
	}
	var index int64
	if j.IsArray() {
		var err error
		if index, err = pathIndex(path[0].Text()); err != nil {
			return ""
		}
	}
	if index < 0 {
		index += countMembers(j)
	}
	for key, member := range j.Members {
		if key == "" && index == 0 || key != "" && key.Unquoted() == path[0].Text() {
			last = cmp.Or(follow(member, path[1:]), last)
		}
		index--
	}
	return last
}
