package kafka

import (
	"context"
	"slices"

	"github.com/holdfast-io/holdfast/clients/go/source"
)

// partitionLog describes the current state of a partition.
type partitionLog struct {
	origin source.Origin
	// `there` is set if the partition exists in the topic. If it is not set, `origin` is the only other valid field.
	there bool
	first place
	// `end` is the high watermark rather than the last stable offset, because a position after an open transaction is valid.
	end place
	// epochEnd is the offset at which the leader epoch of the last record read ends, or -1 if that offset is unknown.
	epochEnd int64
}

// `place` is an offset with its leader epoch, which is -1 if unknown.
type place struct {
	offset int64
	epoch  int32
}

// gap describes a split whose position does not match the partition's log, and says where reading can continue.
type gap struct {
	split int
	kind  source.Gap
	first int64
}

// noGap means that the position exists in the log.
const noGap source.Gap = "none"

// `gap` compares a split's position with the partition's log and classifies any mismatch. DESIGN.md has a table of the cases.
func (l *partitionLog) gap(sp source.Split) (kind source.Gap, first int64) {
	was, at := sp.Origin, sp.StartOffset
	ids := was.TopicID != source.Origin{}.TopicID && l.origin.TopicID != source.Origin{}.TopicID
	same := ids && was.TopicID == l.origin.TopicID
	switch {
	case !same && was.ClusterID != "" && l.origin.ClusterID != "" && was.ClusterID != l.origin.ClusterID:
		if l.there && at >= l.first.offset && at <= l.end.offset {
			return source.GapOtherCluster, at
		}
		return source.GapOtherCluster, l.first.offset
	case ids && !same:
		return source.GapRecreated, l.first.offset
	case !l.there:
		if at > 0 {
			return source.GapRecreated, 0
		}
	case same && l.epochEnd >= 0 && l.epochEnd < at:
		return source.GapTruncated, max(l.epochEnd, l.first.offset)
	case at > l.end.offset && same:
		return source.GapTruncated, l.end.offset
	case at > l.end.offset:
		return "", l.first.offset // there is no way to tell which kind of gap this is
	case at < l.first.offset:
		return source.GapRetention, l.first.offset
	}
	return noGap, 0
}

// `known` returns the log's origin, taking any fields that are currently unknown from `was`.
func (l *partitionLog) known(was source.Origin) source.Origin {
	now := l.origin
	if now.TopicID == (source.Origin{}).TopicID {
		now.TopicID = was.TopicID
	}
	if now.ClusterID == "" {
		now.ClusterID = was.ClusterID
	}
	return now
}

// `logs` fetches the state of the splits' partitions. It sends each request once to each leader, however many splits there are.
func (c *client) logs(ctx context.Context, splits []source.Split) (map[TopicPartition]*partitionLog, error) {
	if len(splits) == 0 {
		return nil, nil
	}
	// Retry all requests together, because a single request could keep failing on metadata that has changed meanwhile.
	return ask(ctx, c, "read metadata and offsets", func(ctx context.Context) (map[TopicPartition]*partitionLog, error) {
		return c.look(ctx, splits)
	})
}

func (c *client) look(ctx context.Context, splits []source.Split) (map[TopicPartition]*partitionLog, error) {
	topics, err := c.cluster.topics(ctx, namesOf(splits)...)
	if err != nil {
		return nil, err
	}
	found := map[TopicPartition]*partitionLog{}
	var there, read []source.Split
	for _, sp := range splits {
		t := topics[sp.Topic]
		l := &partitionLog{origin: t.origin, there: int(sp.Partition) < t.partitions, epochEnd: -1}
		found[partitionOf(sp)] = l
		if !l.there {
			continue
		}
		there = append(there, sp)
		if sp.Resolved && sp.LeaderEpoch >= 0 && sp.Origin.TopicID == t.origin.TopicID && t.origin.TopicID != (source.Origin{}).TopicID {
			read = append(read, sp)
		}
	}
	if len(there) == 0 {
		return found, nil
	}
	firsts, err := c.cluster.offsets(ctx, there, earliestOffset)
	if err != nil {
		return nil, err
	}
	ends, err := c.cluster.offsets(ctx, there, latestOffset)
	if err != nil {
		return nil, err
	}
	var epochs map[TopicPartition]int64
	if len(read) > 0 {
		if epochs, err = c.cluster.epochEnds(ctx, read); err != nil {
			return nil, err
		}
	}
	for _, sp := range there {
		l := found[partitionOf(sp)]
		l.first, l.end = firsts[partitionOf(sp)], ends[partitionOf(sp)]
		if end, ok := epochs[partitionOf(sp)]; ok {
			l.epochEnd = end
		}
	}
	return found, nil
}

func namesOf(splits []source.Split) (names []string) {
	for _, sp := range splits {
		if len(names) == 0 || names[len(names)-1] != sp.Topic {
			names = append(names, sp.Topic)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// gapsOf returns the gaps of the splits that have a start offset. It skips splits that have reached their stop offset, because
// those splits are not read any further.
func gapsOf(splits []source.Split, logs map[TopicPartition]*partitionLog) (gaps []gap) {
	for i, sp := range splits {
		if !sp.Resolved || atStop(sp, sp.StartOffset) {
			continue
		}
		if kind, first := logs[partitionOf(sp)].gap(sp); kind != noGap {
			gaps = append(gaps, gap{i, kind, first})
		}
	}
	return gaps
}

// gapError returns an error that names the first gap.
func gapError(splits []source.Split, gaps []gap) error {
	g := gaps[0]
	sp := splits[g.split]
	return &source.OffsetOutOfRangeError{
		Topic: sp.Topic, Partition: sp.Partition, Offset: sp.StartOffset, First: g.first, Gap: g.kind, Others: len(gaps) - 1,
	}
}

// stopsAt reports whether the program explicitly names the offset at which a split ends. If that offset does not exist yet, the
// source waits for it.
func (s *Source) stopsAt(sp source.Split) bool {
	if s.stopping == nil {
		return false
	}
	_, named := s.stopping.offsets[partitionOf(sp)]
	return named
}

// mostNamed is the maximum number of partitions that the log names individually when records are skipped.
const mostNamed = 20

// `pass` moves each split that has a gap to the offset at which reading can continue. It is called only after a user has accepted
// the gaps.
func (c *client) pass(splits []source.Split, gaps []gap, logs map[TopicPartition]*partitionLog) {
	for i, g := range gaps {
		sp := &splits[g.split]
		switch {
		case i < mostNamed:
			c.log.Warn("skipping missing records, because the gap was accepted", "topic", sp.Topic, "partition", sp.Partition,
				"gap", string(g.kind), "from", sp.StartOffset, "to", g.first)
		case i == mostNamed:
			c.log.Warn("skipping missing records in further partitions too", "partitions", len(gaps)-i)
		}
		sp.StartOffset, sp.LeaderEpoch = g.first, -1
		switch l := logs[partitionOf(*sp)]; {
		case !sp.Bounded:
		case !l.there:
			sp.StartOffset = sp.StopOffset // it will never get there
		case !c.source.stopsAt(*sp):
			sp.StopOffset = min(sp.StopOffset, l.end.offset) // stop at the current end, as when the job began
		}
	}
}
