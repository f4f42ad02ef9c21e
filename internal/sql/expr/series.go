package expr

import (
	"cmp"
	"slices"

	"github.com/holdfast-io/holdfast/internal/sql/value"
)

var (
	errZeroStep      = value.Errorf(value.CodeInvalidParameter, "step size cannot equal zero")
	errSpecialSeries = value.Errorf(value.CodeInvalidParameter, "an argument of generate_series cannot be NaN or infinity")
)

func series(c *call) (rowGenerator, error) {
	switch {
	case isInteger(c.kind(0)):
		return integerSeries, nil
	case c.kind(0) == numeric:
		return numericSeries, nil
	}
	sum, err := Apply("+", Column(0, c.result), Column(2, c.exprs[2].Type))
	if err != nil {
		return nil, err
	}
	next, err := Compile(c.Session, sum)
	return func(args value.Row, add func(value.Value) error) (err error) {
		if args[2].Interval().Infinite() != 0 {
			return errSpecialSeries
		}
		sign := cmp.Compare(cmp.Or(args[2].Interval().Span()), 0)
		if sign == 0 {
			return errZeroStep
		}
		for err == nil && cmp.Compare(args[0].Int(), args[1].Int()) != sign {
			if err = add(args[0]); err == nil {
				args[0], err = next(args)
			}
		}
		return err
	}, err
}

func integerSeries(args value.Row, add func(value.Value) error) (err error) {
	step := append(args, value.Int(1))[2].Int()
	if step == 0 {
		return errZeroStep
	}
	for n, ok := args[0].Int(), true; ok && err == nil && cmp.Compare(n, args[1].Int()) != cmp.Compare(step, 0); n, ok = value.AddInt(n, step) {
		err = add(value.Int(n))
	}
	return err
}

func numericSeries(args value.Row, add func(value.Value) error) (err error) {
	step := append(args, value.Numeric(1, 0))[2]
	switch {
	case slices.ContainsFunc(args, value.Value.IsSpecial):
		return errSpecialSeries
	case step.Sign() == 0:
		return errZeroStep
	}
	for n := args[0]; err == nil && value.CompareNumerics(n, args[1])*step.Sign() <= 0; {
		if err = add(n); err == nil {
			n, err = value.Add(n, step)
		}
	}
	return err
}
