package expr

import (
	"maps"
	"slices"

	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// AnyKind is a parameter that takes every type.
const AnyKind = anyKind

// Overload describes a signature to the generator of expressions.
type Overload struct {
	Number             uint32
	Name               string
	Parameters         []planv1.Kind
	Required           int
	Variadic, Operator bool
	Result             planv1.Kind
}

// Overloads returns the supported signatures of scalars, in the order of the table.
func Overloads() (all []Overload) {
	for _, number := range slices.Sorted(maps.Keys(byNumber)) {
		for _, s := range overloadsOf[byNumber[number]] {
			kinds := append([]planv1.Kind{s.result}, s.parameters...)
			if !s.has(absent) && slices.Min(kinds) >= anyKind && slices.Max(kinds) <= other {
				all = append(all, Overload{number, s.name, s.parameters, s.required, s.variadic, isOperator(s.name), s.result})
			}
		}
	}
	return all
}

// Castable reports whether there is a cast between two kinds.
func Castable(from, to planv1.Kind) bool { return castContext(from, to) != impossible }
