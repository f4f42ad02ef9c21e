package output

import (
	"slices"
	"testing"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// K7: a day of checkpoints, or 10 GiB of output, leaves few entries and is copied only a few times.
func TestChoosePack_ADayAway(t *testing.T) {
	for name, sizeOf := range map[string]func(int) uint64{
		"empty":   func(int) uint64 { return 0 },
		"steady":  func(int) uint64 { return 100 << 10 },
		"falling": func(n int) uint64 { return uint64(86_400 - n) },
		"large":   func(int) uint64 { return 7 << 20 },
		"bursts":  func(n int) uint64 { return uint64(n%10/9)*(33<<20) + 100 },
	} {
		var entries []*holdfastv1.OutputUnit
		var total, copied uint64
		for n := 1; n <= 86_400 && total < 10<<30; n++ {
			entries, total = append(entries, &holdfastv1.OutputUnit{Size: sizeOf(n)}), total+sizeOf(n)+indexEntryBytes
			for run := choosePack(entries); run != nil; run = choosePack(entries) {
				pack, start := &holdfastv1.OutputUnit{Pack: &holdfastv1.Pack{}}, slices.Index(entries, run[0])
				for _, u := range run {
					pack.Size += u.Size
					if u.Pack == nil {
						pack.Size += indexEntryBytes
					}
				}
				entries, copied = slices.Replace(entries, start, start+len(run), pack), copied+pack.Size
			}
		}
		if most := 2*packEntries + int(4*total/packBytes); len(entries) > most || copied > 12*total {
			t.Errorf("%s: %d entries wait and %d bytes were copied %d times, want at most %d entries and 12 copies", name, len(entries), total, copied/total, most)
		}
	}
}
