package bind

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/holdfast-io/holdfast/internal/sql/refusal"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// WhyText says which cell made an inferred column text.
func WhyText(c *planv1.Column) string {
	return strings.ToValidUTF8(fmt.Sprintf("the column %q is read as text, because %s. To choose its type, use CREATE FOREIGN TABLE", c.Name, c.WhyText), "?")
}

// explainText adds to a refusal about types why the inferred column nearest to it is text.
func (b *binder) explainText(err error) error {
	r, ok := errors.AsType[*refusal.Error](err)
	if !ok || r.Code != undefinedFunction && r.Code != typeMismatch || !strings.Contains(r.Message, "text") {
		return err
	}
	var nearest *planv1.Column
	least := len(b.request.Text)
	for _, key := range slices.Sorted(maps.Keys(b.files)) {
		for _, c := range b.files[key].Columns {
			if distance := distanceTo(c.Name, b.request.Text, r.Offset); c.WhyText != "" && distance < least {
				nearest, least = c, distance
			}
		}
	}
	if nearest != nil {
		r.Message += "; " + WhyText(nearest)
	}
	return err
}

// distanceTo returns how far a name is from an offset of a script, or else the length of the script. A comma usually separates a name
// from the expression at the offset, and so counts as far.
func distanceTo(name, script string, offset int) int {
	const reach, commaDistance = 1000, 20
	least := len(script)
	word, err := regexp.Compile(`(?i)\W` + regexp.QuoteMeta(name) + `(\W|$)`)
	if err != nil || offset > len(script) {
		return least
	}
	script, offset = script[max(offset-reach, 0):min(offset+reach, len(script))], min(offset, reach)
	for _, at := range word.FindAllStringIndex(script, -1) {
		between := script[min(at[1]-1, offset):max(at[0], offset)]
		least = min(least, len(between)+commaDistance*min(strings.Count(between, ","), 1))
	}
	return least
}
