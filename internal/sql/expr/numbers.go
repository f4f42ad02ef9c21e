package expr

import (
	"bytes"
	"cmp"
	"math"

	"github.com/cockroachdb/apd/v3"

	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

var (
	errOverflow     = value.Errorf(value.CodeOutOfRange, "value out of range: overflow")
	errUnderflow    = value.Errorf(value.CodeOutOfRange, "value out of range: underflow")
	errNegativeRoot = value.Errorf("2201F", "cannot take square root of a negative number")
)

func checkedInt(kind planv1.Kind, n int64, ok bool) (value.Value, error) {
	if !ok || !value.FitsInt(kind, n) {
		return null, value.Errorf(value.CodeOutOfRange, "%s out of range", value.KindName(kind))
	}
	return value.Int(n), nil
}

// checkedFloat rounds a result to its type. Infinity and zero are errors unless the arguments explain them.
func checkedFloat(kind planv1.Kind, f float64, mayBeInfinite, mayBeZero bool) (value.Value, error) {
	if kind == float4 {
		f = float64(float32(f))
	}
	switch {
	case math.IsInf(f, 0) && !mayBeInfinite:
		return null, errOverflow
	case f == 0 && !mayBeZero:
		return null, errUnderflow
	}
	return value.Float(f), nil
}

// onInts returns an operator on integers. `f` returns false if it overflows.
func onInts(f func(a, b int64) (int64, bool)) builder {
	return func(c *call) (Func, error) {
		kind := c.result.Kind
		return c.onBoth(func(a, b value.Value) (value.Value, error) {
			n, ok := f(a.Int(), b.Int())
			return checkedInt(kind, n, ok)
		})
	}
}

func divideInts(c *call) (Func, error) {
	return c.onBoth(func(a, b value.Value) (value.Value, error) {
		if b.Int() == 0 {
			return null, value.ErrDivisionByZero
		}
		return checkedInt(c.result.Kind, a.Int()/b.Int(), a.Int() != math.MinInt64 || b.Int() != -1)
	})
}

func modInts(a, b value.Value) (value.Value, error) {
	if b.Int() == 0 {
		return null, value.ErrDivisionByZero
	}
	return value.Int(a.Int() % b.Int()), nil
}

func bitAnd(a, b int64) (int64, bool) { return a & b, true }
func bitOr(a, b int64) (int64, bool)  { return a | b, true }
func bitXor(a, b int64) (int64, bool) { return a ^ b, true }

func bitNot(v value.Value) (value.Value, error) { return value.Int(^v.Int()), nil }

// shift takes the distance modulo 32 or 64, as processors do, and drops the bits that leave the type.
func shift(c *call) (Func, error) {
	unused := map[planv1.Kind]int{smallint: 48, integer: 32}[c.result.Kind]
	mask := int64(max(63-unused, 31))
	if c.name == ">>" {
		return onInts(func(a, b int64) (int64, bool) { return a >> (b & mask), true })(c)
	}
	return onInts(func(a, b int64) (int64, bool) { return a << (b & mask) << unused >> unused, true })(c)
}

func floatArithmetic(c *call) (Func, error) {
	kind, operator := c.result.Kind, c.name[0]
	return c.onBoth(func(left, right value.Value) (value.Value, error) {
		a, b := left.Float(), right.Float()
		infinite := math.IsInf(a, 0) || math.IsInf(b, 0)
		switch operator {
		case '+':
			return checkedFloat(kind, a+b, infinite, true)
		case '-':
			return checkedFloat(kind, a-b, infinite, true)
		case '*':
			return checkedFloat(kind, a*b, infinite, a == 0 || b == 0)
		}
		if b == 0 && !math.IsNaN(a) {
			return null, value.ErrDivisionByZero
		}
		return checkedFloat(kind, a/b, infinite, a == 0 || infinite)
	})
}

func onFloat(f func(float64) float64) builder {
	return ofOne(func(v value.Value) (value.Value, error) { return value.Float(f(v.Float())), nil })
}

func negate(c *call) (Func, error) {
	switch kind := c.result.Kind; {
	case isInteger(kind):
		return c.on(0, func(v value.Value) (value.Value, error) { return checkedInt(kind, -v.Int(), v.Int() != math.MinInt64) })
	case isFloat(kind):
		return onFloat(func(f float64) float64 { return -f })(c)
	}
	return c.on(0, func(v value.Value) (value.Value, error) { return value.Neg(v), nil })
}

func absolute(c *call) (Func, error) {
	switch kind := c.result.Kind; {
	case isInteger(kind):
		return c.on(0, func(v value.Value) (value.Value, error) {
			return checkedInt(kind, max(v.Int(), -v.Int()), v.Int() != math.MinInt64)
		})
	case isFloat(kind):
		return onFloat(math.Abs)(c)
	}
	return c.on(0, func(v value.Value) (value.Value, error) { return value.Mul(v, value.Numeric(int64(v.Sign()), 0)) })
}

func floatSign(f float64) float64 {
	if math.IsNaN(f) {
		return 0
	}
	return float64(cmp.Compare(f, 0))
}

func numericSign(v value.Value) (value.Value, error) {
	if v.IsNaN() {
		return v, nil
	}
	return value.Numeric(int64(v.Sign()), 0), nil
}

// toScale returns round or trunc, whose scale is optional.
func toScale(rescale func(value.Value, int) (value.Value, error)) builder {
	return ofAll(func(v operands) (value.Value, error) { return rescale(v[0], int(v[1].Int())) })
}

// towards returns ceil for the direction 1, and floor for -1.
func towards(direction int) builder {
	return ofOne(func(v value.Value) (value.Value, error) {
		whole, err := value.Trunc(v, 0)
		if err != nil || value.CompareNumerics(v, whole) != direction {
			return whole, err
		}
		return value.Add(whole, value.Numeric(int64(direction), 0))
	})
}

func wholeQuotient(a, b value.Value) (value.Value, error) { return value.DivTo(a, b, 0, false) }

func scaleOf(v value.Value) (value.Value, error) {
	if v.IsSpecial() {
		return null, nil
	}
	return value.Int(int64(v.Scale())), nil
}

func trimScale(v value.Value) (value.Value, error) {
	if v.IsSpecial() || v.Sign() == 0 {
		return value.Trunc(v, 0)
	}
	digits := v.AppendDigits(nil)
	zeros := len(digits) - len(bytes.TrimRight(digits, "0"))
	return value.Trunc(v, max(v.Scale()-zeros, 0))
}

func floatRoot(v value.Value) (value.Value, error) {
	if v.Float() < 0 {
		return null, errNegativeRoot
	}
	return value.Float(math.Sqrt(v.Float())), nil
}

func numericRoot(v value.Value) (value.Value, error) {
	switch {
	case v.Sign() < 0:
		return null, errNegativeRoot
	case v.IsSpecial():
		return v, nil
	}
	weight, _ := v.Leading()
	scale := min(max(15-2*weight, v.Scale()), 1000)
	exact := max(scale, v.Scale()) + 1
	var root apd.BigInt
	root.Sqrt(v.Coefficient(new(apd.BigInt), 2*exact))
	return value.Quotient(&root, value.PowerOfTen(exact-scale), scale, true)
}

func pi(*call) (Func, error) { return always(value.Float(math.Pi)), nil }
