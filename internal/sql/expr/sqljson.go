package expr

import (
	"strings"

	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// JSONFunction is a function of SQL/JSON that follows a path. Its value is its number.
type JSONFunction uint32

// These are JSON_VALUE, JSON_QUERY and JSON_EXISTS.
const (
	JSONValue  JSONFunction = 537
	JSONQuery  JSONFunction = 538
	JSONExists JSONFunction = 539
)

// JSONOptions has the clauses of a [JSONFunction] that are no values. The bits are stored.
type JSONOptions int64

// These are ERROR ON EMPTY, ERROR ON ERROR, WITH CONDITIONAL WRAPPER and WITH WRAPPER.
const (
	FailsIfEmpty JSONOptions = 1 << iota
	FailsOnError
	WrapsSeveral
	WrapsAll
)

const searchOverloads = "jsonb text any any int4: any"

// SearchJSON returns a call of a [JSONFunction]. All arguments but the document are constants, and the defaults have the result's type.
func SearchJSON(f JSONFunction, document, path, onEmpty, onError *planv1.Expr, options JSONOptions) *planv1.Expr {
	return newCall(uint32(f), onError.Type, document, path, onEmpty, onError, Constant(value.Int(int64(options)), value.TypeOf(integer)))
}

// pathSearch is a compiled call of a JSONFunction.
type pathSearch struct {
	*call
	path             simplePath
	onEmpty, onError value.Value
	options          JSONOptions
	// `reading` is the session in which items are converted.
	reading *value.Session
}

var (
	errNoItem       = value.Errorf("22035", "no SQL/JSON item found for specified path")
	errSeveralItems = value.Errorf("22034", "JSON path expression must return a single item")
	errNoScalar     = value.Errorf("2203F", "JSON path expression in JSON_VALUE must return single scalar item")
)

// searchPath compiles a JSONFunction that converts its items, or JSON_EXISTS if `convert` is nil.
func searchPath(convert func(*pathSearch, []value.JSONB) (value.Value, error)) builder {
	return func(c *call) (Func, error) {
		written, err := c.constantText(1, "path")
		if err != nil {
			return nil, err
		}
		s := &pathSearch{call: c, options: JSONOptions(constantInt(c.exprs[4])), reading: c.ForValidation()}
		s.onEmpty, _ = ConstantValue(c.exprs[2])
		s.onError, _ = ConstantValue(c.exprs[3])
		if s.path, err = parsePath(c.Session, written); err != nil {
			return nil, err
		}
		return c.on(0, func(v value.Value) (value.Value, error) {
			items, err := s.path.find(nil, document(v), s.path.steps)
			switch {
			case err != nil:
			case convert == nil:
				return value.Bool(len(items) > 0), nil
			case len(items) == 0 && s.options&FailsIfEmpty != 0:
				return null, errNoItem
			case len(items) == 0:
				return s.onEmpty, nil
			default:
				v, err = convert(s, items)
			}
			if err != nil && s.options&FailsOnError == 0 && !value.IsOwnLimit(err) {
				return s.onError, nil
			}
			return v, err
		})
	}
}

func (s *pathSearch) scalar(items []value.JSONB) (value.Value, error) {
	switch item := items[0]; {
	case len(items) > 1:
		return null, errSeveralItems
	case isContainer(item):
		return null, errNoScalar
	case item == "null":
		return null, nil
	case value.IsDocument(s.result):
		return value.Text(string(item)), nil
	case item == "true" || item == "false": // PostgreSQL prints it as a boolean
		return value.Parse(s.reading, s.result, string(item[:1]))
	}
	return value.Parse(s.reading, s.result, items[0].Unquoted())
}

func (s *pathSearch) document(items []value.JSONB) (value.Value, error) {
	texts := make([]string, len(items))
	for i, item := range items {
		texts[i] = string(item)
	}
	switch {
	case s.options&WrapsAll != 0, s.options&WrapsSeveral != 0 && len(items) > 1:
		return value.Parse(s.reading, s.result, "["+strings.Join(texts, ", ")+"]")
	case len(items) > 1:
		return null, errSeveralItems
	}
	return value.Parse(s.reading, s.result, texts[0])
}
