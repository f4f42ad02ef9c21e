package eventtime

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/holdfast-io/holdfast/integration/eventtime/program"
	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/integration/kafka"
)

const (
	// step is by how much the times of a partition rise from one record to the next. All times are even: see SessionGap.
	step = 100
	// customers is how many there are.
	customers = 50
	// closing is by how much the last records are newer than all others.
	closing = time.Hour
	// lateMark begins the names of orders that nobody waits for any more.
	lateMark = "late-"
)

// Feed writes orders and payments: customers order about every second, by the times of the records, which run ahead of the clock
// and are out of order. Some orders are never paid, and some too late.
type Feed struct {
	Orders, Payments string
	Partitions       int

	t    testing.TB
	k    *kafka.Cluster
	base int64

	mu     sync.Mutex
	random *rand.Rand
	next   int64 // record of each partition
	late   int
	err    error
}

// NewFeed makes empty topics. The times begin two days ago, so that nobody takes them for those of the future.
func NewFeed(t testing.TB, k *kafka.Cluster, seed uint64, partitions int) *Feed {
	t.Helper()
	return &Feed{
		Orders: k.Topic("orders", int32(partitions)), Payments: k.Topic("payments", int32(partitions)), Partitions: partitions,
		t: t, k: k, base: time.Now().Add(-48 * time.Hour).Truncate(time.Minute).UnixMilli(), random: rand.New(rand.NewPCG(seed, 0)),
	}
}

// Produce begins to write n records to each partition of both topics.
func (f *Feed) Produce(n int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for range n {
		for p := range f.Partitions {
			f.write(f.Orders, p, f.time(f.next), f.customer(p, f.next), f.order(p, f.next))
			// A payment is for an order of about the same time, of one that comes soon, or of one that is long due.
			paid := max(f.next-int64(f.random.IntN(130))+10, 0)
			f.write(f.Payments, p, f.time(f.next), f.customer(p, paid), fmt.Sprintf("%s payment-%d-%d", f.order(p, paid), p, f.next))
		}
		f.next++
	}
}

func (f *Feed) order(partition int, n int64) string { return fmt.Sprintf("order-%d-%d", partition, n) }

// customer has orders in all partitions.
func (f *Feed) customer(partition int, n int64) string {
	r := rand.New(rand.NewPCG(uint64(partition), uint64(n)))
	return fmt.Sprintf("customer-%d", r.IntN(customers))
}

// time is that of a partition's record, which may be as old as the bound allows.
func (f *Feed) time(n int64) int64 {
	early := int64(0)
	if f.random.IntN(3) == 0 {
		early = f.random.Int64N(program.OutOfOrder.Milliseconds()/2+1) * 2
	}
	return f.base + n*step - early
}

func (f *Feed) write(topic string, partition int, at int64, customer, value string) {
	r := &kgo.Record{Topic: topic, Partition: int32(partition), Key: []byte(customer), Value: []byte(value), Timestamp: time.UnixMilli(at)}
	f.k.Client().Produce(context.Background(), r, func(_ *kgo.Record, err error) {
		if err != nil {
			f.mu.Lock()
			f.err = err
			f.mu.Unlock()
		}
	})
}

// Late writes n orders that are as old as the first ones to each partition. They are late for certain once results of a later time are
// committed: what these follow from is in a completed checkpoint.
func (f *Feed) Late(n int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for range n {
		for p := range f.Partitions {
			f.late++
			f.write(f.Orders, p, f.base+f.random.Int64N(1000)*2, f.customer(p, int64(f.late)), fmt.Sprintf("%s%d", lateMark, f.late))
		}
	}
}

// Close writes a last record to each partition, which is so new that the time of all others is over, and tells how far that is for certain.
func (f *Feed) Close() (through int64) {
	f.mu.Lock()
	end := f.base + f.next*step + closing.Milliseconds()
	for _, topic := range []string{f.Orders, f.Payments} {
		for p := range f.Partitions {
			f.write(topic, p, end, "last", fmt.Sprintf("last-%d payment-last-%d", p, p))
		}
	}
	f.mu.Unlock()
	f.Flush()
	return end - program.OutOfOrder.Milliseconds() - 1
}

// Next returns about the time that the next records will have.
func (f *Feed) Next() int64 {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.base + f.next*step
}

// Flow writes n records to each partition every few milliseconds, until stop is called, which waits until the brokers have them all.
func (f *Feed) Flow(n int, every time.Duration) (stop func()) {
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
	end := sync.OnceFunc(func() { close(done); wg.Wait() })
	f.t.Cleanup(end)
	return func() { end(); f.Flush() }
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
		f.t.Fatalf("write orders and payments: %v, %v", err, f.err)
	}
}

// Read reads both topics back.
func (f *Feed) Read() (orders, payments []Record) {
	f.t.Helper()
	read := func(topic string) (out []Record) {
		f.k.Read(topic, int32(f.Partitions), true).ToEnd(func(r *kgo.Record) {
			order, id, _ := strings.Cut(string(r.Value), " ")
			out = append(out, Record{Time: r.Timestamp.UnixMilli(), Customer: string(r.Key), Order: order, ID: id, Late: strings.HasPrefix(order, lateMark)})
		})
		return out
	}
	return read(f.Orders), read(f.Payments)
}
