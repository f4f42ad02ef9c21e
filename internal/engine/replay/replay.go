// Package replay decides whether a job accepts the copy of a record that `holdfast dead-letters replay` has written
// (docs/internals/protocol.md, 8.8).
package replay

import (
	"fmt"
	"slices"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Header is the name of the Kafka header that marks a replayed copy. The header's value is an encoded [Copy].
const Header = "__holdfast.replay.of"

// noReading is the placeholder for Copy.Reading if a record was read before the job's oldest reading began.
const noReading = "-"

// Copy identifies the original of a replayed record.
type Copy struct {
	Topic     string
	Partition uint32
	Offset    int64
	// Reading is the id of the reading in which the record failed.
	Reading string
	// To is the topic that the copy was written to.
	To string
}

// CopyOf describes a copy of a record for the job that has the given readings.
func CopyOf(readings []*holdfastv1.Reading, topic string, partition uint32, offset int64, to string) Copy {
	c := Copy{Topic: topic, Partition: partition, Offset: offset, Reading: noReading, To: to}
	if i := LastReading(readings, topic, partition, offset); i >= 0 {
		c.Reading = readings[i].GetId()
	}
	return c
}

// Bytes returns the value of the header.
func (c Copy) Bytes() []byte {
	return fmt.Appendf(nil, "%s %d %d %s %s", c.Topic, c.Partition, c.Offset, c.Reading, c.To)
}

// LastReading returns the index of the newest reading that began at or before the given record, or -1.
func LastReading(readings []*holdfastv1.Reading, topic string, partition uint32, offset int64) int {
	for i, r := range slices.Backward(readings) {
		for _, s := range r.GetStarts() {
			if s.GetTopic() == topic && (int64(partition) >= int64(len(s.Offsets)) || s.Offsets[partition] >= 0 && s.Offsets[partition] <= offset) {
				return i
			}
		}
	}
	return -1
}

// Repeats reports whether a record is a replayed copy of a record that the job also reads directly. `topic` is the record's topic,
// and `header` is the value of the record's [Header].
func Repeats(readings []*holdfastv1.Reading, topic string, header []byte) bool {
	var c Copy
	if _, err := fmt.Sscan(string(header), &c.Topic, &c.Partition, &c.Offset, &c.Reading, &c.To); err != nil || c.To != topic {
		return false // a program has passed the header on to another record
	}
	i := LastReading(readings, c.Topic, c.Partition, c.Offset)
	return i >= 0 && readings[i].GetId() != c.Reading
}
