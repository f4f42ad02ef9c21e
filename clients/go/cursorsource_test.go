package holdfast

import (
	"context"
	"errors"
	"testing"

	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/internal/engine/edgecodec"
)

func TestCursorSource_RefusesAPageThatWouldRepeat(t *testing.T) {
	for _, c := range []struct {
		page    Page[int]
		repeats bool
	}{
		{Page[int]{Values: []int{1}}, true},
		{Page[int]{Values: []int{1}, Cursor: "same"}, true},
		{Page[int]{Values: []int{1}, Cursor: "next"}, false},
		{Page[int]{Values: []int{1}, End: true}, false},
		{Page[int]{}, false},
	} {
		p := &pages[int]{}
		p.CursorSource.Read = func(context.Context, string, string, int) (Page[int], error) { return c.page, nil }
		p.codecs.New = func() any { c, _ := edgecodec.New[int](); return &c }
		added := 0
		_, err := p.Read(t.Context(), "all", []byte("same"), 1, func([]byte, int64) { added++ })
		if errors.As(err, new(*source.UnreadableError)) != c.repeats || c.repeats && added > 0 {
			t.Errorf("%+v gave %d values and %v", c.page, added, err)
		}
	}
}
