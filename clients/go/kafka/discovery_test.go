package kafka

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/internal/await"
	"github.com/holdfast-io/holdfast/internal/require"
)

func (b *broker) createTopic(name string, partitions int32) {
	b.t.Helper()
	r := kmsg.NewPtrCreateTopicsRequest()
	top := kmsg.NewCreateTopicsRequestTopic()
	top.Topic, top.NumPartitions, top.ReplicationFactor = name, partitions, 1
	r.Topics = append(r.Topics, top)
	if _, err := r.RequestWith(b.t.Context(), b.client); err != nil {
		b.t.Fatalf("create %s: %v", name, err)
	}
}

func (b *broker) deleteTopic(name string) {
	b.t.Helper()
	r := kmsg.NewPtrDeleteTopicsRequest()
	top := kmsg.NewDeleteTopicsRequestTopic()
	top.Topic = &name
	r.Topics, r.TopicNames = append(r.Topics, top), append(r.TopicNames, name)
	if _, err := r.RequestWith(b.t.Context(), b.client); err != nil {
		b.t.Fatalf("delete %s: %v", name, err)
	}
}

func (b *broker) grow(name string, partitions int32) {
	b.t.Helper()
	r := kmsg.NewPtrCreatePartitionsRequest()
	top := kmsg.NewCreatePartitionsRequestTopic()
	top.Topic, top.Count = name, partitions
	r.Topics = append(r.Topics, top)
	if _, err := r.RequestWith(b.t.Context(), b.client); err != nil {
		b.t.Fatalf("add partitions to %s: %v", name, err)
	}
	b.connect()
}

// splitNames are splits as "topic/partition@start", "?" where it is not resolved.
func splitNames(splits []source.Split) string {
	var out []string
	for _, sp := range splits {
		at := "?"
		if sp.Resolved {
			at = fmt.Sprint(sp.StartOffset)
		}
		out = append(out, fmt.Sprintf("%s/%d@%s", sp.Topic, sp.Partition, at))
	}
	return strings.Join(out, " ")
}

// Partitions that were added begin at 0, whatever the source is told to begin at: they are new,
// and so is all that they have had.
func TestSource_AddedPartitionsBeginAtZero(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1)
	b.produce(0, "a", "b")
	s := b.source(Properties{"group.id": "new"}).WithStartingOffsets(Latest())
	first := resolved(t, s)
	if got := splitNames(first); got != "input-topic/0@2" {
		t.Fatalf("splits %s", got)
	}
	b.grow(testTopic, 3)
	b.produce(1, "x", "y")
	b.produce(2, "z")
	b.deleteBefore(1, 1)
	found, err := s.DiscoverSplits(t.Context(), source.DiscoverOptions{ResolveOffsets: true, Known: first, NewAtFirstOffset: true, Logger: quiet})
	if got := splitNames(found); err != nil || got != "input-topic/0@? input-topic/1@0 input-topic/2@0" {
		t.Fatalf("splits %s, %v", got, err)
	}
	_, restored := s.Open(t.Context(), source.OpenOptions{Splits: found[1:], Logger: quiet})
	running := open(t, s, first...).(source.SplitAdder)
	for when, err := range map[string]error{
		"at the start": restored, "while reading": running.AddSplits(t.Context(), found[1:]),
		"without checkpoints": running.AddSplits(t.Context(), []source.Split{{Topic: testTopic, Partition: 1}}),
	} {
		if gap, ok := errors.AsType[*source.OffsetOutOfRangeError](err); !ok || gap.Gap != source.GapRetention || gap.Partition != 1 || gap.First != 1 {
			t.Errorf("%s, the deleted record gives %v, want a gap", when, err)
		}
	}
}

// A reader takes more while it reads; without a start offset they begin at the first.
func TestReader_AddSplits(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 3)
	b.produce(0, "a")
	b.produce(1, "x", "y")
	b.produce(2, "u", "v")
	r := open(t, b.source(Properties{"auto.offset.reset": "latest"}), at(0, 0))
	read(t, r, 1)
	add := r.(source.SplitAdder)
	require.NoError(t, add.AddSplits(t.Context(), []source.Split{at(1, 1), {Topic: testTopic, Partition: 2}}))
	batch := read(t, r, 3)
	got := map[string]bool{}
	for i := range batch.Len() {
		got[fmt.Sprintf("%d/%d %s", batch.Split(i), batch.Offset(i), batch.Value(i))] = true
	}
	if fmt.Sprint(got) != "map[1/1 y:true 2/0 u:true 2/1 v:true]" {
		t.Fatalf("read %v", got)
	}
	if p := r.Positions(nil); p[0].NextOffset != 1 || p[1].NextOffset != 2 || p[2].NextOffset != 2 {
		t.Fatalf("positions %v", p)
	}
	await.Until(t, patience, "high watermarks", func() bool {
		var more source.Batch
		require.NoError(t, r.Poll(t.Context(), &more, 1))
		return fmt.Sprint(r.(source.HighWatermarker).HighWatermarks(nil)) == "[1 2 2]"
	}, func() string { return fmt.Sprint(r.(source.HighWatermarker).HighWatermarks(nil)) })
	r.CommitForDisplay(r.Positions(nil))
	await.Until(t, patience, "a committed offset", func() bool { return b.committed("group", 2) == 2 })
	var gone *source.OffsetOutOfRangeError
	if err := add.AddSplits(t.Context(), []source.Split{at(0, 99)}); !errors.As(err, &gone) {
		t.Fatalf("AddSplits returned %v", err)
	}
}

