package kafka

import (
	"context"
	"slices"

	"github.com/holdfast-io/holdfast/clients/go/source"
)

// partitionLog is a partition as it is now.
type partitionLog struct {
	origin source.Origin
	// there: the topic has the partition. Without it nothing else is known but origin.
	there bool
	first place
	// end is the high watermark: a position after an open transaction is a valid one.
	end place
	// epochEnd is where the log of the epoch before a position ends, -1 if that is not known.
	epochEnd int64
}

// place is an offset with the leader epoch that it is of, -1 if unknown.
type place struct {
	offset int64
	epoch  int32
}

// gap is a split whose log is not as its position has it, and where reading can continue.
type gap struct {
	split int
	kind  source.Gap
	first int64
}

// noGap is of a position that is there.
const noGap source.Gap = "none"

// gap compares a position with the log: DESIGN.md has the table.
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
		return "", l.first.offset // which of the two nothing tells
	case at < l.first.offset:
		return source.GapRetention, l.first.offset
	}
	return noGap, 0
}

// known returns what an offset of the log is of. What is not known now stays as it was.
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

// logs looks at the partitions of splits. Each question is asked once of each leader, whatever their number.
func (c *client) logs(ctx context.Context, splits []source.Split) (map[TopicPartition]*partitionLog, error) {
	if len(splits) == 0 {
		return nil, nil
	}
	// As a whole, or what changes meanwhile would be asked for in vain.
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

// gapsOf are those of resolved splits. Of one that is at its stop nothing is read any more, whatever is still there.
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

// gapError names the first one.
func gapError(splits []source.Split, gaps []gap) error {
	g := gaps[0]
	sp := splits[g.split]
	return &source.OffsetOutOfRangeError{
		Topic: sp.Topic, Partition: sp.Partition, Offset: sp.StartOffset, First: g.first, Gap: g.kind, Others: len(gaps) - 1,
	}
}

// stopsAt reports whether the program names the offset itself at which a split ends. That one is waited for.
func (s *Source) stopsAt(sp source.Split) bool {
	if s.stopping == nil {
		return false
	}
	_, named := s.stopping.offsets[partitionOf(sp)]
	return named
}

// mostNamed is of how many partitions the log tells that records are passed over.
const mostNamed = 20

// pass begins splits that have a gap where reading can continue: a person has accepted that.
func (c *client) pass(splits []source.Split, gaps []gap, logs map[TopicPartition]*partitionLog) {
	for i, g := range gaps {
		sp := &splits[g.split]
		switch {
		case i < mostNamed:
			c.log.Warn("records are passed over, as was accepted", "topic", sp.Topic, "partition", sp.Partition,
				"gap", string(g.kind), "from", sp.StartOffset, "to", g.first)
		case i == mostNamed:
			c.log.Warn("and so are records of others", "partitions", len(gaps)-i)
		}
		sp.StartOffset, sp.LeaderEpoch = g.first, -1
		switch l := logs[partitionOf(*sp)]; {
		case !sp.Bounded:
		case !l.there:
			sp.StartOffset = sp.StopOffset // it will never get there
		case !c.source.stopsAt(*sp):
			sp.StopOffset = min(sp.StopOffset, l.end.offset) // as where the job began: the end of what is there
		}
	}
}
