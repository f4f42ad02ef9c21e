package exchange

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/holdfast-io/holdfast/coordinator"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// originated returns a batch of n records whose values name the places that they come from. With splits 0 it says none.
func originated(random *rand.Rand, n, splits int) *holdfastv1.OutputBatch {
	b := newBatch(n, 0, nil)
	offsets := make([]int64, splits+1)
	var of []uint32
	for i := range n {
		value := "nowhere"
		if splits > 0 {
			x := random.IntN(splits)
			for len(b.Origins) <= x {
				p := len(b.Origins)
				offsets[p] = random.Int64N(1 << 40)
				b.Origins = append(b.Origins, &holdfastv1.Origin{OperatorUid: "source", Topic: "in", Partition: uint32(p), Offset: offsets[p] - 3})
			}
			offsets[x] += 1 + random.Int64N(5)
			of, b.RecordOffsets = append(of, uint32(x)), append(b.RecordOffsets, offsets[x]-b.Origins[x].Offset)
			value = fmt.Sprintf("%d@%d", x, offsets[x])
		}
		b.Keys, b.Values = append(b.Keys, byte(random.IntN(256))), append(b.Values, value...)
		b.KeyLengths[i], b.ValueLengths[i] = 2, uint32(len(value)+1)
	}
	if splits > 1 {
		b.RecordOrigins = of
	}
	return b
}

// wantOrigins compares what the columns of a batch say with its values, which are returned.
func wantOrigins(t *testing.T, b *holdfastv1.OutputBatch) (values []string) {
	t.Helper()
	at := 0
	for i, l := range b.ValueLengths {
		value, place := string(b.Values[at:at+bytesOf(l)]), "nowhere"
		at += bytesOf(l)
		if hasOrigins(b) {
			x := b.Origins[0]
			if len(b.RecordOrigins) > 0 {
				x = b.Origins[b.RecordOrigins[i]]
			}
			if x.Topic != "" {
				place = fmt.Sprintf("%d@%d", x.Partition, x.Offset+b.RecordOffsets[i])
			}
		}
		if place != value {
			t.Fatalf("record %d comes from %s, and its batch says %s", i, value, place)
		}
		values = append(values, value)
	}
	return values
}

// However batches are cut and merged, each record keeps its origin.
func TestOrigins_StayWithTheirRecords(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for range 200 {
		parallelism := 1 + random.IntN(5)
		o := newOutgoing(hashTo(parallelism), 0)
		var all []string
		parts := make([][]*holdfastv1.OutputBatch, parallelism)
		for range 1 + random.IntN(4) {
			b := originated(random, 1+random.IntN(60), []int{0, 1, 2, 40}[random.IntN(4)])
			all = append(all, wantOrigins(t, b)...)
			split, e := o.split(b, false)
			if e != nil {
				t.Fatal(e)
			}
			for i, p := range split {
				if p.batch == nil {
					continue
				}
				wantOrigins(t, p.batch)
				pieces, e := o.pieces(p.batch, 2048)
				if e != nil {
					t.Fatal(e)
				}
				parts[i] = append(parts[i], pieces...)
			}
		}
		var got []string
		for _, batches := range parts {
			if len(batches) == 0 {
				continue
			}
			merged, i := merge(batches), 0
			got = append(got, wantOrigins(t, merged)...)
			if rest := pick(merged, func(int, []byte) bool { i++; return i%2 == 0 }); rest != nil {
				wantOrigins(t, rest)
			}
		}
		slices.Sort(all)
		slices.Sort(got)
		if !slices.Equal(all, got) {
			t.Fatalf("%q became %q", all, got)
		}
	}
}

func hashTo(parallelism int) (e coordinator.EdgeView) {
	e.Partitioning, e.KeyGroups = holdfastv1.Partitioning_PARTITIONING_HASH, 128
	for i := range uint32(parallelism) {
		n := uint32(parallelism)
		e.Subtasks = append(e.Subtasks, coordinator.EdgeSubtask{ID: uint64(i + 1), KeyGroupStart: (i*128 + n - 1) / n, KeyGroupEnd: ((i+1)*128 + n - 1) / n})
	}
	return e
}

func TestOrigins_ThatDoNotFitTogetherAreRefused(t *testing.T) {
	for name, change := range map[string]func(*holdfastv1.OutputBatch){
		"offsets": func(b *holdfastv1.OutputBatch) { b.RecordOffsets = b.RecordOffsets[1:] },
		"table":   func(b *holdfastv1.OutputBatch) { b.Origins = nil },
		"index":   func(b *holdfastv1.OutputBatch) { b.RecordOrigins[2] = 9 },
		"alone":   func(b *holdfastv1.OutputBatch) { b.RecordOffsets = nil },
	} {
		b := originated(rand.New(rand.NewPCG(1, 2)), 9, 2)
		change(b)
		if _, e := newOutgoing(hashTo(2), 0).split(b, false); e == nil {
			t.Errorf("%s: %v is taken", name, b)
		}
	}
}
