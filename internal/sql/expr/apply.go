package expr

import (
	"cmp"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// Apply returns a call of a function or operator. It resolves overloads and adds casts. "case" takes when, then, ..., else; "and" and
// "or" take any number of arguments.
func Apply(name string, args ...*planv1.Expr) (*planv1.Expr, error) {
	args = slices.Clone(args)
	switch name {
	case "and", "or":
		return applyJunction(name, args)
	case "case", "coalesce", "greatest", "least":
		return applyChoice(name, args)
	}
	s, err := resolve(name, args)
	if err != nil {
		return nil, err
	}
	if s.build == nil {
		return nil, refuse("42803", "the aggregate function %s is not allowed here", name)
	}
	result, err := s.convert(args)
	if err != nil {
		return nil, err
	}
	if name == "nullif" {
		result = args[0].Type
		if result.Kind == varchar {
			result = &planv1.Type{Kind: text, Collation: result.Collation}
		}
		if value.IsCollatable(result) {
			result = withCollation(result, cmp.Or(result.Collation, args[1].Type.Collation))
		}
	} else if s.traits&(equates|orders) != 0 && isMoment(kindOf(args[0])) {
		alignMoments(args)
	}
	return newCall(s.number, result, args...), nil
}

// convert casts the arguments to the parameters, in place, and returns the type of the result.
func (s *signature) convert(args []*planv1.Expr) (*planv1.Type, error) {
	for i, arg := range args {
		wanted, err := s.typeFor(s.parameter(i), args)
		if err != nil {
			return nil, err
		}
		if kindOf(arg) == unknown && s.has(needsType) {
			return nil, s.untyped()
		}
		if wanted.Kind == anyKind || wanted.Kind == kindOf(arg) && wanted.Name == arg.Type.Name || wanted.Kind == text && kindOf(arg) == varchar {
			continue
		}
		if args[i], err = Cast(arg, wanted, Implicit); err != nil {
			return nil, err
		}
	}
	collation, err := unifyCollations(args)
	if err != nil {
		return nil, err
	}
	result, err := s.typeFor(s.result, args)
	if value.IsCollatable(result) {
		result = withCollation(result, collation)
	}
	return result, err
}

// typeFor returns the type of a parameter or result. All enums of a call must have one type.
func (s *signature) typeFor(kind planv1.Kind, args []*planv1.Expr) (*planv1.Type, error) {
	switch {
	case kind == array && s.ofTexts:
		return value.ArrayOf(value.TypeOf(text)), nil
	case kind == array:
		element, err := s.elementType(args)
		if err != nil {
			return nil, err
		}
		return ArrayType(element)
	case kind == elementKind || kind == record:
		return s.elementType(args)
	case kind != enum:
		return value.TypeOf(kind), nil
	}
	common, err := CommonType(s.name, args)
	if err != nil {
		return nil, noSuchCall(s.name, args)
	}
	return common, nil
}

// elementType returns the one type of a call's elements, or of its rows.
func (s *signature) elementType(args []*planv1.Expr) (*planv1.Type, error) {
	var typed []*planv1.Expr
	for i, arg := range args {
		if p := s.parameter(i); kindOf(arg) != unknown && (p == array || p == elementKind || p == record) {
			typed = append(typed, Column(i, value.Variant(value.ElementOf(arg.Type), nil, nil)))
		}
	}
	switch {
	case s.has(unifies):
		return CommonType(s.name, typed)
	case len(typed) == 0:
		return nil, s.untyped()
	case !slices.ContainsFunc(typed, func(e *planv1.Expr) bool { return !comparesWith(e.Type, typed[0].Type) }):
		return typed[0].Type, nil
	case kindOf(typed[0]) == record:
		return nil, unsupported("comparing rows whose fields have different types or collations", "cast the fields")
	}
	return nil, noSuchCall(s.name, args)
}

func (s *signature) untyped() error {
	return refuse("42804", "could not determine the type of the argument of %s", s.name).WithHint("add a cast")
}

// alignMoments gives both sides of a comparison of dates and timestamps the wider type.
func alignMoments(args []*planv1.Expr) {
	wider := max(kindOf(args[0]), kindOf(args[1]))
	for i, arg := range args {
		if kindOf(arg) != wider {
			args[i] = newCall(widenNumber, value.TypeOf(wider), arg)
		}
	}
}

// Condition converts the argument of a construct such as AND to boolean.
func Condition(construct string, e *planv1.Expr) (*planv1.Expr, error) {
	if kindOf(e) != boolean && kindOf(e) != unknown {
		return nil, refuse("42804", "argument of %s must be type boolean, not type %s", construct, baseName(e.Type))
	}
	return Cast(e, value.TypeOf(boolean), Implicit)
}

func applyJunction(name string, args []*planv1.Expr) (*planv1.Expr, error) {
	var terms []*planv1.Expr
	for _, arg := range args {
		term, err := Condition(strings.ToUpper(name), arg)
		switch {
		case err != nil:
			return nil, err
		case Name(term) == name:
			terms = append(terms, arguments(term)...)
		default:
			terms = append(terms, term)
		}
	}
	switch len(terms) {
	case 0:
		return Constant(value.Bool(name == "and"), value.TypeOf(boolean)), nil
	case 1:
		return terms[0], nil
	}
	return newCall(byName[name][0].number, value.TypeOf(boolean), terms...), nil
}

// applyChoice applies a function whose result is one of its arguments.
func applyChoice(name string, args []*planv1.Expr) (*planv1.Expr, error) {
	var results []*planv1.Expr
	if name == "case" {
		if len(args)%2 == 0 {
			args = append(args, Constant(null, value.TypeOf(unknown)))
		}
		results = append(results, args[len(args)-1]) // ELSE counts first
	}
	for i, arg := range args {
		if name != "case" || i%2 == 1 {
			results = append(results, arg)
		}
	}
	common, err := CommonType(strings.ToUpper(name), results)
	for i := 0; i < len(args) && err == nil; i++ {
		if isCondition(name, i, len(args)) {
			args[i], err = Condition("CASE/WHEN", args[i])
		} else if !sameType(args[i].Type, common) || !proto.Equal(args[i].Type.Collation, common.Collation) {
			args[i], err = Cast(args[i], common, Implicit)
		}
	}
	if err != nil {
		return nil, err
	}
	return newCall(byName[name][0].number, common, args...), nil
}

// In returns the test whether a value is among constants. The sides must have the types that Apply gives them for "=".
func In(left *planv1.Expr, constants []*planv1.Expr) *planv1.Expr {
	return newCall(inNumber, value.TypeOf(boolean), append([]*planv1.Expr{left}, constants...)...)
}
