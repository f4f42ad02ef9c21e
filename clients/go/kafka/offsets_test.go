package kafka

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/internal/require"
)

func part(p uint32) TopicPartition { return TopicPartition{testTopic, p} }

// produceAt writes a record with a time in ms.
func (b *broker) produceAt(partition int32, millis int64) {
	b.t.Helper()
	r := kgo.Record{Partition: partition, Timestamp: time.UnixMilli(millis), Value: []byte("v")}
	if err := b.client.ProduceSync(b.t.Context(), &r).FirstErr(); err != nil {
		b.t.Fatalf("produce: %v", err)
	}
}

// threeTimes has three records at 1000, 2000 and 3000 ms on partition 0, of which the
// first is gone on partition 1, and a group that has committed 1 on partition 0.
func threeTimes(t *testing.T) *broker {
	t.Helper()
	b := newBroker(t, 2)
	for _, ms := range []int64{1000, 2000, 3000} {
		b.produceAt(0, ms)
		b.produceAt(1, ms)
	}
	b.deleteBefore(1, 1)
	b.commit("group", 0, 1)
	return b
}

func TestSource_StartingOffsets(t *testing.T) {
	b := threeTimes(t)
	for _, c := range []struct {
		name  string
		start OffsetsInitializer
		want  string
	}{
		{"earliest, whatever the group has", Earliest(), "[0 1]"},
		{"latest, whatever the group has", Latest(), "[3 3]"},
		{"committed, else earliest", CommittedOffsets(ResetEarliest), "[1 1]"},
		{"committed, else latest", CommittedOffsets(ResetLatest), "[1 3]"},
		{"the first record of a time", Timestamp(2000), "[1 1]"},
		{"the first record after a time", Timestamp(2001), "[2 2]"},
		{"no record is as new", Timestamp(3001), "[3 3]"},
		{"by partition", Offsets(map[TopicPartition]int64{part(0): 2, part(1): 3}), "[2 3]"},
		{"by partition, else committed", Offsets(map[TopicPartition]int64{part(1): 2}), "[1 2]"},
		{"by partition, else earliest", Offsets(map[TopicPartition]int64{part(0): 3}), "[3 1]"},
	} {
		t.Run(c.name, func(t *testing.T) {
			var got []int64
			for _, sp := range resolved(t, b.source(nil).WithStartingOffsets(c.start)) {
				got = append(got, sp.StartOffset)
			}
			if fmt.Sprint(got) != c.want {
				t.Errorf("start offsets %v, want %s", got, c.want)
			}
		})
	}
}

// A group that nobody used is not one without offsets: some brokers do not know it.
func TestSource_StartingOffsetsOfAnUnusedGroup(t *testing.T) {
	b := threeTimes(t)
	start := Offsets(map[TopicPartition]int64{part(0): 2})
	split := resolved(t, b.source(Properties{"group.id": "unused"}).WithStartingOffsets(start))
	if split[0].StartOffset != 2 || split[1].StartOffset != 1 {
		t.Errorf("start offsets %d and %d, want 2 and 1", split[0].StartOffset, split[1].StartOffset)
	}
}

// Whoever produced before the first start is told why nothing comes out.
func TestSource_SaysWhatIsSkipped(t *testing.T) {
	b := threeTimes(t)
	for reset, want := range map[OffsetResetStrategy]string{
		ResetLatest: "the source starts at the end of input-topic: 2 records before it are not read", ResetEarliest: "",
	} {
		var out strings.Builder
		log := slog.New(slog.NewTextHandler(&out, &slog.HandlerOptions{Level: slog.LevelWarn}))
		_, err := b.source(nil).WithStartingOffsets(CommittedOffsets(reset)).DiscoverSplits(t.Context(), source.DiscoverOptions{ResolveOffsets: true, Logger: log})
		if err != nil || !strings.Contains(out.String(), want) || want == "" && out.Len() > 0 {
			t.Errorf("%s: the log says %q, %v", reset, &out, err)
		}
	}
}

