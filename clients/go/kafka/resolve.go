package kafka

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/holdfast-io/holdfast/clients/go/source"
)

// prepare finds a start offset for each split that has none, and checks the other splits against the partitions' logs. For a split
// that already has a start offset, a gap is an error unless a user has accepted the gap. Splits that have reached their stop offset
// are not checked, because they are not read any further.
func (c *client) prepare(ctx context.Context, splits []source.Split, acceptGap bool, resolve func(context.Context, []source.Split, map[TopicPartition]*partitionLog) error) error {
	reads := func(sp source.Split) bool { return !sp.Resolved || !atStop(sp, sp.StartOffset) }
	logs, err := c.logs(ctx, where(splits, reads))
	if err != nil {
		return err
	}
	if gaps := gapsOf(splits, logs); len(gaps) > 0 {
		if !acceptGap {
			return gapError(splits, gaps)
		}
		c.pass(splits, gaps, logs)
	}
	open := where(splits, func(sp source.Split) bool { return !sp.Resolved })
	if err := resolve(ctx, open, logs); err != nil {
		return err
	}
	for i := range splits {
		sp := &splits[i]
		if !sp.Resolved {
			*sp, open = open[0], open[1:]
		}
		if l := logs[partitionOf(*sp)]; l != nil {
			sp.Origin = l.known(sp.Origin)
		}
	}
	return nil
}

// `where` returns the splits for which `holds` returns true.
func where(splits []source.Split, holds func(source.Split) bool) []source.Split {
	return slices.DeleteFunc(slices.Clone(splits), func(sp source.Split) bool { return !holds(sp) })
}

func atStop(sp source.Split, offset int64) bool { return sp.Bounded && offset >= sp.StopOffset }

// start sets the start offset of each split, as the source's configuration says.
func (c *client) start(ctx context.Context, splits []source.Split, logs map[TopicPartition]*partitionLog) error {
	if len(splits) == 0 {
		return nil
	}
	o, err := c.source.startingOffsets()
	if err != nil {
		return err
	}
	if c.atEnd {
		o = Latest()
	}
	return c.startAt(ctx, o, splits, logs)
}

// startAt sets the start offset of each split to the offset that an initializer selects.
func (c *client) startAt(ctx context.Context, o OffsetsInitializer, splits []source.Split, logs map[TopicPartition]*partitionLog) error {
	at, err := c.asked(ctx, splits, o)
	if err != nil {
		return err
	}
	var atEnd []*source.Split
	committed, passed := false, map[string]int64{}
	for i := range splits {
		sp := &splits[i]
		l := logs[partitionOf(*sp)]
		offset, ok := at[partitionOf(*sp)]
		inRange := ok && offset >= l.first.offset && offset <= l.end.offset
		sp.LeaderEpoch = -1
		switch _, explicit := o.offsets[partitionOf(*sp)]; {
		case explicit && !inRange:
			return fmt.Errorf("%w: the starting offset %d of %s[%d] does not exist: the partition has offsets from %d to %d", source.ErrPermanent, offset, sp.Topic, sp.Partition, l.first.offset, l.end.offset)
		case inRange:
			sp.StartOffset = offset
			passed[sp.Topic] += offset - l.first.offset
			committed = committed || o.mode == modeCommitted
		case o.mode == modeEarliest, o.mode == modeSpecific, o.mode == modeCommitted && o.reset == ResetEarliest:
			sp.StartOffset, sp.LeaderEpoch = l.first.offset, l.first.epoch
		case o.mode == modeCommitted && o.reset == ResetNone:
			return fmt.Errorf("%w: %s[%d] has no committed offset in range and auto.offset.reset is none; set auto.offset.reset to earliest or latest, or commit an offset for the group",
				source.ErrPermanent, sp.Topic, sp.Partition)
		default:
			atEnd = append(atEnd, sp)
		}
		sp.Resolved = true
	}
	if committed {
		c.log.Info("the source begins where its consumer group has committed", "source", c.source.name(), "group", c.source.properties["group.id"])
	}
	c.reportPassed(passed)
	return c.startAtEnd(ctx, atEnd, logs, o.mode == modeCommitted)
}

// startAtEnd starts splits after their last readable record. `reset` is set if auto.offset.reset has chosen that start, which the
// user may not expect.
func (c *client) startAtEnd(ctx context.Context, splits []*source.Split, logs map[TopicPartition]*partitionLog, reset bool) error {
	var there []source.Split
	for _, sp := range splits {
		if logs[partitionOf(*sp)].there {
			there = append(there, *sp)
		}
	}
	ends, err := c.offsets(ctx, there, stableOffset)
	if err != nil {
		return err
	}
	skipped := map[string]int64{}
	for _, sp := range splits {
		end := ends[partitionOf(*sp)]
		sp.StartOffset, sp.LeaderEpoch = end.offset, end.epoch
		skipped[sp.Topic] += end.offset - logs[partitionOf(*sp)].first.offset
	}
	if reset || c.atEnd {
		c.reportSkipped(skipped)
	} else {
		c.reportPassed(skipped)
	}
	return nil
}

