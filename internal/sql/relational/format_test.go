package relational

import (
	"slices"
	"testing"

	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// The stored jobs of a release would not notice every small change of these numbers.
func TestFormat_HasTheReleasedNumbers(t *testing.T) {
	got := []int{hashBytes, maxKeyBytes, maxInlineBytes, maxSortBytes, pieceBytes, bucketBits, rangeKeys, maxSetCalls, maxErrorBytes, maxLabelBytes}
	if want := []int{16, 128, 64, 512, 61440, 30, 32, 63, 300, 100}; !slices.Equal(got, want) {
		t.Errorf("the numbers of format.go are %v, but release 0.4.0 has stored state with %v", got, want)
	}
}

func TestFormat_HasTheReleasedMarks(t *testing.T) {
	if got, want := []int{hashMark, partialMark, chunkMark}, []int{65, 66, 67}; !slices.Equal(got, want) {
		t.Errorf("fields end with %v, but release 0.5.0 has stored them with %v", got, want)
	}
}

func TestFormat_ThePlanNamesTheLayoutOfATop(t *testing.T) {
	for limit, layout := range map[uint64]planv1.TopLayout{3: planv1.TopLayout_TOP_LAYOUT_SORTED, 40: planv1.TopLayout_TOP_LAYOUT_SHORT} {
		top := &planv1.Top{Ranking: planv1.Ranking_RANKING_ROW_NUMBER, Limit: &limit, Layout: layout}
		values, _ := States(&planv1.Operator{Packed: true, Appends: true, Kind: &planv1.Operator_Top{Top: top}})
		if slices.Contains(values, groupsState) != (layout == planv1.TopLayout_TOP_LAYOUT_SHORT) {
			t.Errorf("a top of %d rows with %v has the states %q", limit, layout, values)
		}
	}
}
