package rounds

import "testing"

func TestPairRoom_SharesNothingWithinARound(t *testing.T) {
	var room pairRoom
	for range 2 {
		seen := map[*More]bool{}
		for range keptPairs + 100 {
			more := room.next()
			if seen[more] || more.Right != nil {
				t.Fatalf("pair %d of a round is in use", len(seen))
			}
			seen[more] = true
			more.Right = []byte("partner")
		}
		room.reset()
	}
	if n := testing.AllocsPerRun(100, func() { room.next() }); n != 0 {
		t.Errorf("a pair of a later round takes %v allocations", n)
	}
}
