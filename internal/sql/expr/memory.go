package expr

import (
	"slices"

	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// workingCopies is how often a computed value counts: itself, and the copy that its consumer builds.
const workingCopies = 2

// mayAllocate reports whether an expression computes a value of any size.
func mayAllocate(e *planv1.Expr) bool {
	return e.GetCall() != nil && value.IsLong(e.Type)
}

// metered makes a call count its result, and give back the memory of its arguments. The caller of the outermost call restores the meter.
func metered(m *value.Meter, e *planv1.Expr, f Func) Func {
	keeps := mayAllocate(e)
	if m == nil || !keeps && !slices.ContainsFunc(arguments(e), mayAllocate) {
		return f
	}
	return func(row value.Row) (value.Value, error) {
		before := m.Used
		v, err := f(row)
		size := workingCopies * len(v.Text())
		if value.Outweighs(m.Used-before, size) {
			v = v.Clone()
		}
		m.Restore(before)
		if err != nil || !keeps {
			return v, err
		}
		return v, m.Use(size)
	}
}

// reserve checks the size of a text that is about to be computed from much smaller ones.
func (c *call) reserve(bytes int64) error {
	if bytes > value.MaxSize {
		return value.ErrTooLarge
	}
	return c.Meter.Use(workingCopies * int(max(bytes, 0)))
}
