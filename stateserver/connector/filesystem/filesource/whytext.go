package filesource

import (
	"fmt"
	"strings"

	"github.com/holdfast-io/holdfast/internal/rows"
)

// tally counts the cells of one kind, and describes the first.
type tally struct {
	count int
	first string
}

func (t *tally) add(place rows.Place, v rows.Value) {
	t.count++
	switch {
	case t.count > 1:
	case place.Number == 0:
		t.first = fmt.Sprintf("the path %s has %.40q", place.File, v.Unquoted())
	default:
		t.first = fmt.Sprintf("%s has %.40q", place, v.Unquoted())
	}
}

// whyText names the cell that made a column text, and reports whether most cells have another kind. It returns "" for other columns.
func (c *guess) whyText() (why string, mostlyTyped bool) {
	text, typed := c.cells[rows.String], 0
	var examples []string
	for kind, t := range c.cells {
		if t.count > 0 && rows.Kind(kind) != rows.String {
			typed += t.count
			examples = append(examples, t.first)
		}
	}
	switch {
	case c.kind != rows.String:
		return "", false
	case c.rejection != "":
		return c.rejection, true
	case !c.hasValue:
		return "the sample has no value for it", false
	case text.count == 0:
		return strings.Join(examples, ", while "), typed > 0
	}
	return text.first, typed >= text.count
}