func TestSource_CountsTheRecordsBeforeAChosenStart(t *testing.T) {
	b := threeTimes(t)
	for _, c := range []struct {
		start OffsetsInitializer
		want  string
	}{
		{Latest(), "the source skips 5 existing records"},
		{Offsets(map[TopicPartition]int64{part(0): 2}), "the source skips 2 existing records"},
		{Earliest(), ""},
	} {
		var out strings.Builder
		options := source.DiscoverOptions{ResolveOffsets: true, Logger: slog.New(slog.NewTextHandler(&out, nil))}
		_, err := b.source(nil).WithStartingOffsets(c.start).DiscoverSplits(t.Context(), options)
		if err != nil || !strings.Contains(out.String(), c.want) || c.want == "" && strings.Contains(out.String(), "skips") {
			t.Errorf("%s: the log says %q, %v; want %q", c.start.mode, &out, err, c.want)
		}
	}
}

// The nodes conclude from the specification where a table starts.
func TestSource_ATableShowsThatItStartsAtTheEnd(t *testing.T) {
	for reset, want := range map[string]string{"latest": "group-offsets", "earliest": ""} {
		table := NewSource("rows", Properties{"auto.offset.reset": reset}).AsTable().(*Source)
		if got := table.spec().Properties["scan.startup.mode"]; got != want {
			t.Errorf("%s: the table shows the start %q, want %q", reset, got, want)
		}
	}
}

// What a group has committed is of the job before, if that one's state is left behind.
func TestSource_WithoutItsGroup(t *testing.T) {
	b := threeTimes(t)
	for want, start := range map[string]OffsetsInitializer{
		"[0 1]": CommittedOffsets(ResetEarliest), "[3 3]": CommittedOffsets(ResetLatest), "[0 2]": Offsets(map[TopicPartition]int64{part(1): 2}),
	} {
		splits, err := b.source(nil).WithStartingOffsets(start).DiscoverSplits(t.Context(),
			source.DiscoverOptions{ResolveOffsets: true, WithoutGroup: true, Logger: slog.New(slog.DiscardHandler)})
		require.NoError(t, err)
		if got := fmt.Sprint([]int64{splits[0].StartOffset, splits[1].StartOffset}); got != want {
			t.Errorf("start offsets %s, want %s", got, want)
		}
	}
}

func TestSource_StartingOffsetsThatAreNotThere(t *testing.T) {
	b := threeTimes(t)
	for name, c := range map[string]struct {
		start OffsetsInitializer
		want  string
	}{
		"gone":            {Offsets(map[TopicPartition]int64{part(1): 0}), "the starting offset 0 of input-topic[1] does not exist: the partition has offsets from 1 to 3"},
		"not there yet":   {Offsets(map[TopicPartition]int64{part(0): 4}), "the starting offset 4 of input-topic[0] does not exist: the partition has offsets from 0 to 3"},
		"never committed": {CommittedOffsets(ResetNone), "input-topic[1] has no committed offset"},
	} {
		t.Run(name, func(t *testing.T) {
			_, err := b.source(nil).WithStartingOffsets(c.start).DiscoverSplits(t.Context(), source.DiscoverOptions{ResolveOffsets: true, Logger: quiet})
			if !errors.Is(err, source.ErrPermanent) || !strings.Contains(err.Error(), c.want) {
				t.Fatalf("discover returned %v", err)
			}
		})
	}
}

