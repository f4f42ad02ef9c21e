package source

import "fmt"

// Gap says why the records after a position are missing.
type Gap string

// The kinds of gaps. A source that cannot tell them apart uses "".
const (
	GapRetention    Gap = "retention"     // the records were deleted before they were read
	GapTruncated    Gap = "truncated"     // the log lost records that were read
	GapRecreated    Gap = "recreated"     // the topic was deleted and created again
	GapOtherCluster Gap = "other_cluster" // it is another cluster
)

// OffsetOutOfRangeError reports that reading cannot continue at an offset, because the offset no longer exists, does not exist yet,
// or now holds different records.
type OffsetOutOfRangeError struct {
	Topic     string
	Partition uint32
	// Offset is the requested offset.
	Offset int64
	// First is where reading can continue, usually the first offset that the source still has.
	First int64
	Gap   Gap
	// Others is the number of the reader's other splits that also have a gap.
	Others int
}

// Error implements error.
func (e *OffsetOutOfRangeError) Error() string {
	others := ""
	switch {
	case e.Others == 1:
		others = " (1 other partition has a gap, too)"
	case e.Others > 1:
		others = fmt.Sprintf(" (%d other partitions have a gap, too)", e.Others)
	}
	return fmt.Sprintf("offset %d of %s[%d] %s%s; `holdfast resume --accept-gap` continues at offset %d",
		e.Offset, e.Topic, e.Partition, e.why(), others, e.First)
}

func (e *OffsetOutOfRangeError) why() string {
	switch e.Gap {
	case GapRetention:
		return fmt.Sprintf("is gone: the records before offset %d were deleted", e.First)
	case GapTruncated:
		return fmt.Sprintf("is gone: the partition has lost records from offset %d on that were already read, as after an unclean leader election", e.First)
	case GapRecreated:
		return "belongs to a deleted topic: the current topic was created later with the same name"
	case GapOtherCluster:
		return "belongs to another Kafka cluster"
	}
	return fmt.Sprintf("is out of range: the first one available is %d", e.First)
}