// startAtFirst starts each split at its first available offset.
func (c *client) startAtFirst(_ context.Context, splits []source.Split, logs map[TopicPartition]*partitionLog) error {
	for i := range splits {
		sp := &splits[i]
		first := logs[partitionOf(*sp)].first
		sp.StartOffset, sp.LeaderEpoch, sp.Resolved = first.offset, first.epoch, true
	}
	return nil
}

// reportSkipped logs how many existing records the source skips by starting at the end. The message explains the lack of output to
// a user who produced records before starting the job.
func (c *client) reportSkipped(records map[string]int64) {
	for _, topic := range slices.Sorted(maps.Keys(records)) {
		switch n := records[topic]; {
		case n > 0 && c.atEnd:
			c.log.Warn(fmt.Sprintf("the source continues at the end of %s, because the job has run without checkpoints: of the %d records before "+
				"that end, those that it had not read are lost (`holdfast run --fresh` reads them all, without the state)", topic, n))
		case n > 0:
			c.log.Warn(fmt.Sprintf("the source starts at the end of %s: %d records before it are not read (auto.offset.reset=earliest reads them)", topic, n))
		}
	}
}

// reportPassed logs how many existing records precede a start that the program or its group has chosen.
func (c *client) reportPassed(records map[string]int64) {
	for _, topic := range slices.Sorted(maps.Keys(records)) {
		if n := records[topic]; n > 0 && !c.seeks {
			c.log.Info(fmt.Sprintf("the source skips %d existing records of %s, which precede its starting offsets", n, topic))
		}
	}
}

// startAtZero starts a new partition of a known topic. All its records are unread, so any that were deleted are a gap.
func startAtZero(sp *source.Split) { sp.StartOffset, sp.LeaderEpoch, sp.Resolved = 0, -1, true }

// startNew starts each split that is not in `known`, so that records written before the split was discovered are read too. The
// splits of a new topic start at their first available offset.
func (c *client) startNew(ctx context.Context, splits, known []source.Split) error {
	have, topics := map[TopicPartition]bool{}, map[string]bool{}
	for _, sp := range known {
		have[partitionOf(sp)], topics[sp.Topic] = true, true
	}
	added := where(splits, func(sp source.Split) bool { return !topics[sp.Topic] })
	logs, err := c.logs(ctx, added)
	if err != nil {
		return err
	}
	if err := c.startAtFirst(ctx, added, logs); err != nil {
		return err
	}
	for i := range splits {
		if !topics[splits[i].Topic] {
			splits[i], added = added[0], added[1:]
		} else if !have[partitionOf(splits[i])] {
			startAtZero(&splits[i])
		}
	}
	return nil
}

// stop sets the stop offset of each split of a bounded source.
func (c *client) stop(ctx context.Context, splits []source.Split) error {
	o := c.source.stopping
	if o == nil {
		return nil
	}
	var err error
	at := o.offsets // only the listed offsets, because a group's commits say nothing about the end
	if o.mode != modeSpecific {
		if at, err = c.asked(ctx, splits, *o); err != nil {
			return err
		}
	}
	ends, err := c.offsets(ctx, where(splits, func(sp source.Split) bool { _, ok := at[partitionOf(sp)]; return !ok }), stableOffset)
	if err != nil {
		return err
	}
	for i := range splits {
		sp := &splits[i]
		offset, ok := at[partitionOf(*sp)]
		switch {
		case ok:
		case o.mode == modeCommitted:
			return fmt.Errorf("%w: %s[%d] is to be read up to the group's committed offset, but the group has committed none", source.ErrPermanent, sp.Topic, sp.Partition)
		default:
			offset = ends[partitionOf(*sp)].offset
		}
		sp.StopOffset, sp.Bounded = offset, true
	}
	return nil
}

// `asked` fetches the offsets that cannot be derived from the bounds of a partition.
func (c *client) asked(ctx context.Context, splits []source.Split, o OffsetsInitializer) (map[TopicPartition]int64, error) {
	switch o.mode {
	case modeCommitted:
		if c.withoutGroup && o.reset != ResetNone {
			return map[TopicPartition]int64{}, nil
		}
		return c.committed(ctx, splits)
	case modeTimestamp:
		at := map[TopicPartition]int64{}
		found, err := c.offsets(ctx, splits, o.timestamp)
		for tp, p := range found {
			at[tp] = p.offset
		}
		return at, err
	case modeSpecific:
		if c.withoutGroup {
			return o.offsets, nil
		}
		at, err := c.committed(ctx, splits)
		for tp, offset := range o.offsets {
			if err == nil {
				at[tp] = offset
			}
		}
		return at, err
	}
	return nil, nil
}

func partitionOf(sp source.Split) TopicPartition { return TopicPartition{sp.Topic, sp.Partition} }
