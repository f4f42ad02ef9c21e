package kafka

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-io/holdfast/clients/go/source"
)

// TopicPartition names a partition.
type TopicPartition struct {
	Topic     string
	Partition uint32
}

// OffsetResetStrategy says where reading starts if the group has no committed offset, or if that offset no longer exists. The
// values are Kafka's.
type OffsetResetStrategy string

// The strategies for CommittedOffsets.
const (
	ResetEarliest OffsetResetStrategy = "earliest"
	ResetLatest   OffsetResetStrategy = "latest"
	ResetNone     OffsetResetStrategy = "none"
)

// OffsetsInitializer says where reading starts or stops, like Flink's class of the same name. An OffsetsInitializer is evaluated
// once, when the job discovers its splits, and not when the job is restored.
type OffsetsInitializer struct {
	mode      mode
	timestamp int64
	offsets   map[TopicPartition]int64
	reset     OffsetResetStrategy
}

// mode is a way to choose offsets. It has the same values as Flink's scan.startup.mode.
type mode string

const (
	modeEarliest  mode = "earliest-offset"
	modeLatest    mode = "latest-offset"
	modeCommitted mode = "group-offsets"
	modeTimestamp mode = "timestamp"
	modeSpecific  mode = "specific-offsets"
)

// Earliest selects the first offset of each partition.
func Earliest() OffsetsInitializer { return OffsetsInitializer{mode: modeEarliest} }

// Latest selects the end of each partition: the offset after its last record or, with isolation.level=read_committed, after its
// last readable record.
func Latest() OffsetsInitializer { return OffsetsInitializer{mode: modeLatest} }

// CommittedOffsets selects the offsets that the consumer group (group.id) has committed. The `reset` strategy applies to partitions
// without a committed offset; with [ResetNone], such a partition ends the job.
func CommittedOffsets(reset OffsetResetStrategy) OffsetsInitializer {
	return OffsetsInitializer{mode: modeCommitted, reset: reset}
}

// Timestamp selects the first record in each partition whose timestamp is at least millis (milliseconds since 1970), or the end of
// the partition if there is no such record.
func Timestamp(millis int64) OffsetsInitializer {
	return OffsetsInitializer{mode: modeTimestamp, timestamp: millis}
}

// Offsets selects the given offset in each partition. As in Flink, a partition that is not listed starts at the group's committed
// offset, or else at the partition's first offset. If the offsets are used as a bound, an unlisted partition is read to its end.
func Offsets(offsets map[TopicPartition]int64) OffsetsInitializer {
	return OffsetsInitializer{mode: modeSpecific, offsets: maps.Clone(offsets)}
}

// check returns an error if the initializer can never work. The parameter `as` names the purpose of the offsets in the message.
func (o OffsetsInitializer) check(as string, hasGroup bool) error {
	switch {
	case o.mode == modeCommitted && !hasGroup:
		return fmt.Errorf("%w: %s are a group's committed offsets, but group.id is not set", source.ErrPermanent, as)
	case o.mode == modeCommitted && o.reset != ResetEarliest && o.reset != ResetLatest && o.reset != ResetNone:
		return fmt.Errorf("%w: %s: the reset strategy must be earliest, latest or none, got %q", source.ErrPermanent, as, o.reset)
	case o.mode == modeTimestamp && o.timestamp < 0:
		return fmt.Errorf("%w: %s: the timestamp %d is before 1970", source.ErrPermanent, as, o.timestamp)
	case o.mode == modeSpecific && len(o.offsets) == 0:
		return fmt.Errorf("%w: %s: no partition has an offset; give an offset for at least one partition", source.ErrPermanent, as)
	}
	for tp, offset := range o.offsets {
		if offset < 0 {
			return fmt.Errorf("%w: %s: the offset %d of %s[%d] is not a valid offset", source.ErrPermanent, as, offset, tp.Topic, tp.Partition)
		}
	}
	return nil
}

// `show` adds properties that describe the initializer to a job's specification. It uses the property names of Flink's connector.
func (o OffsetsInitializer) show(into map[string]string, prefix string) {
	into[prefix+".mode"] = string(o.mode)
	switch o.mode {
	case modeTimestamp:
		into[prefix+".timestamp-millis"] = strconv.FormatInt(o.timestamp, 10)
	case modeCommitted:
		into["auto.offset.reset"] = string(o.reset)
	case modeSpecific:
		var list []string
		for _, tp := range slices.SortedFunc(maps.Keys(o.offsets), compare) {
			list = append(list, fmt.Sprintf("topic:%s,partition:%d,offset:%d", tp.Topic, tp.Partition, o.offsets[tp]))
		}
		into[prefix+".specific-offsets"] = strings.Join(list, ";")
	}
}

func compare(a, b TopicPartition) int {
	return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
}
