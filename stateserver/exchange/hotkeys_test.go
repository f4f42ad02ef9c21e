package exchange

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

func keysBatch(keys ...string) *holdfastv1.OutputBatch {
	b := &holdfastv1.OutputBatch{}
	for _, k := range keys {
		b.Keys, b.KeyLengths = append(b.Keys, k...), append(b.KeyLengths, uint32(len(k)+1))
	}
	return b
}

// Of many keys the few are found that have a large share, in large batches and in small ones, and forgotten when they come no more.
func TestHotKeys_HaveALargeShare(t *testing.T) {
	long := strings.Repeat("\xff", 300)
	for _, size := range []int{1, 7, 2000} {
		random, h := rand.New(rand.NewPCG(1, 2)), &hotKeys{}
		fill := func(hot bool) {
			for range 200_000 / size {
				var keys []string
				for range size {
					switch n := random.IntN(100); {
					case hot && n < 40:
						keys = append(keys, long)
					case hot && n < 55:
						keys = append(keys, "often")
					default:
						keys = append(keys, fmt.Sprint("rare", random.IntN(100_000)))
					}
				}
				h.look(keysBatch(keys...))
			}
		}
		for range 3 {
			fill(true)
			got := h.take()
			if len(got) != 2 || string(got[0].Key) != long[:maxKeyShown] || string(got[1].Key) != "often" || got[0].Percent < 33 || got[0].Percent > 47 {
				t.Fatalf("batches of %d: %v", size, got)
			}
		}
		for range 8 {
			fill(false)
			h.take()
		}
		fill(false)
		if len(h.take()) > 0 {
			t.Errorf("batches of %d: what comes no more is hot", size)
		}
	}
	if h := (&hotKeys{}); len(h.take()) > 0 {
		t.Error("nothing came, and something is hot")
	}
}

func BenchmarkHotKeys(b *testing.B) {
	h, random := &hotKeys{}, rand.New(rand.NewPCG(1, 2))
	var keys []string
	for range 2000 {
		keys = append(keys, fmt.Sprint(random.IntN(100_000)))
	}
	batch := keysBatch(keys...)
	for i := 0; b.Loop(); i++ {
		h.look(batch)
		if i%3000 == 2999 { // as each 3 s at 2 million records a second
			h.take()
		}
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/2000, "ns/record")
}
