package value

import (
	"bytes"
	"cmp"
	"strings"

	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// Comparer returns a function that gives -1, 0 or 1 for two values that are not NULL. If the type has an enum or a jsonb, only equality
// has a meaning.
func Comparer(t *planv1.Type) func(a, b Value) int {
	if compare := behaviourOf(t.GetKind()).compare; compare != nil {
		return compare
	}
	return func(a, b Value) int { return bytes.Compare(AppendKey(nil, t, a), AppendKey(nil, t, b)) }
}

// CompareByLabels compares two enums, or two arrays or rows that contain enums, in the order in which the labels were declared. It
// returns an error if a value has a label that t does not list.
func CompareByLabels(t *planv1.Type, a, b Value) (int, error) {
	a, aErr := withLabelIndexes(t, a)
	b, bErr := withLabelIndexes(t, b)
	if t.Kind == planv1.Kind_KIND_ENUM {
		return compareInts(a, b), cmp.Or(aErr, bErr)
	}
	return Comparer(t)(a, b), cmp.Or(aErr, bErr)
}

func compareInts(a, b Value) int { return cmp.Compare(a.n, b.n) }

func compareTexts(a, b Value) int { return strings.Compare(a.s, b.s) }

func compareChars(a, b Value) int { return strings.Compare(Unpadded(a.s), Unpadded(b.s)) }

// compareFloats puts NaN last, where Go puts it first.
func compareFloats(a, b Value) int { return cmp.Compare(-b.Float(), -a.Float()) }

func compareDocuments(a, b Value) int {
	return strings.Compare(JSONB(a.s).Normalized(), JSONB(b.s).Normalized())
}

func compareIntervals(a, b Value) int {
	aDays, aMicros := a.Interval().Span()
	bDays, bMicros := b.Interval().Span()
	return cmp.Or(cmp.Compare(aDays, bDays), cmp.Compare(aMicros, bMicros))
}
