package expr

import (
	"errors"
	"fmt"
	"slices"

	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// Func evaluates an expression on a row. It is safe for concurrent use if its session is. The result may refer to the strings of the row.
type Func func(value.Row) (value.Value, error)

var (
	null        value.Value
	errShortRow = errors.New("an expression refers to a column that its row does not have")
)

// Compile returns the function that evaluates an expression.
func Compile(s *value.Session, e *planv1.Expr) (Func, error) {
	switch node := e.GetNode().(type) {
	case *planv1.Expr_Column:
		i := int(node.Column)
		return func(row value.Row) (value.Value, error) {
			if i >= len(row) {
				return null, errShortRow
			}
			return row[i], nil
		}, nil
	case *planv1.Expr_Call:
		args := make([]Func, len(arguments(e)))
		for i, arg := range arguments(e) {
			var err error
			if args[i], err = Compile(s, arg); err != nil {
				return nil, err
			}
		}
		f, err := compileCall(s, e, args)
		return metered(s.Meter, e, f), err
	}
	v, ok := ConstantValue(e)
	if !ok {
		return nil, errors.New("the plan has an expression that is empty or damaged")
	}
	return always(v), nil
}

func always(v value.Value) Func {
	return func(value.Row) (value.Value, error) { return v, nil }
}

func compileCall(s *value.Session, e *planv1.Expr, args []Func) (Func, error) {
	if IsNow(e) {
		return always(null), nil
	}
	f := functionOf(e)
	if f == nil || f.build == nil || !f.takes(len(args)) {
		return nil, fmt.Errorf("the plan calls function %d with %d arguments, which this release does not know", e.GetCall().GetFunction(), len(args))
	}
	if IsStrictlyNull(e) {
		return always(null), nil
	}
	c := &call{Session: s, name: f.name, result: e.Type, exprs: arguments(e), args: args}
	if err := c.checkCollation(f.traits); err != nil {
		return nil, err
	}
	return f.build(c)
}

// Check returns the error that Compile has for a call itself, such as an unsupported pattern. It does not compile the arguments.
func Check(s *value.Session, e *planv1.Expr) error {
	_, err := compileCall(s, e, make([]Func, len(arguments(e))))
	return err
}

// IsStrictlyNull reports whether a call is NULL because an argument is the constant NULL.
func IsStrictlyNull(e *planv1.Expr) bool {
	f, needed := functionOf(e), arguments(e)
	if f == nil || f.traits&lenient != 0 {
		return false
	}
	if f.traits&needsFirst != 0 {
		needed = needed[:1]
	}
	return slices.ContainsFunc(needed, func(arg *planv1.Expr) bool {
		v, ok := collatedConstant(arg)
		return ok && v.IsNull()
	})
}

// collatedConstant returns the value of a constant that may have COLLATE.
func collatedConstant(e *planv1.Expr) (value.Value, bool) {
	for e.GetCall().GetFunction() == collateNumber {
		e = arguments(e)[0]
	}
	return ConstantValue(e)
}

// call is a call that is being compiled.
type call struct {
	*value.Session
	name   string
	result *planv1.Type
	exprs  []*planv1.Expr
	args   []Func
	// `generate` is set by the builder of a function that returns rows.
	generate rowGenerator
}

// builder compiles the calls of a function.
type builder func(*call) (Func, error)

func (c *call) kind(i int) planv1.Kind { return kindOf(c.exprs[i]) }

// constantText returns an argument that must be constant. `role` names the argument.
func (c *call) constantText(i int, role string) (string, error) {
	v, ok := collatedConstant(c.exprs[i])
	if !ok {
		return "", unsupported(fmt.Sprintf("%s with a %s that is not constant", c.name, role), "choose between several calls with CASE")
	}
	return v.Text(), nil
}

type (
	unaryFunc  = func(value.Value) (value.Value, error)
	binaryFunc = func(a, b value.Value) (value.Value, error)
	// operands has the arguments of a call, followed by NULLs. Unlike a slice it needs no allocation.
	operands [7]value.Value
)

// on returns a function of the argument i, which is NULL if that argument is.
func (c *call) on(i int, f unaryFunc) (Func, error) {
	arg := c.args[i]
	return func(row value.Row) (value.Value, error) {
		v, err := arg(row)
		if err != nil || v.IsNull() {
			return value.Value{}, err
		}
		return f(v)
	}, nil
}

// onBoth returns a function of two arguments, which is NULL if either is.
func (c *call) onBoth(f binaryFunc) (Func, error) {
	left, right := c.args[0], c.args[1]
	return func(row value.Row) (value.Value, error) {
		a, err := left(row)
		if err != nil {
			return null, err
		}
		b, err := right(row)
		if err != nil || a.IsNull() || b.IsNull() {
			return null, err
		}
		return f(a, b)
	}, nil
}

// onAll returns a function of all arguments, which is NULL if any is.
func (c *call) onAll(f func(operands) (value.Value, error)) (Func, error) {
	return func(row value.Row) (value.Value, error) {
		var all operands
		values, err := c.evaluate(all[:0], row)
		if err != nil || slices.ContainsFunc(values, value.Value.IsNull) {
			return null, err
		}
		return f(all)
	}, nil
}

// maxArgumentsSize limits the memory of a long list of arguments.
const maxArgumentsSize = 2 * value.MaxSize

// evaluate appends the values of all arguments.
func (c *call) evaluate(dst, row value.Row) (value.Row, error) {
	size := 0
	for _, arg := range c.args {
		v, err := arg(row)
		if err != nil {
			return nil, err
		}
		size += v.Size()
		if size > maxArgumentsSize && len(dst) >= len(operands{}) {
			return nil, value.ErrTooLarge
		}
		dst = append(dst, v)
	}
	return dst, nil
}

func ofOne(f unaryFunc) builder { return func(c *call) (Func, error) { return c.on(0, f) } }

func ofTwo(f binaryFunc) builder { return func(c *call) (Func, error) { return c.onBoth(f) } }

func ofAll(f func(operands) (value.Value, error)) builder {
	return func(c *call) (Func, error) { return c.onAll(f) }
}

func identity(c *call) (Func, error) { return c.args[0], nil }

// swapped compiles a call as if its two arguments were written in the other order.
func swapped(build builder) builder {
	return func(c *call) (Func, error) {
		c.exprs, c.args = []*planv1.Expr{c.exprs[1], c.exprs[0]}, []Func{c.args[1], c.args[0]}
		return build(c)
	}
}

// refused is for a function that PostgreSQL has, and whose results Holdfast cannot match.
func refused(hint string) builder {
	return func(c *call) (Func, error) { return nil, unsupported(describeCall(c.name, c.exprs), hint) }
}
