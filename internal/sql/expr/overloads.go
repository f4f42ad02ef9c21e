package expr

import (
	"slices"
	"strings"

	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// Rival is a function or operator that a database has besides the built-in ones.
type Rival struct {
	// Parameters has nil for a parameter that takes any type. An enum or another type without a name stands for all of its kind.
	Parameters []*planv1.Type
	// Optional counts the parameters with defaults. If Variadic is set, the last parameter repeats.
	Optional int
	Variadic bool
}

// Conversion is a cast that a database has besides the built-in ones.
type Conversion struct{ From, To *planv1.Type }

// Converts reports whether the cast is between the given types.
func (c Conversion) Converts(from, to *planv1.Type) bool {
	return Covers(c.From, from) && Covers(c.To, to)
}

// Covers reports whether a parameter of a [Rival] takes a type without a cast.
func Covers(parameter, t *planv1.Type) bool {
	name, _, _ := strings.Cut(t.GetName(), "(")
	return parameter == nil || parameter.Kind == t.GetKind() && slices.Contains([]string{"", name, t.GetName()}, parameter.Name)
}

// OperatorOf returns the operator that PostgreSQL looks up for a name of [Apply], or "" if there is none.
func OperatorOf(name string) string {
	switch {
	case name == "nullif", name == "is distinct from", name == "is not distinct from":
		return "="
	case isOperator(name):
		return name
	}
	return ""
}

func kindsOf(types []*planv1.Type) (kinds []planv1.Kind) {
	for _, t := range types {
		kinds = append(kinds, t.GetKind())
	}
	return kinds
}

// `takes` reports whether an argument reaches a parameter, given the database's implicit casts.
func takes(parameter, argument *planv1.Type, implicit []Conversion) bool {
	return Covers(parameter, argument) || takesArray(parameter, argument) ||
		argument.Kind != parameter.Kind && castContext(argument.Kind, parameter.Kind) == Implicit ||
		slices.ContainsFunc(implicit, func(c Conversion) bool { return c.Converts(argument, parameter) })
}

// takesArray reports whether both types are arrays of built-in types, and the argument's elements convert implicitly.
func takesArray(parameter, argument *planv1.Type) bool {
	from, to := value.BuiltinArray(argument.Name), value.BuiltinArray(parameter.Name)
	return from != nil && to != nil && typeContext(from, to) == Implicit
}

// Displaces reports whether PostgreSQL may prefer the overload to the built-in one for a call, or find the call ambiguous.
func (r Rival) Displaces(name string, arguments []*planv1.Type, implicit []Conversion) bool {
	if n := len(r.Parameters); len(arguments) < n-r.Optional || len(arguments) > n && !r.Variadic {
		return false
	}
	rival := &signature{function: &function{number: firstFunction}, required: len(arguments)}
	needsForeignLiteral := false
	for i, argument := range arguments {
		parameter, kind := r.Parameters[min(i, len(r.Parameters)-1)], anyKind
		if !takes(parameter, argument, implicit) {
			return false
		}
		if parameter != nil {
			kind = parameter.Kind
		}
		rival.parameters = append(rival.parameters, kind)
		needsForeignLiteral = needsForeignLiteral || argument.Kind == unknown && kind == other
	}
	kinds := kindsOf(arguments)
	if len(reachable(byName[name], kinds)) == 0 { // the binder has its own rules for this name
		return !needsForeignLiteral
	}
	return altersChoice(name, kinds, []*signature{rival})
}

// Diverts reports whether the cast, if implicit, makes PostgreSQL choose another built-in overload for a call, or none.
func (c Conversion) Diverts(name string, arguments []*planv1.Type) bool {
	kinds := kindsOf(arguments)
	usual := reachable(byName[name], kinds)
	var added []*signature
	for _, s := range byName[name] {
		fits := s.accepts(len(kinds)) && !slices.Contains(usual, s)
		for i, argument := range arguments {
			fits = fits && (castContext(argument.Kind, s.parameter(i)) == Implicit || c.Converts(argument, &planv1.Type{Kind: s.parameter(i)}))
		}
		if fits {
			added = append(added, s)
		}
	}
	return len(usual) > 0 && altersChoice(name, kinds, added)
}

func altersChoice(name string, kinds []planv1.Kind, added []*signature) bool {
	usual := reachable(byName[name], kinds)
	return choose(name, slices.Concat(added, usual), kinds) != choose(name, usual, kinds)
}
