package fetch_test

import (
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/holdfast-io/holdfast/clients/go/kafka/internal/fetch"
	"github.com/holdfast-io/holdfast/internal/await"
)

// While a reader polls and gets more partitions, records are written, leaders move, brokers answer
// with errors, and somebody looks at the high watermarks. Each record comes once.
func TestReader_EverythingAtOnce(t *testing.T) {
	const partitions, turns, each = 6, 20, 10
	r := newRig(t, partitions)
	r.open(fetch.Options{PartitionBytes: 1, HeldBytes: 1 << 10, MaxWait: 10 * time.Millisecond})
	var others sync.WaitGroup
	stop := make(chan struct{})
	others.Go(func() {
		for {
			select {
			case <-stop:
				return
			default:
				r.reader.HighWatermarks(nil)
			}
		}
	})
	others.Go(func() {
		for range turns {
			if err := r.MoveTopicPartition(topic, rand.Int32N(partitions), rand.Int32N(3)); err != nil {
				t.Error(err)
			}
			r.Fault(kfake.Fault{Keys: fetches, Err: kerr.NotLeaderForPartition, Count: 1})
		}
	})
	for i := range turns {
		if i < partitions {
			r.add(i)
		}
		for p := range partitions {
			r.write(p, each)
		}
		_ = r.poll() // may tell of the sixth error in a row
	}
	await.Until(t, patience, "all records", func() bool {
		if err := r.poll(); fetch.IsFinal(err) {
			t.Fatal(err)
		}
		return slices.Equal(r.next, r.written)
	})
	close(stop)
	others.Wait()
}

// Closing ends whatever is under way: polls, requests and errors of a leader.
func TestReader_CloseWhileReading(t *testing.T) {
	r := newRig(t, 3)
	for p := range 3 {
		r.write(p, 1000)
	}
	r.Fault(kfake.Fault{Keys: fetches, Err: kerr.NotLeaderForPartition, Count: 3})
	r.open(fetch.Options{PartitionBytes: 1}, 0, 1, 2)
	closed := make(chan struct{})
	go func() {
		defer close(closed)
		r.reader.Close()
	}()
	for done := false; !done; {
		if err := r.poll(); err != nil {
			t.Fatal(err)
		}
		select {
		case <-closed:
			done = true
		default:
		}
	}
}
