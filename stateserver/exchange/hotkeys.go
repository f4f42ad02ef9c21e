package exchange

import (
	"cmp"
	"math/rand/v2"
	"slices"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

const (
	// manyLooks is roughly how many keys are sampled between two calls of the method `take`. A fast subtask samples only some of
	// its keys; firstEvery is the initial sampling interval, in records.
	manyLooks, firstEvery = 1000, 32
	// maxCounted limits the number of keys that are counted. maxKeyShown limits the number of bytes that are kept of each key.
	maxCounted, maxKeyShown = 64, 100
	// fewLooks is the minimum number of sampled keys before any key is reported as hot. A key is hot if it makes up at least
	// hotPercent percent of the sample.
	fewLooks, hotPercent = 50, 10
	maxHot               = 3
)

// hotKeys finds the keys that are most frequent in a sample of a subtask's records. It uses the algorithm of Misra and Gries
// (1982): no key's count is too high, and none is too low by more than 2 % of the sample. For a fast subtask, sampling costs about
// a nanosecond per record.
type hotKeys struct {
	counts map[string]int
	looks  int
	// The field `records` counts the records since the last call of the method `take`. The field `every` is the sampling interval, in
	// records, and the field `skip` is the number of records before the next sample.
	records, every, skip int
}

// `look` samples the keys of a batch.
func (h *hotKeys) look(b *holdfastv1.OutputBatch) {
	n := len(b.KeyLengths)
	h.records += n
	if h.skip < n {
		at := 0
		for i, l := range b.KeyLengths {
			size := bytesOf(l)
			if i == h.skip {
				h.count(b.Keys[at : at+min(size, maxKeyShown)])
				h.skip += 1 + rand.IntN(max(2*h.every, 2)-1) // random steps avoid locking onto a periodic pattern
			}
			at += size
		}
	}
	h.skip -= n
}

func (h *hotKeys) count(key []byte) {
	if h.counts == nil {
		h.counts, h.every = map[string]int{}, firstEvery
	}
	h.looks++
	if _, known := h.counts[string(key)]; known || len(h.counts) < maxCounted {
		h.counts[string(key)]++
		return
	}
	for k, n := range h.counts {
		h.counts[k] = n - 1
		if n == 1 {
			delete(h.counts, k)
		}
	}
}

// `take` returns the hot keys, and halves the accumulated counts.
func (h *hotKeys) take() (hot []*holdfastv1.HotKey) {
	h.every, h.records = max(h.records/manyLooks, 1), 0
	if h.looks < fewLooks {
		return nil
	}
	for k, n := range h.counts {
		if percent := 100 * n / h.looks; percent >= hotPercent {
			hot = append(hot, &holdfastv1.HotKey{Key: []byte(k), Percent: uint32(percent)})
		}
		h.counts[k] = n / 2
		if n < 2 {
			delete(h.counts, k)
		}
	}
	h.looks /= 2
	slices.SortFunc(hot, func(a, b *holdfastv1.HotKey) int {
		return cmp.Or(cmp.Compare(b.Percent, a.Percent), slices.Compare(a.Key, b.Key))
	})
	return hot[:min(len(hot), maxHot)]
}
