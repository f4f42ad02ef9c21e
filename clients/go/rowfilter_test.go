package holdfast

import (
	"errors"
	"testing"
)

func TestFilter_FailsIfItCannotTellRowsFromEvents(t *testing.T) {
	type change = Change[string]
	update, deletion := change{Op: ChangeUpdate, After: new("closed")}, change{Op: ChangeDelete}
	for i, c := range []struct {
		matches func(change) bool
		change  change
	}{
		{func(c change) bool { return c.After != nil }, deletion},
		{func(c change) bool { return c.After != nil && *c.After != "closed" }, deletion},
		{func(c change) bool { return c.Op == ChangeDelete }, update},
		{func(c change) bool { return c.After == nil }, update},
		{func(c change) bool { return c.After == nil || *c.After == "open" }, update},
	} {
		f := rowFilter[string]{FilterOf(func(v change) (bool, error) { return c.matches(v), nil }), true}
		if _, _, err := f.filter(c.change); !errors.Is(err, errRowsOrEvents) {
			t.Errorf("function %d: got %v, want an error that names AsEvents", i, err)
		}
	}
}
