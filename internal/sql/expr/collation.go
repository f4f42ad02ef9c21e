package expr

import (
	"cmp"
	"regexp"
	"slices"
	"strconv"

	"github.com/holdfast-io/holdfast/internal/sql/refusal"
	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// Collate gives an expression an explicit collation. Nil stands for the default one.
func Collate(e *planv1.Expr, collation *planv1.Collation) (*planv1.Expr, error) {
	if !value.IsCollatable(e.Type) && kindOf(e) != unknown {
		return nil, refuse("42804", "collations are not supported by type %s", baseName(e.Type))
	}
	return newCall(collateNumber, withCollation(e.Type, collation), e), nil
}

// HasExplicitCollation reports whether an expression has its collation from COLLATE, which overrides the collations of columns.
func HasExplicitCollation(e *planv1.Expr) bool {
	return e.GetCall().GetFunction() == collateNumber || value.IsCollatable(e.Type) && slices.ContainsFunc(arguments(e), HasExplicitCollation)
}

// CommonCollation returns the collation of an operation on all the expressions, or nil for the default one.
func CommonCollation(all []*planv1.Expr) (*planv1.Collation, error) {
	var implicit, explicit []*planv1.Collation
	for _, e := range all {
		if HasExplicitCollation(e) {
			explicit = append(explicit, e.Type.Collation)
		} else if e.Type.GetCollation() != nil {
			implicit = append(implicit, e.Type.Collation)
		}
	}
	deciding, code := implicit, refusal.CodeUnsupported
	if len(explicit) > 0 {
		deciding, code = explicit, "42P21"
	}
	for _, collation := range deciding {
		if first := deciding[0].GetName(); collation.GetName() != first {
			return nil, refuse(code, "collation mismatch between %q and %q", cmp.Or(first, "default"), cmp.Or(collation.GetName(), "default")).
				WithHint("choose one collation with COLLATE")
		}
	}
	return cmp.Or(deciding...), nil
}

// unifyCollations returns the collation of a call, and overrides all others in its arguments. The call thus keeps its meaning if the
// planner replaces an argument by a column.
func unifyCollations(args []*planv1.Expr) (*planv1.Collation, error) {
	common, err := CommonCollation(args)
	for i, arg := range args {
		if own := arg.Type.GetCollation(); own != nil && own.Name != common.GetName() {
			args[i] = newCall(collateNumber, withCollation(arg.Type, common), arg)
		}
	}
	return common, err
}

func (c *call) collation() *planv1.Collation {
	if value.IsCollatable(c.result) {
		return cmp.Or(c.result.Collation, c.Collation)
	}
	for _, e := range c.exprs {
		if e.Type.GetCollation() != nil {
			return e.Type.Collation
		}
	}
	return c.Collation
}

func (c *call) checkCollation(needs traits) error {
	switch {
	case needs&orders != 0:
		return CheckOrder(c.Session, withCollation(c.exprs[0].Type, c.collation()))
	case needs&equates != 0:
		return CheckEquality(c.Session, withCollation(c.exprs[0].Type, c.collation()))
	}
	return nil
}

// CheckEquality returns an error unless value.AppendKey has PostgreSQL's equality for a type.
func CheckEquality(s *value.Session, t *planv1.Type) error {
	switch collation := cmp.Or(t.GetCollation(), s.Collation); {
	case value.IsContainer(t):
		return checkScalars(t, func(t *planv1.Type) error { return CheckEquality(s, t) })
	case t.GetKind() == jsonText:
		return unsupported("comparing values of type json", "cast them to jsonb")
	case t.GetKind() == other:
		return unsupported("comparing values of type "+t.Name, passedOnHint)
	case isString(t.GetKind()) && collation.Nondeterministic:
		return unsupported("comparing text by the nondeterministic collation "+collationName(collation), `add COLLATE "C" to compare bytes`)
	}
	return nil
}

// CheckOrder returns an error unless value.AppendSortKey has PostgreSQL's order for a type.
func CheckOrder(s *value.Session, t *planv1.Type) error {
	if value.IsContainer(t) {
		return checkScalars(t, func(t *planv1.Type) error { return CheckOrder(s, t) })
	}
	collation := cmp.Or(t.GetCollation(), s.Collation)
	byBytes := collation.Provider == "b" || collation.Provider != "i" && (isCLocale(collation.Collate) || cUTF8.MatchString(collation.Collate))
	switch {
	case t.GetKind() == jsonb:
		return unsupported("ordering jsonb", "extract a field and cast it, as in (doc ->> 'price')::numeric")
	case isString(t.GetKind()) && !byBytes:
		return unsupported("ordering text by the collation "+collationName(collation), `add COLLATE "C" to order by bytes`)
	}
	return CheckEquality(s, t)
}

func collationName(collation *planv1.Collation) string {
	if collation.Name == "" || collation.Name == "default" {
		return strconv.Quote(collation.Collate)
	}
	return strconv.Quote(collation.Name)
}

func isCLocale(locale string) bool { return locale == "C" || locale == "POSIX" }

var (
	cUTF8      = regexp.MustCompile(`^C\.(?i:utf-?8)$`)
	libcLocale = regexp.MustCompile(`^(C|[a-z]{2}_[A-Z]{2})\.(?i:utf-?8)$`)
	// These languages have rules of their own for upper and lower case.
	specialInLibc = regexp.MustCompile(`^(tr|az|ku|tt)_`)
	specialInICU  = regexp.MustCompile(`^(?i:tr|tur|az|aze|lt|lit|el|ell|hy|hye)($|[-_@.])`)
)

// alphabet is a set of rules for the case and the classes of characters.
type alphabet int

const (
	asciiAlphabet alphabet = iota
	libcAlphabet
	builtinAlphabet
	icuAlphabet
)

func (c *call) alphabet() (alphabet, error) {
	collation := c.collation()
	switch locale := cmp.Or(collation.Ctype, collation.Collate); {
	case collation.Provider == "i":
		if !specialInICU.MatchString(locale) {
			return icuAlphabet, nil
		}
	case isCLocale(locale):
		return asciiAlphabet, nil
	case collation.Provider == "b" && cUTF8.MatchString(locale):
		return builtinAlphabet, nil
	case libcLocale.MatchString(locale) && !specialInLibc.MatchString(locale):
		return libcAlphabet, nil
	}
	return 0, c.unsupportedAlphabet()
}

func (c *call) unsupportedAlphabet() error {
	construct := cmp.Or(keywords[c.name], c.name) + " under the collation " + collationName(c.collation())
	return unsupported(construct, `add COLLATE "C", whose only letters are those of ASCII, or COLLATE "C.utf8"`)
}
