package expr

import (
	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

const (
	isValidNumber = 241
	isJSONNumber  = 540
)

// IsValidInput returns pg_input_is_valid for a text and a type.
func IsValidInput(e *planv1.Expr, t *planv1.Type) *planv1.Expr {
	return newCall(isValidNumber, value.TypeOf(boolean), e, Constant(value.Text(value.TypeName(t)), value.TypeOf(text)), Constant(null, t))
}

func isValidInput(c *call) (Func, error) {
	session := c.ForValidation()
	return c.on(0, func(v value.Value) (value.Value, error) {
		_, err := value.Parse(session, c.exprs[2].Type, v.Text())
		if value.IsOwnLimit(err) {
			return null, err
		}
		return value.Bool(err == nil), nil
	})
}

// IsJSON returns IS JSON for a text or a document. `shape` is value, scalar, array or object.
func IsJSON(e *planv1.Expr, shape string, uniqueKeys bool) *planv1.Expr {
	return newCall(isJSONNumber, value.TypeOf(boolean), e, Constant(value.Text(shape), value.TypeOf(text)), truthValue(uniqueKeys))
}

func isJSON(c *call) (Func, error) {
	shape, err := c.constantText(1, "shape")
	if err != nil {
		return nil, err
	}
	isParsed, checksKeys := value.IsDocument(c.exprs[0].Type), isSet(c.exprs[2]) && c.kind(0) != jsonb
	return c.on(0, func(v value.Value) (value.Value, error) {
		j := value.JSON(v.Text())
		var err error
		if !isParsed {
			err = value.CheckJSON(v.Text())
		}
		if value.IsOwnLimit(err) {
			return null, err
		}
		return value.Bool(err == nil && hasShape(j, shape) && (!checksKeys || j.CheckEscapes() == nil && hasUniqueKeys(j))), nil
	})
}

func hasShape(j value.JSON, shape string) bool {
	switch {
	case shape == "value":
		return true
	case j.IsObject():
		return shape == "object"
	case j.IsArray():
		return shape == "array"
	}
	return shape == "scalar"
}

// hasUniqueKeys reads a valid document once, however deeply it is nested.
func hasUniqueKeys(j value.JSON) bool {
	var open []map[string]bool
	var last value.JSON
	for i := 0; i < len(j); i++ {
		switch j[i] {
		case '{':
			open = append(open, map[string]bool{})
		case '}':
			open = open[:len(open)-1]
		case '"':
			start := i
			for i++; j[i] != '"'; i++ {
				if j[i] == '\\' {
					i++
				}
			}
			last = j[start : i+1]
		case ':':
			keys, key := open[len(open)-1], last.Unquoted()
			if keys[key] {
				return false
			}
			keys[key] = true
		}
	}
	return true
}
