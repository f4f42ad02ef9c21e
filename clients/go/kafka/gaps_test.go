package kafka

import (
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/internal/await"
	"github.com/holdfast-io/holdfast/internal/require"
)

// of returns a position that was read from the present topic.
func (b *broker) of(partition uint32, offset int64) source.Split {
	sp := at(partition, offset)
	sp.Origin, sp.LeaderEpoch = source.Origin{TopicID: b.cluster.TopicInfo(testTopic).TopicID, ClusterID: "kfake"}, -1
	return sp
}

// recreate deletes the topic and creates another one of its name.
func (b *broker) recreate(partitions int32) {
	b.t.Helper()
	require.NoError(b.t, errors.Join(b.cluster.DeleteTopic(testTopic), b.cluster.CreateTopic(testTopic, partitions, nil)))
	b.connect()
}

// gapIn wants an error that names this gap.
func gapIn(t *testing.T, err error, want source.OffsetOutOfRangeError) {
	t.Helper()
	var got *source.OffsetOutOfRangeError
	want.Topic = testTopic
	if !errors.As(err, &got) || *got != want {
		t.Errorf("got  %v\nwant %v", err, &want)
	}
}

func openError(t *testing.T, s *Source, splits ...source.Split) error {
	t.Helper()
	r, err := s.Open(t.Context(), source.OpenOptions{Splits: splits, Logger: quiet})
	if err == nil {
		r.Close()
	}
	return err
}

func TestGap(t *testing.T) {
	t.Parallel()
	topicA, topicB := source.Origin{TopicID: [16]byte{1}, ClusterID: "one"}, source.Origin{TopicID: [16]byte{2}, ClusterID: "one"}
	other, clone := source.Origin{TopicID: [16]byte{2}, ClusterID: "two"}, source.Origin{TopicID: [16]byte{1}, ClusterID: "two"}
	now := func(o source.Origin, first, end int64) partitionLog {
		return partitionLog{origin: o, there: true, first: place{first, 0}, end: place{end, 0}, epochEnd: -1}
	}
	cut := now(topicA, 0, 200)
	cut.epochEnd = 80
	longer := now(topicA, 0, 200)
	longer.epochEnd = 150
	for _, c := range []struct {
		name  string
		was   source.Origin
		log   partitionLog
		kind  source.Gap
		first int64
	}{
		{"there", topicA, now(topicA, 0, 200), noGap, 0},
		{"at the end", topicA, now(topicA, 0, 100), noGap, 0},
		{"deleted", topicA, now(topicA, 150, 200), source.GapRetention, 150},
		{"created again", topicA, now(topicB, 3, 200), source.GapRecreated, 3},
		{"created again with fewer partitions", topicA, partitionLog{origin: topicB}, source.GapRecreated, 0},
		{"another cluster with the offset", topicA, now(other, 0, 200), source.GapOtherCluster, 100},
		{"another cluster without it", topicA, now(other, 7, 50), source.GapOtherCluster, 7},
		{"another cluster without ids of topics", source.Origin{ClusterID: "one"}, now(source.Origin{ClusterID: "two"}, 0, 200), source.GapOtherCluster, 100},
		{"a clone of the cluster", topicA, now(clone, 0, 200), noGap, 0},
		{"shorter", topicA, now(topicA, 0, 60), source.GapTruncated, 60},
		{"cut and written again", topicA, cut, source.GapTruncated, 80},
		{"of an epoch that continues", topicA, longer, noGap, 0},
		{"old position, there", source.Origin{}, now(topicB, 0, 200), noGap, 0},
		{"old position, deleted", source.Origin{}, now(topicB, 150, 200), source.GapRetention, 150},
		{"old position, after the end", source.Origin{}, now(topicB, 2, 50), "", 2},
		{"old position, without its partition", source.Origin{}, partitionLog{}, source.GapRecreated, 0},
	} {
		sp := at(0, 100)
		sp.Origin = c.was
		if kind, first := c.log.gap(sp); kind != c.kind || first != c.first {
			t.Errorf("%s: %q at %d, want %q at %d", c.name, kind, first, c.kind, c.first)
		}
	}
	if kind, _ := (&partitionLog{}).gap(at(0, 0)); kind != noGap {
		t.Errorf("of a partition that is yet to come nothing is missing, and %q is reported", kind)
	}
}

