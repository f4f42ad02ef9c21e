package rocksdb

import (
	"slices"
	"testing"
)

func TestReadahead_FollowsOnlyDenseReads(t *testing.T) {
	const block = 8 << 10
	for name, c := range map[string]struct{ offsets, want []int64 }{
		"descending":      {[]int64{3*regionBytes - block, 3*regionBytes - 9*block, 2 * regionBytes}, []int64{2 * regionBytes}},
		"first region":    {[]int64{2 * block, block, 0, 3 * block}, []int64{0}},
		"two in a region": {[]int64{0, block, regionBytes, regionBytes + block, 2 * regionBytes, 2*regionBytes + block}, nil},
		"interrupted":     {[]int64{0, block, 5 * regionBytes, 2 * block, 3 * block}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			var r readahead
			var starts []int64
			for _, offset := range c.offsets {
				if start, isDue := r.note(offset); isDue {
					starts = append(starts, start)
				}
			}
			if !slices.Equal(starts, c.want) {
				t.Errorf("read ahead at %v, want %v", starts, c.want)
			}
		})
	}
}
