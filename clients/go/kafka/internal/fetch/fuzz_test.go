package fetch

import (
	"bytes"
	"errors"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/holdfast-io/holdfast/clients/go/source"
)

// reads gives an answer to a reader that begins at start and stops at stop, and takes a few
// records at a time. Whatever the answer is, its reading ends, and neither offsets nor the
// position go back.
func reads(t *testing.T, raw []byte, committed bool, start, stop int64) {
	t.Helper()
	whole, next, _ := wholeBatches(raw)
	if len(whole) > len(raw) || len(whole) == 0 && next >= 0 {
		t.Fatalf("%d whole bytes of %d, next %d", len(whole), len(raw), next)
	}
	r, p := memory(committed, start)
	p.stop = stop
	f := kmsg.NewFetchResponseTopicPartition()
	f.RecordBatches = raw
	for _, id := range []int64{8, 7} { // as brokers do, not in order
		f.AbortedTransactions = append(f.AbortedTransactions, kmsg.FetchResponseTopicPartitionAbortedTransaction{ProducerID: id, FirstOffset: id})
	}
	p.askedFrom = p.fetchFrom
	r.fetched(p, &f)
	var b source.Batch
	last := start - 1
	// A record has at least a length and a byte, and what is compressed is not below 1/1024.
	for polls := 0; len(r.arrived) > 0 || r.current != nil; polls++ {
		if polls > 1024*len(raw) {
			t.Fatal("no end")
		}
		b.Reset()
		before := p.position.NextOffset
		err := r.Poll(t.Context(), &b, 7, 1<<10)
		if now := p.position.NextOffset; now < before || now > max(stop, start) {
			t.Fatalf("the position went from %d to %d, start %d, stop %d", before, now, start, stop)
		}
		for i := range b.Len() {
			if b.Offset(i) <= last || b.Offset(i) >= stop || b.TimestampMillis(i) < 0 {
				t.Fatalf("offset %d behind %d, stop %d, time %d", b.Offset(i), last, stop, b.TimestampMillis(i))
			}
			last = b.Offset(i)
			if len(b.Key(i))+len(b.Value(i)) > b.Bytes() { // which panic if they are outside
				t.Fatalf("a key of %d and a value of %d bytes of %d", len(b.Key(i)), len(b.Value(i)), b.Bytes())
			}
		}
		if last >= p.position.NextOffset {
			t.Fatalf("offset %d was read, and the position is %d", last, p.position.NextOffset)
		}
		var told *PartitionError
		if err != nil && (!errors.As(err, &told) || p.fetchFrom != p.position.NextOffset) {
			t.Fatalf("%v, asks for %d next, position %d", err, p.fetchFrom, p.position.NextOffset)
		}
	}
	if r.heldBytes != 0 || p.held != 0 {
		t.Fatalf("%d bytes are held, %d answers", r.heldBytes, p.held)
	}
}

// answers returns what brokers send.
func answers(t testing.TB) (all [][]byte) {
	es := []entry{{}, {offset: 1, millis: -1001, key: []byte{}, value: []byte{}}, {offset: 5, key: []byte("k"), value: bytes.Repeat([]byte("v"), 99), headers: 2}}
	var log []byte
	for codec := range encoders {
		b := written{base: int64(codec) * 10, attributes: int16(codec), producer: -1, entries: es, last: 7}.bytes(t)
		all, log = append(all, b), append(log, b...)
	}
	tx := slices.Concat(
		written{base: 7, attributes: transactionalBit, producer: 7, entries: es}.bytes(t),
		written{base: 13, attributes: transactionalBit | appendTimeBit, producer: 8, entries: es[:1]}.bytes(t),
		marker(t, 14, 7, false), marker(t, 15, 8, true),
		written{base: 16, producer: 7, last: 4}.bytes(t), // all of it was compacted
	)
	old := slices.Concat(tx, oldMessage(21))
	return append(all, log, tx, old, log[:len(log)-9], old[:len(old)-20], log[:13], nil)
}

// FuzzAnswer reads whatever a broker could send.
func FuzzAnswer(f *testing.F) {
	for i, a := range answers(f) {
		f.Add(a, i%2 == 0, uint8(i), uint8(40))
	}
	f.Fuzz(func(t *testing.T, raw []byte, committed bool, start, stop uint8) {
		reads(t, raw, committed, int64(start), int64(stop))
	})
}

// FuzzAnswer_Repaired reads batches whose checksums are right, whatever is in them: without that
// nearly every input ends there.
func FuzzAnswer_Repaired(f *testing.F) {
	for i, a := range answers(f) {
		f.Add(a, i%2 == 0, uint8(i), uint8(40))
	}
	f.Fuzz(func(t *testing.T, raw []byte, committed bool, start, stop uint8) {
		raw = slices.Clone(raw)
		for rest := raw; ; {
			size, whole, err := sizeOf(rest)
			if err != nil || !whole {
				break
			}
			if rest[atMagic] >= 2 {
				repaired(rest[:size])
			}
			rest = rest[size:]
		}
		reads(t, raw, committed, int64(start), int64(stop))
	})
}