// A reader of committed records may be asked to begin after an open transaction: that offset is there, and is read
// once the transaction ends.
func TestSource_OpenTransactionIsNoGap(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1)
	b.produce(0, "a", "b", "c")
	tx, err := kgo.NewClient(kgo.SeedBrokers(b.cluster.ListenAddrs()...), kgo.DefaultProduceTopic(testTopic), kgo.TransactionalID("open"))
	require.NoError(t, err)
	defer tx.Close()
	require.NoError(t, errors.Join(tx.BeginTransaction(), tx.ProduceSync(t.Context(), kgo.StringRecord("t")).FirstErr()))
	b.produce(0, "d", "e", "f")
	b.commit("group", 0, 6) // by a consumer that reads uncommitted records, as Java's do
	for _, reset := range []string{"earliest", "latest", "none"} {
		if sp := resolved(t, b.source(Properties{"auto.offset.reset": reset}))[0]; sp.StartOffset != 6 {
			t.Errorf("with auto.offset.reset=%s the source starts at %d", reset, sp.StartOffset)
		}
	}
	if sp := resolved(t, b.source(nil).WithStartingOffsets(Latest()))[0]; sp.StartOffset != 3 {
		t.Errorf("the last record that may be read is before 3, and the source starts at %d", sp.StartOffset)
	}
	r := open(t, b.source(nil), b.of(0, 6))
	require.NoError(t, tx.EndTransaction(t.Context(), kgo.TryCommit))
	if got := read(t, r, 1); string(got.Value(0)) != "f" {
		t.Errorf("read %q", got.Value(0))
	}
}

// A topic that is deleted and created again while it is read, or before the next attempt, is another one.
func TestReader_TopicCreatedAgain(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1)
	b.produce(0, "a", "b", "c")
	r := open(t, b.source(nil), resolved(t, b.source(nil))...)
	read(t, r, 3)
	position := r.Positions(nil)[0]
	b.recreate(1)
	b.produce(0, "n0", "n1", "n2", "n3", "n4")
	want := source.OffsetOutOfRangeError{Offset: 3, Gap: source.GapRecreated}
	gapIn(t, pollError(t, r), want)
	if now := r.Positions(nil)[0]; now != position {
		t.Errorf("a checkpoint would have the position %v, want %v", now, position)
	}
	next := at(0, position.NextOffset)
	next.Origin, next.LeaderEpoch = position.Origin, position.LeaderEpoch
	gapIn(t, openError(t, b.source(nil), next), want)

	r, err := b.source(nil).Open(t.Context(), source.OpenOptions{Splits: []source.Split{next}, AcceptGap: true, Logger: quiet})
	require.NoError(t, err)
	defer r.Close()
	if p := r.Positions(nil)[0]; p.NextOffset != 0 || p.Origin.TopicID != b.cluster.TopicInfo(testTopic).TopicID {
		t.Errorf("the new topic is read from %v", p)
	}
	if got := read(t, r, 5); string(got.Value(0)) != "n0" {
		t.Errorf("read %q first", got.Value(0))
	}
}

// A bounded source ends where the new topic ends, which may be before the offset that was its end.
func TestReader_BoundedTopicCreatedAgain(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1)
	b.produce(0, "a", "b", "c")
	s := b.source(nil).WithBounded(Latest())
	split := resolved(t, s)[0]
	b.recreate(1)
	b.produce(0, "n0")
	split.StartOffset = 2
	for _, c := range []struct {
		source *Source
		stop   int64
	}{{s, 1}, {b.source(nil).WithBounded(Offsets(map[TopicPartition]int64{{testTopic, 0}: 3})), 3}} {
		splits := []source.Split{split}
		client, err := c.source.newClient(quiet)
		require.NoError(t, err)
		require.NoError(t, client.prepare(t.Context(), splits, true, client.start))
		client.close()
		if splits[0].StartOffset != 0 || splits[0].StopOffset != c.stop {
			t.Errorf("%v is read from %d to %d, want 0 to %d", c.source.stopping, splits[0].StartOffset, splits[0].StopOffset, c.stop)
		}
	}
}

