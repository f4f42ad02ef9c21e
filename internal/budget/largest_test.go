package budget

import "testing"

func TestStopLargest_StopsOneQueryAtATime(t *testing.T) {
	b := New("node", 1<<30)
	program, small, large := b.Open("program", State), b.Open("small", Queries), b.Open("large", Queries)
	program.Set(100 << 20)
	small.Set(2 << 20)
	large.Set(9 << 20)
	b.StopLargest(Queries)
	large.Set(0)
	b.StopLargest(Queries)
	if found := b.Excesses(); len(found) != 1 || large.Err() == nil {
		t.Errorf("the excesses are %v, want only the large query", found)
	}
}
