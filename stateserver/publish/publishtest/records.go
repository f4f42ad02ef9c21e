package publishtest

import (
	"fmt"
	"time"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Batch returns a batch of n records whose values are name/0, name/1 and so on, padded to `size`. Every second record has a key.
func Batch(name string, n, size int) *holdfastv1.OutputBatch {
	b := &holdfastv1.OutputBatch{}
	for i := range n {
		key := ""
		if i%2 == 0 {
			key = fmt.Sprintf("key-%d", i%7)
			b.Keys = append(b.Keys, key...)
			b.KeyLengths = append(b.KeyLengths, uint32(len(key)+1))
		} else {
			b.KeyLengths = append(b.KeyLengths, 0)
		}
		value := fmt.Sprintf("%s/%d", name, i)
		for len(value) < size {
			value += " "
		}
		b.Values = append(b.Values, value...)
		b.ValueLengths = append(b.ValueLengths, uint32(len(value)+1))
		b.TimestampsMs = append(b.TimestampsMs, 1_700_000_000_000+int64(i))
	}
	return b
}

// To addresses all records of b to the topic with the given index.
func To(b *holdfastv1.OutputBatch, topic uint32) *holdfastv1.OutputBatch {
	b.Topics = nil
	for range b.GetKeyLengths() {
		b.Topics = append(b.Topics, topic)
	}
	return b
}

func time0(ms int64) time.Time { return time.UnixMilli(ms) }
