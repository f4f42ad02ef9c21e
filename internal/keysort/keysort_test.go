package keysort_test

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/internal/keysort"
)

// Keys begin alike, end with zeros, are the beginnings of others, and are there many times.
func TestOrder_IsThatOfAStableSort(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	var room keysort.Room
	for round := range 300 {
		keys, ties := make([]string, r.IntN(600)), []int(nil)
		alike, longest := strings.Repeat("k", r.IntN(20)), 1+r.IntN(20)
		want := make([]uint32, len(keys))
		for i := range keys {
			key := []byte(alike)
			for range r.IntN(longest) {
				key = append(key, "\x00\x00\x00a\xff"[r.IntN(5)])
			}
			keys[i], ties, want[i] = string(key), append(ties, r.IntN(1+round%3)), uint32(i)
		}
		tie := func(i, j uint32) int { return cmp.Compare(ties[i], ties[j]) }
		slices.SortStableFunc(want, func(i, j uint32) int { return cmp.Or(cmp.Compare(keys[i], keys[j]), tie(i, j)) })
		if round%3 == 0 {
			tie = nil
		}
		var got []uint32
		for _, p := range keysort.Order(&room, len(keys), func(i uint32) string { return keys[i] }, tie) {
			got = append(got, p.Index)
		}
		if !slices.Equal(got, want) {
			t.Fatalf("round %d: the order of %q is %v, want %v", round, keys, got, want)
		}
	}
}
