package chaos

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/integration/kafka"
)

// Feed writes the input topic: the record at an offset of a partition follows from a
// seed. What a broker did not acknowledge is sent again until it does.
type Feed struct {
	Topic      string
	Seed       uint64
	Keys       int
	Partitions int

	t testing.TB
	k *kafka.Cluster

	// producing is held over the records of one call, so that those of two stay in order.
	producing sync.Mutex

	mu   sync.Mutex
	next []int64 // to be written
	err  error

	// past is what the topic had each time before it was created again.
	past Input
	base map[string]int64 // its counts
}

// NewFeed makes an empty topic.
func NewFeed(t testing.TB, k *kafka.Cluster, seed uint64, partitions, keys int) *Feed {
	t.Helper()
	return &Feed{Topic: k.Topic("input", int32(partitions)), Seed: seed, Keys: keys, Partitions: partitions, t: t, k: k, next: make([]int64, partitions), past: Input{}, base: map[string]int64{}}
}

// Grow adds partitions to the topic, which get records, too, from then on.
func (f *Feed) Grow(partitions int) {
	f.t.Helper()
	f.producing.Lock()
	defer f.producing.Unlock()
	f.Flush() // nothing may be on its way while the client forgets the topic
	f.k.Grow(f.Topic, partitions)
	f.mu.Lock()
	defer f.mu.Unlock()
	f.next = append(f.next, make([]int64, partitions-f.Partitions)...)
	f.Partitions = partitions
}

// Recreate deletes the topic and creates it again, once all of its records were dealt with.
func (f *Feed) Recreate(settle func(Input)) {
	f.t.Helper()
	f.producing.Lock()
	defer f.producing.Unlock()
	f.Flush()
	in := f.Read()
	settle(in)
	f.k.Recreate(f.Topic, f.Partitions)
	f.past = f.Whole(in)
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, records := range in {
		for _, r := range records {
			f.base[r.Key]++
		}
	}
	clear(f.next)
}

// Whole returns the input of the present topic after that of those before it.
func (f *Feed) Whole(in Input) Input {
	whole := Input{}
	for p := range int32(f.Partitions) {
		whole[p] = slices.Concat(f.past[p], in[p])
	}
	return whole
}

// Produce begins to write n records to each partition. It waits while too many are on
// their way.
func (f *Feed) Produce(n int64) {
	f.producing.Lock()
	defer f.producing.Unlock()
	for p := range f.Partitions {
		f.mu.Lock()
		from := f.next[p]
		f.next[p] += n
		f.mu.Unlock()
		for o := from; o < from+n; o++ {
			key := []byte(harness.RecordKey(f.Seed, uint32(p), o, f.Keys))
			f.k.Client().Produce(context.Background(), &kgo.Record{Topic: f.Topic, Partition: int32(p), Key: key, Value: key}, func(_ *kgo.Record, err error) {
				if err != nil {
					f.mu.Lock()
					f.err = err
					f.mu.Unlock()
				}
			})
		}
	}
}

// Flow writes n records to each partition every few milliseconds, until stop is called,
// which waits until the brokers have them all.
func (f *Feed) Flow(n int64, every time.Duration) (stop func()) {
	done := make(chan struct{})
	var wg sync.WaitGroup
	wg.Go(func() {
		tick := time.NewTicker(every)
		defer tick.Stop()
		for {
			select {
			case <-tick.C:
				f.Produce(n)
			case <-done:
				return
			}
		}
	})
	stop = sync.OnceFunc(func() { close(done); wg.Wait(); f.Flush() })
	f.t.Cleanup(func() {
		select {
		case <-done:
		default:
			close(done) // the test failed; nobody asks what is written
		}
	})
	return stop
}

// Flush waits until the brokers have what was written.
func (f *Feed) Flush() {
	f.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), harness.Patience())
	defer cancel()
	err := f.k.Client().Flush(ctx)
	f.mu.Lock()
	defer f.mu.Unlock()
	if err != nil || f.err != nil {
		f.t.Fatalf("write the input: %v, %v", err, f.err)
	}
}

// Written returns how many records were written, or are on their way.
func (f *Feed) Written() (n int64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, next := range f.next {
		n += next
	}
	return n
}

// Counts returns what the records up to some positions must have left.
func (f *Feed) Counts(to map[uint32]int64) map[string]int64 {
	counts := harness.RecordCounts(f.Seed, nil, to, f.Keys)
	for key, n := range f.base {
		counts[key] += n
	}
	return counts
}

// Read reads the input back. That it is what was written shows that the oracle has not
// lost anything by itself.
func (f *Feed) Read() Input {
	f.t.Helper()
	in := Input{}
	wrong := ""
	f.k.Read(f.Topic, int32(f.Partitions), true).ToEnd(func(r *kgo.Record) {
		if want := harness.RecordKey(f.Seed, uint32(r.Partition), r.Offset, f.Keys); string(r.Key) != want {
			wrong = fmt.Sprintf("the record at %d/%d is of key %q, and %q was written", r.Partition, r.Offset, r.Key, want)
		}
		in[r.Partition] = append(in[r.Partition], Keyed{Offset: r.Offset, Key: string(r.Key)})
	})
	n := 0
	for _, records := range in {
		n += len(records)
	}
	if wrong != "" || int64(n) != f.Written() {
		f.t.Fatalf("the input has %d records, and %d were written; %s", n, f.Written(), wrong)
	}
	return in
}
