package aggregate

// NullBits is the 8-byte value of a sum, minimum or maximum that has seen only nulls. Such an accumulator has no room for a flag.
// As a float64, the value is a NaN that no arithmetic produces. As an int64, it is an arbitrary number above 9.2e18.
const NullBits = 0x7FF8_6E75_6C6C_0001

// SkipNil applies fn to the values that are not nil. The accumulator and the result are nil until the first such value arrives.
func SkipNil[IN, V, ACC, OUT any](value func(IN) *V, fn Function[V, ACC, OUT]) Function[IN, *ACC, *OUT] {
	return nilSkipping[IN, V, ACC, OUT]{value, fn}
}

type nilSkipping[IN, V, ACC, OUT any] struct {
	value func(IN) *V
	fn    Function[V, ACC, OUT]
}

func (nilSkipping[IN, V, ACC, OUT]) CreateAccumulator() *ACC { return nil }

func (s nilSkipping[IN, V, ACC, OUT]) Add(in IN, acc *ACC) *ACC {
	v := s.value(in)
	switch {
	case v == nil:
		return acc
	case acc == nil:
		return new(s.fn.Add(*v, s.fn.CreateAccumulator()))
	}
	return new(s.fn.Add(*v, *acc))
}

func (s nilSkipping[IN, V, ACC, OUT]) Merge(a, b *ACC) *ACC {
	switch {
	case a == nil:
		return b
	case b == nil:
		return a
	}
	return new(s.fn.Merge(*a, *b))
}

func (s nilSkipping[IN, V, ACC, OUT]) GetResult(acc *ACC) *OUT {
	if acc == nil {
		return nil
	}
	return new(s.fn.GetResult(*acc))
}
