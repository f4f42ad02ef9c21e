package kafkaread

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/holdfast-io/holdfast/clients/go/source"
)

// Topic is one that was written at random.
type Topic struct {
	name       string
	partitions int
	compacted  bool
	sealed     bool
}

// whole returns the topic from its first offsets to behind what a reader of an isolation level sees now.
func (w *Writer) whole(tp *Topic, committed bool) ([]source.Split, error) {
	list := w.admin.ListEndOffsets
	if committed {
		list = w.admin.ListCommittedOffsets
	}
	ends, err := list(w.t.Context(), tp.name)
	firsts, err2 := w.admin.ListStartOffsets(w.t.Context(), tp.name)
	if err = errors.Join(err, ends.Error(), err2, firsts.Error()); err != nil {
		return nil, fmt.Errorf("list the ends of %s: %w", tp.name, err)
	}
	all := make([]source.Split, tp.partitions)
	for i := range all {
		first, _ := firsts.Lookup(tp.name, int32(i))
		end, _ := ends.Lookup(tp.name, int32(i))
		all[i] = source.Split{Topic: tp.name, Partition: uint32(i), Resolved: true, StartOffset: first.Offset, StopOffset: end.Offset}
	}
	return all, nil
}

// part returns what is between two offsets anywhere in the splits.
func part(rng *rand.Rand, whole []source.Split) []source.Split {
	some := slices.Clone(whole)
	for i := range some {
		sp := &some[i]
		sp.Bounded = true
		sp.StopOffset = sp.StartOffset + rng.Int64N(sp.StopOffset-sp.StartOffset+1)
		sp.StartOffset += rng.Int64N(sp.StopOffset - sp.StartOffset + 1)
	}
	return some
}

// Known seals a topic, and reads it with franz-go's consumer.
func (w *Writer) Known(tp *Topic) *Known {
	w.t.Helper()
	w.seal(tp)
	k := &Known{want: map[bool][][]record{}}
	for _, committed := range []bool{true, false} {
		k.want[committed] = w.consume(tp, committed)
	}
	return k
}

// consume reads a topic that is sealed.
func (w *Writer) consume(tp *Topic, committed bool) [][]record {
	w.t.Helper()
	ctx, cancel := context.WithTimeout(w.t.Context(), patience)
	defer cancel()
	offsets := map[int32]kgo.Offset{}
	for i := range tp.partitions {
		offsets[int32(i)] = kgo.NewOffset().AtStart()
	}
	opts := []kgo.Opt{kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{tp.name: offsets}), kgo.FetchMaxWait(20 * time.Millisecond)}
	if committed {
		opts = append(opts, kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	}
	k := w.connect(opts...)
	defer k.Close()
	all := make([][]record, tp.partitions)
	for open := tp.partitions; open > 0; {
		f := k.PollFetches(ctx)
		if err := f.Err(); err != nil {
			w.t.Fatalf("franz-go's consumer: %v", err)
		}
		f.EachRecord(func(r *kgo.Record) {
			if string(r.Value) == sealed {
				open--
			}
			all[r.Partition] = append(all[r.Partition], record{r.Offset, max(r.Timestamp.UnixMilli(), 0), r.LeaderEpoch, string(r.Key), string(r.Value), r.Key == nil, r.Value == nil, shown(r.Headers)})
		})
	}
	return all
}