// Stop offsets are fixed by discovery, with checkpoints and without.
func TestSource_StopOffsets(t *testing.T) {
	b := threeTimes(t)
	for _, c := range []struct {
		name string
		stop OffsetsInitializer
		want string
	}{
		{"the ends of now", Latest(), "[3 3]"},
		{"before the first record of a time", Timestamp(2000), "[1 1]"},
		{"no record is as new", Timestamp(9000), "[3 3]"},
		{"by partition, else the end", Offsets(map[TopicPartition]int64{part(0): 2}), "[2 3]"},
		{"further than the end", Offsets(map[TopicPartition]int64{part(0): 7}), "[7 3]"},
	} {
		t.Run(c.name, func(t *testing.T) {
			for _, resolve := range []bool{true, false} {
				splits, err := b.source(Properties{"group.id": "new"}).WithBounded(c.stop).DiscoverSplits(t.Context(), source.DiscoverOptions{ResolveOffsets: resolve, Logger: quiet})
				require.NoError(t, err)
				var got []int64
				for _, sp := range splits {
					if !sp.Bounded || sp.Resolved != resolve {
						t.Errorf("split %+v", sp)
					}
					got = append(got, sp.StopOffset)
				}
				if fmt.Sprint(got) != c.want {
					t.Errorf("stop offsets %v, want %s", got, c.want)
				}
			}
		})
	}
	_, err := b.source(nil).WithBounded(CommittedOffsets(ResetNone)).DiscoverSplits(t.Context(), source.DiscoverOptions{Logger: quiet})
	if !errors.Is(err, source.ErrPermanent) || !strings.Contains(err.Error(), "input-topic[1] is to be read up to the group's committed offset, but the group has committed none") {
		t.Fatalf("discover returned %v", err)
	}
}

func TestSpec_OffsetsThatCanNeverWork(t *testing.T) {
	p := Properties{"bootstrap.servers": "b:1"}
	for want, s := range map[string]*Source{
		"group.id is not set":                           NewSource("t", p).WithStartingOffsets(CommittedOffsets(ResetEarliest)),
		`latest or none, got "sometimes"`:               NewSource("t", Properties{"bootstrap.servers": "b:1", "group.id": "g"}).WithStartingOffsets(CommittedOffsets("sometimes")),
		"the timestamp -1 is before 1970":               NewSource("t", p).WithStartingOffsets(Timestamp(-1)),
		"no partition has an offset":                    NewSource("t", p).WithBounded(Offsets(nil)),
		"the offset -2 of t[1] is not a valid offset":   NewSource("t", p).WithStartingOffsets(Offsets(map[TopicPartition]int64{{"t", 1}: -2})),
		"bounded by the earliest offsets reads nothing": NewSource("t", p).WithBounded(Earliest()),
		"the offsets to stop at are a group's":          NewSource("t", p).WithBounded(CommittedOffsets(ResetNone)),
	} {
		if _, err := s.Spec(); !errors.Is(err, source.ErrPermanent) || !strings.Contains(err.Error(), want) {
			t.Errorf("Spec returned %v, want %s", err, want)
		}
	}
}

// What decides where a job begins and ends tells it from others.
func TestSpec_ShowsWhereItBeginsAndEnds(t *testing.T) {
	base := NewSource("t", Properties{"bootstrap.servers": "b:1", "group.id": "g"})
	for _, c := range []struct {
		source *Source
		want   string
	}{
		{base.WithStartingOffsets(Earliest()), "scan.startup.mode:earliest-offset"},
		{base.WithStartingOffsets(Timestamp(5)), "scan.startup.mode:timestamp scan.startup.timestamp-millis:5"},
		{base.WithStartingOffsets(CommittedOffsets(ResetEarliest)), "auto.offset.reset:earliest bootstrap.servers:b:1 group.id:g isolation.level:read_committed scan.startup.mode:group-offsets"},
		{base.WithBounded(Latest()), "auto.offset.reset:latest bootstrap.servers:b:1 group.id:g isolation.level:read_committed scan.bounded.mode:latest-offset"},
		{base.WithBounded(Offsets(map[TopicPartition]int64{{"t", 1}: 4, {"s", 7}: 9, {"t", 0}: 3})),
			"scan.bounded.mode:specific-offsets scan.bounded.specific-offsets:topic:s,partition:7,offset:9;topic:t,partition:0,offset:3;topic:t,partition:1,offset:4"},
	} {
		spec, err := c.source.Spec()
		if got := fmt.Sprint(spec.Properties); err != nil || !strings.Contains(got, c.want) {
			t.Errorf("properties %s, %v; want %s", got, err, c.want)
		}
	}
}