// Nothing is read of a topic that ends where the one before it did, and it is another one all the same.
func TestReader_TopicCreatedAgainWithAsManyRecords(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1)
	b.produce(0, "a", "b", "c")
	r := open(t, b.source(nil), resolved(t, b.source(nil))...)
	read(t, r, 3)
	b.recreate(1)
	b.produce(0, "n0", "n1", "n2")
	gapIn(t, pollError(t, r), source.OffsetOutOfRangeError{Offset: 3, Gap: source.GapRecreated})
}

// pollError polls until there is an error.
func pollError(t *testing.T, r source.Reader) (err error) {
	t.Helper()
	await.Until(t, patience, "an error", func() bool {
		var b source.Batch
		err = r.Poll(t.Context(), &b, 100)
		if b.Len() > 0 {
			t.Errorf("%d records were read", b.Len())
		}
		return err != nil
	})
	return err
}

// A partition that the new topic does not have is no silence. After the yes of a person it is read once it is there.
func TestReader_FewerPartitions(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 2)
	b.produce(1, "a", "b", "c")
	r := open(t, b.source(nil), b.of(0, 0), b.of(1, 0))
	read(t, r, 3)
	b.recreate(1)
	gapIn(t, pollError(t, r), source.OffsetOutOfRangeError{Gap: source.GapRecreated, Others: 1})
	old := b.of(1, 3)
	old.Origin = source.Origin{}
	gapIn(t, openError(t, b.source(nil), old), source.OffsetOutOfRangeError{Partition: 1, Offset: 3, Gap: source.GapRecreated})
	r, err := b.source(nil).Open(t.Context(), source.OpenOptions{Splits: []source.Split{old}, AcceptGap: true, Logger: quiet})
	require.NoError(t, err)
	defer r.Close()
	grow := kmsg.NewPtrCreatePartitionsRequest()
	tp := kmsg.NewCreatePartitionsRequestTopic()
	tp.Topic, tp.Count = testTopic, 2
	grow.Topics, grow.TimeoutMillis = append(grow.Topics, tp), 5000
	if _, err := grow.RequestWith(t.Context(), b.client); err != nil {
		t.Fatal(err)
	}
	b.connect()
	b.produce(1, "new")
	if got := read(t, r, 1); string(got.Value(0)) != "new" || got.Offset(0) != 0 {
		t.Errorf("read %q at %d", got.Value(0), got.Offset(0))
	}
}

// Records were read that the log does not have any more, and others are in their place.
func TestSource_Truncated(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1, kfake.NumBrokers(2))
	b.produce(0, "a", "b")
	require.NoError(t, b.cluster.MoveTopicPartition(testTopic, 0, 1-b.cluster.LeaderFor(testTopic, 0)))
	b.connect()
	b.produce(0, "c", "d", "e")
	lost := b.of(0, 4) // the leader of epoch 0 had four records
	lost.LeaderEpoch = 0
	want := source.OffsetOutOfRangeError{Offset: 4, First: 2, Gap: source.GapTruncated}
	gapIn(t, openError(t, b.source(nil), lost), want)
	kept := b.of(0, 2)
	kept.LeaderEpoch = 0
	if err := openError(t, b.source(nil), kept); err != nil {
		t.Errorf("nothing is missing after offset 2: %v", err)
	}
}

func TestReader_Truncated(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1)
	b.produce(0, "a", "b", "c", "d")
	r := open(t, b.source(Properties{"engine": "columnar"}), b.of(0, 0))
	read(t, r, 4)
	b.cluster.ControlKey(int16(kmsg.Fetch), func(req kmsg.Request) (kmsg.Response, error, bool) {
		resp, asked := req.ResponseKind().(*kmsg.FetchResponse), req.(*kmsg.FetchRequest).Topics[0]
		topic, p := kmsg.NewFetchResponseTopic(), kmsg.NewFetchResponseTopicPartition()
		topic.Topic, topic.TopicID = asked.Topic, asked.TopicID
		p.DivergingEpoch.Epoch, p.DivergingEpoch.EndOffset = 0, 2
		topic.Partitions = append(topic.Partitions, p)
		resp.Topics = append(resp.Topics, topic)
		return resp, nil, true
	})
	gapIn(t, pollError(t, r), source.OffsetOutOfRangeError{Offset: 4, First: 2, Gap: source.GapTruncated})
}

