package fetch

import "testing"

func TestChoose_TheEarliestPartitionUnlessAnotherStarves(t *testing.T) {
	early, late := &partition{timestamp: 10}, &partition{timestamp: 20}
	r := &Reader{options: Options{HeldBytes: 400}, arrived: []*answer{{p: late}, {p: early, since: 10}, {p: early, since: 20}, {p: late, since: 20}}}
	for _, c := range []struct{ released, want int }{{20, 1}, {100, 1}, {101, 0}} {
		r.released = c.released
		if r.choose() != c.want {
			t.Errorf("after %d bytes, answer %d was chosen, want %d", c.released, r.choose(), c.want)
		}
	}
}
