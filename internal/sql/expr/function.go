package expr

import (
	"cmp"
	"slices"
	"strings"

	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// function is a row of the table of functions.
type function struct {
	// number is stored in plans. If a function's result changes, the function gets a new number.
	number uint32
	name   string
	// overloads is like "int4 int4: int4, text text...: text". The last parameter may end in "..." to repeat, and a parameter that ends
	// in "?" may be left out. A function without overloads has its own rule in Apply. An "array" has any
	// type of element, and "element" is that type.
	overloads string
	traits    traits
	build     builder
}

// traits has the facts about a function on which the binder and the planner rely.
type traits uint64

const (
	total          traits = 1 << iota // never fails, except by a limit of the nodes
	nullable                          // may be NULL although no argument is
	lenient                           // may have a value although an argument is NULL
	needsFirst                        // is lenient, but not about its first argument
	neverNull                         // is never NULL
	skipsNulls                        // is NULL only if all arguments are
	filtersNulls                      // is not true if an argument that is no constant is NULL
	equates                           // needs the equality of its arguments' type and collation
	orders                            // needs their order
	matchesKeys                       // is true exactly if its arguments have equal keys
	absent                            // is refused, and listed only so that calls resolve as in PostgreSQL
	hidden                            // is planned only by a rule, and never found by its name
	placeholder                       // is replaced by the planner, so it is not constant even if its arguments are
	unifies                           // converts its arrays and elements to their common type, which they must otherwise have
	noArrays                          // takes no array for "any"
	needsType                         // takes no bare literal for "any"
	makesJSON                         // converts its arguments to JSON, which fails only for the key NULL or from json to jsonb
	pairsKeys                         // takes keys and values by turns
	safePattern                       // fails only if its last argument ends in a backslash
	safeDivisor                       // fails only if its last argument is not positive
	safeCount                         // fails only if it has a third argument that is not positive
	onlyOverflows                     // fails only beyond the 131,072 digits of a numeric
	risesFirst                        // rises with a date or timestamp as its first argument
	risesSecond                       // or as its second
	counts                            // is an aggregate that is zero without rows
	lists                             // is an aggregate whose result shows the order of its rows
	keepsNulls                        // is an aggregate that does not skip NULL
	withinGroup                       // is an aggregate that takes WITHIN GROUP
	followsArrival                    // is an aggregate whose result depends on the order in which its rows arrive
	standalone                        // is found by its name only where no database computes it
)

// hasTrait reports whether an expression calls a function with one of some traits.
func hasTrait(e *planv1.Expr, t traits) bool { return functionOf(e).has(t) }

func (f *function) has(t traits) bool { return f != nil && f.traits&t != 0 }

// signature is one overload of a function.
type signature struct {
	*function
	parameters []planv1.Kind
	required   int
	variadic   bool
	result     planv1.Kind
	// ofTexts is set if each array among the parameters and the result is a text[].
	ofTexts bool
}

var (
	byNumber = map[uint32]*function{}
	byName   = map[string][]*signature{}
	// overloadsOf also has the hidden functions.
	overloadsOf      = map[*function][]*signature{}
	standaloneByName = map[string]*signature{}
)

func init() {
	for _, group := range table {
		for i := range group.functions {
			f := &group.functions[i]
			byNumber[f.number] = f
			for overload := range strings.SplitSeq(f.overloads, ", ") {
				overloadsOf[f] = append(overloadsOf[f], parseSignature(f, overload))
			}
			if !f.has(hidden) {
				byName[f.name] = append(byName[f.name], overloadsOf[f]...)
			}
			if f.has(standalone) {
				standaloneByName[f.name] = overloadsOf[f][0]
			}
		}
	}
}

func parseSignature(f *function, overload string) *signature {
	parameters, result, _ := strings.Cut(cmp.Or(overload, "any any...: any"), ": ")
	s := &signature{function: f, result: kindNamed(result), variadic: strings.HasSuffix(parameters, "..."), ofTexts: strings.Contains(overload, "text[]")}
	for parameter := range strings.FieldsSeq(parameters) {
		name := strings.TrimRight(parameter, ".?")
		s.parameters = append(s.parameters, kindNamed(name))
		if name == parameter {
			s.required++
		}
	}
	return s
}

func kindNamed(name string) planv1.Kind {
	switch name {
	case "any":
		return anyKind
	case "element":
		return elementKind
	case "text[]":
		return array
	}
	return planv1.Kind(planv1.Kind_value["KIND_"+strings.ToUpper(name)])
}

func (s *signature) accepts(count int) bool {
	return count >= s.required && (s.variadic || count <= len(s.parameters))
}

func (s *signature) parameter(i int) planv1.Kind { return s.parameters[min(i, len(s.parameters)-1)] }

func (f *function) takes(count int) bool {
	return slices.ContainsFunc(overloadsOf[f], func(s *signature) bool { return s.accepts(count) })
}

// each returns a pattern of overloads once for each of the types, which replace T.
func each(types, pattern string) string {
	var overloads []string
	for name := range strings.FieldsSeq(types) {
		overloads = append(overloads, strings.ReplaceAll(pattern, "T", name))
	}
	return strings.Join(overloads, ", ")
}

// pairs returns the overloads for all pairs of the types. An empty result stands for the later type of the pair.
func pairs(types, result string) string {
	var overloads []string
	names := strings.Fields(types)
	for i, left := range names {
		for j, right := range names {
			overloads = append(overloads, left+" "+right+": "+cmp.Or(result, names[max(i, j)]))
		}
	}
	return strings.Join(overloads, ", ")
}

func isOperator(name string) bool { return name != "" && strings.Trim(name, "+-*/<>=~!@#%^&|`?") == "" }

// IsFunction reports whether a query can call a function or an aggregate by this name.
func IsFunction(name string) bool {
	return byName[name] != nil && !isOperator(name) && byName[name][0].number >= firstFunction
}

// IsRedefinable reports whether a script may have its own function with a built-in name, as it could before that name was added.
func IsRedefinable(name string) bool {
	const firstAdded = 519 // after release 0.4.0
	return name == "json" || IsFunction(name) && !IsAggregate(name) && byName[name][0].number >= firstAdded
}

// FunctionNames returns the sorted names of the supported functions and aggregates.
func FunctionNames() []string {
	names := []string{"coalesce", "greatest", "least", "nullif"}
	for _, f := range byNumber {
		if IsFunction(f.name) && f.traits&absent == 0 {
			names = append(names, f.name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}
