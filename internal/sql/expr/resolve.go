package expr

import (
	"cmp"
	"slices"
	"strings"

	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// resolve chooses an overload by the rules of the chapter "Type Conversion" of PostgreSQL's manual.
func resolve(name string, args []*planv1.Expr) (*signature, error) {
	kinds := make([]planv1.Kind, len(args))
	for i, arg := range args {
		kinds[i] = kindOf(arg)
	}
	candidates := reachable(byName[name], kinds)
	if len(candidates) == 0 {
		return nil, noSuchCall(name, args)
	}
	chosen := choose(name, candidates, kinds)
	if chosen == nil {
		return nil, refuse("42725", "%s is not unique", describeCall(name, args)).WithHint("add a cast to an argument")
	}
	return chosen, nil
}

// choose returns the best of some reachable overloads, or nil if the call is ambiguous.
func choose(name string, candidates []*signature, kinds []planv1.Kind) *signature {
	assumed := assumeAlike(kinds)
	if isOperator(name) || candidates[0].number < firstFunction {
		for _, s := range candidates {
			if slices.Equal(s.parameters, assumed) {
				return s
			}
		}
	}
	candidates = best(candidates, kinds, func(given, wanted planv1.Kind) bool { return given == wanted })
	candidates = best(candidates, kinds, func(given, wanted planv1.Kind) bool {
		return given == wanted || isPreferred(wanted) && category(given) == wanted
	})
	candidates = placeLiterals(candidates, kinds)
	if len(candidates) > 1 && slices.Contains(kinds, unknown) {
		candidates = reachable(candidates, assumed)
	}
	if len(candidates) != 1 || hasForeignRival(name, kinds) {
		return nil
	}
	return candidates[0]
}

// hasForeignRival reports whether the literals of a call would also fit an operator of a type that Holdfast does not have.
func hasForeignRival(name string, kinds []planv1.Kind) bool {
	switch name {
	case "-", "*", "/", "@>", "<@", "&&", "?|":
		return slices.Max(kinds) == unknown
	}
	return false
}

// reachable returns the overloads to whose parameters the kinds convert implicitly.
func reachable(candidates []*signature, kinds []planv1.Kind) (kept []*signature) {
	for _, s := range candidates {
		ok := s.accepts(len(kinds))
		for i, kind := range kinds {
			ok = ok && castContext(kind, s.parameter(i)) == Implicit && (kind != array || !s.has(noArrays))
		}
		if ok {
			kept = append(kept, s)
		}
	}
	return kept
}

// assumeAlike gives literals the kind of the other arguments, if those have one kind.
func assumeAlike(kinds []planv1.Kind) []planv1.Kind {
	known := cmp.Or(kinds...)
	if slices.ContainsFunc(kinds, func(k planv1.Kind) bool { return k != unknown && k != known }) {
		return kinds
	}
	return slices.Repeat([]planv1.Kind{known}, len(kinds))
}

// best returns the overloads with the most matching parameters.
func best(candidates []*signature, kinds []planv1.Kind, matches func(given, wanted planv1.Kind) bool) (kept []*signature) {
	most := 0
	for _, s := range candidates {
		count := 0
		for i, kind := range kinds {
			if matches(kind, s.parameter(i)) {
				count++
			}
		}
		if count > most {
			most, kept = count, nil
		}
		if count == most {
			kept = append(kept, s)
		}
	}
	return kept
}

// placeLiterals keeps the overloads that take each literal as a string or, if all agree on a category, as its preferred type.
func placeLiterals(candidates []*signature, kinds []planv1.Kind) []*signature {
	kept := slices.Clone(candidates)
	for i, kind := range kinds {
		if kind != unknown {
			continue
		}
		chosen := category(candidates[0].parameter(i))
		if slices.ContainsFunc(candidates, func(s *signature) bool { return isString(s.parameter(i)) }) {
			chosen = text
		} else if slices.ContainsFunc(candidates, func(s *signature) bool { return category(s.parameter(i)) != chosen }) {
			return candidates
		}
		preferred := slices.ContainsFunc(candidates, func(s *signature) bool { return s.parameter(i) == chosen })
		kept = slices.DeleteFunc(kept, func(s *signature) bool {
			return category(s.parameter(i)) != chosen || preferred && s.parameter(i) != chosen
		})
	}
	if len(kept) == 0 {
		return candidates
	}
	return kept
}

func describeCall(name string, args []*planv1.Expr) string {
	types := make([]string, len(args))
	for i, arg := range args {
		types[i] = baseName(arg.Type)
	}
	switch {
	case len(args) == 0 || !isOperator(name) && !strings.HasPrefix(name, "is "):
		return "function " + name + "(" + strings.Join(types, ", ") + ")"
	case len(args) == 1:
		return "operator " + name + " " + types[0]
	}
	return "operator " + types[0] + " " + cmp.Or(keywords[name], strings.ToUpper(name)) + " " + types[1]
}

func noSuchCall(name string, args []*planv1.Expr) error {
	if slices.ContainsFunc(args, func(arg *planv1.Expr) bool { return kindOf(arg) == other }) {
		return unsupported(describeCall(name, args), passedOnHint)
	}
	missing := refuse("42883", "%s does not exist or is not supported", describeCall(name, args))
	if byName[name] == nil {
		return missing
	}
	var forms []string
	for _, s := range byName[name] {
		if s.traits&absent == 0 {
			forms = append(forms, "("+s.parameterList()+")")
		}
	}
	if !IsFunction(name) || len(forms) == 0 {
		return missing.WithHint("add a cast to an argument")
	}
	return missing.WithHint("%s takes %s; you may need a cast", name, strings.Join(forms, ", "))
}

// parameterList returns the parameters for people, with optional ones in brackets.
func (s *signature) parameterList() string {
	names := make([]string, len(s.parameters))
	for i, kind := range s.parameters {
		names[i] = s.shortName(kind)
		if i >= s.required && s.variadic {
			names[i] += "..."
		} else if i >= s.required {
			names[i] = "[" + names[i] + "]"
		}
	}
	return strings.Join(names, ", ")
}

func (s *signature) shortName(kind planv1.Kind) string {
	switch {
	case kind == anyKind:
		return "any"
	case kind == elementKind:
		return "element"
	case kind == array && s.ofTexts:
		return "text[]"
	}
	return strings.ToLower(strings.TrimPrefix(kind.String(), "KIND_"))
}