// A mirror has the same offsets, and they are read on once a person said so.
func TestSource_AnotherCluster(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 2, kfake.ClusterID("mirror"))
	b.produce(0, "a", "b", "c")
	one, two := b.of(0, 2), b.of(1, 9)
	one.Origin, two.Origin = source.Origin{TopicID: [16]byte{1}, ClusterID: "first"}, source.Origin{TopicID: [16]byte{1}, ClusterID: "first"}
	err := openError(t, b.source(nil), one, two)
	gapIn(t, err, source.OffsetOutOfRangeError{Offset: 2, First: 2, Gap: source.GapOtherCluster, Others: 1})
	if text := fmt.Sprint(err); !strings.Contains(text, "another Kafka cluster") || !strings.Contains(text, "(1 other partition has a gap, too)") {
		t.Errorf("told %s", text)
	}
	logs := &safeBuffer{}
	r, err := b.source(nil).Open(t.Context(), source.OpenOptions{Splits: []source.Split{one, two}, AcceptGap: true, Logger: slog.New(slog.NewTextHandler(logs, nil))})
	require.NoError(t, err)
	defer r.Close()
	if p := r.Positions(nil); p[0].NextOffset != 2 || p[1].NextOffset != 0 || p[0].Origin.ClusterID != "mirror" {
		t.Errorf("positions %v", p)
	}
	if n := logs.count("skipping missing records, because"); n != 2 {
		t.Errorf("%d partitions were named in %s", n, logs)
	}
}

// Of a split at its stop nothing is read any more, and so nothing of it is missing.
func TestReader_FinishedSplitHasNoGap(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 2)
	b.produce(0, "a", "b", "c", "d")
	b.produce(1, "a", "b", "c", "d")
	s := b.source(nil).WithBounded(Offsets(map[TopicPartition]int64{{testTopic, 0}: 2, {testTopic, 1}: 100}))
	one, two := b.of(0, 0), b.of(1, 0)
	one.StopOffset, one.Bounded, two.StopOffset, two.Bounded = 2, true, 100, true
	r := open(t, s, one, two)
	read(t, r, 6)
	b.produce(1, "e", "f")
	b.deleteBefore(0, 4)
	b.deleteBefore(1, 6)
	err := r.(*reader).compare(t.Context(), kerr.OffsetOutOfRange)
	gapIn(t, err, source.OffsetOutOfRangeError{Partition: 1, Offset: 4, First: 6, Gap: source.GapRetention})
}

// Each leader is asked once for each end of all its partitions.
func TestSource_QuestionsForManyPartitions(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 200)
	var asked atomic.Int32
	b.cluster.ControlKey(int16(kmsg.ListOffsets), func(kmsg.Request) (kmsg.Response, error, bool) {
		b.cluster.KeepControl()
		asked.Add(1)
		return nil, nil, false
	})
	splits := resolved(t, b.source(nil))
	if n := asked.Swap(0); len(splits) != 200 || n > 3 {
		t.Errorf("%d questions for the starts of %d partitions", n, len(splits))
	}
	open(t, b.source(nil), splits...)
	if n := asked.Load(); n > 2 {
		t.Errorf("%d questions to compare them", n)
	}
}

// Some services that have ids of topics do not answer what leader epochs are for.
func TestSource_WithoutLeaderEpochs(t *testing.T) {
	t.Parallel()
	v := kversion.Stable()
	v.SetMaxKeyVersion(int16(kmsg.OffsetForLeaderEpoch), -1)
	b := newBroker(t, 1, kfake.MaxVersions(v))
	b.produce(0, "a", "b")
	sp := b.of(0, 1)
	sp.LeaderEpoch = 0
	read(t, open(t, b.source(nil), sp), 1)
}
