package values

import (
	"testing"

	"github.com/holdfast-io/holdfast/internal/require"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

func TestClosesAt_WaitsForTheLastWindowOfASlice(t *testing.T) {
	for name, c := range map[string]struct {
		windows *holdfastv1.WindowDefinition
		row     Map
		want    int64
	}{
		"tumbling":        {&holdfastv1.WindowDefinition{SizeMs: 10, SlideMs: 10}, Map{{"start", Time(20)}, {"end", Time(30)}}, 29},
		"sliding":         {&holdfastv1.WindowDefinition{SizeMs: 30, SlideMs: 10}, Map{{"slice_start", Time(20)}, {"slice_end", Time(30)}}, 49},
		"processing time": {&holdfastv1.WindowDefinition{SizeMs: 10, SlideMs: 10, ProcessingTime: true}, Map{{"end", Time(30)}}, 0},
	} {
		d := Decoder{
			Operator: &holdfastv1.Operator{Definition: &holdfastv1.OperatorDefinition{Windows: c.windows}},
			Value:    &holdfastv1.StateDescriptor{Name: "windows-int64", Type: Bytes},
		}
		_, _, err := d.Decode(nil)
		require.NoError(t, err)
		if got, ok := d.ClosesAt(c.row); got != c.want || ok != (c.want != 0) {
			t.Errorf("%s: %d, %v; want %d", name, got, ok, c.want)
		}
	}
}