// readAll reads to the end: the values of each split in their order, the splits one after the other. Kafka
// promises no order among partitions, and neither does a reader.
func readAll(t *testing.T, r source.Reader) []string {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	var b source.Batch
	values := make([][]string, len(r.Positions(nil)))
	for {
		b.Reset()
		err := r.Poll(ctx, &b, 2)
		for i := range b.Len() {
			values[b.Split(i)] = append(values[b.Split(i)], string(b.Value(i)))
		}
		switch {
		case errors.Is(err, io.EOF):
			return slices.Concat(values...)
		case err != nil || ctx.Err() != nil:
			t.Fatalf("poll: %v, %v; it has read %q and is at %v", err, ctx.Err(), values, r.Positions(nil))
		}
	}
}

func stopAt(partition uint32, from, stop int64) source.Split {
	sp := at(partition, from)
	sp.StopOffset, sp.Bounded = stop, true
	return sp
}

func wantEnd(t *testing.T, r source.Reader, values string, ends string) {
	t.Helper()
	if got := fmt.Sprint(readAll(t, r)); got != values {
		t.Errorf("read %s, want %s", got, values)
	}
	var at []int64
	for _, p := range r.Positions(nil) {
		at = append(at, p.NextOffset)
	}
	if fmt.Sprint(at) != ends {
		t.Errorf("ended at %v, want %s", at, ends)
	}
}

// What comes behind the stop offset is never read, and never passed over: the positions
// are those of the stop.
func TestReader_StopsAtItsStopOffsets(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 2)
	b.produce(0, "a", "b", "c", "d")
	b.produce(1, "x")
	s := b.source(nil).WithBounded(Latest())
	wantEnd(t, open(t, s, stopAt(0, 1, 3)), "[b c]", "[3]")
	wantEnd(t, open(t, s, stopAt(0, 0, 4)), "[a b c d]", "[4]")
	wantEnd(t, open(t, s, stopAt(0, 3, 3)), "[]", "[3]")
	wantEnd(t, open(t, s, stopAt(0, 4, 3)), "[]", "[4]")
	wantEnd(t, open(t, s, stopAt(0, 3, 4), stopAt(1, 0, 1)), "[d x]", "[4 1]")
	wantEnd(t, open(t, s), "[]", "[]")
	// Nothing is read of it, so it does not matter that it is gone.
	b.deleteBefore(0, 3)
	wantEnd(t, open(t, s, stopAt(0, 2, 2)), "[]", "[2]")
}

// The last offsets of a partition may have no record: control records, records of
// transactions that were aborted.
func TestReader_StopsBehindOffsetsWithoutRecords(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1)
	b.produce(0, "a")
	b.transaction("x", kgo.TryCommit)
	b.transaction("y", kgo.TryAbort)
	s := b.source(nil).WithBounded(Latest())
	splits := resolved(t, s)
	if splits[0].StopOffset != 5 { // a, x, its marker, y, its marker
		t.Fatalf("the stop offset is %d", splits[0].StopOffset)
	}
	wantEnd(t, open(t, s, splits...), "[a x]", "[5]")
	// Something came behind the gap: then the record shows where the end was.
	b.produce(0, "later")
	wantEnd(t, open(t, s, splits...), "[a x]", "[5]")
}

// transaction writes a record in a transaction of its own.
func (b *broker) transaction(value string, end kgo.TransactionEndTry) {
	b.t.Helper()
	tx, err := kgo.NewClient(kgo.SeedBrokers(b.cluster.ListenAddrs()...), kgo.DefaultProduceTopic(testTopic), kgo.TransactionalID("tx-"+value))
	require.NoError(b.t, err)
	defer tx.Close()
	require.NoError(b.t, tx.BeginTransaction())
	require.NoError(b.t, tx.ProduceSync(b.t.Context(), kgo.StringRecord(value)).FirstErr())
	require.NoError(b.t, tx.EndTransaction(b.t.Context(), end))
}