// A reader of nothing, as of a pattern that nothing matches yet, takes splits, too.
func TestReader_AddSplitsToNothing(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1)
	b.produce(0, "a")
	r := open(t, b.source(nil))
	require.NoError(t, r.(source.SplitAdder).AddSplits(t.Context(), []source.Split{at(0, 0)}))
	if got := read(t, r, 1); string(got.Value(0)) != "a" {
		t.Fatalf("read %q", got.Value(0))
	}
}

func TestSource_Topics(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1)
	b.createTopic("more-topic", 2)
	s := NewTopicsSource([]string{"more-topic", testTopic}, b.source(nil).properties)
	if got := splitNames(resolved(t, s)); got != "more-topic/0@0 more-topic/1@0 input-topic/0@0" {
		t.Fatalf("splits %s", got)
	}
	_, err := NewTopicsSource([]string{testTopic, "missing"}, b.source(nil).properties).DiscoverSplits(t.Context(), source.DiscoverOptions{Logger: quiet})
	if !errors.Is(err, source.ErrSourceNotFound) || !strings.Contains(err.Error(), `"missing"`) {
		t.Fatalf("discover returned %v", err)
	}
}

func TestSource_TopicPattern(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1)
	b.createTopic("in-1", 1)
	b.createTopic("xin-1", 1)
	b.createTopic("in-1x", 1)
	b.commit("group", 0, 0) // which makes Kafka's own topic
	s := NewTopicPatternSource(`in-\d+|__.*`, b.source(nil).properties)
	first := resolved(t, s)
	if got := splitNames(first); got != "in-1/0@0" {
		t.Fatalf("splits %s", got)
	}
	b.createTopic("in-2", 2)
	found, err := s.DiscoverSplits(t.Context(), source.DiscoverOptions{ResolveOffsets: true, Known: first, NewAtFirstOffset: true, Logger: quiet})
	if got := splitNames(found); err != nil || got != "in-1/0@? in-2/0@0 in-2/1@0" {
		t.Fatalf("splits %s, %v", got, err)
	}
	none := NewTopicPatternSource("nothing", b.source(nil).properties)
	if splits, err := none.DiscoverSplits(t.Context(), source.DiscoverOptions{Logger: quiet}); err != nil || len(splits) != 0 {
		t.Fatalf("discover returned %v, %v", splits, err)
	}
	if _, err := none.WithBounded(Latest()).DiscoverSplits(t.Context(), source.DiscoverOptions{Logger: quiet}); !errors.Is(err, source.ErrSourceNotFound) {
		t.Fatalf("discover returned %v", err)
	}
}

func TestSpec_Discovery(t *testing.T) {
	p := func(v string) Properties { return Properties{"bootstrap.servers": "b:1", discoveryProperty: v} }
	for _, c := range []struct {
		source *Source
		want   string
	}{
		{NewSource("t", Properties{"bootstrap.servers": "b:1"}), "30s"},
		{NewSource("t", p("250")), "250ms"},
		{NewSource("t", p("0")), "0s"},
		{NewSource("t", p("-1")), "0s"},
		{NewSource("t", p("250")).WithBounded(Latest()), "0s"},
	} {
		spec, err := c.source.Spec()
		if err != nil || spec.DiscoveryInterval.String() != c.want || fmt.Sprint(spec.Topics) != "[t]" || spec.TopicPattern != "" {
			t.Errorf("spec %v, %v; want %s", spec, err, c.want)
		}
	}
	spec, err := NewTopicPatternSource("a.*|b", p("5")).Spec()
	if err != nil || spec.TopicPattern != "a.*|b" || len(spec.Topics) != 0 {
		t.Errorf("spec %v, %v", spec, err)
	}
	for want, s := range map[string]*Source{
		`partition.discovery.interval.ms is "often"`:               NewSource("t", p("often")),
		`the topic pattern "(" is not a valid regular expression`:  NewTopicPatternSource("(", p("5")),
		"a topic and bootstrap.servers are needed":                 NewTopicsSource(nil, p("5")),
		"enable.partition.eof must be true":                        NewSource("t", Properties{"bootstrap.servers": "b:1", "enable.partition.eof": "false"}),
		"group.instance.id has no effect":                          NewSource("t", Properties{"bootstrap.servers": "b:1", "group.instance.id": "x"}),
		"go.events.channel.enable is a property of the Go binding": NewSource("t", Properties{"bootstrap.servers": "b:1", "go.events.channel.enable": "true"}),
		`commit.offsets.on.checkpoint is "no"`:                     NewSource("t", Properties{"bootstrap.servers": "b:1", commitProperty: "no"}),
	} {
		if _, err := s.Spec(); !errors.Is(err, source.ErrPermanent) || !strings.Contains(err.Error(), want) {
			t.Errorf("Spec returned %v, want %s", err, want)
		}
	}
	// What changes nothing may be said.
	if _, err := NewSource("t", Properties{"bootstrap.servers": "b:1", "enable.auto.commit": "false", "enable.partition.eof": "true", commitProperty: "false", "security.protocol": "ssl"}).Spec(); err != nil {
		t.Error(err)
	}
}

// A topic that is deleted while it is read is an error that says so, and no wait for ever.
func TestReader_TopicDeleted(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1)
	b.produce(0, "a")
	s := b.source(Properties{"topic.metadata.propagation.max.ms": "500", "topic.metadata.refresh.interval.ms": "300"})
	r := open(t, s, at(0, 0))
	read(t, r, 1)
	b.deleteTopic(testTopic)
	var err error
	await.Until(t, patience, "an error", func() bool {
		var batch source.Batch
		err = r.Poll(t.Context(), &batch, 1)
		return err != nil
	})
	if !errors.Is(err, source.ErrSourceNotFound) || !strings.Contains(err.Error(), `topic "input-topic" disappeared`) {
		t.Fatalf("poll returned %v", err)
	}
}
